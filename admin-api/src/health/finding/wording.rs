//! The summary, the cause and the remedy of each finding, for people.

use marchland_proto::cluster::Verdict;
use marchland_types::GroupKind;

use super::units::{numbered, size, time};
use super::{Certificate, Finding};
use crate::failed_tick::FailureId;
use crate::health::backups;
use crate::health::divergence::Divergence;
use crate::health::lineage::{KEEP_ONE, Refusal};
use crate::health::results::describe_calls;

fn with_replay(remedy: &str, failure: Option<FailureId>) -> String {
    match failure {
        Some(failure) => format!("{remedy} To see it fail on your machine, run `{}`.", failure.command()),
        None => remedy.to_owned(),
    }
}

impl Finding {
    /// What is wrong, in a few words that strangers may read: no path, no address, no text of a panic.
    #[must_use]
    pub fn summary(&self) -> String {
        match self {
            Self::Starts { .. } => "the node has not started yet".into(),
            Self::NoMajority { groups, .. } => format!("no majority: {groups}"),
            Self::Down { groups, .. } => format!("stopped without a majority: {groups}"),
            Self::Degraded { groups } => format!("a replica is missing: {groups}"),
            Self::Failed { group, .. } => format!("{group} stopped on this node"),
            Self::Halted { group, entry, .. } => format!("{group} is halted at entry {entry}"),
            Self::Diverged { groups } => format!("a replica differs from the others: {groups}"),
            Self::Divergence(Divergence { group, .. }) => format!("replicas have diverged: {group}"),
            Self::MixedExecutables { .. } => "the nodes run different executables".into(),
            Self::Rebuilding { groups } => format!("a replica is being rebuilt: {groups}"),
            Self::Unregistered => "this node is not registered with the directory yet".into(),
            Self::Outside => "the node is drained, removed, or not added yet".into(),
            Self::NotBegun { groups } => format!("no tick yet: {groups}"),
            Self::StandsStill { groups, .. } => format!("no tick for several seconds: {groups}"),
            Self::NobodyHasRules { groups } => format!("no node has the rules of {groups}"),
            Self::AwaitsRules { groups, .. } => format!("the node waits for other rules: {groups}"),
            Self::CutOff { .. } => "the edge cannot reach any region owner".into(),
            Self::NoSiteKeys { .. } => "the node has no site keys to verify sign-in tokens with".into(),
            Self::CertificateEnded { certificate, .. } => format!("a certificate has expired: {}", certificate.key()),
            Self::CertificateNotYet { certificate, .. } => {
                format!("a certificate is not valid yet: {}", certificate.key())
            }
            Self::CertificateEnds { certificate, .. } => format!("a certificate expires soon: {}", certificate.key()),
            Self::MixedLineages { .. } => "the nodes come from different restores".into(),
            Self::Stranger(Refusal { peer, verdict: Verdict::Outdated, .. }) => {
                format!("node {peer} runs a release that is too old")
            }
            Self::Stranger(Refusal { peer, by_peer: true, .. }) => format!("node {peer} takes a node for a stranger"),
            Self::Stranger(Refusal { peer, .. }) => format!("a stranger answers in place of node {peer}"),
            Self::RealmAway => "the realm has no majority".into(),
            Self::AccountsDiffer { .. } => "the nodes have different settings for accounts".into(),
            Self::EdgeGone { .. } => "an edge no longer reports".into(),
            Self::OperatorCertificateEnds { .. } => "an operator's certificate expires soon".into(),
            Self::NearLimit { limit, .. } => format!("close to the limit on {limit}"),
            Self::ViewCut { .. } => "a limit cuts players' views".into(),
            Self::Muted { .. } => "a webhook or background task is off in this copy".into(),
            Self::Silent { .. } => "a node is not responding".into(),
            Self::Refused { .. } => "a node cannot be checked with these credentials".into(),
            Self::Unreached { peers, .. } => format!("no response from {}", numbered(peers)),
            Self::Behind { groups, .. } => format!("a replica is far behind: {groups}"),
            Self::ClockOff { .. } => "a clock is wrong".into(),
            Self::DiskFull { .. } => "the disk is full".into(),
            Self::DiskLow { .. } => "the disk is nearly full".into(),
            Self::DescriptorsLow { .. } => "nearly all file descriptors are in use".into(),
            Self::Rot { .. } => "stored data is corrupt".into(),
            Self::HandlerHangs { .. } => "a service's handler hangs".into(),
            Self::Discovery { .. } => "discovery has a problem".into(),
            Self::BackupFails { .. } => "scheduled backups are failing".into(),
            Self::BackupsDamaged { .. } => "stored backups are damaged".into(),
            Self::BackupsVanished { .. } => "stored backups have vanished".into(),
            Self::BackupStoreUnusable { .. } => "a node cannot use the backup store".into(),
            Self::BackupSettingsDiffer { .. } => "the nodes' backup settings differ".into(),
            Self::BackupsNotExpired { .. } => "old backups have not expired".into(),
            Self::BackupsAmbiguous { .. } => "another world's backups have the same name".into(),
            Self::BackupsLocal { .. } => "the backups are on the same machine as the world".into(),
            Self::BackupsLeftOver { .. } => "some backups are on another node".into(),
            Self::NoBackups => "the world has no recent backup".into(),
            Self::PlainText { .. } => "secrets are accepted without TLS".into(),
            Self::NoCertificate { .. } => "the certificate for players has not arrived".into(),
            Self::CertificateNotRenewed { .. } => "the certificate for players cannot be renewed".into(),
            Self::ErasedDataRemains { .. } => "erased data may remain on disk".into(),
            Self::TaskFails { .. } => "a webhook or background task is failing".into(),
            Self::OldRules { .. } => "the published rules do not run everywhere".into(),
            Self::MixedRules { .. } => "regions run different rules".into(),
            Self::ServicesLackRules { groups } => format!("no node has the rules of {groups}"),
            Self::WorkFailed { .. } => "failed hooks, timers or map objects are waiting for a fix".into(),
            Self::LandReadOnly { .. } => "the land is read-only".into(),
            Self::HandlerFails { .. } => "a handler keeps failing".into(),
            Self::LockedOut { .. } => "characters cannot be loaded".into(),
            Self::UnclaimedGoods => "goods are unclaimed".into(),
            Self::MessagesFailed { .. } => "failed messages are waiting for an operator".into(),
            Self::QueueStuck { to, .. } => format!("messages to {to} are stuck"),
            Self::SlowTicks { groups, .. } => format!("ticks are slow: {groups}"),
            Self::QueueBehind { groups, queue, .. } => format!("{} are delayed", queue.contents(groups)),
            Self::CallsFail { .. } => "players' calls are refused or not answered".into(),
            Self::Overloaded { .. } => "the node is overloaded".into(),
            Self::UpgradeDue { .. } => "an upgrade is due".into(),
            Self::NotReady { .. } => "the node is not ready".into(),
        }
    }

    /// What is wrong and what is known of why, for operators.
    #[must_use]
    pub fn cause(&self) -> String {
        match self {
            Self::Starts { waits_for } => format!("the node has not started yet: waiting for {waits_for}"),
            Self::NoMajority { groups, for_ms } => {
                let since = for_ms.map_or_else(String::new, |ms| format!(", for {}", time(ms)));
                format!("{groups}: no leader backed by a majority of replicas{since}")
            }
            Self::Down { groups, .. } => format!("{groups:.40}: stopped, because most of their hosts are down"),
            Self::Degraded { groups } => format!("{groups:.40}: at risk, with fewer running replicas than are wanted"),
            Self::Failed { group, reason } => format!("{group} stopped: {reason}"),
            Self::Halted { group, entry, reason, .. } => format!("{group} is halted at entry {entry}: {reason}"),
            Self::Diverged { groups } => format!("{groups}: this replica's state differs from the others"),
            Self::Divergence(divergence) => divergence.cause(),
            Self::MixedExecutables { executables } => executables.to_string(),
            Self::Rebuilding { groups } => format!("{groups}: being rebuilt from a peer"),
            Self::Unregistered | Self::Outside => self.summary(),
            Self::NotBegun { groups } => format!("{groups}: no tick since the node started"),
            Self::StandsStill { groups, for_ms } => format!("{groups}: no tick for {}", time(*for_ms)),
            Self::NobodyHasRules { groups } => {
                format!("{groups}: no tick, because no running node has the world's rules")
            }
            Self::AwaitsRules { groups, refused } => {
                let why =
                    refused.as_ref().map_or_else(String::new, |why| format!("; switching to its rules failed: {why}"));
                format!("{groups}: the rules in this node's build differ from the world's{why}")
            }
            Self::CutOff { for_ms } => match for_ms {
                Some(ms) => format!("the edge has not heard from any region owner for {}", time(*ms)),
                None => "the edge has not reached any node since it started".into(),
            },
            Self::NoSiteKeys { reason } => format!("{}: {reason}", self.summary()),
            Self::CertificateEnded { certificate, ago_ms } => {
                format!("the certificate in {} expired {} ago", certificate.key(), time(*ago_ms))
            }
            Self::CertificateNotYet { certificate, in_ms } => {
                format!("the certificate in {} is not valid for another {}", certificate.key(), time(*in_ms))
            }
            Self::CertificateEnds { certificate, in_ms } => {
                format!("the certificate in {} expires in {}", certificate.key(), time(*in_ms))
            }
            Self::MixedLineages { lineages } => lineages.to_string(),
            Self::Stranger(refusal) => refusal.cause(),
            Self::AccountsDiffer { missing: true } => {
                "players cannot sign in here: [built_in_accounts] is missing, but other nodes have it".into()
            }
            Self::AccountsDiffer { missing: false } => {
                "sign-ins from other nodes are refused here: the key in built_in_accounts.key_file differs".into()
            }
            Self::RealmAway => {
                "the realm has no majority, or cannot be reached: worlds keep running, but nobody can sign in to a \
                 built-in account, and lost data folders cannot be replaced"
                    .into()
            }
            Self::EdgeGone { for_ms, stopped: true } => format!("the edge was stopped {} ago", time(*for_ms)),
            Self::EdgeGone { for_ms, stopped: false } => format!("the edge has not reported for {}", time(*for_ms)),
            Self::OperatorCertificateEnds { holder, in_ms } => match holder {
                Some(holder) => format!("the certificate of operator {holder} expires in {}", time(*in_ms)),
                None => format!("the certificate that this command uses expires in {}", time(*in_ms)),
            },
            Self::NearLimit { limit, detail } => format!("close to the limit on {limit}: {detail}"),
            Self::ViewCut { detail, .. } => detail.clone(),
            Self::Muted { task, .. } => format!("{task} does not run, because this world is a copy"),
            Self::Silent { address, reason } => format!("the node at {address} is not responding: {reason}"),
            Self::Refused { address, reason, .. } => format!("the node at {address} cannot be checked: {reason}"),
            Self::Unreached { peers, for_ms } => format!("no response from {} for {}", numbered(peers), time(*for_ms)),
            Self::Behind { groups, entries: 0 } => {
                format!("{groups}: this replica is not applying entries, but the others are")
            }
            Self::Behind { groups, entries } => format!("{groups}: {entries} entries behind the other replicas"),
            Self::ClockOff { ahead_ms } => {
                let way = if *ahead_ms < 0 { "behind" } else { "ahead of" };
                format!("the clock is {} {way} the other nodes' clocks", time(ahead_ms.unsigned_abs()))
            }
            Self::DiskFull { free_bytes } => {
                format!("the data folder's disk has {} free: the node is not accepting new work", size(*free_bytes))
            }
            Self::DiskLow { free_bytes, reserve_bytes } => {
                let (free, reserve) = (size(*free_bytes), size(*reserve_bytes));
                format!("the data folder's disk has {free} free, less than storage.reserve_mb ({reserve})")
            }
            Self::DescriptorsLow { open, limit } => format!("{open} of {limit} file descriptors are in use"),
            Self::Rot { times } => {
                format!("data corruption was detected on disk {times} times since the node started")
            }
            Self::HandlerHangs { handler, detail, .. } => format!("the service handler {handler} hangs: {detail}"),
            Self::Discovery { reason } => format!("discovery: {reason}"),
            Self::BackupFails { reason } => format!("scheduled backups are failing: {reason}"),
            Self::BackupsDamaged { backups, damage, newest_intact } => {
                let intact = newest_intact.map_or("none".to_owned(), |number| number.to_string());
                format!("{} cannot be restored: {damage}. Newest intact backup: {intact}", backups::numbered(backups))
            }
            Self::BackupsVanished { backups } => format!("{} vanished from the store", backups::numbered(backups)),
            Self::BackupStoreUnusable { reason } => format!("it could not write the next backup: {reason}"),
            Self::BackupSettingsDiffer { setting } => setting.cause(),
            Self::BackupsNotExpired { backups } => {
                format!("older than backup.keep_days by the clock, but not expired: {}", backups::numbered(backups))
            }
            Self::BackupsAmbiguous { backups } => {
                format!("the store has another world or branch with this name, up to {}", backups::numbered(backups))
            }
            Self::BackupsLocal { node, folder } => format!(
                "backups go to {folder} on node {node}. They do not survive the loss of that machine or its disk"
            ),
            Self::BackupsLeftOver { node, folder, backups } => {
                format!("node {node} stood in for another node, and has {} in {folder}", backups::numbered(backups))
            }
            Self::NoBackups => "the world has no recent backup, and its nodes take none".into(),
            Self::PlainText { secrets } => format!("{secrets} are accepted in plain text from other machines"),
            Self::NoCertificate { reason } => format!("players cannot connect without a certificate: {reason}"),
            Self::CertificateNotRenewed { reason } | Self::ErasedDataRemains { reason } => {
                format!("{}: {reason}", self.summary())
            }
            Self::TaskFails { task, reason } => format!("{task} is failing: {reason}"),
            Self::OldRules { reason } => reason.clone(),
            Self::MixedRules { regions } => {
                let counts = Vec::from_iter(regions.iter().map(|(rules, count)| format!("rules {rules} in {count}")));
                format!("an upgrade is unfinished, so the regions run different rules: {}", counts.join(", "))
            }
            Self::ServicesLackRules { groups } => {
                format!("{groups}: calls wait, because no running host has the services' rules")
            }
            Self::WorkFailed { groups, detail, .. } | Self::LockedOut { groups, detail, .. } => {
                format!("in {groups}, {detail}")
            }
            Self::LandReadOnly { waits_for } => {
                format!("all land is read-only until {waits_for} has done its part of the repair after a recovery")
            }
            Self::HandlerFails { detail, .. } => detail.clone(),
            Self::UnclaimedGoods => "a patch has removed the entity or the plugin that held some goods".into(),
            Self::MessagesFailed { count: 1, .. } => "1 message is kept because the rules failed on it".into(),
            Self::MessagesFailed { count, .. } => format!("{count} messages are kept because the rules failed on them"),
            Self::QueueStuck { from, to } => format!("messages from {from} to {to} have waited for more than 30 s"),
            Self::SlowTicks { groups, percent } => format!("{groups}: ticking at {percent}% of the normal rate"),
            Self::QueueBehind { groups, queue, for_ms } => {
                format!("{} have waited for up to {}", queue.contents(groups), time(*for_ms))
            }
            Self::CallsFail { calls, congested, unanswered } => describe_calls(*calls, *congested, *unanswered),
            Self::Overloaded { detail } => format!("overloaded: {detail}"),
            Self::UpgradeDue { behaviour, available } => {
                format!("an upgrade is due: the world runs behaviour {behaviour}, and the build has {available}")
            }
            Self::NotReady { reason } => reason.clone(),
        }
    }

    /// What a person can do about it.
    #[must_use]
    pub fn remedy(&self) -> String {
        match self {
            Self::Starts { .. } => {
                "If it is waiting for other nodes, start them. A new world needs all of its nodes to bootstrap; \
                 after that, a majority is enough."
                    .into()
            }
            Self::NoMajority { .. } => "Start the nodes that are down, or repair the network between them.".into(),
            Self::Down { hosts, .. } => format!(
                "Start these nodes: {}. If they are lost for good, use `marchland recover`.",
                hosts.iter().map(u32::to_string).collect::<Vec<_>>().join(", ")
            ),
            Self::Degraded { .. } => {
                "Start the nodes that are down. Otherwise the replicas are rebuilt on other nodes after the repair \
                 time, or at once after marchland admin … node remove NODE."
                    .into()
            }
            Self::Failed { .. } => "Restart the node. If it happens again, keep the data folder and report it.".into(),
            Self::Halted { group, entry, failure, .. } if group.kind() == Some(GroupKind::Region) => {
                let region = group.serial();
                let remedy = format!(
                    "If a script or a table is the cause, fix it with `marchland publish`. Otherwise run a build that \
                     fixes the bug on all nodes, or skip the entry with \
                     `marchland admin … region skip-entry --region {region} --index {entry}`."
                );
                with_replay(&remedy, *failure)
            }
            Self::Halted { .. } => "Run a build that can apply the entry, on all nodes.".into(),
            Self::Diverged { .. } => {
                "Start the nodes that are down. If all are up, this node's executable cannot decode the others' state: \
                 run the same executable on all nodes."
                    .into()
            }
            Self::Divergence(divergence) => divergence.remedy(),
            Self::MixedExecutables { .. } => {
                "Finish the update. Until then, every tick waits for a second replica, which slows commands.".into()
            }
            Self::Rebuilding { .. } => "Wait. If it persists, start the nodes that are down.".into(),
            Self::Unregistered => "Wait. If it persists, start the nodes that are down.".into(),
            Self::Outside => "Stop it, or add it: marchland admin … node add NODE".into(),
            Self::NotBegun { .. } => "Wait. If it persists, start the nodes that are down and check the log.".into(),
            Self::StandsStill { .. } => {
                "Look for another finding: a full disk, a halt, a node that is down. If there is none, report it."
                    .into()
            }
            Self::NobodyHasRules { .. } => "Start the build that ran the world on one of the nodes.".into(),
            Self::AwaitsRules { refused: Some(_), .. } => {
                "Fix the rules, start the new build with --await-rules, and run marchland admin … world upgrade again."
                    .into()
            }
            Self::AwaitsRules { .. } => {
                "To upgrade the world to the new build's rules, run marchland admin … world upgrade. If the world is \
                 already upgraded, start that build on this node too, with --await-rules."
                    .into()
            }
            Self::CutOff { .. } => {
                "Start the nodes that are down, or repair the network between them and this edge.".into()
            }
            Self::NoSiteKeys { .. } => {
                "Make a usable public key available at accounts.keys_url or in accounts.keys_file.".into()
            }
            Self::CertificateEnded { certificate, .. } | Self::CertificateEnds { certificate, .. } => match certificate
            {
                Certificate::Node => {
                    "Issue a new certificate with marchland certs node --replace. The node reloads it.".into()
                }
                Certificate::Authority => {
                    "Create a new certificate authority and issue new certificates for all nodes.".into()
                }
                Certificate::Players => {
                    "Renew it with its issuer, and replace the files; the node reloads them. With [edge.acme], remove \
                     the cause that `certificate_not_renewed` names."
                        .into()
                }
            },
            Self::CertificateNotYet { .. } => {
                "Check the system clock. If it is correct, issue a new certificate.".into()
            }
            Self::MixedLineages { .. } => format!(
                "If one of them is a staging copy, clear nothing: correct --endpoint or the profile, and the copy's \
                 [[members]]. {KEEP_ONE}"
            ),
            Self::Stranger(refusal) => refusal.remedy(),
            Self::RealmAway => {
                "Start the nodes of the world that hosts it, or repair the network. If they were all replaced at once, \
                 list the new ones in [realm]."
                    .into()
            }
            Self::EdgeGone { .. } => {
                "Start the edge, or repair its network. A retired edge is forgotten after a day.".into()
            }
            Self::OperatorCertificateEnds { .. } => {
                "Run `marchland admin certs renew` in the folder of `init`, or issue a new one with `marchland certs`."
                    .into()
            }
            Self::AccountsDiffer { .. } => {
                "Give every node with replicas the same key in [built_in_accounts], and restart those that changed."
                    .into()
            }
            Self::NearLimit { .. } => "See docs/scaling.md#a-world-that-grows for how to make room.".into(),
            Self::ViewCut { limit, .. } => {
                let remedy = match limit.as_str() {
                    "moving" => "Players see the nearest. That is normal in a crowd; to show more, raise the setting.",
                    "still" => "Players see the nearest. Store what is most numerous in a layer instead of entities.",
                    "old_client" => "Update the client's Marchland addon or package.",
                    "placed_walls" => "Clients predict the nearest. Join adjacent walls, or use cells of a layer.",
                    _ => "Players are corrected at each wall. Split the map, or give the client its own copy.",
                };
                format!("{remedy} See docs/visibility.md#limits.")
            }
            Self::Muted { setting, .. } => {
                format!("If it cannot reach the original's systems, add {setting:?} to copy_may_use on every node.")
            }
            Self::Silent { .. } => {
                "Start the node, or repair the network between it and this machine. If it has moved or was replaced, \
                 or its invitation will not be used, correct --endpoint or the profile's admin.toml instead."
                    .into()
            }
            Self::Refused { rejection, .. } => rejection.remedy().into(),
            Self::Unreached { .. } => {
                "Start the nodes that are not responding, or repair the network between them and this one.".into()
            }
            Self::Behind { .. } => {
                "Wait. If the lag grows, the node's disk or CPU is too slow, or a disk is hung.".into()
            }
            Self::ClockOff { .. } => "Correct the system clock and keep it synchronised (NTP).".into(),
            Self::DiskFull { .. } => {
                "Free up disk space. If the disk has free space, raise the quota. The node recovers automatically."
                    .into()
            }
            Self::DiskLow { .. } => "Free up disk space. The node recovers automatically.".into(),
            Self::DescriptorsLow { .. } => {
                "Raise the open file limit (ulimit -n, LimitNOFILE), or lower edge.connections_max.".into()
            }
            Self::Rot { .. } => "Check the disk. The node's log lists the affected files.".into(),
            Self::HandlerHangs { failure, .. } => with_replay(
                "Fix the loop or the blocking call in the handler. Restarting the node frees its threads.",
                *failure,
            ),
            Self::Discovery { .. } => {
                "Repair the DNS records or Consul. Running nodes keep the addresses that they know.".into()
            }
            Self::BackupsDamaged { .. } | Self::BackupsVanished { .. } => {
                "Find out what changes the store, such as a lifecycle rule or a failing disk. The next backup is \
                 complete again, and repairs what it can. Put the other files back, or give those backups up and free \
                 their space with `marchland admin backup delete --from STORE --damaged`"
                    .into()
            }
            Self::BackupStoreUnusable { .. } => {
                "Check this node's credentials, endpoint and mounts, and the store".into()
            }
            Self::BackupSettingsDiffer { .. } => {
                "Give every node the same [backup] section, and restart the changed ones".into()
            }
            Self::BackupsNotExpired { .. } => {
                "Backups age only while the schedule runs, and those from before a restore by version 0.1.0 never \
                 do. If the clock is right, remove them with `marchland admin backup delete --from STORE --before TIME`"
                    .into()
            }
            Self::BackupsLocal { .. } => "Set backup.to to a bucket on every node: see docs/backups.md".into(),
            Self::BackupsLeftOver { .. } => {
                "They expire after backup.keep_days. If you need no backup of that time, remove that folder".into()
            }
            Self::NoBackups => {
                "Add [backup] to every node.toml: see docs/backups.md. If you take backups yourself, check that job, \
                 and set backed_up_within"
                    .into()
            }
            Self::ErasedDataRemains { .. } => {
                "Remove that cause. The node then tries again by itself: see docs/privacy.md".into()
            }
            Self::PlainText { .. } => {
                "Set up [edge.acme], [edge.tls] or a TLS proxy in edge.proxies, and set `plain_text = false`: see \
                 docs/tls.md. On a network that you trust, set `plain_text = true`"
                    .into()
            }
            Self::NoCertificate { .. } | Self::CertificateNotRenewed { .. } => {
                "The domain must lead only to running nodes, and their port 80 must be open to the internet. The nodes \
                 try again by themselves: see docs/tls.md"
                    .into()
            }
            Self::BackupsAmbiguous { .. } => {
                "`restore` will ask which one you mean. If that was a rehearsal, remove it with `marchland admin \
                 backup delete --from STORE --branch-of NUMBER`. Otherwise give it its own backup.to"
                    .into()
            }
            Self::BackupFails { .. } => {
                "Fix the cause above. To free a full store, use `marchland admin backup delete`. Backups are retried \
                 automatically, and `marchland admin backup` tries one now"
                    .into()
            }
            Self::TaskFails { task, .. } if let Some(name) = task.strip_prefix("webhook ") => format!(
                "Repair the receiver; later events wait. `marchland admin webhook list` shows the event and its next \
                 attempt. Retry it now with `webhook resend {name} EVENT`, or give up on it with \
                 `webhook skip {name} EVENT`."
            ),
            Self::OldRules { .. } => {
                "It is retried automatically. If the rules are at fault, publish a fix or use `publish --back`.".into()
            }
            Self::MixedRules { .. } => {
                "Run `marchland admin world upgrade` to follow or finish it. To go back, add --like NODE with a node \
                 that has the old build."
                    .into()
            }
            Self::TaskFails { .. } => {
                "Repair what it connects to. It is retried automatically, and continues where it stopped.".into()
            }
            Self::ServicesLackRules { .. } => {
                "Start the build of the last upgrade on one of their hosts, or give them the rules of a running node: \
                 marchland admin … world upgrade --like NODE"
                    .into()
            }
            Self::WorkFailed { failure, .. } => with_replay(
                "The nodes' logs have the file and the line. Fix the rule or the map, and publish it or upgrade the \
                 world. The work then runs again by itself, except for hooks that belong to their moment.",
                *failure,
            ),
            Self::LandReadOnly { waits_for } => format!(
                "Get {waits_for} running: this report lists its problem too, such as a halt. The repair then ends by \
                 itself. If the region cannot be resumed, restore a backup."
            ),
            Self::HandlerFails { failure, .. } => with_replay(
                "Fix the rule, and publish it or upgrade the world. If the failure is expected, refuse instead.",
                *failure,
            ),
            Self::LockedOut { failure, .. } => with_replay(
                "The nodes' logs have the file and the line. Fix the rule or the migration, and publish it or upgrade \
                 the world. The characters are unchanged, and can then enter.",
                *failure,
            ),
            Self::UnclaimedGoods => {
                "List the parcels with `marchland admin ledger unclaimed`, and give each to a character with \
                 `ledger hand-out`."
                    .into()
            }
            Self::MessagesFailed { failure, .. } => with_replay(
                "See why with `marchland admin message list --state failed`. A patch that fixes the rules retries \
                 them. Otherwise use `message retry`, or `message discard`.",
                *failure,
            ),
            Self::QueueStuck { .. } => {
                "Look for another finding about the receiver, and check the network between the nodes and their \
                 logs. Nothing is lost: delivery is retried automatically."
                    .into()
            }
            Self::SlowTicks { .. } => {
                "Check the owner's machine for swapping, a CPU limit or a slow disk, and drain it if it is at fault. \
                 If its followers are slow, check those. If the rules take too long, split the region."
                    .into()
            }
            Self::QueueBehind { .. } => {
                "Work arrives faster than it is handled. Check the CPU and the disk of the receiver's leader, and \
                 look for a slow handler, or for rules that send too many messages or move too many goods."
                    .into()
            }
            Self::CallsFail { .. } => {
                "Find the queue that is behind with the metric marchland_queue_age_seconds. Check the CPU and the \
                 disk of its receiver's leader, and look for a handler that is slow or never replies."
                    .into()
            }
            Self::Overloaded { .. } => {
                "Players in the world are still served, and this ends by itself when the load falls. If it lasts, \
                 check for a CPU limit or other work on the machine, split crowded regions, or add nodes or edges."
                    .into()
            }
            Self::UpgradeDue { .. } => {
                "When every node runs this build, run `marchland admin world upgrade`. Earlier builds cannot run the \
                 world after that."
                    .into()
            }
            Self::NotReady { .. } => "Check the node's log.".into(),
        }
    }
}
