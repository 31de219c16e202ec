//! Registers that are read, written and compared-and-set, in a region, in a service and in the cells of a layer.
//! They must be linearizable.
//!
//! Keys rotate, because the search for a linearization grows exponentially with the operations on one key.

use marchland::prelude::*;
use marchland_server::drill::history::{Kind, Outcome};
use porcupine_rs::{CheckResult, Model, Operation, check_operations_timeout};
use rand::RngExt;
use serde::{Deserialize, Serialize};

use super::client::{each, sites};
use super::final_reads::{self, Kept};
use super::{Checked, Client, Ops, Workload, at_every_site, at_site};

const OPS_PER_KEY: u64 = 100;
/// A site forgets older keys, and refuses them.
const KEYS_KEPT: usize = 64;
const CHECK_WITHIN: Duration = Duration::from_secs(20);
/// The only refusal that depends on the register's value.
const MISMATCH: &str = "it has another value";
const REGION_ROUTES: &[&str] = &["register.read", "register.write", "register.cas"];
const SERVICE_ROUTES: &[&str] = &["service_register.read", "service_register.write", "service_register.cas"];
const CELL_ROUTES: &[&str] = &["cell_register.read", "cell_register.write", "cell_register.cas"];
const LAYER: &str = "registers";
/// The cells around a site that keys use in turn. It exceeds the keys that all sites keep.
const CELLS_PER_SITE: u64 = 512;

pub const IN_REGION: Workload = Workload {
    name: "register",
    purpose: "registers on entities near borders are linearizable",
    rules: |app| {
        at_every_site::<Registers>(app);
        REGION_ROUTES.iter().for_each(|route| _ = app.route(route, in_region));
    },
    play: |clients| Box::pin(play(clients, REGION_ROUTES, Kept::AtSites(KEYS_KEPT))),
    check,
    required: REGION_ROUTES,
};

pub const IN_SERVICE: Workload = Workload {
    name: "service-register",
    purpose: "registers in a service are linearizable",
    rules: |app| {
        app.serve(in_service);
        for route in SERVICE_ROUTES {
            app.route(route, |_, _, access: Access| Ok(forward(in_service, access.key, access)));
        }
    },
    play: |clients| Box::pin(play(clients, SERVICE_ROUTES, Kept::InService)),
    check,
    required: SERVICE_ROUTES,
};

pub const IN_CELLS: Workload = Workload {
    name: "cell-register",
    purpose: "registers in cells near borders are linearizable, also those that span two regions",
    rules: |app| {
        app.layer::<CellRegister>(LAYER);
        CELL_ROUTES.iter().for_each(|route| _ = app.route(route, in_cells));
    },
    play: |clients| Box::pin(play(clients, CELL_ROUTES, Kept::AtSites(KEYS_KEPT))),
    check,
    required: CELL_ROUTES,
};

#[derive(Message, Clone, Debug, Serialize, Deserialize)]
struct Access {
    key: u64,
    /// It is refused unless the register has this value.
    expected: Option<u64>,
    value: Option<u64>,
}

/// A register, and the reply: its value before the access.
#[derive(Message, Default, Serialize, Deserialize)]
struct Register {
    value: u64,
}

#[derive(Component, Default)]
struct Registers {
    values: BTreeMap<u64, u64>,
}

/// A later key takes the cell over.
#[derive(Message, Clone, Copy, Default, PartialEq)]
struct CellRegister {
    key: u64,
    value: u64,
}

fn apply(register: &mut u64, access: &Access) -> Result<Register> {
    access.expected.is_none_or(|expected| expected == *register).or_refuse(MISMATCH)?;
    Ok(Register { value: std::mem::replace(register, access.value.unwrap_or(*register)) })
}

fn in_region(ctx: &mut Ctx, who: Entity, access: Access) -> Result<Register> {
    let values = &mut at_site::<Registers>(ctx, who)?.values;
    values.entry(access.key).or_default();
    if values.len() > KEYS_KEPT {
        values.pop_first();
    }
    // A forgotten key must not be compared, because the checker treats a mismatch as a read.
    apply(values.get_mut(&access.key).or_refuse("the key is too old")?, &access)
}

/// The cells of a key, within 48 m of its site. Some keys have a second one across the corner.
fn cells_of(site: IVec2, key: u64) -> Vec<IVec2> {
    let number = (key % CELLS_PER_SITE) as i32;
    let offset = IVec2::new(3 * (number % 32) - 47, -3 * (number / 32) - 1);
    if number % 3 == 0 { vec![site + offset, site - offset] } else { vec![site + offset] }
}

fn in_cells(ctx: &mut Ctx, who: Entity, access: Access) -> Result<Register> {
    let position = ctx.position(who)?;
    let site = [2, 3].into_iter().flat_map(sites).find(|site| site.distance(position) < 48.0);
    let cells = cells_of(ctx.cell_at(site.or_refuse("there is no site here")?)?, access.key);
    let mut copies = Vec::new();
    for cell in &cells {
        // A cell that is only read can be a neighbour's old copy.
        let stored: CellRegister = ctx.cell(LAYER, *cell)?;
        ctx.set_cell(LAYER, *cell, stored)?;
        copies.push(stored);
    }
    // A run that lacks a plot can see an old copy. It is rolled back and repeated, but a panic would be logged.
    if copies.iter().any(|stored| *stored != copies[0]) {
        return Err(Error::Misused("the cells of a key differ"));
    }
    (copies[0].key <= access.key).or_refuse("the key is too old")?;
    let mut value = if copies[0].key == access.key { copies[0].value } else { 0 };
    let before = apply(&mut value, &access)?;
    cells.iter().try_for_each(|cell| ctx.set_cell(LAYER, *cell, CellRegister { key: access.key, value }))?;
    Ok(before)
}

fn in_service(_: &mut ServiceCtx<'_>, register: &mut Register, access: Access) -> Result<Register> {
    apply(&mut register.value, &access)
}

async fn play(clients: &mut [Client], routes: &[&str], kept: Kept) {
    each(clients, async |client| access_at_random(client, routes).await).await;
    let newest = clients[0].ticket() / OPS_PER_KEY;
    final_reads::run::<Register, _>(clients, routes[0], newest, kept, |key| Access {
        key,
        expected: None,
        value: None,
    })
    .await;
}

async fn access_at_random(client: &mut Client, routes: &[&str]) {
    let mut seen = 0;
    while client.continues().await {
        let (ticket, kind) = (client.ticket(), client.random.random_range(0..3));
        let access = Access {
            key: ticket / OPS_PER_KEY,
            expected: (kind == 2).then_some(seen),
            value: (kind > 0).then_some(ticket),
        };
        client.roam(access.key).await;
        if client.is_at(access.key)
            && let Some(Register { value }) = client.call(routes[kind], access.clone()).await
        {
            seen = access.value.unwrap_or(value);
        }
    }
}

/// What an access showed of the register's previous value.
#[derive(Clone, Debug)]
enum Observed {
    Value(u64),
    /// Any value but the expected one.
    Mismatch,
    /// The outcome is unknown.
    Nothing,
}

#[derive(Clone)]
struct Specification;

impl Model for Specification {
    type State = u64;
    type Op = (Access, Observed);
    type Metadata = ();

    fn init() -> u64 {
        0
    }

    fn step(state: &u64, (access, observed): &Self::Op) -> (bool, u64) {
        let applies = access.expected.is_none_or(|expected| expected == *state);
        let is_legal = match observed {
            Observed::Value(value) => applies && value == state,
            Observed::Mismatch => !applies,
            Observed::Nothing => true,
        };
        let next = if applies { access.value.unwrap_or(*state) } else { *state };
        (is_legal, next)
    }
}

fn check(ops: &Ops<'_>) -> Checked {
    let mut keys = BTreeMap::<u64, Vec<Operation<Specification>>>::new();
    for it in ops.typed::<Access, Register>(&[REGION_ROUTES, SERVICE_ROUTES, CELL_ROUTES].concat())? {
        let (observed, return_time) = match it.output {
            Some(Register { value }) => (Observed::Value(value), it.op.end_ns as i64),
            None if it.op.outcome == Outcome::Info => (Observed::Nothing, i64::MAX),
            None if it.op.output == MISMATCH => (Observed::Mismatch, it.op.end_ns as i64),
            None => continue,
        };
        let (history, op) = (keys.entry(it.input.key).or_default(), (it.input, observed));
        history.push(Operation { client_id: None, call_time: it.op.start_ns as i64, return_time, op, metadata: None });
    }
    let judge = |(key, history): (u64, Vec<Operation<_>>)| {
        let what =
            format!("key {key}, with {} operations from {:.1} s", history.len(), history[0].call_time as f64 / 1e9);
        match check_operations_timeout(&history, CHECK_WITHIN) {
            CheckResult::Ok => None,
            CheckResult::Illegal => Some((Kind::NotLinearizable, what)),
            CheckResult::Unknown => Some((Kind::Undecided, what)),
        }
    };
    Ok(keys.into_iter().filter_map(judge).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::sample::{kinds, op};
    use super::*;

    #[test]
    fn a_read_returns_the_newest_write() {
        let history = |written, read: u64| {
            let write = op("a", "register.write", 0, json!({ "key": 1, "value": 7 }), written);
            kinds(check, &[write, op("b", "register.read", 5, json!({ "key": 1 }), json!({ "value": read }))])
        };
        assert_eq!(history(json!({ "value": 0 }), 7), []);
        assert_eq!(history(json!({ "value": 0 }), 0), [Kind::NotLinearizable]);
        assert_eq!((history(json!("info"), 0), history(json!("info"), 7)), (vec![], vec![]));
        assert_eq!(history(json!("fail"), 7), [Kind::NotLinearizable]);
    }

    #[test]
    fn a_refused_compare_and_set_saw_another_value() {
        for routes in [REGION_ROUTES, SERVICE_ROUTES, CELL_ROUTES] {
            let history = |start, expected: u64, reason| {
                let write = op("a", routes[1], 0, json!({ "key": 1, "value": 7 }), json!({ "value": 0 }));
                let mut cas = op("b", routes[2], start, json!({ "key": 1, "expected": expected, "value": 8 }), reason);
                cas.outcome = Outcome::Fail;
                kinds(check, &[write, cas, op("a", routes[0], 9, json!({ "key": 1 }), json!({ "value": 7 }))])
            };
            assert_eq!(history(5, 0, json!(MISMATCH)), []);
            assert_eq!(history(5, 7, json!(MISMATCH)), [Kind::NotLinearizable]);
            assert_eq!(history(0, 7, json!(MISMATCH)), [], "it may have come before the write");
            assert_eq!(history(5, 7, json!("there is no site here")), []);
        }
    }

    #[test]
    fn keys_that_are_in_use_together_share_no_cell() {
        let cells = Vec::from_iter((0..CELLS_PER_SITE).flat_map(|key| cells_of(IVec2::ZERO, key)));
        assert_eq!(BTreeSet::from_iter(cells.iter().map(|cell| cell.to_array())).len(), cells.len());
        assert!(CELLS_PER_SITE as usize > KEYS_KEPT * sites(3).len());
    }

    #[test]
    fn a_final_read_finds_a_lost_or_mixed_up_key() {
        let history = |read: u64| {
            let write = |key: u64| {
                op("a", "register.write", 2 * key, json!({ "key": key, "value": key }), json!({ "value": 0 }))
            };
            let last = op("b", "register.read", 9, json!({ "key": 1 }), json!({ "value": read }));
            kinds(check, &[write(1), write(2), last])
        };
        assert_eq!(history(1), []);
        assert_eq!(history(0), [Kind::NotLinearizable]);
        assert_eq!(history(2), [Kind::NotLinearizable]);
    }
}
