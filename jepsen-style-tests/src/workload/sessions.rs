//! Pairs of clients take one character from each other. A session that was taken over must not act any more.

use marchland::prelude::*;
use marchland_server::drill::history::{Kind, Outcome};
use rand::RngExt;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::client::each;
use super::{Checked, Client, Ops, Workload, counter, describe};

pub const WORKLOAD: Workload = Workload {
    name: "sessions",
    purpose: "a newer sign-in fences the older session, and the character keeps its state",
    rules: |app| _ = app.every_character::<Tally>().route("sessions.count", count),
    play: |clients| Box::pin(each(clients, play)),
    check,
    required: &["sessions.sign_in", "sessions.count"],
};

#[derive(Component, Clone, Default, Serialize, Deserialize)]
struct Tally {
    count: u64,
}

/// The reply of a sign-in, and the request of a count.
#[derive(Message, Clone, Serialize, Deserialize)]
struct Login {
    character: String,
    epoch: u64,
}

fn count(ctx: &mut Ctx, who: Entity, _: Login) -> Result<Tally> {
    let tally = ctx.get_mut::<Tally>(who)?;
    tally.count += 1;
    Ok(tally.clone())
}

async fn play(client: &mut Client) {
    let mut login = Login { character: format!("shared-{}", client.number / 2), epoch: 0 };
    (client.session.account, client.session.character) = (login.character.clone(), login.character.clone());
    while client.continues().await {
        // Between two connections, a call might start a new session by itself.
        if client.session.view().is_some() {
            client.call::<Tally>("sessions.count", login.clone()).await;
        }
        if client.session.is_signed_in() {
            continue;
        }
        // The other one gets some work done meanwhile.
        client.session.idle(Duration::from_millis(client.random.random_range(0..1_000))).await;
        let (start_ns, welcome) = (client.session.now_ns(), client.session.sign_in().await);
        login.epoch = welcome.as_ref().map_or(0, |welcome| welcome.session_epoch);
        client.session.record("sessions.sign_in", start_ns, json!(null), welcome.as_ref().map(|_| json!(login)));
    }
}

fn check(ops: &Ops<'_>) -> Checked {
    let sign_ins = ops.typed::<(), Login>(&["sessions.sign_in"])?;
    let sign_ins = Vec::from_iter(sign_ins.into_iter().filter_map(|it| Some((it.output?, it.op))));
    let (counts, mut anomalies) = (ops.typed::<Login, Tally>(&["sessions.count"])?, Vec::new());
    for character in BTreeSet::from_iter(sign_ins.iter().map(|(login, _)| &login.character)) {
        let own = sign_ins.iter().filter(|(login, _)| login.character == *character);
        let epochs = Vec::from_iter(own.map(|(login, op)| (login.epoch, *op)));
        let (mut counted, mut unknown) = (Vec::new(), 0);
        for it in counts.iter().filter(|it| it.input.character == *character) {
            unknown += usize::from(it.op.outcome == Outcome::Info);
            let Some(Tally { count }) = it.output else { continue };
            counted.push((count, it.op));
            let before = &epochs[..epochs.partition_point(|(_, op)| op.end_ns < it.op.start_ns)];
            // Two sign-ins may finish in the other order.
            if let Some((epoch, op)) = before.iter().rev().take(2).find(|(epoch, _)| *epoch > it.input.epoch) {
                let what = format!("{} succeeded after {} began session {epoch}", describe(it.op), describe(op));
                anomalies.push((Kind::Invariant, what));
            }
        }
        anomalies.extend(counter::check(&format!("the tally of {character}"), counted, unknown));
        // An attempt that timed out may have used an epoch.
        anomalies.extend(counter::check(&format!("the session epoch of {character}"), epochs, usize::MAX));
    }
    Ok(anomalies)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::sample::{kinds, op};
    use super::*;

    #[test]
    fn a_session_that_was_taken_over_is_fenced() {
        let login = |epoch: u64| json!({ "character": "c", "epoch": epoch });
        let history = |second: u64, counting: u64| {
            let sign_in = |start, epoch| op("a", "sessions.sign_in", start, json!(null), login(epoch));
            let count = op("a", "sessions.count", 9, login(counting), json!({ "count": 1 }));
            kinds(check, &[sign_in(0, 1), sign_in(5, second), count])
        };
        assert_eq!(history(2, 2), []);
        assert_eq!(history(2, 1), [Kind::Invariant]);
        assert_eq!(history(1, 1), [Kind::Lost]);
    }
}
