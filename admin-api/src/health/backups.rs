//! Findings about stored backups, and about nodes that could not continue the schedule.

use std::collections::BTreeMap;
use std::fmt;

use marchland_proto::cluster::{BackupChecks, BackupSchedule, TroubleKind};
use marchland_types::NodeId;
use schemars::JsonSchema;
use serde::Serialize;

use super::Finding;
use super::facts::NodeFacts;
use crate::status::timestamp;

const RANGES_SHOWN: usize = 8;

/// The results of the scrub, as numbers of backups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct CheckedBackups {
    /// Their files match their checksums.
    pub intact: Vec<u32>,
    /// They cannot be restored.
    pub damaged: Vec<u32>,
    /// Version 0.1.0 wrote them, and only the presence of their files is known.
    pub unchecked: Vec<u32>,
    /// Something other than Marchland has removed them.
    pub vanished: Vec<u32>,
    /// Every file of the intact ones has been read since this Unix time.
    pub checked_ms: Option<u64>,
}

impl CheckedBackups {
    /// Merges the results of each world's writer. `None` if there are none yet.
    pub(crate) fn of<'a>(schedules: impl Iterator<Item = &'a BackupSchedule>) -> Option<Self> {
        let mut merged = None::<Self>;
        for checks in schedules.filter_map(|schedule| schedule.checks.as_ref()) {
            let all = merged.get_or_insert_default();
            all.intact.extend(&checks.intact);
            all.damaged.extend(&checks.damaged);
            all.unchecked.extend(&checks.unchecked);
            all.vanished.extend(&checks.vanished);
            all.checked_ms = all.checked_ms.into_iter().chain(checks.checked_ms).min();
        }
        // Several nodes report the same backups while a world has more than one lineage.
        let lists = merged
            .iter_mut()
            .flat_map(|all| [&mut all.intact, &mut all.damaged, &mut all.unchecked, &mut all.vanished]);
        for numbers in lists {
            numbers.sort_unstable();
            numbers.dedup();
        }
        merged
    }
}

impl fmt::Display for CheckedBackups {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} intact", self.intact.len())?;
        if let Some(checked_ms) = self.checked_ms {
            write!(f, " (checked {})", timestamp(checked_ms))?;
        }
        let others = [("damaged", &self.damaged), ("vanished", &self.vanished), ("not checked", &self.unchecked)];
        others.iter().filter(|(_, it)| !it.is_empty()).try_for_each(|(state, it)| write!(f, ", {} {state}", it.len()))
    }
}

/// The part of `[backup]` in which a node differs from the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "they are the keys of the section")]
pub enum BackupSetting {
    /// The node has no section that it may use.
    Section,
    EncryptTo,
    To,
    KeepDays,
    Every,
}

impl BackupSetting {
    fn that_differs(own: Option<&BackupSchedule>, common: &BackupSchedule) -> Option<Self> {
        let Some(own) = own else { return Some(Self::Section) };
        let differences = [
            (Self::EncryptTo, own.is_encrypted != common.is_encrypted || own.keys != common.keys),
            // A folder can be mounted at different paths. Each node checks that it sees the latest backups.
            (
                Self::To,
                [own, common].iter().any(|it| it.to.contains("://"))
                    && own.to.trim_end_matches('/') != common.to.trim_end_matches('/'),
            ),
            (Self::KeepDays, own.keep_days != common.keep_days),
            (Self::Every, own.every_ms != common.every_ms),
        ];
        differences.into_iter().find_map(|(setting, differs)| differs.then_some(setting))
    }

    pub(super) fn cause(self) -> String {
        let key = match self {
            Self::Section => return "it has no [backup] section, so backups would stop if it became the writer".into(),
            Self::EncryptTo => "encrypt_to",
            Self::To => "to",
            Self::KeepDays => "keep_days",
            Self::Every => "every",
        };
        format!("its backup.{key} differs from that of the other nodes, and it may write the next backup")
    }
}

/// Backups for people, such as "backups 3-7, 9".
pub(crate) fn numbered(numbers: &[u32]) -> String {
    let mut ranges = Vec::from_iter(numbers.chunk_by(|a, b| a.checked_add(1) == Some(*b)).map(|run| match run {
        [first, .., last] => format!("{first}-{last}"),
        _ => run[0].to_string(),
    }));
    if ranges.len() > RANGES_SHOWN {
        ranges.truncate(RANGES_SHOWN);
        ranges.push(format!("… ({} in all)", numbers.len()));
    }
    format!("{} {}", if numbers.len() == 1 { "backup" } else { "backups" }, ranges.join(", "))
}

pub(super) fn judge(schedule: &BackupSchedule) -> Vec<Finding> {
    let BackupChecks { damaged, vanished, damage, intact, .. } = schedule.checks.clone().unwrap_or_default();
    let mut findings = Vec::new();
    if !damaged.is_empty() {
        findings.push(Finding::BackupsDamaged { backups: damaged, damage, newest_intact: intact.last().copied() });
    }
    if !vanished.is_empty() {
        findings.push(Finding::BackupsVanished { backups: vanished });
    }
    if !schedule.store_error.is_empty() {
        findings.push(Finding::BackupStoreUnusable { reason: schedule.store_error.clone() });
    }
    findings
}

pub(super) fn notices(node: NodeId, schedule: &BackupSchedule) -> impl Iterator<Item = Finding> + use<> {
    let BackupChecks { overdue, rivals, .. } = schedule.checks.clone().unwrap_or_default();
    let overdue = if overdue.is_empty() {
        None
    } else if schedule.is_in_charge {
        Some(Finding::BackupsNotExpired { backups: overdue })
    } else {
        Some(Finding::BackupsLeftOver { node: node.0, folder: schedule.to.clone(), backups: overdue })
    };
    let rivals = (!rivals.is_empty()).then_some(Finding::BackupsAmbiguous { backups: rivals });
    let is_local = schedule.is_local && schedule.is_in_charge;
    let local = is_local.then(|| Finding::BackupsLocal { node: node.0, folder: schedule.to.clone() });
    [overdue, rivals, local].into_iter().flatten()
}

/// Whether a node of the same world has a schedule or knows a recent backup. One that was added since knows none.
pub(super) fn is_covered(node: &NodeFacts, facts: &[&NodeFacts]) -> bool {
    let mut peers = facts.iter().filter(|it| it.lineage == node.lineage && !it.groups.is_empty());
    peers.any(|peer| peer.troubles.iter().all(|trouble| trouble.kind() != TroubleKind::NoBackup))
}

/// The nodes whose settings differ from the most common ones of their world.
pub(super) fn odd_settings(facts: &[&NodeFacts]) -> Vec<(NodeId, Finding)> {
    let mut worlds = BTreeMap::<_, Vec<_>>::new();
    for node in facts.iter().filter(|it| !it.groups.is_empty() && !it.is_outside && it.waits_for.is_none()) {
        worlds.entry(node.lineage.map(|(world, _)| world)).or_default().push(node);
    }
    let mut findings = Vec::new();
    for nodes in worlds.values() {
        let odd = |common| {
            Vec::from_iter(nodes.iter().filter_map(|node| {
                let setting = BackupSetting::that_differs(node.backup.as_ref(), common)?;
                Some((node.node, Finding::BackupSettingsDiffer { setting }))
            }))
        };
        let schedules = nodes.iter().filter_map(|node| node.backup.as_ref());
        let common = schedules.min_by_key(|schedule| (schedule.keys.is_empty(), odd(schedule).len()));
        findings.extend(common.map(odd).unwrap_or_default());
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_that_several_nodes_have_checked_counts_once() {
        let schedule = |intact: &[u32]| {
            let checks = BackupChecks { intact: intact.into(), vanished: vec![9], ..BackupChecks::default() };
            BackupSchedule { checks: Some(checks), ..BackupSchedule::default() }
        };
        let merged = CheckedBackups::of([schedule(&[1, 3]), schedule(&[1, 2])].iter()).unwrap();
        assert_eq!(merged.to_string(), "3 intact, 1 vanished");
    }

    #[test]
    fn a_node_that_stood_in_reports_the_backups_on_its_disk() {
        let checks = Some(BackupChecks { overdue: vec![1, 2], ..BackupChecks::default() });
        let schedule = BackupSchedule { to: "backups".into(), is_local: true, checks, ..BackupSchedule::default() };
        let expected = Finding::BackupsLeftOver { node: 2, folder: "backups".into(), backups: vec![1, 2] };
        assert_eq!(Vec::from_iter(notices(NodeId(2), &schedule)), [expected]);
    }
}
