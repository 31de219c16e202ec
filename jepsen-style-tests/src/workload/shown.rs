//! Nothing that is shown is ever taken back. Clients advance a beacon that everyone sees, and watch it.
//!
//! Its digest covers all earlier advances, so a count that comes back after a rollback has another digest.

use marchland::drill::component_in_look;
use marchland::prelude::*;
use marchland_server::drill::history::{Kind, Outcome};
use rand::RngExt;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::client::each;
use super::{Checked, Client, Ops, Workload, at_every_site, at_site, counter, describe};

pub const WORKLOAD: Workload = Workload {
    name: "shown",
    purpose: "a state that any client was shown is never taken back",
    rules: |app| {
        at_every_site::<Beacon>(app);
        app.route("beacon.advance", advance);
    },
    play: |clients| Box::pin(each(clients, play)),
    check,
    required: &["beacon.advance", "beacon.see"],
};

#[derive(Component, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[component(seen_by = everyone)]
struct Beacon {
    count: u64,
    digest: u64,
}

#[derive(Message, Serialize, Deserialize)]
struct Advance {
    salt: u64,
}

fn advance(ctx: &mut Ctx, who: Entity, Advance { salt }: Advance) -> Result<Beacon> {
    let beacon = at_site::<Beacon>(ctx, who)?;
    *beacon = Beacon { count: beacon.count + 1, digest: marchland::engine::mix(beacon.digest, salt) };
    Ok(*beacon)
}

async fn play(client: &mut Client) {
    let mut shown = Beacon::default();
    while client.continues().await {
        client.roam(0).await;
        if !client.is_at(0) {
            continue;
        }
        let others = client.session.view().into_iter().flat_map(|view| view.others());
        let beacon = others.filter_map(|(_, other)| component_in_look::<Beacon>(&other.look.clone().into())).next();
        if let Some(beacon) = beacon.filter(|beacon| std::mem::replace(&mut shown, *beacon) != *beacon) {
            client.session.record("beacon.see", client.session.now_ns(), json!(null), Ok(json!(beacon)));
        }
        // The others only watch, from either side of the borders.
        if client.number.is_multiple_of(2) || client.chance(10) {
            let salt = client.random.random();
            client.call::<Beacon>("beacon.advance", Advance { salt }).await;
        }
    }
}

fn check(ops: &Ops<'_>) -> Checked {
    let (mut anomalies, mut digests, mut newest) = (Vec::new(), BTreeMap::new(), BTreeMap::new());
    let (mut counted, mut unknown) = (Vec::new(), 0);
    // When each count was first seen, in ascending order of both.
    let mut records = vec![(0, 0)];
    for it in ops.typed::<Option<Advance>, Beacon>(&["beacon.advance", "beacon.see"])? {
        unknown += usize::from(it.op.outcome == Outcome::Info);
        let Some(Beacon { count, digest }) = it.output else { continue };
        if let Some((_, other)) = digests.insert(count, (digest, it.op)).filter(|(other, _)| *other != digest) {
            let what = format!("{} and {} found different states at count {count}", describe(other), describe(it.op));
            anomalies.push((Kind::TakenBack, what));
        }
        let floor = if it.input.is_some() {
            counted.push((count, it.op));
            records[records.partition_point(|(at_ns, _)| *at_ns <= it.op.start_ns) - 1].1 + 1
        } else {
            records.extend((count > records[records.len() - 1].1).then_some((it.op.end_ns, count)));
            newest.insert(&it.op.client, count).unwrap_or(0)
        };
        if count < floor {
            anomalies.push((Kind::TakenBack, format!("{} found count {count}, not at least {floor}", describe(it.op))));
        }
    }
    Ok([anomalies, counter::check("the beacon", counted, unknown)].concat())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::sample::{kinds, op};
    use super::*;

    #[test]
    fn what_was_shown_stays() {
        let beacon = |count: u64, digest: u64| json!({ "count": count, "digest": digest });
        let see = |start, state| op("a", "beacon.see", start, json!(null), state);
        let advance = |start, state| op("b", "beacon.advance", start, json!({ "salt": 0 }), state);
        assert_eq!(kinds(check, &[advance(0, beacon(1, 7)), see(5, beacon(1, 7))]), []);
        assert_eq!(kinds(check, &[advance(0, beacon(1, 7)), see(5, beacon(1, 8))]), [Kind::TakenBack]);
        assert_eq!(kinds(check, &[see(0, beacon(1, 7)), advance(5, beacon(1, 7))]), [Kind::TakenBack]);
        assert_eq!(kinds(check, &[see(0, beacon(2, 9)), see(5, beacon(1, 7))]), [Kind::TakenBack]);
    }
}
