//! The entries that change a world's placement.

use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{
    DirectoryAnswer, Operation, OperationState, PlacementUpdate, ReplicaCount, ReplicaMove, Roster, RosterNode,
};
use marchland_types::{GroupId, NodeId, RegionId, WorldId, planted};

use super::{Desk, answer, end};
use crate::group::Abort;
use crate::keys::Key;
use crate::migrate::versions::REALM_VERSION;
use crate::operation::change_of;
use crate::txn::Txn;
use crate::{placement, roster};

pub(in crate::directory) fn update(txn: &mut Txn<'_>, update: PlacementUpdate) -> Result<DirectoryAnswer, Abort> {
    let mut desk = Desk::open(txn)?;
    let Some(table) = &mut desk.all.placement else { return answer(None) };
    for preferred in update.owners {
        placement::prefer(table, preferred);
    }
    let settled = update.settled.into_iter().filter(|seen| placement::settle(table, *seen));
    let settled: Vec<_> = settled.map(|seen| seen.group).collect();
    for mut operation in desk.all.running.clone() {
        if matches!(change_of(&operation), Some(Change::Replica(moved)) if settled.contains(&moved.group)) {
            end(&mut operation, OperationState::Done, String::new());
            desk.store(&mut operation);
        }
    }
    desk.save();
    answer(None)
}

/// From here on the planner moves the realm. A change of nodes may be moving it by the roster, and must end first.
pub(in crate::directory) fn add_realm(txn: &mut Txn<'_>) -> Result<DirectoryAnswer, Abort> {
    let mut desk = Desk::open(txn)?;
    if let (Some(table), Some(nodes)) = (&mut desk.all.placement, &desk.all.roster)
        && let Some(hosts) = placement::unplaced_realm(table, nodes)
    {
        placement::insert(table, GroupId::realm(), hosts);
        desk.all.version = desk.all.version.max(REALM_VERSION);
        desk.save();
    }
    answer(None)
}

impl Desk<'_, '_> {
    /// Writes the operations. The roster repeats the realm's hosts, because nodes need them before they have a table.
    pub(super) fn save(&mut self) {
        let realm = self.all.placement.as_ref().and_then(|table| table.get(GroupId::realm()));
        if let (Some(realm), Some(Roster { nodes, epoch, .. })) = (realm, &mut self.all.roster) {
            for entry in nodes.iter_mut().filter(|entry| entry.realm != realm.needs(NodeId(entry.node))) {
                (entry.realm, *epoch) = (!entry.realm, *epoch + 1);
            }
        }
        self.txn.put(&Key::Operations, &self.all);
    }

    /// Sets the wanted number of replicas. The first table has every group on every node, as the world is.
    pub(super) fn set_replicas(&mut self, wanted: ReplicaCount, known: Vec<RosterNode>) {
        let nodes = self.all.roster.get_or_insert_with(|| Roster { nodes: known, ..Roster::default() });
        let table = self.all.placement.get_or_insert_with(|| {
            (nodes.placed, nodes.epoch) = (true, nodes.epoch + 1);
            let world = WorldId(self.world.world);
            let vaults = (1..=self.world.vaults.max(self.all.vaults)).map(|number| GroupId::vault(world, number));
            let regions = (1..=self.all.regions).map(|number| GroupId::region(world, RegionId(number)));
            let services = 1..=self.all.services.map_or(0, |setup| setup.groups);
            let groups = vaults.chain(regions).chain(services.map(|number| GroupId::service(world, number)));
            let hosts: Vec<_> = roster::active(&nodes.nodes).into_iter().map(|node| node.0).collect();
            placement::table_of(0, groups.chain([GroupId::directory(world)]), |_| hosts.clone())
        });
        table.replicas = wanted.replicas;
        table.repair_after_s = wanted.repair_after_s.unwrap_or(table.repair_after_s);
        table.epoch += 1;
    }

    pub(super) fn move_replica(&mut self, wanted: ReplicaMove, is_pinned: bool) {
        let Some(table) = &mut self.all.placement else { return };
        placement::begin_move(table, wanted);
        if is_pinned {
            placement::pin(table, GroupId(wanted.group), self.txn.counters.now_ms);
        }
        // Planted: the old host is forgotten when the move begins.
        if planted!("retired-while-leaving")
            && let Some(entry) = table.get_mut(GroupId(wanted.group))
        {
            entry.former.clear();
        }
    }

    /// A move that is cancelled or has failed goes back the way that it came.
    pub(super) fn reverse_if_abandoned(&mut self, operation: &Operation) {
        if let (Some(Change::Replica(moved)), OperationState::Cancelled | OperationState::Failed) =
            (change_of(operation), operation.state())
        {
            self.move_replica(ReplicaMove { from: moved.to, to: moved.from, ..moved }, true);
        }
    }
}
