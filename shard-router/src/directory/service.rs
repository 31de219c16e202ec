//! A directory's service on one node: checks, admission, proposals, answers.
//!
//! Only the leader carries out orders; others name it. An order with an unknown outcome is proposed again until its
//! deadline: all of them take effect once, however often they are committed.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::cluster::{
    ChangeMapReply, ChangeMapRequest, DeliverAnswer, DeliverRequest, InspectReply, LocateReply, LocateRequest,
    RegisterReply, RegisterRequest, SeedCharactersReply, SeedCharactersRequest, SignInReply, SignInRequest,
    TakeCutReply,
};
use marchland_proto::codes::Code;
use marchland_proto::net::{PeerIdentity, Role};
use marchland_proto::storage::directory_entry::Body;
use marchland_proto::storage::{
    ChannelAck, ChannelMessage, CharacterSeed, Cut, DirectoryAnswer, MapOrder, NodeRegistration, RealmNode,
    SignInOrder, channel_message,
};
use marchland_raft::BoxFuture;
use marchland_router_core::{MapRegion, TOKEN_PREFIX, TokenVerifier, encode_entry, roster, skeleton_hashes};
use marchland_storage::keyed::KeyedStore;
use marchland_types::seam::Clock;
use marchland_types::{CharacterId, CutNumber, GroupId, Incarnation, NodeId, ReplicaId, WorldId};

use crate::channels::cadence::{Cadence, FEW_MESSAGES};
use crate::channels::outbox::KeyedService;
use crate::directory::accounts::Accounts;
use crate::directory::sign_ins::{SignInQueue, TooMany};
use crate::keyed::group::KeyedGroup;
use crate::keyed::inspect::{self, Audited, cut_reply, not_seeded};
use crate::keyed::orders::{OrderError, Orders, Taken};
use crate::keyed::records::{ReadError, Records};
use crate::keyed::view::DirectoryView;
use crate::migrate::stored_names::StoredNames;
use crate::options::DirectoryOptions;
use crate::realm::client::RealmError;
use crate::realm::issuer::Issuer;

/// Location reports are proposed together this often, so that they share a commit. No crossing waits for its report.
const LOCATIONS_EVERY: Duration = Duration::from_millis(25);

/// One world's directory on one node.
pub struct DirectoryService<G, K, C> {
    world: WorldId,
    pub(super) orders: Arc<Orders<G, C>>,
    sign_ins: SignInQueue<G, C>,
    locations: Cadence,
    view: DirectoryView<K>,
    /// Never changes once the world has begun.
    verifier: OnceLock<TokenVerifier>,
    issuer: Option<Arc<dyn Issuer>>,
    accounts: Option<Accounts>,
    pub(super) stored_names: StoredNames,
}

/// What a node has found out about a sign-in beforehand.
#[derive(Default)]
pub struct Terms {
    /// The account that the token proves, or why it proves none. `None` leaves the token to the directory.
    pub account: Option<Result<String, (Code, String)>>,
    /// The login of a built-in account that the token belongs to, or 0.
    pub login: u64,
    /// Why the sign-in must not create a character.
    pub no_creation: Option<(Code, String)>,
    /// The default number of slots, or 0 for the most that an account can have.
    pub slots: u32,
}

impl<G: KeyedGroup, K: KeyedStore, C: Clock> DirectoryService<G, K, C> {
    /// Over a group and the records of its machine.
    pub fn new(world: WorldId, group: G, view: DirectoryView<K>, clock: C, options: DirectoryOptions) -> Self {
        let orders = Arc::new(Orders::new(GroupId::directory(world), group, clock, options));
        let stored_names = StoredNames::default();
        Self {
            world,
            sign_ins: SignInQueue::new(orders.clone()),
            locations: Cadence::new(LOCATIONS_EVERY),
            orders,
            view,
            verifier: OnceLock::new(),
            issuer: None,
            accounts: None,
            stored_names,
        }
    }

    /// From here on new folders get the incarnation that this one issues; without one, the directory issues by itself.
    #[must_use]
    pub fn issued_by(self, issuer: Option<Arc<dyn Issuer>>) -> Self {
        Self { issuer, ..self }
    }

    /// From here on players sign in with the tokens of a studio's site.
    #[must_use]
    pub fn with_accounts(self, accounts: Option<Accounts>) -> Self {
        Self { accounts, ..self }
    }

    /// Whose directory it is.
    pub fn world(&self) -> WorldId {
        self.world
    }

    /// The records, as new as this replica.
    pub fn view(&self) -> &DirectoryView<K> {
        &self.view
    }

    /// The group.
    pub fn group(&self) -> &G {
        &self.orders.group
    }

    /// Commits an order and returns its answer, which may be a refusal. Leaders only.
    ///
    /// An unknown outcome is tried again until the deadline, except a cut without a number: two of those are two cuts.
    pub async fn order(&self, body: Body) -> Result<DirectoryAnswer, OrderError> {
        let repeatable = !matches!(&body, Body::Cut(cut) if cut.number == 0);
        self.orders.order(repeatable, |now_ms| encode_entry(now_ms, body.clone())).await
    }

    async fn token_verifier(&self) -> Result<Option<&TokenVerifier>, ReadError> {
        if self.verifier.get().is_none()
            && let Some(world) = self.view.world().await?
        {
            match TokenVerifier::new(self.world, &world.token_key) {
                // An earlier caller has set the same value.
                Ok(verifier) => drop(self.verifier.set(verifier)),
                Err(bad) => tracing::error!(world = %self.world, %bad, "the world's key is not usable"),
            }
        }
        Ok(self.verifier.get())
    }

    /// The account that a token of the studio's site or of the world's own key proves, or why it proves none.
    pub async fn account_of(&self, token: &str) -> Result<Result<String, (Code, String)>, ReadError> {
        let now_ms = self.orders.clock.wall_ms();
        let is_of_world = token.starts_with(TOKEN_PREFIX);
        match &self.accounts {
            Some(accounts) if !is_of_world => {
                return Ok(accounts.verify(token, now_ms).map_err(|bad| (bad.code(), bad.to_string())));
            }
            Some(accounts) if !accounts.takes_world_tokens() => {
                let reason = "the token is signed with the world's own key, but this world accepts only tokens from \
                    the studio's site";
                return Ok(Err((Code::TokenIssuer, reason.to_owned())));
            }
            _ => {}
        }
        let Some(verifier) = self.token_verifier().await? else {
            return Ok(Err((Code::Unavailable, format!("world {} is not initialised yet", self.world))));
        };
        let token = verifier.verify(token, now_ms);
        Ok(token.map(|token| token.account).map_err(|bad| (bad.code(), bad.to_string())))
    }

    /// Signs an account in to a character, for an edge.
    pub async fn sign_in(&self, peer: &PeerIdentity, request: SignInRequest) -> SignInReply {
        self.sign_in_on(peer, request, std::future::ready(Terms::default())).await
    }

    /// The same on the node's terms, which are only worked out if this replica leads.
    pub async fn sign_in_on(
        &self,
        peer: &PeerIdentity,
        request: SignInRequest,
        terms: impl Future<Output = Terms>,
    ) -> SignInReply {
        let refused = |code: Code, reason: String| SignInReply {
            code: code.outer() as u32,
            cause: code.cause(),
            reason,
            ..SignInReply::default()
        };
        let failed = |error: &OrderError| {
            let (code, leader) = error.reply();
            SignInReply { code: code as u32, reason: error.to_string(), leader, ..SignInReply::default() }
        };
        if let Err(reason) = self.orders.peer_may(peer, &[Role::Edge, Role::Shard]) {
            return refused(Code::Forbidden, reason);
        }
        if let Err(error) = self.orders.leading() {
            return failed(&error);
        }
        let Terms { account, login, no_creation, slots } = terms.await;
        let account = match account {
            Some(account) => Ok(account),
            None => self.account_of(&request.token).await,
        };
        let account = match account {
            Ok(Ok(account)) => account,
            Ok(Err((code, reason))) => return refused(code, reason),
            Err(error) => return failed(&OrderError::Fault(error.to_string())),
        };
        let stored = match self.stored_names.current(&self.orders.group, self.view.records()).await {
            Ok(stored) => stored,
            Err(error) => return failed(&error),
        };
        let name = match stored.find(&request.character_name) {
            Ok(name) => name,
            Err(bad) => return refused(Code::BadName, bad.to_string()),
        };
        if let Some((code, reason)) = no_creation.clone() {
            match self.view.has_name(&name.key).await {
                Ok(true) => {}
                Ok(false) => return refused(code, reason),
                Err(error) => return failed(&OrderError::Fault(error.to_string())),
            }
        }
        let order = SignInOrder {
            slots,
            existing_only: no_creation.is_some(),
            account,
            login,
            skeletons: skeleton_hashes(&name.shown),
            character_name: name.shown,
            folded_name: name.key,
            secret_hash: request.secret_hash,
            request_id: request.request_id,
        };
        match self.sign_ins.sign_in(order).await {
            Ok(Ok(answer)) => SignInReply {
                code: answer.code,
                reason: answer.reason,
                answer: answer.sign_in.filter(|a| a.code == 0),
                ..SignInReply::default()
            },
            Ok(Err(error)) => failed(&error),
            Err(TooMany { retry_after }) => SignInReply {
                code: Code::Unavailable as u32,
                reason: format!("{} other players are waiting to sign in", self.orders.options.sign_ins_waiting),
                retry_after_ms: retry_after.as_millis() as u32,
                ..SignInReply::default()
            },
        }
    }

    /// Where a character is, linearizable, from the leader; or, for character 0, map and plans as this replica knows
    /// them, which may be old: an older map has a lower epoch.
    pub async fn locate(&self, peer: &PeerIdentity, request: LocateRequest) -> LocateReply {
        let code = |code: Code, leader: u64| LocateReply { code: code as u32, leader, ..LocateReply::default() };
        if self.orders.peer_may(peer, &[Role::Edge, Role::Shard]).is_err() {
            return code(Code::Forbidden, 0);
        }
        let Some(_call) = self.orders.call().await else { return code(Code::Unavailable, 0) };
        if request.character != 0 {
            let barrier = match self.orders.leading() {
                Ok(()) => self.read_barrier().await,
                Err(error) => Err(error),
            };
            if let Err(error) = barrier {
                let (refusal, leader) = error.reply();
                return code(refusal, leader);
            }
        }
        match self.read_location(CharacterId(request.character)).await {
            Ok(reply) => reply,
            Err(error) => {
                tracing::error!(world = %self.world, %error, "cannot read the directory");
                code(Code::NotLeader, 0)
            }
        }
    }

    async fn read_location(&self, character: CharacterId) -> Result<LocateReply, ReadError> {
        let leader = self.orders.group.leader().map_or(0, |l| l.0);
        let Some(map) = self.view.shared_map().await? else {
            return Ok(LocateReply { code: Code::Unavailable as u32, leader, ..LocateReply::default() });
        };
        let reply = LocateReply { map_epoch: map.epoch().0, leader, ..LocateReply::default() };
        if character.0 == 0 {
            let map = map.regions().iter().map(MapRegion::record).collect();
            return Ok(LocateReply { map, plans: self.view.plans().await?, ..reply });
        }
        let Some(found) = self.view.character(character).await?.filter(|it| it.erased_index == 0) else {
            return Ok(LocateReply { code: Code::BadResume as u32, ..reply });
        };
        let plans = self.view.plan(GroupId(found.group)).await?.into_iter().collect();
        Ok(LocateReply { group: found.group, region: found.region, move_number: found.move_number, plans, ..reply })
    }

    /// Gives a node the incarnation of its data folder. A node speaks for itself alone.
    pub async fn register(&self, peer: &PeerIdentity, request: RegisterRequest) -> RegisterReply {
        let refused = |code: Code, reason: String, leader| RegisterReply {
            code: code as u32,
            leader,
            reason,
            ..Default::default()
        };
        if let Err(reason) = self.orders.peer_may(peer, &[Role::Shard]) {
            return refused(Code::Forbidden, reason, 0);
        }
        let Some(node) = request.node else {
            return refused(Code::Malformed, "the request specifies no node".into(), 0);
        };
        if node.node != peer.node.0 {
            return refused(Code::Forbidden, format!("{peer} may not register node {}", node.node), 0);
        }
        if let Err(error) = self.orders.leading() {
            let (code, leader) = error.reply();
            return refused(code, error.to_string(), leader);
        }
        let Some(_call) = self.orders.call().await else {
            return refused(
                Code::Unavailable,
                format!("{} calls are in flight", self.orders.options.calls_in_flight),
                0,
            );
        };
        let node = match self.with_issued(node).await {
            Ok(node) => node,
            Err((code, leader, reason)) => return refused(code, reason, leader),
        };
        let claimed = (node.incarnation != 0).then(|| ReplicaId::new(peer.node, Incarnation(node.incarnation)));
        // The roster is read after the order: a leader that has just started may not have applied its revival before.
        let ordered = async {
            let answer = self.order(Body::Node(node)).await?;
            let known = self.view.operations().await.map_err(|error| OrderError::Fault(error.to_string()))?;
            Ok::<_, OrderError>((answer, known.roster.unwrap_or_default()))
        };
        match ordered.await {
            Ok((_, known)) if claimed.is_some_and(|replica| roster::is_fenced(&known, replica)) => refused(
                Code::Superseded,
                "the world was restored or recovered without this data folder: use --rejoin".into(),
                0,
            ),
            Ok((answer, _)) => RegisterReply {
                code: answer.code,
                incarnation: answer.node.map_or(0, |node| node.incarnation),
                leader: 0,
                reason: answer.reason,
                roster: None,
            },
            Err(error) => {
                let (code, leader) = error.reply();
                refused(code, error.to_string(), leader)
            }
        }
    }

    /// A folder that asks for an incarnation and has none yet gets the one that the realm issues: it is recorded with
    /// the folder.
    async fn with_issued(&self, mut node: NodeRegistration) -> Result<NodeRegistration, (Code, u64, String)> {
        node.issued = 0;
        let failed = |error: OrderError| {
            let (code, leader) = error.reply();
            (code, leader, error.to_string())
        };
        let unreadable = |error: ReadError| failed(OrderError::Fault(error.to_string()));
        let id = NodeId(node.node);
        if node.incarnation != 0 {
            return Ok(node);
        }
        let Some(issuer) = &self.issuer else { return Ok(node) };
        // What is malformed is refused where it is applied.
        let Ok(folder) = <[u8; 16]>::try_from(&node.folder_id[..]) else { return Ok(node) };
        // A leader that was just elected may not have applied yet what the last one recorded.
        self.read_barrier().await.map_err(failed)?;
        if self.view.folder(id, folder).await.map_err(unreadable)?.is_some() {
            return Ok(node);
        }
        let newest = self.view.node(id).await.map_err(unreadable)?.map_or(0, |known| known.incarnation);
        let floor = self.view.operations().await.map_err(unreadable)?.roster.map_or(0, |known| known.floor);
        // Only founders have the first incarnation, so a node that comes later never founds anything.
        let taken = newest.max(floor).max(Incarnation::FIRST.0);
        let order = RealmNode { world: self.world.0, node: Some(node.clone()), at_least: taken.saturating_add(1) };
        match issuer.issue(order).await {
            Ok(issued) => Ok(NodeRegistration { issued: issued.0, ..node }),
            Err(RealmError::Refused { code, reason }) => Err((code, 0, format!("the realm refused: {reason}"))),
            Err(error @ RealmError::Unknown { .. }) => Err((Code::Unavailable, 0, error.to_string())),
        }
    }

    async fn read_barrier(&self) -> Result<(), OrderError> {
        self.orders.group.read_barrier().await.map_err(OrderError::of_read)
    }

    /// Takes messages of another group's channel: they are committed when this says so.
    pub async fn deliver(&self, peer: &PeerIdentity, request: DeliverRequest) -> DeliverAnswer {
        let is_location = |message: &ChannelMessage| matches!(message.body, Some(channel_message::Body::Location(_)));
        if request.messages.len() < FEW_MESSAGES && request.messages.iter().all(is_location) {
            self.locations.wait().await;
        }
        let commit = async |messages| {
            let taken = self.order(Body::Messages(messages)).await?;
            Ok(Taken { code: taken.code, reason: taken.reason, seq: taken.taken_seq, cut: taken.cut })
        };
        self.orders.deliver(peer, request, commit).await
    }

    /// Takes a cut, or (0) the next one; the reply names the highest that has been taken. Leaders only.
    pub async fn take_cut(&self, number: CutNumber) -> TakeCutReply {
        let order = Body::Cut(Cut { number: number.0, now_ms: 0 });
        let taken = self.order(order).await.map(|answer| (answer.code, answer.reason, answer.cut));
        let reply = cut_reply(self.view.records(), taken).await;
        // Read after the commit, so that a restored world has applied its revival.
        match self.view.world().await {
            // A backup would take the missing identity for that of an earlier release.
            Ok(None) if reply.code == Code::Ok as u32 => {
                TakeCutReply { code: Code::Unavailable as u32, reason: "the world has not begun".into(), ..reply }
            }
            Ok(world) => TakeCutReply { ancestry: world.and_then(|world| world.ancestry), ..reply },
            Err(error) => TakeCutReply { code: Code::Internal as u32, reason: error.to_string(), ..reply },
        }
    }

    /// Gives the order, unless it only asks (map epoch 0), and tells the map in force.
    async fn changed_map(&self, request: ChangeMapRequest) -> Result<ChangeMapReply, OrderError> {
        let unreadable = |error: ReadError| OrderError::Fault(error.to_string());
        self.orders.leading()?;
        let mut reply = ChangeMapReply::default();
        if request.map_epoch == 0 {
            self.read_barrier().await?;
        } else {
            let answer = self.order(Body::Map(MapOrder { map_epoch: request.map_epoch, map: request.map })).await?;
            (reply.code, reply.reason) = (answer.code, answer.reason);
        }
        let Some(world) = self.view.world().await.map_err(unreadable)? else {
            let reason = "the world has not begun".to_owned();
            return Ok(ChangeMapReply { code: Code::Unavailable as u32, reason, ..reply });
        };
        reply.waiting = self.view.regions_behind(&world).await.map_err(unreadable)?;
        (reply.map_epoch, reply.map) = (world.map_epoch, world.map);
        Ok(reply)
    }

    /// What stood at a cut, or (0) stands now. The characters are not in the directory: they are those that it had been
    /// told the place of by then, and that must be somewhere.
    pub async fn inspect(&self, cut: CutNumber) -> InspectReply {
        inspect::directory(self.orders.id, self.view.records(), cut).await
    }
}

impl<G: KeyedGroup, K: KeyedStore, C: Clock> KeyedService for DirectoryService<G, K, C> {
    type Store = K;

    fn records(&self) -> &Records<K> {
        self.view.records()
    }

    async fn acknowledge(&self, ack: ChannelAck) -> Result<Result<(), String>, OrderError> {
        let answer = self.order(Body::Ack(ack)).await?;
        Ok(if answer.code == 0 { Ok(()) } else { Err(answer.reason) })
    }
}

impl<G: KeyedGroup, K: KeyedStore, C: Clock> Audited for DirectoryService<G, K, C> {
    fn take_cut(&self, number: CutNumber) -> BoxFuture<'_, TakeCutReply> {
        Box::pin(Self::take_cut(self, number))
    }

    fn last_cut(&self) -> BoxFuture<'_, CutNumber> {
        Box::pin(inspect::last_cut(self.view.records()))
    }

    fn inspect(&self, cut: CutNumber) -> BoxFuture<'_, InspectReply> {
        Box::pin(Self::inspect(self, cut))
    }

    fn inspect_hash(&self, cut: CutNumber) -> BoxFuture<'_, InspectReply> {
        Box::pin(inspect::plain(self.orders.id, self.view.records(), cut))
    }

    fn seed(&self, request: SeedCharactersRequest, _record: Bytes) -> BoxFuture<'_, SeedCharactersReply> {
        Box::pin(async move {
            let SeedCharactersRequest { first, count, prefix, .. } = request;
            match self.order(Body::Seed(CharacterSeed { first, count, prefix })).await {
                Ok(answer) => SeedCharactersReply {
                    code: answer.code,
                    reason: answer.reason,
                    next_character: answer.next_character,
                    ..SeedCharactersReply::default()
                },
                Err(error) => not_seeded(&error),
            }
        })
    }

    fn change_map(&self, request: ChangeMapRequest) -> BoxFuture<'_, ChangeMapReply> {
        Box::pin(async move {
            self.changed_map(request).await.unwrap_or_else(|error| {
                let (code, leader) = error.reply();
                ChangeMapReply { code: code as u32, reason: error.to_string(), leader, ..ChangeMapReply::default() }
            })
        })
    }
}
