//! Letters to characters that cross borders and sign out. Each arrives once, and those from one region in order.

use std::cell::RefCell;

use marchland::prelude::*;
use marchland_server::drill::history::{Kind, Outcome};
use rand::RngExt;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::time::Instant;

use super::client::each;
use super::{Checked, Client, Ops, Workload, describe};

/// Keeps a reply below its limit.
const FETCHED_MAX: usize = 100;
/// A letter that has not arrived by then, in a healthy cluster, is lost.
const ARRIVES_WITHIN: Duration = Duration::from_secs(20);

pub const WORKLOAD: Workload = Workload {
    name: "mail",
    purpose: "messages to moving and offline characters arrive once and in order",
    rules: |app| {
        app.every_character::<Inbox>().on(receive).route("mail.post", send).route("mail.fetch", fetch);
    },
    play: |clients| Box::pin(play(clients)),
    check,
    required: &["mail.send", "mail.fetch", "crossing"],
};

#[derive(Message, Clone, Serialize, Deserialize)]
struct Letter {
    to: String,
    number: u64,
}

/// The component, and the reply of a fetch.
#[derive(Component, Default, Serialize, Deserialize)]
struct Inbox {
    /// Earlier letters, which the client has confirmed.
    dropped: u64,
    numbers: Vec<u64>,
}

#[derive(Message, Serialize, Deserialize)]
struct Fetch {
    known: u64,
}

#[derive(Message, Serialize, Deserialize)]
struct Sent {
    region: u32,
}

fn send(ctx: &mut Ctx, _: Entity, letter: Letter) -> Result<Sent> {
    let to = letter.to.clone();
    ctx.send(to.as_str(), letter)?;
    Ok(Sent { region: ctx.engine().region().0 })
}

fn receive(ctx: &mut Ctx, who: Entity, letter: Letter) -> Result {
    ctx.get_mut::<Inbox>(who)?.numbers.push(letter.number);
    Ok(())
}

fn fetch(ctx: &mut Ctx, who: Entity, Fetch { known }: Fetch) -> Result<Inbox> {
    let inbox = ctx.get_mut::<Inbox>(who)?;
    let confirmed = inbox.numbers.len().min(known.saturating_sub(inbox.dropped) as usize);
    inbox.dropped += inbox.numbers.drain(..confirmed).len() as u64;
    Ok(Inbox { dropped: inbox.dropped, numbers: inbox.numbers.iter().copied().take(FETCHED_MAX).collect() })
}

async fn play(clients: &mut [Client]) {
    let (count, awaited) = (clients.len(), RefCell::new(BTreeSet::new()));
    let known = RefCell::new(vec![0; count]);
    let fetch = async |client: &mut Client| {
        let request = Fetch { known: known.borrow()[client.number] };
        if let Some(Inbox { dropped, numbers }) = client.call("mail.fetch", request).await {
            known.borrow_mut()[client.number] = dropped + numbers.len() as u64;
            awaited.borrow_mut().retain(|number| !numbers.contains(number));
        }
    };
    // A letter to a name that does not exist yet would be returned.
    each(clients, &fetch).await;
    each(clients, async |client| {
        while client.continues().await {
            client.roam(client.current_site() + client.number as u64).await;
            if client.chance(20) {
                client.take_a_break().await;
            } else if client.chance(4) {
                fetch(client).await;
            } else {
                let (to, number) = (format!("mail-{}", client.random.random_range(0..count)), client.ticket());
                awaited.borrow_mut().insert(number);
                let letter = Letter { to, number };
                if client
                    .call_as("mail.send", "mail.post", &letter, json!(letter), |sent: &Sent| json!(sent))
                    .await
                    .is_none()
                {
                    awaited.borrow_mut().remove(&number);
                }
            }
        }
    })
    .await;
    let end = Instant::now() + ARRIVES_WITHIN;
    each(clients, async |client| {
        while !awaited.borrow().is_empty() && Instant::now() < end {
            fetch(client).await;
        }
    })
    .await;
}

fn check(ops: &Ops<'_>) -> Checked {
    let (mut anomalies, mut inboxes) = (Vec::new(), BTreeMap::new());
    for it in ops.typed::<Fetch, Inbox>(&["mail.fetch"])? {
        let Some(Inbox { dropped, numbers }) = it.output else { continue };
        for (place, number) in (dropped..).zip(numbers) {
            if let Some(other) = inboxes.insert((it.op.client.as_str(), place), number).filter(|other| *other != number)
            {
                anomalies
                    .push((Kind::TakenBack, format!("{} found letter {number} in place of {other}", describe(it.op))));
            }
        }
    }
    let sends = ops.typed::<Letter, Sent>(&["mail.send"])?;
    let sends = BTreeMap::from_iter(sends.iter().map(|it| (it.input.number, it)));
    let (mut arrived, mut newest) = (BTreeSet::new(), BTreeMap::new());
    for ((receiver, _), number) in inboxes {
        let sent = sends.get(&number).filter(|it| it.op.outcome != Outcome::Fail && it.input.to == receiver);
        if let Some(it) = sent
            && arrived.insert(number)
        {
            if let Some(Sent { region }) = it.output
                && let Some(later) = newest.insert((&it.op.client, region, receiver), number)
                && later > number
            {
                anomalies.push((Kind::Reordered, format!("letter {later} overtook {number}: {}", describe(it.op))));
            }
        } else {
            anomalies.push((Kind::Duplicated, format!("{receiver} got letter {number} more often than it was sent")));
        }
    }
    for (number, it) in sends.iter().filter(|(number, it)| it.op.outcome == Outcome::Ok && !arrived.contains(*number)) {
        anomalies.push((Kind::Lost, format!("{} never got letter {number}: {}", it.input.to, describe(it.op))));
    }
    Ok(anomalies)
}

#[cfg(test)]
mod tests {
    use super::super::sample::{kinds, op};
    use super::*;

    #[test]
    fn letters_arrive_once_and_in_order() {
        let history = |numbers: &[u64]| {
            let send = |number: u64| {
                op("a", "mail.send", number, json!({ "to": "b", "number": number }), json!({ "region": 1 }))
            };
            let fetch = op("b", "mail.fetch", 9, json!({ "known": 0 }), json!({ "dropped": 0, "numbers": numbers }));
            kinds(check, &[send(1), send(2), fetch])
        };
        assert_eq!(history(&[1, 2]), []);
        assert_eq!(history(&[2]), [Kind::Lost]);
        assert_eq!(history(&[1, 2, 2]), [Kind::Duplicated]);
        assert_eq!(history(&[2, 1]), [Kind::Reordered]);
    }
}
