//! Registers that are read, written and compared-and-set, in a region and in a service. They must be linearizable.
//!
//! Keys rotate, because the search for a linearization grows exponentially with the operations on one key.

use marchland::prelude::*;
use marchland_server::drill::history::{Kind, Outcome};
use porcupine_rs::{CheckResult, Model, Operation, check_operations_timeout};
use rand::RngExt;
use serde::{Deserialize, Serialize};

use super::client::each;
use super::{Checked, Client, Ops, Workload, at_every_site, at_site};

const OPS_PER_KEY: u64 = 100;
/// A site forgets older keys, and refuses them.
const KEYS_KEPT: usize = 64;
const CHECK_WITHIN: Duration = Duration::from_secs(20);
const REGION_ROUTES: &[&str] = &["register.read", "register.write", "register.cas"];
const SERVICE_ROUTES: &[&str] = &["service_register.read", "service_register.write", "service_register.cas"];

pub const IN_REGION: Workload = Workload {
    name: "register",
    purpose: "registers on entities near borders are linearizable",
    rules: |app| {
        at_every_site::<Registers>(app);
        REGION_ROUTES.iter().for_each(|route| _ = app.route(route, in_region));
    },
    play: |clients| Box::pin(each(clients, async |client| play(client, REGION_ROUTES).await)),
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
    play: |clients| Box::pin(each(clients, async |client| play(client, SERVICE_ROUTES).await)),
    check,
    required: SERVICE_ROUTES,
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

fn apply(register: &mut u64, access: &Access) -> Result<Register> {
    access.expected.is_none_or(|expected| expected == *register).or_refuse("it has another value")?;
    Ok(Register { value: std::mem::replace(register, access.value.unwrap_or(*register)) })
}

fn in_region(ctx: &mut Ctx, who: Entity, access: Access) -> Result<Register> {
    let values = &mut at_site::<Registers>(ctx, who)?.values;
    let reply = apply(values.entry(access.key).or_default(), &access)?;
    let forgotten = (values.len() > KEYS_KEPT).then(|| values.pop_first()).flatten();
    forgotten.is_none_or(|(key, _)| key != access.key).or_refuse("the key is too old").map(|()| reply)
}

fn in_service(_: &mut ServiceCtx<'_>, register: &mut Register, access: Access) -> Result<Register> {
    apply(&mut register.value, &access)
}

async fn play(client: &mut Client, routes: &[&str]) {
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

#[derive(Clone)]
struct Specification;

impl Model for Specification {
    type State = u64;
    /// With the value that it returned, unless its outcome is unknown.
    type Op = (Access, Option<u64>);
    type Metadata = ();

    fn init() -> u64 {
        0
    }

    fn step(state: &u64, (access, returned): &Self::Op) -> (bool, u64) {
        let applies = access.expected.is_none_or(|expected| expected == *state);
        (returned.is_none_or(|value| applies && value == *state), access.value.filter(|_| applies).unwrap_or(*state))
    }
}

fn check(ops: &Ops<'_>) -> Checked {
    let mut keys = BTreeMap::<u64, Vec<Operation<Specification>>>::new();
    for it in ops.typed::<Access, Register>(&[REGION_ROUTES, SERVICE_ROUTES].concat())? {
        let return_time = match it.op.outcome {
            Outcome::Ok => it.op.end_ns as i64,
            Outcome::Info => i64::MAX,
            Outcome::Fail => continue,
        };
        let (history, op) = (keys.entry(it.input.key).or_default(), (it.input, it.output.map(|reply| reply.value)));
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
}
