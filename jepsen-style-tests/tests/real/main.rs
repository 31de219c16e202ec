//! Runs the tests against real processes. Latency tests run one at a time; the others run [`AT_ONCE`] at a time.
//!
//! A test that the machine does not permit is reported as ignored, which libtest cannot do at run time. By default only
//! the tests of [`Tier::Quick`] run. Pass `--include-ignored` for all, or a filter to choose:
//! `cargo test -p marchland-jepsen --test real -- kill`. `docs/testing.md` lists the environment variables.

mod accounts;
mod admin_calls;
mod attempt;
mod backups;
mod behaviour;
mod busy;
mod certificates;
mod clocks;
mod copies;
mod descriptors;
mod desk;
mod dev;
mod dice;
mod dilation;
mod economy;
mod failover;
mod first_start;
mod fixtures;
mod flawed_games;
mod flood;
mod full_disk;
mod game_commands;
mod health;
mod history;
mod instances;
mod kept;
mod kill_all;
mod launcher;
mod layers;
mod level;
mod lost_folder;
mod lost_mounts;
mod lost_parts;
mod maps;
mod migrations;
mod mistakes;
mod moving_borders;
mod nodes;
mod odd_replica;
mod operations;
mod other_build;
mod patches;
mod patron;
mod placement;
mod plants;
mod player_restore;
mod players;
mod players_erasure;
mod players_logins;
mod power_cut;
mod refusals;
mod renewal;
mod rollback;
mod rot;
mod rubbish;
mod rules;
mod rules_log;
mod samples;
mod scene;
mod seasons;
mod services;
mod sleepers;
mod stall;
mod steam;
mod stored;
mod take_over;
mod upgrade;
mod website;

use std::env::VarError;
use std::process::ExitCode;
use std::sync::{Arc, RwLock};

use failover::Fate;
use libtest_mimic::{Arguments, Completion, Failed, Trial};
use marchland_jepsen::run::Run;
use scene::{Outcome, Scene};
use tokio::time::Instant;

use self::Tier::{Gate, Quick, Soak};

/// What a test tolerates beside it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Beside {
    /// It waits for minutes, and finds the same beside a compiler.
    Anything,
    /// It finds the same while others run.
    Others,
    /// It says how soon something happens.
    Nobody,
}

/// The first command that runs a test. Each also runs those of the tiers above it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Tier {
    /// `cargo test`: short, and without bounds on latency.
    Quick,
    /// `.ci/run`.
    Gate,
    /// `.ci/soak`.
    Soak,
}

struct Test {
    tier: Tier,
    name: &'static str,
    beside: Beside,
    run: fn(&Scene) -> scene::Running<'_>,
}

/// Tests that run at a time, of those that tolerate it.
const AT_ONCE: usize = 3;

impl Test {
    fn short_name(&self) -> &'static str {
        self.name.split(':').next().unwrap_or(self.name)
    }
}

const fn waiting(tier: Tier, name: &'static str, run: fn(&Scene) -> scene::Running<'_>) -> Test {
    Test { tier, name, beside: Beside::Anything, run }
}

const fn shared(tier: Tier, name: &'static str, run: fn(&Scene) -> scene::Running<'_>) -> Test {
    Test { tier, name, beside: Beside::Others, run }
}

const fn alone(tier: Tier, name: &'static str, run: fn(&Scene) -> scene::Running<'_>) -> Test {
    Test { tier, name, beside: Beside::Nobody, run }
}

/// Those that take minutes come first: the others are done beside them.
const TESTS: &[Test] = &[
    waiting(Soak, "descriptors: who has no file descriptor left serves on, and needs no restart", |scene| {
        Box::pin(descriptors::run(scene))
    }),
    shared(Soak, "full_disk: what fills up refuses, hands over, and goes on when there is room", |scene| {
        Box::pin(full_disk::run(scene))
    }),
    shared(Soak, "rot: what rots while nobody reads it is found and repaired", |scene| Box::pin(rot::run(scene))),
    shared(Soak, "power_cut: nothing acknowledged is lost when every node loses power at once", |scene| {
        Box::pin(power_cut::run(scene))
    }),
    shared(Quick, "refusals: bad starts are refused with a clear error", |scene| Box::pin(refusals::run(scene))),
    shared(Soak, "first_start: a node that waits for the others ends when it is told to", |scene| {
        Box::pin(first_start::run(scene))
    }),
    shared(Quick, "stored: a cluster that an earlier version left is opened whole", |scene| {
        Box::pin(stored::run(scene))
    }),
    shared(Quick, "kill_all: nothing acknowledged is lost when every node is killed at once", |scene| {
        Box::pin(kill_all::run(scene))
    }),
    alone(Soak, "failover_kill: players go on within a second when the owner is killed", |scene| {
        Box::pin(failover::run(scene, Fate::Killed))
    }),
    alone(Soak, "failover_pause: play resumes within a second when the owner is paused", |scene| {
        Box::pin(failover::run(scene, Fate::Stopped))
    }),
    alone(Soak, "failover_partition: players go on within a second when the owner is cut off", |scene| {
        Box::pin(failover::run(scene, Fate::CutOff))
    }),
    alone(Soak, "failover_stop: a node that is asked to go hands over, and nobody waits", |scene| {
        Box::pin(failover::run(scene, Fate::AskedToGo))
    }),
    alone(Soak, "failover_move: an operator moves a region, and nobody notices", |scene| {
        Box::pin(failover::run(scene, Fate::Moved))
    }),
    alone(Soak, "moving_borders: borders move, and nobody notices", |scene| Box::pin(moving_borders::run(scene))),
    shared(Soak, "operations: regions are split, merged and balanced, and outlive restarts", |scene| {
        Box::pin(operations::run(scene))
    }),
    shared(Soak, "copies: copies of a world are refused and reported", |scene| Box::pin(copies::run(scene))),
    shared(Soak, "nodes: machines come, go and move, with players inside", |scene| Box::pin(nodes::run(scene, true))),
    shared(Soak, "nodes_unplaced: the same without placement", |scene| Box::pin(nodes::run(scene, false))),
    shared(Quick, "stored_backup: a backup that an earlier version wrote is restored", |scene| {
        Box::pin(stored::backup(scene))
    }),
    // Five nodes of a development build need more than a core.
    alone(
        Soak,
        "stored_grown: a cluster of five nodes with operations, of an earlier version, is opened whole",
        |scene| Box::pin(stored::grown(scene)),
    ),
    alone(Soak, "stored_placed: a placed cluster of an earlier version is opened whole", |scene| {
        Box::pin(stored::placed(scene))
    }),
    shared(Gate, "stored_reports: a stored world keeps its reports and names", |scene| {
        Box::pin(stored::reports(scene))
    }),
    shared(Soak, "stored_economy: a stored world keeps its goods and its ledger", |scene| {
        Box::pin(stored::economy(scene))
    }),
    shared(Gate, "stored_restored: a stored world keeps the ids of its era", |scene| Box::pin(stored::restored(scene))),
    alone(Gate, "stored_services: a stored world with services is opened whole", |scene| {
        Box::pin(stored::services(scene))
    }),
    shared(Gate, "stored_accounts: a stored world with accounts opens, and so does its backup", |scene| {
        Box::pin(stored::accounts(scene))
    }),
    shared(Gate, "stored_maintenance: a stored world in maintenance admits only its staff", |scene| {
        Box::pin(stored::maintenance(scene))
    }),
    alone(Gate, "stored_instances: a stored world with instances is opened whole", |scene| {
        Box::pin(stored::instances(scene))
    }),
    alone(Gate, "instances: operators spawn instances, and a backup with players inside restores", |scene| {
        Box::pin(instances::run(scene))
    }),
    shared(Soak, "maps: a player stays in the inn through a kill, a sign-out and a restore", |scene| {
        Box::pin(maps::run(scene))
    }),
    alone(Soak, "seasons: assets and maps are patched while a node is killed", |scene| Box::pin(seasons::run(scene))),
    alone(Soak, "seasons_stored: a released world takes the same patch", |scene| Box::pin(seasons::stored(scene))),
    shared(Gate, "seasons_patched: a stored world keeps its patch", |scene| Box::pin(seasons::patched(scene))),
    shared(Gate, "level: a jump survives a kill, and a storey survives a restore", |scene| Box::pin(level::run(scene))),
    shared(Soak, "layer_edits: cells survive a kill, a split, a merge and a restore", |scene| {
        Box::pin(layers::run(scene))
    }),
    shared(Soak, "layer_recovery: the land is repaired after a recovery from one node", |scene| {
        Box::pin(layers::recover(scene))
    }),
    shared(Gate, "stored_maps: a stored world keeps its doors, and who is in the inn", |scene| {
        Box::pin(stored::maps(scene))
    }),
    shared(Gate, "stored_mutes: a stored world of behaviour 6 lists its mutes", |scene| Box::pin(stored::mutes(scene))),
    shared(Gate, "stored_groups: a world with added groups gets more", |scene| Box::pin(stored::groups(scene))),
    shared(Gate, "stored_scripts: a stored game in GDScript replays", |scene| Box::pin(stored::scripts(scene))),
    shared(Soak, "dice: rolls are independent across worlds, regions, instances, refusals and a restore", |scene| {
        Box::pin(dice::run(scene))
    }),
    shared(Soak, "flawed_games: failed work outlasts a restore, and is done once after a fix", |scene| {
        Box::pin(flawed_games::run(scene))
    }),
    shared(Gate, "mistakes: health names a failing handler, a locked-out character and unclaimed goods", |scene| {
        Box::pin(mistakes::run(scene))
    }),
    shared(Gate, "stored_published: a stored world keeps its published rules", |scene| {
        Box::pin(stored::published(scene))
    }),
    shared(Gate, "stored_0_2: a world of release 0.2.0 replays, opens and is restored", |scene| {
        Box::pin(stored::release_0_2(scene))
    }),
    shared(Gate, "stored_swept: a swept world with a link to Steam replays, opens and is restored", |scene| {
        Box::pin(stored::swept(scene))
    }),
    shared(Gate, "stored_cells: a world with layers replays, opens and is restored", |scene| {
        Box::pin(stored::layers(scene))
    }),
    shared(Gate, "stored_aged: parked homes wake, and a near limit is reported", |scene| Box::pin(stored::aged(scene))),
    shared(Gate, "stored_ancestry: a stored world keeps its identity", |scene| Box::pin(stored::ancestry(scene))),
    shared(Gate, "stored_scheduled: a backup with deltas is restored", |scene| Box::pin(stored::scheduled(scene))),
    alone(
        Soak,
        "stored_converted: the cluster of five nodes is converted to three replicas, with players inside",
        |scene| Box::pin(stored::converted(scene)),
    ),
    alone(Soak, "placed_growth: three nodes become nine, one dies, and five remain", |scene| {
        Box::pin(placement::grow_and_shrink(scene))
    }),
    alone(Soak, "placed_outage: one region stops alone, and the world is recovered and restored", |scene| {
        Box::pin(placement::outage(scene))
    }),
    alone(Soak, "placed_upgrade: a placed world gets other rules", |scene| Box::pin(placement::upgrade(scene))),
    alone(Soak, "placed_steps: a placed world is upgraded node by node", |scene| {
        Box::pin(placement::upgrade_in_steps(scene))
    }),
    shared(Quick, "stored_grown_backup: its backup is restored, and damaged copies of it are refused", |scene| {
        Box::pin(stored::grown_backup(scene))
    }),
    shared(Gate, "admin_calls: cuts, records, credentials and backups, through one endpoint", |scene| {
        Box::pin(admin_calls::run(scene))
    }),
    shared(Gate, "game_commands: a game's admin commands run once, by CLI and HTTP", |scene| {
        Box::pin(game_commands::run(scene))
    }),
    alone(Gate, "services_kills: no call or whisper is lost, doubled or reordered while nodes are killed", |scene| {
        Box::pin(services::kills(scene))
    }),
    // Its twelve traders overload a development build on two cores, and then finish no trade.
    alone(Soak, "economy_kills: every asset balances while nodes are killed, and in a backup", |scene| {
        Box::pin(economy::kills(scene))
    }),
    alone(Soak, "economy_machines: a staging copy, and all first machines replaced", |scene| {
        Box::pin(economy::machines(scene))
    }),
    shared(Gate, "economy_ledger: grants around a restore, a ban and an erasure", |scene| {
        Box::pin(economy::ledger(scene))
    }),
    alone(Gate, "services_faults: handlers that hang or panic, a background task, and a restore", |scene| {
        Box::pin(services::faults(scene))
    }),
    alone(Gate, "services_gained: a world of an earlier version gains services by an upgrade", |scene| {
        Box::pin(services::gained(scene))
    }),
    shared(Gate, "player_restore: a game master helps one player from a backup", |scene| {
        Box::pin(player_restore::run(scene))
    }),
    shared(Gate, "players: accounts, characters and game masters, up to a restored backup", |scene| {
        Box::pin(players::run(scene))
    }),
    shared(Soak, "players_logins: repeated calls, guesses, and the sessions of revoked logins", |scene| {
        Box::pin(players_logins::run(scene))
    }),
    shared(Gate, "players_erasure: an erased account leaves no name and no chat in backups or on disk", |scene| {
        Box::pin(players_erasure::run(scene))
    }),
    shared(Soak, "players_outage: a world plays on while the account store is down", |scene| {
        Box::pin(players::outage(scene))
    }),
    shared(Gate, "launcher: an update is all or nothing, and the game gets a ticket", |scene| {
        Box::pin(launcher::run(scene))
    }),
    alone(Gate, "website: grants apply once, and a webhook gets every event in order", |scene| {
        Box::pin(website::run(scene))
    }),
    shared(Gate, "steam: sign-in, links, bans and limits, with a mock of Steam", |scene| Box::pin(steam::run(scene))),
    shared(Gate, "history: a player's changes by any name, each in its true state", |scene| {
        Box::pin(history::run(scene))
    }),
    alone(Soak, "history_kills: every grant has a record that ends true while nodes are killed", |scene| {
        Box::pin(history::kills(scene))
    }),
    shared(Gate, "audit_names: the audit log has no names", |scene| Box::pin(players::audit(scene))),
    shared(Gate, "rollback: erasures and bans outlast a restore", |scene| Box::pin(rollback::run(scene))),
    shared(Soak, "rollback_mutes: chat.mute outlasts a restore", |scene| Box::pin(rollback::chat_mutes(scene))),
    shared(Soak, "backups: a world is restored, and recovered from its last node", |scene| {
        Box::pin(backups::run(scene))
    }),
    shared(Soak, "recover_new_group: a group that was being created does not block a recovery", |scene| {
        Box::pin(backups::recover_new_group(scene))
    }),
    shared(Soak, "sleepers: far regions sleep on when the map changes", |scene| Box::pin(sleepers::run(scene))),
    shared(Soak, "health: a node that serves nobody says so, and why", |scene| Box::pin(health::run(scene))),
    shared(Soak, "lost_folder: a replica that lost its folder is replaced", |scene| Box::pin(lost_folder::run(scene))),
    shared(Soak, "lost_mounts: nodes with unmounted disks do not bootstrap a new world", |scene| {
        Box::pin(lost_mounts::run(scene))
    }),
    shared(Soak, "lost_parts: a node that lost its store, its checkpoints or its log is rebuilt or rejoins", |scene| {
        Box::pin(lost_parts::run(scene))
    }),
    alone(Soak, "patches: nothing acknowledged is undone by another executable, a clock or a HashMap", |scene| {
        Box::pin(patches::run(scene))
    }),
    shared(
        Soak,
        "odd_replica: a replica that restores another state than the majority is repaired, leader or not",
        |scene| Box::pin(odd_replica::run(scene)),
    ),
    shared(Soak, "patches_after_crash: other rules are refused, and a finding outlasts its node", |scene| {
        Box::pin(patches::after_a_crash(scene))
    }),
    shared(Soak, "planted_divergence: three different states become one", |scene| Box::pin(plants::divergence(scene))),
    shared(Gate, "planted_loss: a region that has lost its state halts until the loss is accepted", |scene| {
        Box::pin(plants::lost_state(scene))
    }),
    shared(Soak, "planted_duplicate: verify finds an item that is there twice", |scene| {
        Box::pin(plants::duplicate(scene))
    }),
    shared(Soak, "planted_rollback: players find a world that went back", |scene| Box::pin(plants::rollback(scene))),
    shared(Soak, "rules_panic: a rule that panics costs a command, a message, or a halt", |scene| {
        Box::pin(rules::panics(scene))
    }),
    shared(Soak, "rules_endless: a rule that does not return halts one region", |scene| {
        Box::pin(rules::endless(scene))
    }),
    shared(Gate, "rules_log: the rules' messages and panics are printed once", |scene| {
        Box::pin(rules_log::once_each(scene))
    }),
    shared(Gate, "rules_in_dev: `dev` reports rules that are not deterministic", |scene| {
        Box::pin(rules_log::in_dev(scene))
    }),
    shared(Gate, "dev_outage: `dev` loads a script that was saved while its node was down", |scene| {
        Box::pin(dev::saved_during_an_outage(scene))
    }),
    shared(Soak, "dev_cut_view: `dev` warns of a limit that cuts a view", |scene| Box::pin(dev::cut_view(scene))),
    shared(Gate, "kept_in_services: a failed message is retried after a fix", |scene| {
        Box::pin(kept::run(scene, "gifts"))
    }),
    shared(Soak, "kept_in_regions: the same in a game without services", |scene| {
        Box::pin(kept::run(scene, "gifts-without-services"))
    }),
    shared(Soak, "kept_in_drill: bots read replies, and invariants see services", |scene| {
        Box::pin(kept::drilled(scene))
    }),
    shared(Gate, "stored_kept: a stored world of behaviour 2 has its kept messages", |scene| {
        Box::pin(kept::stored(scene))
    }),
    shared(Gate, "behaviour_running: a world of 0.2.0 continues, and is upgraded", |scene| {
        Box::pin(behaviour::running(scene))
    }),
    shared(Soak, "behaviour_stopped: `up --upgrade` raises an old behaviour", |scene| {
        Box::pin(behaviour::stopped(scene))
    }),
    shared(Soak, "behaviour_migrated: a node rejoins a migrated world", |scene| Box::pin(behaviour::migrated(scene))),
    shared(Gate, "behaviour_killed: a killed world of an old behaviour is refused untouched", |scene| {
        Box::pin(behaviour::killed(scene))
    }),
    shared(Gate, "samples_quick: stored worlds have everything that 0.2.0 lists", |scene| {
        Box::pin(samples::run(scene, samples::QUICK))
    }),
    shared(Soak, "samples_slow: the same for larger and upgraded worlds", |scene| {
        Box::pin(samples::run(scene, samples::SLOW))
    }),
    shared(Soak, "samples_released: a refused world opens whole after an upgrade on 0.2.0", |scene| {
        Box::pin(samples::through_release(scene))
    }),
    shared(Soak, "other_build: a build with other rules touches nothing", |scene| Box::pin(other_build::run(scene))),
    shared(Gate, "upgrade: a world gets other rules while players are there", |scene| Box::pin(upgrade::run(scene))),
    shared(Gate, "upgrade_stopped: a world that was stopped gets other rules", |scene| {
        Box::pin(upgrade::stopped(scene))
    }),
    shared(Gate, "upgrade_restored: a backup gets other rules", |scene| Box::pin(upgrade::restored(scene))),
    shared(Soak, "upgrade_scripts: a GDScript server is upgraded node by node", |scene| {
        Box::pin(migrations::rolling_scripts(scene))
    }),
    shared(Soak, "upgrade_halfway: an unfinished upgrade is undone, or finished", |scene| {
        Box::pin(migrations::rolling_rust(scene))
    }),
    shared(Soak, "upgrade_leader: an upgrade survives the directory's leader", |scene| {
        Box::pin(migrations::leader_killed(scene))
    }),
    shared(Soak, "upgrade_offline: a stopped world and a backup try offline characters", |scene| {
        Box::pin(migrations::stopped_scripts(scene))
    }),
    shared(Soak, "upgrade_panics: a migration in Rust that panics is refused", |scene| {
        Box::pin(migrations::stopped_rust(scene))
    }),
    shared(Soak, "upgrade_kept_scripts: new scripts bring the new behaviour", |scene| {
        Box::pin(migrations::behaviour_after_publish(scene))
    }),
    shared(Soak, "upgrade_slow_stop: `up` waits for a node that is slow to stop", |scene| {
        Box::pin(upgrade::slow_stop(scene))
    }),
    shared(Soak, "upgrade_killed: a world that was killed keeps its rules", |scene| Box::pin(upgrade::killed(scene))),
    shared(Soak, "upgrade_stored: a world of an earlier version gets other rules and another map", |scene| {
        Box::pin(upgrade::stored(scene))
    }),
    shared(Soak, "upgrade_refused: rules that cannot take a world over change nothing", |scene| {
        Box::pin(upgrade::refused(scene))
    }),
    alone(Soak, "dilation: time passes more slowly when replicas do not keep up", |scene| {
        Box::pin(dilation::run(scene))
    }),
    alone(Soak, "clocks: wrong clocks and a day without the world change nothing for players", |scene| {
        Box::pin(clocks::run(scene))
    }),
    alone(Soak, "busy: beside other work time dilates, and nobody is replaced", |scene| Box::pin(busy::run(scene))),
    shared(Gate, "take_over: of several clients with one character one stays", |scene| Box::pin(take_over::run(scene))),
    alone(Soak, "stall: a reader that stalls for five seconds is up to date when it returns", |scene| {
        Box::pin(stall::run(scene))
    }),
    shared(Soak, "certificates: wrong peers get nothing", |scene| Box::pin(certificates::run(scene))),
    shared(Soak, "accounts: a studio's own site comes to sign players in, and nobody notices", |scene| {
        Box::pin(accounts::run(scene))
    }),
    shared(Soak, "renewal: authority, certificates and operators are replaced, and nobody notices", |scene| {
        Box::pin(renewal::run(scene))
    }),
    alone(Soak, "flood: an address that holds 2,000 silent connections keeps nobody else out", |scene| {
        Box::pin(flood::run(scene))
    }),
    shared(Soak, "rubbish: random bytes at every port crash nothing", |scene| Box::pin(rubbish::run(scene))),
];

fn main() -> anyhow::Result<ExitCode> {
    let (mut arguments, filters) = arguments();
    let is_in_group: fn(&Test) -> bool = match std::env::var("MARCHLAND_REAL").as_deref() {
        Err(VarError::NotPresent) => |_| true,
        Ok("gate") => |test| test.tier == Gate,
        Ok("waiting") => |test| test.beside == Beside::Anything,
        Ok("shared") => |test| test.beside == Beside::Others,
        Ok("alone") => |test| test.beside == Beside::Nobody,
        Ok("none") => |_| false,
        _ => anyhow::bail!("MARCHLAND_REAL is one of gate, waiting, shared, alone and none"),
    };
    arguments.include_ignored |= !filters.is_empty() || std::env::var_os("MARCHLAND_REAL").is_some();
    arguments.test_threads.get_or_insert(AT_ONCE);
    let is_named = |test: &&Test| filters.is_empty() || filters.iter().any(|filter| test.name.contains(filter));
    let mut tests = Vec::from_iter(TESTS.iter().filter(|test| is_in_group(test)).filter(is_named));
    tests.sort_by_key(|test| test.beside == Beside::Nobody);
    let (run, machine) = (Arc::new(Run::begin()?), Arc::new(RwLock::new(())));
    let trial = |test: &'static Test| {
        let (run, machine) = (run.clone(), machine.clone());
        let runner = move || {
            let _alone = (test.beside == Beside::Nobody).then(|| machine.write());
            let _shared = (test.beside != Beside::Nobody).then(|| machine.read());
            complete(test, &run)
        };
        Trial::ignorable_test(test.name, runner).with_ignored_flag(test.tier != Quick)
    };
    let conclusion = libtest_mimic::run(&arguments, tests.into_iter().map(trial).collect());
    let keep = conclusion.has_failed() || std::env::var_os("MARCHLAND_KEEP").is_some();
    if let Some(run) = Arc::into_inner(run) {
        run.finish(keep);
    }
    Ok(conclusion.exit_code())
}

/// The library takes only one filter, so the filters are split off.
fn arguments() -> (Arguments, Vec<String>) {
    let (mut options, mut filters) = (vec!["real".to_owned()], Vec::new());
    for word in std::env::args().skip(1) {
        let with_value = ["--skip", "--test-threads", "--color", "--format", "--logfile", "-Z"];
        let is_value = options.last().is_some_and(|last| with_value.contains(&last.as_str()));
        if is_value || word.starts_with('-') { options.push(word) } else { filters.push(word) }
    }
    (Arguments::from_iter(options), filters)
}

fn complete(test: &Test, run: &Run) -> Result<Completion, Failed> {
    let (begun, name) = (Instant::now(), test.short_name());
    match outcome(test, run) {
        Ok(Outcome::Shown(what)) => {
            println!("{name} ({:.1} s): {what}", begun.elapsed().as_secs_f32());
            Ok(Completion::Completed)
        }
        Ok(Outcome::Skipped(why)) => Ok(Completion::ignored_with(why)),
        Err(error) => Err(format!("{error:#}\nagain: cargo test -p marchland-jepsen --test real -- {name}:").into()),
    }
}

fn outcome(test: &Test, run: &Run) -> anyhow::Result<Outcome> {
    let folder = run.folder(test.short_name())?;
    let scene = Scene::new(env!("CARGO_BIN_EXE_marchland-under-test"), folder)?;
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
    let outcome = runtime.block_on((test.run)(&scene));
    // A task that hangs must not hang the others.
    runtime.shutdown_background();
    outcome
}
