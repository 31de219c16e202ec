//! Accounts and characters on a node with replicas. `docs/design/accounts.md` explains the design.

mod backend;
mod maintenance;

use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, stream};
use marchland_accounts::{Api, Backend, CharacterRules, Follower};
use marchland_admin::Pieces;
use marchland_proto::cluster::SignInRequest;
use marchland_proto::cluster::cut_piece::Piece;
use marchland_proto::storage::directory_entry::Body;
use marchland_proto::storage::{AccountPage, UpkeepOrder};
use marchland_router::Terms;
use marchland_router_core::fold;
use prost::Message;
use tonic::Status;

pub(crate) use self::backend::NodeBackend;
use crate::seams::Seams;
use crate::settings::NodeSettings;

/// Also how late a deleted character or account may be erased.
const UPKEEP_EVERY: Duration = Duration::from_secs(5);
/// About how long the sessions of a revoked login go on.
const FOLLOW_EVERY: Duration = Duration::from_secs(1);

/// The players' API of one node, and what the directory's leader does for it.
pub(crate) struct Players<S: Seams> {
    pub(crate) api: Arc<Api>,
    backend: NodeBackend<S>,
    rules: CharacterRules,
    has_built_in: bool,
}

/// [`Players`] without its type parameter.
#[tonic::async_trait]
pub(crate) trait ServePlayers: Send + Sync {
    fn api(&self) -> Arc<Api>;

    /// Whose token it is, and whether the sign-in may create a character.
    async fn terms(&self, request: &SignInRequest) -> Terms;
}

impl<S: Seams> Players<S> {
    pub(crate) fn new(backend: NodeBackend<S>, settings: &NodeSettings) -> Self {
        let (built_in, rules) = (settings.built_in.clone(), settings.characters.clone());
        Self {
            has_built_in: built_in.is_some(),
            api: Api::new(backend.clone(), built_in, rules.clone()).into(),
            backend,
            rules,
        }
    }

    /// Runs until it is dropped. Only the directory's leader does anything.
    pub(crate) async fn keep_up(self: Arc<Self>) {
        let Self { api, backend, has_built_in, .. } = &*self;
        let upkeep = async {
            let mut lacks_accounts = *has_built_in;
            let mut next_account = String::new();
            loop {
                let leads = backend.operations.leads();
                if leads {
                    // The first sign-up does this too, if it comes earlier.
                    lacks_accounts = lacks_accounts && backend.enable_accounts().await.is_err();
                    api.report_world().await;
                    while self.erase_due().await {}
                    next_account = self.tidy_sanctions(next_account).await;
                    if *has_built_in && let Err(why) = api.erase_due().await {
                        tracing::debug!(%why, "cannot erase deleted accounts yet");
                    }
                }
                backend.operations.raft.pause(if leads { UPKEEP_EVERY } else { UPKEEP_EVERY / 5 }).await;
            }
        };
        tokio::join!(upkeep, backend.operations.migrate_directory(api), self.follow(), maintenance::enforce(backend));
    }

    /// Looks at one page of accounts, and returns where the next one begins.
    async fn tidy_sanctions(&self, first: String) -> String {
        let directory = &self.backend.operations.directory;
        // Replicas of release 0.2.0 would keep them.
        if !matches!(directory.upkeep().await, Ok(Some(upkeep)) if upkeep.reserves_names) {
            return first;
        }
        let (ended_sanctions, next) = directory.outdated_sanctions(first).await.unwrap_or_default();
        if !ended_sanctions.is_empty()
            && let Err(why) = directory.order(Body::Upkeep(UpkeepOrder { ended_sanctions, ..Default::default() })).await
        {
            tracing::debug!(%why, "cannot tidy bans and mutes yet");
        }
        next
    }

    /// Carries out the realm's notices about accounts, and stores how far it has come.
    async fn follow(&self) {
        if !self.has_built_in {
            return;
        }
        let (operations, mut follower) = (&self.backend.operations, Follower::default());
        loop {
            if operations.leads()
                && let Ok(Some(upkeep)) = operations.directory.upkeep().await
                && let Some(followed) = self.api.follow(&mut follower, &upkeep.followed).await
                && operations
                    .directory
                    .order(Body::Upkeep(UpkeepOrder { followed, ..UpkeepOrder::default() }))
                    .await
                    .is_ok()
            {
                continue;
            }
            operations.raft.pause(FOLLOW_EVERY).await;
        }
    }

    /// Erases a few characters whose grace period is over. Returns whether there may be more.
    async fn erase_due(&self) -> bool {
        let due = self.backend.operations.directory.due_erasures().await.unwrap_or_default();
        let mut all_erased = !due.is_empty();
        for order in due {
            let character = order.character;
            if let Err((code, reason)) = self.backend.change(order).await {
                tracing::info!(character, ?code, reason, "cannot erase a deleted character yet");
                all_erased = false;
            }
        }
        all_erased
    }
}

#[tonic::async_trait]
impl<S: Seams> ServePlayers for Players<S> {
    fn api(&self) -> Arc<Api> {
        self.api.clone()
    }

    async fn terms(&self, request: &SignInRequest) -> Terms {
        let (player, operations) = (self.api.player_of(&request.token).await, &self.backend.operations);
        let (login, account) = (player.as_ref().map_or(0, |it| it.login), player.map(|it| it.account));
        let exists = operations.directory.view().has_name(&fold(&request.character_name)).await;
        // A name may become free before the sign-in is applied, which matters only if creation is turned off.
        let no_creation = match account.is_ok() && !(self.rules.create_at_sign_in && matches!(exists, Ok(true))) {
            true => self.api.objection_to(&request.character_name).await,
            false => None,
        };
        Terms { account: Some(account), login, no_creation, slots: self.rules.slots }
    }
}

/// The built-in accounts for a backup, and then their number in place of a hash. See `InspectRequest::since`.
pub(crate) fn export(api: Arc<Api>, since: Option<u64>) -> Pieces {
    let Some(since) = since else { return export_all(api) };
    let pieces = async move {
        // If the realm is down, reading all accounts reports that.
        let reply = api.changed_since(since).await.unwrap_or_default();
        let (changes, page) = (reply.changes.unwrap_or_default(), AccountPage { accounts: reply.accounts });
        let chunk = (!page.accounts.is_empty()).then(|| Piece::Chunk(page.encode_to_vec().into()));
        let delta = stream::iter(chunk.into_iter().chain([Piece::StateHash(reply.added as u64)])).map(Ok);
        stream::iter([Ok(Piece::Changes(changes))]).chain(if changes.is_delta {
            delta.boxed()
        } else {
            export_all(api)
        })
    };
    stream::once(pieces).flatten().boxed()
}

fn export_all(api: Arc<Api>) -> Pieces {
    let next = async |state: Option<(Arc<Api>, u64, u64)>| {
        let Some((api, first, count)) = state else { return Ok(None) };
        let accounts = api.page(first).await.map_err(|problem| Status::unavailable(problem.error))?;
        let Some(last) = accounts.last().map(|last| last.number) else {
            return Ok(Some((Piece::StateHash(count), None)));
        };
        let count = count + accounts.iter().filter(|account| !account.body.is_empty()).count() as u64;
        Ok(Some((Piece::Chunk(AccountPage { accounts }.encode_to_vec().into()), Some((api, last + 1, count)))))
    };
    stream::try_unfold(Some((api, 1, 0)), next).boxed()
}
