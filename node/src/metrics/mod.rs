//! Every metric of a node: its name, its help text, and its value from the start.
//!
//! A counter that appears with its first event is of no use to an alert, which looks for a change. So all of them are
//! there from the start with 0, for each group and code that they can have.
//!
//! Counters are incremented where the event happens. Gauges are set here, when the metrics are requested.

pub(crate) mod failures;
pub(crate) mod handlers;
pub(crate) mod history;
pub(crate) mod node_events;
pub(crate) mod system;

use marchland_admin::MetricNames;
use marchland_admin::health::facts::{NodeFacts, ReplicaState, Seen};
use marchland_admin::health::{Certificate, Finding, KeptMessages, TICK_WITHIN, is_served, judge_node};
use marchland_proto::codes::Code;
use marchland_types::{GroupId, GroupKind};
use metrics::{Unit, counter, describe_counter, describe_gauge, describe_histogram, gauge, histogram};
use metrics_exporter_prometheus::{BuildError, Matcher, PrometheusBuilder, PrometheusHandle};

use crate::metrics::system::System;

/// How many there are of a metric from the start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Of {
    Node,
    /// One for each group.
    Groups,
    /// One for each region.
    Regions,
    /// One for each of these values of a label.
    Each(&'static str, &'static [&'static str]),
    /// One for each code with which clients are refused.
    Codes,
    /// One for each webhook or task, which registers it.
    Tasks,
}

struct Counted {
    name: &'static str,
    of: Of,
    help: &'static str,
}

const fn counted(name: &'static str, of: Of, help: &'static str) -> Counted {
    Counted { name, of, help }
}

/// What is counted since the process started.
const COUNTERS: &[Counted] = &[
    counted("marchland_edge_accepted_total", Of::Node, "Player connections accepted."),
    counted("marchland_edge_refusals_total", Of::Codes, "Clients refused, by code."),
    counted(
        "marchland_edge_calls_total",
        Of::Each("outcome", &["answered", "congested"]),
        "Players' calls that were answered, or refused because a queue was full.",
    ),
    counted("marchland_edge_frames_total", Of::Node, "Frames sent to players."),
    counted("marchland_edge_frame_bytes_total", Of::Node, "Bytes of frames sent to players."),
    counted(
        "marchland_edge_frames_skipped_total",
        Of::Node,
        "Frames skipped because a client's socket was not writable.",
    ),
    counted(
        "marchland_edge_frames_cut_total",
        Of::Each("limit", &["moving", "still", "old_client", "placed_walls"]),
        "Frames in which a limit kept entities or walls in range from the player.",
    ),
    counted(
        "marchland_edge_stale_batches_total",
        Of::Node,
        "Batches received from an owner that had already been replaced.",
    ),
    counted(
        "marchland_edge_cut_off_total",
        Of::Node,
        "Times that players were redirected to other edges because no other node responded.",
    ),
    counted("marchland_edge_steered_total", Of::Node, "Players that were sent to the edge of their area."),
    counted("marchland_leaderships_total", Of::Groups, "Times that this node became leader of the group."),
    counted("marchland_replicas_replaced_total", Of::Groups, "Lost replicas replaced while this node led the group."),
    counted(
        "marchland_replicas_odd_total",
        Of::Regions,
        "Times that a replica on this node diverged from the state that the log names.",
    ),
    counted(
        "marchland_replicas_rebuilt_total",
        Of::Regions,
        "Times that a replica on this node was rebuilt from a peer's state after a divergence.",
    ),
    counted(
        "marchland_region_ticks_withheld_total",
        Of::Node,
        "Ticks whose effects waited until a majority had confirmed the state.",
    ),
    counted(
        "marchland_folders_started_anew_total",
        Of::Node,
        "Times that the log was lost and the node rejoined as a new replica.",
    ),
    counted("marchland_cluster_received_bytes_total", Of::Node, "Bytes received on connections within the cluster."),
    counted(
        "marchland_peers_refused_total",
        Of::Node,
        "Connections refused because one side is a copy of the world, or uses a node number that is taken.",
    ),
    counted(
        "marchland_rot_found_total",
        Of::Each("in", &["checkpoint", "log", "journal"]),
        "Corruptions detected in stored data.",
    ),
    counted(
        "marchland_region_step_overruns_total",
        Of::Regions,
        "Entries that took longer to apply than rules.step_budget_ms.",
    ),
    counted("marchland_region_standby_waits_total", Of::Regions, "Ticks that waited for the other replicas."),
    counted(
        "marchland_account_requests_total",
        Of::Each("outcome", &["ok", "refused", "limited", "unavailable"]),
        "Requests to the accounts API, by outcome.",
    ),
    counted(
        "marchland_account_events_total",
        Of::Each(
            "event",
            &[
                "signed_up",
                "guest_created",
                "signed_in",
                "wrong_password",
                "password_changed",
                "theft",
                "session_ended",
                "deleted",
                "erased",
                "exported",
            ],
        ),
        "Events of players' accounts, by kind.",
    ),
    counted(
        "marchland_service_jobs_total",
        Of::Each("kind", &["message", "timer", "request"]),
        "Jobs that service groups have run on this node.",
    ),
    counted("marchland_service_failures_total", Of::Node, "Jobs whose handler failed, panicked or hung."),
    counted("marchland_task_failures_total", Of::Tasks, "Times that a background task failed and was restarted."),
    counted("marchland_webhook_failures_total", Of::Tasks, "Webhook requests without a 2xx response."),
    counted("process_cpu_seconds_total", Of::Node, "CPU time used by the process, in seconds."),
];

/// What is so at the moment.
const GAUGES: &[(&str, Unit, &str)] = &[
    ("marchland_edge_clients", Unit::Count, "Players connected."),
    ("marchland_edge_queued_sign_ins", Unit::Count, "Players who wait in the sign-in queue."),
    ("marchland_edge_unanswered_calls", Unit::Count, "Players' calls that have had no reply for 10 s or more."),
    ("marchland_overload_level", Unit::Count, "0 normally. From 1 sign-ins are slowed, and from 4 to 9 also ticks."),
    (
        "marchland_edge_unserved_seconds",
        Unit::Seconds,
        "How long players on this node have had no updates from an owner, in seconds; 0 when all are served.",
    ),
    (
        "marchland_group_term",
        Unit::Count,
        "The group's raft term, which increases with every election and leadership transfer.",
    ),
    (
        "marchland_group_majority_age_seconds",
        Unit::Seconds,
        "Time since the group was last known to have a majority, in seconds.",
    ),
    (
        "marchland_region_tick_age_seconds",
        Unit::Seconds,
        "Time since the region's last tick on this node, in seconds; 0 while it is asleep.",
    ),
    ("marchland_region_tick_rate", Unit::Count, "Ticks per second that this node has applied, over the last 10 s."),
    (
        "marchland_region_due_tick_rate",
        Unit::Count,
        "Ticks per second that were due over the last 10 s; 0 while the region is asleep or has just woken.",
    ),
    (
        "marchland_queue_age_seconds",
        Unit::Seconds,
        "Age of the oldest message in any queue of the group, in seconds; 0 unless this node leads it.",
    ),
    ("marchland_replica_lag_entries", Unit::Count, "Entries committed but not yet applied on this node."),
    ("marchland_replica_halted", Unit::Count, "1 while the replica cannot apply an entry."),
    ("marchland_replica_failed", Unit::Count, "1 when the replica has stopped permanently."),
    ("marchland_replica_diverged", Unit::Count, "1 while the replica's state differs, and is not repaired."),
    ("marchland_divergences", Unit::Count, "Findings about diverged replicas that no operator has acknowledged."),
    ("marchland_kept_messages", Unit::Count, "Undelivered messages in the groups that this node leads, by state."),
    (
        "marchland_service_backlog",
        Unit::Count,
        "Work in a service group's inbox, and its messages that wait for service groups.",
    ),
    ("marchland_webhook_backlog_events", Unit::Count, "Events that wait for a webhook which this node runs."),
    ("marchland_ready", Unit::Count, "1 while the node is serving its players, as reported by /readyz."),
    ("marchland_peers_unreached", Unit::Count, "Other nodes of the world that have not answered this one for 6 s."),
    ("marchland_findings", Unit::Count, "Number of health findings for the node; 0 when it is healthy."),
    (
        "marchland_clock_offset_seconds",
        Unit::Seconds,
        "How far this node's clock is ahead of the other nodes' clocks, in seconds.",
    ),
    (
        "marchland_certificate_expiry_timestamp_seconds",
        Unit::Seconds,
        "When the certificate expires, in seconds since the Unix epoch.",
    ),
    (
        "marchland_backup_age_seconds",
        Unit::Seconds,
        "Age of the newest backup that this node knows of, in seconds; infinite if there is none.",
    ),
    ("marchland_backup_failing", Unit::Count, "1 while a scheduled backup has failed or is overdue."),
    ("marchland_backups_damaged", Unit::Count, "Stored backups that are damaged or have vanished."),
    ("marchland_backup_store_unusable", Unit::Count, "1 while this node could not take over the backup schedule."),
    ("marchland_disk_short", Unit::Count, "1 while the data folder's disk is too full to accept new work."),
    ("marchland_disk_free_bytes", Unit::Bytes, "Free bytes on the data folder's disk."),
    (
        "marchland_disk_reserve_bytes",
        Unit::Bytes,
        "Bytes that should stay free on the data folder's disk (storage.reserve_mb).",
    ),
    ("marchland_build_info", Unit::Count, "Always 1; the label gives the running version."),
    ("process_resident_memory_bytes", Unit::Bytes, "Resident memory of the process, in bytes."),
    ("marchland_node_info", Unit::Count, "Always 1. Its labels name the node, its world and its cluster."),
    ("process_open_fds", Unit::Count, "Open file descriptors."),
    ("process_max_fds", Unit::Count, "Maximum number of open file descriptors."),
];

/// Up to a tick, and some beyond.
const TICK_BUCKETS: &[f64] = &[0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1.0];
const REQUEST_BUCKETS: &[f64] = &[0.005, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 15.0, 30.0];

/// Durations, with the bounds of their buckets in seconds.
const HISTOGRAMS: &[(&str, Of, &[f64], &str)] = &[
    (
        "marchland_edge_tick_to_flush_seconds",
        Of::Node,
        TICK_BUCKETS,
        "Time from a tick's arrival until all frames were written, in seconds.",
    ),
    ("marchland_service_job_seconds", Of::Node, TICK_BUCKETS, "Time to run a service's job, with its reads."),
    ("marchland_webhook_request_seconds", Of::Tasks, REQUEST_BUCKETS, "Time until a webhook request has ended."),
];

/// Names that were given up, and are kept for dashboards that have them.
const OLD: &[&str] = &["marchland_edge_tick_to_flush_ms"];

/// Takes over all metrics of the process, and shows those that are of no group.
pub(crate) fn install() -> Result<PrometheusHandle, BuildError> {
    let builder = HISTOGRAMS.iter().try_fold(PrometheusBuilder::new(), |builder, (name, _, buckets, _)| {
        builder.set_buckets_for_metric(Matcher::Full((*name).to_owned()), buckets)
    });
    let handle = builder?.install_recorder()?;
    for Counted { name, of, help } in COUNTERS {
        describe_counter!(*name, Unit::Count, *help);
        match of {
            Of::Node => counter!(*name).increment(0),
            Of::Groups | Of::Regions | Of::Tasks => {}
            Of::Each(label, values) => values.iter().for_each(|value| counter!(*name, *label => *value).increment(0)),
            Of::Codes => {
                let refusals = Code::ALL.into_iter().filter(|code| *code != Code::Ok);
                refusals.for_each(|code| counter!(*name, "code" => (code as u32).to_string()).increment(0));
            }
        }
    }
    for (name, unit, help) in GAUGES {
        describe_gauge!(*name, *unit, *help);
    }
    for (name, of, _, help) in HISTOGRAMS {
        describe_histogram!(*name, Unit::Seconds, *help);
        if *of == Of::Node {
            drop(histogram!(*name));
        }
    }
    describe_histogram!(
        OLD[0],
        Unit::Milliseconds,
        "Time from a tick's arrival until all frames were written, in milliseconds (old name)."
    );
    drop(histogram!(OLD[0]));
    for name in
        ["marchland_edge_clients", "marchland_edge_queued_sign_ins", "marchland_overload_level", "marchland_disk_short"]
    {
        gauge!(name).set(0.0);
    }
    gauge!("marchland_build_info", "version" => env!("CARGO_PKG_VERSION")).set(1.0);
    Ok(handle)
}

/// The counters of a node's groups are there from now on.
pub(crate) fn begin_groups(groups: &[GroupId]) {
    for group in groups {
        let is_region = group.kind() == Some(GroupKind::Region);
        for Counted { name, of, .. } in COUNTERS {
            if *of == Of::Groups || (*of == Of::Regions && is_region) {
                counter!(*name, "group" => group.to_string()).increment(0);
            }
        }
    }
}

/// All metrics as text, with what is so now.
pub(crate) fn render(handle: &PrometheusHandle, node: &NodeFacts, host: &System, names: MetricNames) -> String {
    set_gauges(node, host);
    let text = of_hosted_groups(&handle.render(), node);
    match names {
        MetricNames::All => text,
        MetricNames::Current => without(&text, OLD),
    }
}

fn set_gauges(node: &NodeFacts, host: &System) {
    let findings = judge_node(node);
    let flag = |so: bool| f64::from(u8::from(so));
    gauge!("marchland_ready").set(flag(is_served(&findings)));
    gauge!("marchland_findings").set(findings.len() as f64);
    let unreached = |finding: &Finding| if let Finding::Unreached { peers, .. } = finding { peers.len() } else { 0 };
    gauge!("marchland_peers_unreached").set(findings.iter().map(unreached).sum::<usize>() as f64);
    gauge!("marchland_divergences").set(node.divergences.len() as f64);
    gauge!("marchland_backup_failing")
        .set(f64::from(findings.iter().any(|it| matches!(it, Finding::BackupFails { .. }))));
    let schedule = node.backup.as_ref();
    let checks = schedule.and_then(|it| it.checks.as_ref());
    gauge!("marchland_backups_damaged").set(checks.map_or(0, |it| it.damaged.len() + it.vanished.len()) as f64);
    gauge!("marchland_backup_store_unusable").set(flag(schedule.is_some_and(|it| !it.store_error.is_empty())));
    gauge!("marchland_backup_age_seconds").set(node.backup_age.map_or(f64::INFINITY, |age| age.as_secs_f64()));
    let KeptMessages { refused, retrying, failed } = KeptMessages::led_by(&[node]);
    for (state, count) in [("refused", refused), ("retrying", retrying), ("failed", failed)] {
        gauge!("marchland_kept_messages", "state" => state).set(count as f64);
    }
    for replica in &node.groups {
        let group = replica.group.to_string();
        let age = |name: &'static str, seen: Seen| match seen {
            Seen::Ago(ago) => gauge!(name, "group" => group.clone()).set(ago.as_secs_f64()),
            // Longer than any alert waits.
            Seen::Never => gauge!(name, "group" => group.clone()).set(f64::INFINITY),
            Seen::Unknown => {}
        };
        age("marchland_group_majority_age_seconds", replica.majority);
        if replica.group.kind() == Some(GroupKind::Region) {
            let tick = if replica.is_asleep { Seen::Ago(std::time::Duration::ZERO) } else { replica.tick };
            age("marchland_region_tick_age_seconds", tick);
            let ticks = replica.ticks.unwrap_or_default();
            let per_second = |count: u32| f64::from(count) * 1e3 / f64::from(ticks.window_ms.max(1));
            // The count changes only with a tick.
            let has_stalled = matches!(tick, Seen::Ago(ago) if ago > TICK_WITHIN);
            let applied = if has_stalled { 0 } else { ticks.applied };
            gauge!("marchland_region_tick_rate", "group" => group.clone()).set(per_second(applied));
            gauge!("marchland_region_due_tick_rate", "group" => group.clone()).set(per_second(ticks.due));
            gauge!("marchland_replica_diverged", "group" => group.clone()).set(flag(replica.is_diverged));
        }
        let queued_ms = replica.queue.map_or(0, |queue| queue.age_ms);
        gauge!("marchland_queue_age_seconds", "group" => group.clone()).set(queued_ms as f64 / 1e3);
        let lag = replica.lag.unwrap_or_else(|| replica.committed.0.saturating_sub(replica.applied.0));
        gauge!("marchland_replica_lag_entries", "group" => group.clone()).set(lag as f64);
        let halted = matches!(replica.state, ReplicaState::Halted { .. });
        gauge!("marchland_replica_halted", "group" => group.clone()).set(flag(halted));
        gauge!("marchland_replica_failed", "group" => group)
            .set(flag(matches!(replica.state, ReplicaState::Failed { .. })));
    }
    if let Some(edge) = &node.edge {
        gauge!("marchland_edge_unserved_seconds").set(edge.unserved.unwrap_or_default().as_secs_f64());
        gauge!("marchland_edge_unanswered_calls").set(edge.calls.unwrap_or_default().unanswered);
    }
    if let Some(ahead_ms) = node.clock_ahead_ms {
        gauge!("marchland_clock_offset_seconds").set(ahead_ms as f64 / 1e3);
    }
    for certificate in &node.certificates {
        let of = match certificate.of {
            Certificate::Node => "node",
            Certificate::Authority => "authority",
            Certificate::Players => "players",
        };
        gauge!("marchland_certificate_expiry_timestamp_seconds", "certificate" => of)
            .set(certificate.ends_ms as f64 / 1e3);
    }
    if let Some(disk) = node.disk {
        gauge!("marchland_disk_free_bytes").set(disk.free_bytes as f64);
        gauge!("marchland_disk_reserve_bytes").set(disk.reserve_bytes as f64);
    }
    let host = host.facts();
    if let Some(files) = host.descriptors {
        gauge!("process_open_fds").set(files.open as f64);
        gauge!("process_max_fds").set(files.limit as f64);
    }
    if let Some(bytes) = host.resident_bytes {
        gauge!("process_resident_memory_bytes").set(bytes as f64);
    }
    if let Some(seconds) = host.cpu_s {
        // A counter has whole numbers here.
        counter!("process_cpu_seconds_total").absolute(seconds as u64);
    }
}

/// The recorder keeps a gauge's last value for ever. That of a replica which has moved away would hide a stall.
fn of_hosted_groups(text: &str, node: &NodeFacts) -> String {
    let hosted: std::collections::BTreeSet<_> = node.groups.iter().map(|replica| replica.group.to_string()).collect();
    let is_stale = |line: &str| {
        let group = line.split_once("{group=\"").and_then(|(name, rest)| Some((name, rest.split_once('"')?.0)));
        group.is_some_and(|(name, group)| !hosted.contains(group) && GAUGES.iter().any(|(gauge, ..)| *gauge == name))
    };
    text.split_inclusive('\n').filter(|line| !is_stale(line)).collect()
}

/// The text without the lines of some metrics.
fn without(text: &str, names: &[&str]) -> String {
    let is_of = |line: &str| {
        let name = line.strip_prefix("# HELP ").or_else(|| line.strip_prefix("# TYPE ")).unwrap_or(line);
        names.iter().any(|old| name.starts_with(old))
    };
    text.split_inclusive('\n').filter(|line| !is_of(line)).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    use super::*;

    fn named() -> BTreeSet<&'static str> {
        let gauges = GAUGES.iter().map(|(name, ..)| *name);
        COUNTERS
            .iter()
            .map(|counter| counter.name)
            .chain(gauges)
            .chain(HISTOGRAMS.iter().map(|(name, ..)| *name))
            .chain(OLD.iter().copied())
            .collect()
    }

    /// Names in a text that are written like those of metrics, after `before`.
    fn mentioned(text: &str, before: &str) -> BTreeSet<String> {
        let is_of_name = |c: char| c.is_ascii_lowercase() || c == '_';
        let names = text.split(before).skip(1).map(|rest| rest.trim_start().trim_start_matches('"'));
        let names = names.map(|rest| rest.split(|c| !is_of_name(c)).next().unwrap_or_default().to_owned());
        names.filter(|name| name.starts_with("marchland_") || name.starts_with("process_")).collect()
    }

    fn sources(folder: &Path, found: &mut BTreeSet<String>) {
        for entry in std::fs::read_dir(folder).unwrap().map(Result::unwrap) {
            let path = entry.path();
            if path.is_dir() && !path.ends_with("target") {
                sources(&path, found);
            } else if path.extension().is_some_and(|of| of == "rs") {
                let text = std::fs::read_to_string(&path).unwrap();
                ["counter!(", "gauge!(", "histogram!("].iter().for_each(|call| found.extend(mentioned(&text, call)));
            }
        }
    }

    #[test]
    fn every_metric_has_its_help_and_its_line_in_the_docs() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
        let mut used = BTreeSet::new();
        sources(root, &mut used);
        assert!(used.len() > 20, "{used:?}");
        let known = named();
        let unknown: Vec<_> = used.iter().filter(|name| !known.contains(name.as_str())).collect();
        assert!(unknown.is_empty(), "without a help text: {unknown:?}");
        let docs = mentioned(&std::fs::read_to_string(root.join("docs/metrics.md")).unwrap(), "`");
        let missing: Vec<_> = known.iter().filter(|name| !docs.contains(**name)).collect();
        assert!(missing.is_empty(), "not in docs/metrics.md: {missing:?}");
        let gone: Vec<_> = docs.iter().filter(|name| !known.contains(name.as_str())).collect();
        assert!(gone.is_empty(), "in docs/metrics.md alone: {gone:?}");
    }

    #[test]
    fn the_gauges_of_a_replica_end_when_it_moves_away() {
        let groups =
            [1, 2].map(|number| GroupId::region(marchland_types::WorldId(1), marchland_types::RegionId(number)));
        let recorder = PrometheusBuilder::new().build_recorder();
        for group in groups {
            metrics::with_local_recorder(&recorder, || {
                gauge!("marchland_replica_halted", "group" => group.to_string()).set(1.0)
            });
        }
        let node = NodeFacts {
            groups: vec![marchland_admin::health::facts::ReplicaFacts::of_group(groups[0])],
            ..NodeFacts::default()
        };
        let text = of_hosted_groups(&recorder.handle().render(), &node);
        assert_eq!(groups.map(|group| text.contains(&group.to_string())), [true, false]);
    }

    #[test]
    fn old_names_can_be_left_out() {
        let text = "# HELP a_ms x\n# TYPE a_ms summary\na_ms{quantile=\"0\"} 1\na_ms_sum 1\n\n\
                    # HELP a_seconds y\na_seconds 1\n";
        assert_eq!(without(text, &["a_ms"]), "\n# HELP a_seconds y\na_seconds 1\n");
    }
}
