//! The workloads. Each is one file with a plugin of the test game, its clients, and a checker of their operations.
//!
//! The game uses only the public API, and the clients only the public protocol.

mod append;
mod bank;
mod client;
mod counter;
pub mod demo;
mod final_reads;
mod goods;
mod instances;
mod items;
mod mail;
mod names;
mod register;
mod sessions;
mod shown;

use futures::future::LocalBoxFuture;
use marchland::prelude::*;
use marchland_server::drill::history::{Anomaly, History, Kind, Op, Outcome};
use serde::de::DeserializeOwned;

pub use self::client::{Client, Course};

/// The version of the rules that a node of the test game runs.
pub const RULES_VARIABLE: &str = "MARCHLAND_JEPSEN_RULES";
/// The planted bug that it runs with.
pub const PLANT_VARIABLE: &str = "MARCHLAND_JEPSEN_PLANT";
/// Set if its game has the layer of `cell-register`. Other runs do not pay for exploring and copying chunks.
pub const LAYER_VARIABLE: &str = "MARCHLAND_JEPSEN_LAYER";
const SIDE_M: f32 = 480.0;

/// Those of the test game.
pub fn all() -> impl Iterator<Item = &'static Workload> {
    [
        &register::IN_REGION,
        &register::IN_SERVICE,
        &register::IN_CELLS,
        &append::WORKLOAD,
        &bank::WORKLOAD,
        &items::WORKLOAD,
        &sessions::WORKLOAD,
        &names::WORKLOAD,
        &mail::WORKLOAD,
        &goods::WORKLOAD,
        &instances::WORKLOAD,
        &shown::WORKLOAD,
    ]
    .into_iter()
}

pub struct Workload {
    pub name: &'static str,
    pub purpose: &'static str,
    rules: fn(&mut App),
    /// Plays until the course ends, and then makes the final reads.
    pub play: fn(&mut [Client]) -> LocalBoxFuture<'_, ()>,
    check: fn(&Ops<'_>) -> Checked,
    /// Each must succeed at least once, or the run has shown nothing.
    required: &'static [&'static str],
}

/// The anomalies. An error means that an operation could not be decoded.
type Checked = anyhow::Result<Vec<(Kind, String)>>;

/// The operations of one workload, in the order in which they ended.
struct Ops<'a>(Vec<&'a Op>);

/// An operation with its types. Only one that succeeded has an output.
struct Typed<'a, I, O> {
    op: &'a Op,
    input: I,
    output: Option<O>,
}

impl<'a> Ops<'a> {
    /// Those with one of these names, whatever their outcome.
    fn typed<I: DeserializeOwned, O: DeserializeOwned>(&self, names: &[&str]) -> anyhow::Result<Vec<Typed<'a, I, O>>> {
        let typed = |op: &'a Op| {
            let output = (op.outcome == Outcome::Ok).then(|| O::deserialize(&op.output)).transpose()?;
            Ok(Typed { op, input: I::deserialize(&op.input)?, output })
        };
        self.0.iter().copied().filter(|op| names.contains(&op.name.as_str())).map(typed).collect()
    }
}

/// Describes an operation in an anomaly.
fn describe(op: &Op) -> String {
    format!("{} of {} at {:.3} s", op.name, op.client, op.start_ns as f64 / 1e9)
}

/// Runs the checkers of a history's workloads.
pub fn check(history: &History) -> Vec<Anomaly> {
    let mut anomalies = Vec::new();
    let doubt = if history.is_complete { "" } else { " (uncertain: the history lacks the end of the run)" };
    for name in &history.plan.workloads {
        let mut ops = Ops(history.ops.iter().filter(|op| op.workload == *name).collect());
        ops.0.sort_by_key(|op| op.end_ns);
        let found = match all().chain([&demo::WORKLOAD]).find(|workload| workload.name == name) {
            Some(workload) => workload.judge(&ops),
            None => vec![(Kind::Undecided, "there is no such workload".into())],
        };
        anomalies.extend(found.into_iter().map(|(kind, what)| Anomaly::new(name, kind, what + doubt)));
    }
    anomalies
}

impl Workload {
    pub fn needs_layer(&self) -> bool {
        self.name == register::IN_CELLS.name
    }

    fn judge(&self, ops: &Ops<'_>) -> Vec<(Kind, String)> {
        let undecided = |error| vec![(Kind::Undecided, format!("the history cannot be decoded: {error:#}"))];
        let succeeded = BTreeSet::from_iter(ops.0.iter().filter(|op| op.outcome == Outcome::Ok).map(|op| &*op.name));
        let missing = self.required.iter().filter(|name| !succeeded.contains(**name));
        let missing = missing.map(|name| (Kind::NeverSucceeded, format!("{name} never succeeded")));
        (self.check)(ops).unwrap_or_else(undecided).into_iter().chain(missing).collect()
    }
}

/// The test game.
pub fn game(app: &mut App, has_layer: bool) {
    app.open_ground(SIDE_M).max_speed(10.0).services().plugin(client::plugin);
    all().filter(|workload| has_layer || !workload.needs_layer()).for_each(|workload| (workload.rules)(app));
}

/// Spawns an entity wherever a site can be.
fn at_every_site<C: Component + Default>(app: &mut App) {
    app.component::<C>().on_world_created(|ctx| {
        [2, 3].into_iter().flat_map(client::sites).try_for_each(|at| ctx.spawn(at, C::default()).map(drop))
    });
}

/// The component of the entity at the caller's site. A caller across the border is handed over first.
fn at_site<'a, C: Component>(ctx: &'a mut Ctx, who: Entity) -> Result<&'a mut C> {
    let entity = ctx.nearest_with::<C>(who, 24.0).or_refuse("there is no site here")?;
    ctx.get_mut(entity)
}

/// Builds histories for the tests of checkers.
#[cfg(test)]
mod sample {
    use serde_json::Value;

    use super::*;

    /// An operation that lasts from `start` to `start + 1`. The output `"fail"` or `"info"` is that outcome.
    pub fn op(client: &str, name: &str, start: u64, input: Value, output: Value) -> Op {
        let outcome = serde_json::from_value(output.clone()).unwrap_or(Outcome::Ok);
        let (workload, client, name) = (String::new(), client.into(), name.into());
        Op { workload, client, name, start_ns: start, end_ns: start + 1, outcome, input, output }
    }

    /// The distinct kinds of anomalies in these operations.
    pub fn kinds(check: fn(&Ops<'_>) -> Checked, ops: &[Op]) -> Vec<Kind> {
        let found = check(&Ops(ops.iter().collect())).unwrap();
        BTreeSet::from_iter(found.into_iter().map(|(kind, _)| kind)).into_iter().collect()
    }

    #[test]
    fn an_empty_or_malformed_history_is_not_a_pass() {
        App::new("test").plugin(|app: &mut App| game(app, true)).build().unwrap();
        for workload in all().chain([&demo::WORKLOAD]) {
            assert!(workload.judge(&Ops(Vec::new())).iter().any(|(kind, _)| *kind == Kind::NeverSucceeded));
            let malformed =
                Vec::from_iter(workload.required.iter().map(|name| op("a", name, 0, true.into(), true.into())));
            let found = workload.judge(&Ops(malformed.iter().collect()));
            assert!(found.iter().any(|(kind, _)| *kind == Kind::Undecided), "{}", workload.name);
        }
    }
}
