//! Determines the node's identity: the incarnation of its data folder.
//!
//! A replica that forgot its votes must not speak for the one that cast them, so a folder's incarnation is issued by
//! the realm and bound to the folder's random id. Before there is a directory, the founding nodes agree on
//! the first incarnation without it: a node takes it only when every other member says that it has never seen the world
//! made.
//!
//! ```text
//! folder has an incarnation               → that one
//! some member knows the world             → what the directory issues (waits for its leader)
//! every other member says "unborn"        → the first
//! the members are of several lineages     → waits: it could join the wrong one
//! some member cannot be asked             → waits: it may know more
//! the folder was started anew, or the node
//!   joins, or was part of the world       → never the first: there was a world
//! ```
//!
//! A former member of the world whose folder is empty looks for that world before it creates anything in the folder. If
//! no other node knows the world, the node concludes that the disks are missing, and exits.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::cluster::RegisterRequest;
use marchland_proto::cluster::directory_client::DirectoryClient as Grpc;
use marchland_proto::codes::Code;
use marchland_proto::net::ClusterClient;
use marchland_proto::storage::directory_entry::Body;
use marchland_proto::storage::{Area, DirectoryGenesis, Neighbour, NodeRegistration, NodeState, Roster};
use marchland_raft::{Group, Role, Standing};
use marchland_router::{
    ClientOptions, DirectoryClient, DirectoryError, DirectoryService, DirectoryView, Peers, ReadError, Registry,
};
use marchland_router_core::roster::{self, is_fenced};
use marchland_storage::folder::{DataFolder, FolderError, FolderId, FolderOwner};
use marchland_storage::keyed::KeyedStore;
use marchland_types::seam::Clock;
use marchland_types::{Incarnation, NodeId, ReplicaId, planted};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use crate::error::{NodeError, OtherShape};
use crate::members::{Members, stored};
use crate::seams::Seams;
use crate::settings::NodeSettings;

/// How long one member may take to answer.
const ASK_WITHIN: Duration = Duration::from_secs(1);
/// Pause between two rounds.
const PAUSE: Duration = Duration::from_millis(50);
/// Rounds between two lines in the log.
const TELL_EVERY: u32 = 100;
/// How long one registration is tried before it is begun again.
const REGISTER_WITHIN: Duration = Duration::from_secs(5);
/// Pause after the directory refused to make the world: it will again, until the configuration is changed.
const REFUSED_PAUSE: Duration = Duration::from_secs(10);
/// Pause between two registrations that found no leader.
const REGISTER_PAUSE: Duration = Duration::from_secs(1);

/// `has` is the incarnation that the folder has; none for one that asks for it.
fn registration(settings: &NodeSettings, folder: FolderId, has: Option<Incarnation>) -> NodeRegistration {
    let own = settings.members.get(&settings.node);
    NodeRegistration {
        node: settings.node.0,
        folder_id: Bytes::copy_from_slice(&folder.0),
        grpc: own.map(|m| m.grpc.clone()).unwrap_or_default(),
        ws: own.map(|m| m.ws.clone()).unwrap_or_default(),
        http: String::new(),
        incarnation: has.map_or(0, |has| has.0),
        issued: 0,
    }
}

/// How long a node that has lost its folder looks for somebody who knows its world: others may be starting as well.
const LOOK_FOR: Duration = Duration::from_secs(30);

/// What the others say about a folder that has no incarnation.
enum Heard {
    Issued(Incarnation, Option<Roster>),
    Unborn,
    /// There is a world, but it issues nothing yet. With the reason, and the lineage if the node gave it.
    Known(String, Option<u64>),
    /// This node and that one do not admit each other.
    Refused(String),
    Nothing(String),
}

/// Returns when another node has shown that the world is still there: this one then joins it as a new replica. `waits`
/// is told what for.
pub(crate) async fn find_world<S: Seams>(
    peers: &Peers<S::Transport>,
    settings: &NodeSettings,
    members: &Members,
    disk: &S::Disk,
    waits: impl Fn(String),
) -> Result<(), NodeError> {
    if planted!("world-founded-anew") {
        return Ok(());
    }
    tracing::error!(
        data = %settings.data.display(), world = settings.world_name,
        "the data folder is empty, but this node was part of the world: is its disk mounted? Looking for a node that \
         knows the world"
    );
    waits(format!(
        "a node that knows world {:?}: this node was part of it, but its data folder {} is empty. Is the disk mounted?",
        settings.world_name,
        settings.data.display()
    ));
    let mut begun = Instant::now();
    loop {
        let mut heard = Vec::new();
        for (node, address) in members.addresses(&members.anybody() - &[settings.node].into()) {
            // Names no folder, so that none is issued an incarnation.
            let request = RegisterRequest { world: settings.world.0, node: None };
            match ask::<S>(peers, members, (node, &address), request).await {
                Heard::Issued(..) | Heard::Known(..) => {
                    tracing::warn!(%node, "the world still exists; joining it as a new replica");
                    return Ok(());
                }
                // Exiting would let a service manager try again until the holder of the node number restarts.
                Heard::Refused(reason) => {
                    waits(format!("its peers to admit it: {reason}"));
                    begun = Instant::now();
                    heard.push(reason);
                }
                Heard::Unborn => heard.push(format!("node {node} has no data for it")),
                Heard::Nothing(reason) => heard.push(format!("node {node}: {reason}")),
            }
        }
        if !FolderOwner::is_new(disk, &settings.data)? {
            tracing::info!("the data folder is now present");
            return Ok(());
        }
        // Alone, there is nobody to be waited for.
        if heard.is_empty() || begun.elapsed() >= LOOK_FOR {
            let (data, world) = (settings.data.clone(), settings.world_name.clone());
            return Err(NodeError::LostWorld { data, world, heard: heard.join("; ") });
        }
        sleep(PAUSE * 4).await;
    }
}

/// Asks for the incarnation of a new folder until it is known, and records it. `waits` receives the reason for each
/// delay.
pub(crate) async fn learn<S: Seams>(
    peers: &Peers<S::Transport>,
    settings: &NodeSettings,
    members: &Members,
    folder: &mut DataFolder<S::Disk>,
    bootstrap_waits_for: impl Fn() -> Option<String>,
    waits: impl Fn(String),
) -> Result<Incarnation, NodeError> {
    let mut round: u32 = 0;
    // A request that names the folder takes the node over, so the first round only finds out who is there.
    let mut is_one_lineage = false;
    let issued = loop {
        let mut waiting_for = Vec::new();
        let (mut issued, mut lineages) = (None, BTreeSet::new());
        let own = is_one_lineage.then(|| registration(settings, folder.id(), None));
        let request = RegisterRequest { world: settings.world.0, node: own };
        for (node, address) in members.addresses(&members.anybody() - &[settings.node].into()) {
            match ask::<S>(peers, members, (node, &address), request.clone()).await {
                Heard::Issued(incarnation, roster) => {
                    roster
                        .iter()
                        .filter(|roster| roster.lineage != 0 || roster.placed)
                        .for_each(|roster| members.registry.adopt(roster));
                    issued = Some(incarnation);
                    break;
                }
                Heard::Unborn => {}
                // Only founders are waited for.
                Heard::Nothing(_) if !settings.members.contains_key(&node) => {}
                Heard::Nothing(reason) => waiting_for.push(format!("node {node}: {reason}")),
                Heard::Refused(reason) => waiting_for.push(format!("its peers to admit it: {reason}")),
                Heard::Known(reason, lineage) => {
                    lineages.extend(lineage);
                    waiting_for.push(format!("node {node}: {reason}"));
                }
            }
        }
        is_one_lineage = lineages.len() <= 1;
        if !is_one_lineage {
            waiting_for = vec!["its members to have one lineage: they come from different restores".into()];
        }
        match (issued, waiting_for.is_empty()) {
            (Some(incarnation), _) => break incarnation,
            // It was of a world once: it founds none over what may have been lost.
            // Planted: an empty folder is that of a new world, whatever the node was part of.
            (None, true) if folder.is_anew() || settings.world_exists && !planted!("world-founded-anew") => {
                waiting_for.push("a node that knows the world this node was part of".into())
            }
            (None, true) if settings.joins => {
                waiting_for.push("a world to join: none of the configured members has one".into())
            }
            (None, true) => match bootstrap_waits_for() {
                Some(reason) => waiting_for.push(reason),
                None => break Incarnation::FIRST,
            },
            (None, false) => {}
        }
        let waiting_for = waiting_for.join("; ");
        if round % TELL_EVERY == 1 {
            tracing::info!(waiting_for, "new data folder: waiting to learn its incarnation");
        }
        let is_lost = settings.world_exists && !folder.is_anew();
        let doubt =
            if is_lost { ". Its data folder is empty, but it was part of the world: is the disk mounted?" } else { "" };
        waits(format!("{waiting_for}{doubt}"));
        round = round.wrapping_add(1);
        sleep(PAUSE).await;
    };
    // The lineage first: a folder that had only the incarnation would be a stranger to its own world.
    let mut record = || {
        stored::write(folder.disk(), &settings.data, &members.stored(folder.id()))
            .map_err(|source| FolderError::Io { path: settings.data.clone(), source })?;
        folder.set_incarnation(issued)
    };
    while let Err(error) = record() {
        if !error.is_refusal() {
            return Err(error.into());
        }
        tracing::error!(%error, "cannot record the data folder's incarnation; retrying");
        sleep(PAUSE).await;
    }
    tracing::info!(folder = %folder.id(), incarnation = %issued, "incarnation assigned to the data folder");
    Ok(issued)
}

async fn ask<S: Seams>(
    peers: &Peers<S::Transport>,
    members: &Members,
    (node, address): (NodeId, &str),
    request: RegisterRequest,
) -> Heard {
    let mut client = Grpc::over(peers.channel(node, address));
    match timeout(ASK_WITHIN, client.register(request)).await {
        Ok(Ok(reply)) => {
            let reply = reply.into_inner();
            match Code::from_u32(reply.code) {
                Some(Code::Ok) => Heard::Issued(Incarnation(reply.incarnation), reply.roster),
                Some(Code::Unborn) => Heard::Unborn,
                _ => Heard::Known(reply.reason, reply.roster.map(|roster| roster.lineage)),
            }
        }
        Ok(Err(status)) => match members.refusals.of(node) {
            Some(refusal) => Heard::Refused(refusal.cause()),
            None => Heard::Nothing(status.message().to_owned()),
        },
        Err(_) => Heard::Nothing("no response".into()),
    }
}

/// Registers the node with its directory, which then knows its addresses. A node whose folder was replaced by another
/// one learns that here and stops.
///
/// It registers again whenever a peer expects another folder. [`stand_down`] is not enough, because a replaced node can
/// be removed from the directory's group before it has received the entry that replaces it.
pub(crate) async fn register<S: Seams>(
    peers: Peers<S::Transport>,
    settings: NodeSettings,
    members: Members,
    folder: FolderId,
    own: Incarnation,
    fatal: watch::Sender<Option<String>>,
) {
    let client = DirectoryClient::new(settings.world, peers, Vec::new(), 0, ClientOptions::default());
    let mut was_registered = false;
    loop {
        client.set_members(members.addresses(members.anybody()));
        match client.register(registration(&settings, folder, Some(own)), REGISTER_WITHIN).await {
            Ok(incarnation) if incarnation == own => {
                was_registered = true;
                members.doubted.notified().await;
            }
            Ok(other) => {
                fatal.send_replace(Some(format!(
                    "the directory has this data folder as incarnation {other}, but the folder records {own}"
                )));
                return;
            }
            Err(DirectoryError::Refused { code: Code::Superseded, reason }) => {
                fatal.send_replace(Some(format!("another data folder took this node over: {reason}")));
                return;
            }
            Err(error) => tracing::debug!(%error, "not registered with the directory yet"),
        }
        if !was_registered && let Some(reason) = outcast(&members) {
            fatal.send_replace(Some(reason));
            return;
        }
        sleep(REGISTER_PAUSE).await;
    }
}

/// Why a node that has not reached its directory since it started never will. A node that has reached it never exits
/// because of a stranger.
fn outcast(members: &Members) -> Option<String> {
    if members.refusals.has_successor() {
        return Some("the world was restored or recovered without this data folder: use --rejoin".into());
    }
    let inside = members.inside();
    let refusals: Vec<_> = inside.iter().filter_map(|node| members.refusals.of(*node)).collect();
    let refusal = refusals.first().filter(|_| 2 * refusals.len() > inside.len())?;
    Some(format!("another data folder took this node over: {}. {}", refusal.cause(), refusal.remedy()))
}

/// Stops the node when its directory knows a newer data folder of it: this one must not speak any more.
pub(crate) async fn stand_down(registry: Registry, own: ReplicaId, fatal: watch::Sender<Option<String>>) {
    let (mut known, mut logged) = (registry.watch(), None);
    loop {
        let state = roster::entry(&registry.roster(), own.node()).map(|entry| entry.state());
        if std::mem::replace(&mut logged, state) != state
            && let Some(state @ (NodeState::Drained | NodeState::Removed)) = state
        {
            let how = if state == NodeState::Drained { "drained" } else { "removed from the world" };
            tracing::warn!(
                "node {0} was {how} and serves no players. Stop it, or add it again: marchland admin … node add {0}",
                own.node()
            );
        }
        if is_fenced(&registry.roster(), own) {
            fatal.send_replace(Some("the world was recovered without this data folder: use --rejoin".into()));
            return;
        }
        if registry.standing(own) == Standing::Superseded {
            let newest = registry.newest(own.node()).unwrap_or_default();
            fatal.send_replace(Some(format!("another data folder took this node over: it has incarnation {newest}")));
            return;
        }
        if known.changed().await.is_err() {
            return;
        }
    }
}

/// How many regions a world began with, and its record. `None` before it has begun.
pub(crate) async fn founded<K: KeyedStore>(
    view: &DirectoryView<K>,
) -> Result<Option<(usize, DirectoryGenesis)>, ReadError> {
    // In this order: the first operation is recorded before any changes the map.
    let (world, founded) = (view.world().await?, view.operations().await?.founded as usize);
    Ok(world.map(|world| (if founded == 0 { world.map.len() } else { founded }, world)))
}

/// Checks that a world began with the regions and vaults that a node is configured for. Its borders may have moved
/// since.
pub(crate) fn check_shape(
    (founded, world): &(usize, DirectoryGenesis),
    map: &[Neighbour],
    vaults: u32,
    can_resize: bool,
) -> Result<(), OtherShape> {
    let grid = |map: &[Neighbour]| {
        let Area { min_x, min_z, .. } = Area::around(map);
        [map.iter().filter(|one| one.min_z == min_z).count(), map.iter().filter(|one| one.min_x == min_x).count()]
    };
    let differs = world.map != map && world.map_epoch <= 1;
    if *founded != map.len() || differs && grid(&world.map) != grid(map) {
        return Err(OtherShape::Grid(*founded, map.len()));
    }
    if differs && !can_resize {
        let [had, has] = [&world.map, map].map(Area::around).map(|it| [it.max_x - it.min_x, it.max_z - it.min_z]);
        return Err(OtherShape::Size(had, has));
    }
    // A world without vaults keeps logged-out characters in its regions.
    if world.vaults != 0 && world.vaults != vaults { Err(OtherShape::Vaults(world.vaults, vaults)) } else { Ok(()) }
}

/// Makes the world, if this replica leads a directory that has none. Ends when the world is there. A node that is
/// configured for another map than the world was made with would open other groups than the rest, and stops.
pub(crate) async fn propose_directory_genesis<K: KeyedStore, C: Clock>(
    service: Arc<DirectoryService<Group, K, C>>,
    genesis: DirectoryGenesis,
    can_resize: bool,
    fatal: watch::Sender<Option<String>>,
) {
    let mut status = service.group().watch();
    loop {
        let role = status.borrow_and_update().role;
        if role == Role::Stopped {
            return;
        }
        match founded(service.view()).await {
            Ok(Some(world)) => {
                if let Err(other) = check_shape(&world, &genesis.map, genesis.vaults, can_resize) {
                    fatal.send_replace(Some(other.to_string()));
                }
                return;
            }
            Ok(None) if matches!(role, Role::Leader(_)) => {
                // Two leaders may both try: the first one makes it.
                match service.order(Body::Genesis(genesis.clone())).await {
                    Ok(answer) if answer.code == 0 => tracing::info!("world created"),
                    Ok(answer) => {
                        tracing::error!(
                            code = answer.code,
                            reason = answer.reason,
                            "cannot create the world as configured"
                        );
                        sleep(REFUSED_PAUSE).await;
                    }
                    Err(error) => tracing::warn!(%error, "cannot create the world yet"),
                }
            }
            Ok(None) => {}
            Err(error) => tracing::error!(%error, "cannot read the directory"),
        }
        // A change of role, or a while: a follower sees the world when its leader made it.
        let _ = timeout(PAUSE * 4, status.changed()).await;
    }
}
