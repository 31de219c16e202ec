//! Stored worlds and their backups have every character, item, letter and ledger line that 0.2.0 lists for them.
//!
//! Letters and market listings expire, so the servers run with `libfaketime`, at the time of the listing.

use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context, bail, ensure};
use futures::{StreamExt, TryStreamExt, stream};
use marchland_jepsen::cluster::{Binary, Cluster};
use marchland_jepsen::host::libfaketime;
use serde::Deserialize;
use serde_json::Value;

use crate::desk::Desk;
use crate::fixtures::{self, unpack_cluster};
use crate::scene::{Outcome, Scene};
use crate::stored::with_server_of;

/// The server that has a sample's rules.
#[derive(Clone, Copy)]
enum Game {
    Demo,
    /// The demo, with this map in the sample's folder.
    DemoOn(&'static str),
    /// One of `broken-services/main.rs`.
    Rust(&'static str),
    /// Built from the sample's folder `game`.
    Scripts,
}

/// A cluster in `fixtures/`.
pub struct Sample {
    name: &'static str,
    /// Its file in `fixtures/listings/`. A world that 0.2.0 has upgraded shares that of the original.
    listing: &'static str,
    game: Game,
    /// Whether to restore its folder `backups` too.
    has_backup: bool,
}

const fn sample(name: &'static str) -> Sample {
    Sample { name, listing: name, game: Game::Demo, has_backup: false }
}

/// Each has one node and no player online, so these are quick.
pub const QUICK: &[Sample] = &[
    Sample { has_backup: true, ..sample("killed-0.2.0") },
    Sample { game: Game::DemoOn("map/aurora.tmx"), has_backup: true, ..sample("killed-bare") },
    Sample { game: Game::DemoOn("yard.level"), ..sample("killed-level") },
    Sample { game: Game::Scripts, has_backup: true, ..sample("killed-windows-1252") },
    sample("cluster-economy"),
];

pub const SLOW: &[Sample] = &[
    sample("cluster-v1"),
    sample("cluster-44cf2fd"),
    sample("cluster-placed"),
    sample("cluster-services"),
    sample("cluster-instances"),
    sample("cluster-reports"),
    sample("cluster-maps"),
    Sample { has_backup: true, ..sample("cluster-0.2.0") },
    Sample { game: Game::Rust("meadow"), ..sample("stopped-app") },
    Sample { listing: "cluster-services", ..sample("upgraded-behaviour-1") },
    Sample { listing: "cluster-reports", has_backup: true, ..sample("upgraded-behaviour-3") },
];

const COMMANDS_AT_ONCE: usize = 4;

pub async fn run(scene: &Scene, samples: &[Sample]) -> anyhow::Result<Outcome> {
    let Some(library) = libfaketime() else { return Ok(Outcome::Skipped("libfaketime is not installed".into())) };
    let mut failures = Vec::new();
    for sample in samples {
        if let Err(error) = sample.check(&below(scene, sample.name)?, &library).await {
            failures.push(format!("{}: {error:#}", sample.name));
        }
    }
    ensure!(failures.is_empty(), "{}", failures.join("\n"));
    Ok(Outcome::Shown(format!("{} worlds match their listings", samples.len())))
}

/// A killed world of behaviour 5 opens whole by the path that its refusal names.
pub async fn through_release(scene: &Scene) -> anyhow::Result<Outcome> {
    const NAME: &str = "killed-behaviour-5";
    let (Some(library), Ok(released)) = (libfaketime(), std::env::var("MARCHLAND_RELEASED_BIN")) else {
        return Ok(Outcome::Skipped("it needs libfaketime, and release 0.2.0 in MARCHLAND_RELEASED_BIN".into()));
    };
    let listing = Listing::read(NAME)?;
    let offset_s = listing.offset_s()?;
    let with = |binary: Binary| Scene { binary: binary.with_clock(&library, offset_s), folder: scene.folder.clone() };
    let (old, new) = (with(Binary::at(&released)?), with(scene.binary.clone()));

    let mut cluster = old.cluster(&[])?;
    unpack_cluster(NAME, &old.binary, &cluster.data()).await?;
    Desk::of(&new, &cluster).fails("up --data ~/cluster", "0.2.0").await?;
    cluster.start().await?;
    Desk::of(&old, &cluster).admin("world upgrade").await?;
    cluster.stop().await?;
    listing.is_in(&new, new.cluster(&[])?).await?;
    Ok(Outcome::Shown(format!("{} answers match after the upgrade on 0.2.0", listing.admin.len())))
}

fn below(scene: &Scene, name: &str) -> anyhow::Result<Scene> {
    let folder = scene.folder.join(name);
    std::fs::create_dir(&folder)?;
    Ok(Scene { binary: scene.binary.clone(), folder })
}

impl Sample {
    async fn check(&self, demo: &Scene, library: &Path) -> anyhow::Result<()> {
        let mut listing = Listing::read(self.listing)?;
        let offset_s = listing.offset_s()?;
        let data = demo.folder.join("cluster");
        unpack_cluster(self.name, &demo.binary.clone().with_clock(library, offset_s), &data).await?;
        let binary = match self.game {
            Game::Demo | Game::DemoOn(_) => demo.binary.clone(),
            Game::Rust(game) => demo.with_game(game)?.binary,
            Game::Scripts => with_server_of(demo, &data.join("game")).await?.binary,
        };
        let scene = Scene { binary: binary.with_clock(library, offset_s), folder: demo.folder.clone() };
        let map =
            if let Game::DemoOn(map) = self.game { Some(format!("--map={}/{map}", data.display())) } else { None };
        let options = Vec::from_iter(map.as_deref());
        listing.is_in(&scene, scene.cluster(&options)?).await?;

        if self.has_backup {
            let scene = below(&scene, "restored")?;
            let cluster = scene.cluster(&[])?;
            let restore = format!("restore --from {}/backups --data ~/cluster {}", data.display(), options.concat());
            Desk::of(&scene, &cluster).run(restore.trim_end()).await?;
            listing.forget_logins();
            listing.is_in(&scene, cluster).await.context("after the restore")?;
        }
        Ok(())
    }
}

/// The output of `fixtures/list`.
#[derive(Deserialize)]
struct Listing {
    /// When the world was opened, in seconds since the Unix epoch.
    opened_s: i64,
    verify: Value,
    /// Admin commands and their answers.
    admin: Vec<(String, Value)>,
}

impl Listing {
    fn read(name: &str) -> anyhow::Result<Self> {
        let json = std::io::read_to_string(fixtures::read(&format!("listings/{name}.json.zst"))?)?;
        Ok(serde_json::from_str(&json)?)
    }

    /// No backup has the logins of accounts.
    fn forget_logins(&mut self) {
        for (_, answer) in &mut self.admin {
            if let Some(logins) = answer.pointer_mut("/built_in/logins") {
                *logins = Value::Array(Vec::new());
            }
        }
    }

    /// The offset that sets a clock to the time of the listing.
    #[allow(clippy::disallowed_methods, reason = "the offset is from the real clock")]
    fn offset_s(&self) -> anyhow::Result<i64> {
        Ok(self.opened_s - i64::try_from(SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs())?)
    }

    /// Starts the cluster, compares it with the listing, and stops it.
    async fn is_in(&self, scene: &Scene, mut cluster: Cluster) -> anyhow::Result<()> {
        cluster.start().await?;
        let desk = Desk::of(scene, &cluster);
        // A listing shows the world at rest: its players have stopped lingering, and its migrations have finished.
        let answers = |(command, listed): &(String, Value)| {
            let (command, listed, desk, cluster) =
                (command.clone(), with_comparable_goods(listed.clone()), &desk, &cluster);
            async move {
                let is_as_listed =
                    async || compare(&listed, &with_comparable_goods(desk.admin(&command).await?)).map(|()| true);
                cluster.until(&command, is_as_listed).await
            }
        };
        stream::iter(&self.admin).map(answers).buffer_unordered(COMMANDS_AT_ONCE).try_collect::<()>().await?;
        let verdict: Value = serde_json::from_str(&desk.run("verify --ready-file READY --json").await?)?;
        compare(&self.verify, &verdict).context("verify")?;
        cluster.unharmed()?;
        cluster.stop().await
    }
}

/// Market listings that expire at the opening return from several service groups, in any order. Queued grants are left
/// out, because 0.2.0 lists them only among the `commands`.
fn with_comparable_goods(mut answer: Value) -> Value {
    if let Some(Value::Array(goods)) = answer.get_mut("goods") {
        goods.retain(|lot| lot["place_name"] != "granted at the next sign-in");
        goods.sort_by_key(|lot| ["place", "asset", "count", "item"].map(|field| lot[field].to_string()));
    }
    answer
}

/// Fails with the path to the first difference. A later release may add fields to an object.
fn compare(listed: &Value, found: &Value) -> anyhow::Result<()> {
    match (listed, found) {
        (Value::Object(listed), Value::Object(found)) => {
            for (key, value) in listed {
                let found = found.get(key).with_context(|| format!("{key} is missing"))?;
                compare(value, found).with_context(|| key.clone())?;
            }
        }
        (Value::Array(listed), Value::Array(found)) if listed.len() == found.len() => {
            for (index, (listed, found)) in listed.iter().zip(found).enumerate() {
                compare(listed, found).context(index)?;
            }
        }
        // jq prints floats with other digits, and whole ones as integers. The world's floats have 32 bits.
        (Value::Number(_), Value::Number(number))
            if number.is_f64() && listed.as_f64().map(|it| it as f32) == found.as_f64().map(|it| it as f32) => {}
        // jq rounds an integer to the 53 bits of a double.
        (Value::Number(_), Value::Number(number))
            if number.as_u64() > Some(1 << 53) && listed.as_f64() == found.as_f64() => {}
        _ if listed == found => {}
        _ => bail!("0.2.0 lists {listed}, but this build has {found}"),
    }
    Ok(())
}
