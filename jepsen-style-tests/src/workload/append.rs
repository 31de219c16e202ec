//! Transactions that read and append to several lists. They must be strictly serializable.
//!
//! The lists of a transaction are in one book. Even books are at a site, and odd ones in a service.

use marchland::prelude::*;
use marchland_server::drill::history::{Kind, Outcome};
use rand::RngExt;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::client::each;
use super::{Checked, Client, Ops, Workload, at_every_site, at_site};

const OPS_PER_BOOK: u64 = 100;
const LISTS: u64 = 3;
const STEPS_MAX: u64 = 4;
/// A site forgets older books, and refuses them.
const BOOKS_KEPT: usize = 8;
const ROUTES: &[&str] = &["append.in_region", "append.in_service"];

pub const WORKLOAD: Workload = Workload {
    name: "append",
    purpose: "transactions on lists in regions and services are strictly serializable",
    rules: |app| {
        at_every_site::<Shelf>(app);
        app.route(ROUTES[0], in_region).serve(in_service);
        app.route(ROUTES[1], |_, _, transaction: Transaction| Ok(forward(in_service, transaction.book, transaction)));
    },
    play: |clients| Box::pin(each(clients, play)),
    check,
    required: ROUTES,
};

/// The request, and the reply with the reads filled in.
#[derive(Message, Serialize, Deserialize)]
struct Transaction {
    book: u64,
    steps: Vec<Step>,
}

#[derive(Message, Serialize, Deserialize)]
struct Step {
    list: u64,
    /// Without it, the step is a read.
    append: Option<u64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    read: Vec<u64>,
}

#[derive(Message, Default)]
struct List {
    values: Vec<u64>,
}

#[derive(Message, Default)]
struct Book {
    lists: BTreeMap<u64, List>,
}

#[derive(Component, Default)]
struct Shelf {
    books: BTreeMap<u64, Book>,
}

impl Book {
    fn run(&mut self, mut transaction: Transaction) -> Transaction {
        for step in &mut transaction.steps {
            let values = &mut self.lists.entry(step.list).or_default().values;
            match step.append {
                Some(value) => values.push(value),
                None => step.read.clone_from(values),
            }
        }
        transaction
    }
}

fn in_region(ctx: &mut Ctx, who: Entity, transaction: Transaction) -> Result<Transaction> {
    let books = &mut at_site::<Shelf>(ctx, who)?.books;
    let reply = books.entry(transaction.book).or_default().run(transaction);
    let forgotten = (books.len() > BOOKS_KEPT).then(|| books.pop_first()).flatten();
    forgotten.is_none_or(|(book, _)| book != reply.book).or_refuse("the book is too old").map(|()| reply)
}

fn in_service(_: &mut ServiceCtx<'_>, book: &mut Book, transaction: Transaction) -> Result<Transaction> {
    Ok(book.run(transaction))
}

async fn play(client: &mut Client) {
    while client.continues().await {
        let ticket = client.ticket();
        // Two books are open at a time, so that a fault meets both kinds.
        let (turn, kind) = (ticket / (2 * OPS_PER_BOOK), ticket % 2);
        let steps = (0..client.random.random_range(1..=STEPS_MAX)).map(|at| Step {
            list: client.random.random_range(0..LISTS),
            append: client.chance(2).then_some(ticket * STEPS_MAX + at),
            read: Vec::new(),
        });
        let transaction = Transaction { book: 2 * turn + kind, steps: steps.collect() };
        client.roam(turn).await;
        if client.is_at(turn) {
            client.call::<Transaction>(ROUTES[kind as usize], transaction).await;
        }
    }
}

fn check(ops: &Ops<'_>) -> Checked {
    let mut events = Vec::new();
    // Each transaction is a process of its own: real time already orders those of one client.
    for (process, it) in ops.typed::<Transaction, Transaction>(ROUTES)?.into_iter().enumerate() {
        let event = |kind: serde_json::Value, Transaction { book, steps }: &Transaction, has_read: bool| {
            let steps = steps.iter().map(|Step { list, append, read }| match append {
                Some(value) => json!(["append", book * LISTS + list, value]),
                None => json!(["r", book * LISTS + list, has_read.then_some(read)]),
            });
            json!({ "type": kind, "process": process, "value": Vec::from_iter(steps) }).to_string()
        };
        let is_ok = it.op.outcome == Outcome::Ok;
        events.push((it.op.start_ns, event(json!("invoke"), &it.input, false)));
        events.push((it.op.end_ns, event(json!(it.op.outcome), it.output.as_ref().unwrap_or(&it.input), is_ok)));
    }
    events.sort_by_key(|(at_ns, _)| *at_ns);
    let history = adya::History::from_json(&Vec::from_iter(events.into_iter().map(|(_, event)| event)).join("\n"))?;
    let options = adya::Opts { timeout: Duration::from_secs(20), ..adya::Opts::default() };
    let report = adya::check(&history, adya::Workload::ListAppend, &options);
    let kind = match report.valid {
        adya::Valid::True => return Ok(Vec::new()),
        adya::Valid::False => Kind::NotSerializable,
        adya::Valid::Unknown => Kind::Undecided,
    };
    let first = report.anomalies.values().flatten().next().map_or("", |anomaly| &anomaly.explanation);
    Ok(vec![(kind, format!("{}: {}", report.anomaly_types.join(", "), String::from_iter(first.chars().take(1_000))))])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::sample::{kinds, op};
    use super::*;

    #[test]
    fn a_list_has_each_committed_append_once() {
        let history = |read: &[u64]| {
            let append = json!({ "book": 0, "steps": [{ "list": 0, "append": 1 }] });
            let request = json!({ "book": 0, "steps": [{ "list": 0 }] });
            let reply = |read: &[u64]| json!({ "book": 0, "steps": [{ "list": 0, "read": read }] });
            let ops = [(0, append.clone(), append), (5, request.clone(), reply(read)), (9, request, reply(&[1]))];
            kinds(check, &ops.map(|(start, input, output)| op("a", ROUTES[0], start, input, output)))
        };
        assert_eq!(history(&[1]), []);
        assert_eq!(history(&[]), [Kind::NotSerializable]);
        assert_eq!(history(&[1, 1]), [Kind::NotSerializable]);
    }
}
