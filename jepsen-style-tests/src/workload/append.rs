//! Transactions that read and append to several lists. They must be strictly serializable.
//!
//! The lists of a transaction are in one book. Even books are at a site, and odd ones in a service.

use marchland::prelude::*;
use marchland_server::drill::history::{Kind, Outcome};
use rand::RngExt;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::client::each;
use super::final_reads::{self, Kept};
use super::{Checked, Client, Ops, Typed, Workload, at_every_site, at_site, describe};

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
    play: |clients| Box::pin(play(clients)),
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

async fn play(clients: &mut [Client]) {
    each(clients, transact_at_random).await;
    let newest = clients[0].ticket() / (2 * OPS_PER_BOOK);
    for (kind, kept) in [(0, Kept::AtSites(BOOKS_KEPT)), (1, Kept::InService)] {
        let steps = || (0..LISTS).map(|list| Step { list, append: None, read: Vec::new() }).collect();
        let read_book = |turn| Transaction { book: 2 * turn + kind, steps: steps() };
        final_reads::run::<Transaction, _>(clients, ROUTES[kind as usize], newest, kept, read_book).await;
    }
}

async fn transact_at_random(client: &mut Client) {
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
    let transactions = ops.typed(ROUTES)?;
    Ok([check_reads(&transactions), check_order(&transactions)?].concat())
}

fn appended(steps: &[Step], list: u64) -> Vec<u64> {
    steps.iter().filter(|step| step.list == list).filter_map(|step| step.append).collect()
}

/// A read must consist of whole batches, where a batch is one transaction's appends to that list.
///
/// adya does not check this: it ignores a value without a writer, and the order within a batch.
fn check_reads(transactions: &[Typed<'_, Transaction, Transaction>]) -> Vec<(Kind, String)> {
    // Values are unique, so the first one identifies its batch.
    let mut batches = BTreeMap::new();
    for Typed { input, .. } in transactions {
        for list in 0..LISTS {
            let batch = appended(&input.steps, list);
            batches.extend(batch.first().copied().map(|first| ((input.book, list, first), batch)));
        }
    }
    let mut anomalies = Vec::new();
    for it in transactions {
        let Some(Transaction { book, steps }) = &it.output else { continue };
        for (at, Step { list, read, .. }) in steps.iter().enumerate().filter(|(_, step)| step.append.is_none()) {
            // Only the reader's own batch can be incomplete.
            let mut rest = read.strip_suffix(&appended(&steps[..at], *list)[..]);
            while let Some(values @ [first, ..]) = rest {
                rest = batches.get(&(*book, *list, *first)).and_then(|batch| values.strip_prefix(&batch[..]));
            }
            if rest.is_none() {
                let what = format!("{} read {read:?} from list {list} of book {book}", describe(it.op));
                anomalies.push((Kind::NotSerializable, what + ", which no order of the transactions produces"));
            }
        }
    }
    anomalies
}

fn check_order(transactions: &[Typed<'_, Transaction, Transaction>]) -> Checked {
    let mut events = Vec::new();
    // Each transaction is a process of its own: real time already orders those of one client.
    for (process, it) in transactions.iter().enumerate() {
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
    use marchland_server::drill::history::Op;
    use serde_json::json;

    use super::super::sample::{kinds, op};
    use super::*;

    fn appends(start: u64, list: u64, values: &[u64]) -> Op {
        let steps = values.iter().map(|value| json!({ "list": list, "append": value }));
        let transaction = json!({ "book": 0, "steps": Vec::from_iter(steps) });
        op("a", ROUTES[0], start, transaction.clone(), transaction)
    }

    /// Of list 0.
    fn reads(start: u64, values: &[u64]) -> Op {
        let transaction = |read: &[u64]| json!({ "book": 0, "steps": [{ "list": 0, "read": read }] });
        op("b", ROUTES[0], start, transaction(&[]), transaction(values))
    }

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

    #[test]
    fn a_list_has_only_values_that_were_appended_to_it() {
        let history = |read| kinds(check, &[appends(0, 0, &[1]), appends(2, 1, &[2]), reads(5, read)]);
        assert_eq!(history(&[1]), []);
        assert_eq!(history(&[1, 999]), [Kind::NotSerializable]);
        assert_eq!(history(&[1, 2]), [Kind::NotSerializable]);
    }

    #[test]
    fn the_appends_of_a_transaction_stay_together_and_in_order() {
        let history = |read| kinds(check, &[appends(0, 0, &[1, 2]), appends(0, 0, &[3]), reads(0, read)]);
        assert_eq!((history(&[1, 2, 3]), history(&[3, 1, 2])), (vec![], vec![]));
        for read in [&[2, 1, 3][..], &[1, 3, 2], &[1, 3], &[2, 3], &[1]] {
            assert_eq!(history(read), [Kind::NotSerializable], "{read:?}");
        }
    }

    #[test]
    fn a_transaction_reads_its_own_earlier_appends() {
        let history = |read: &[u64]| {
            let steps = json!([{ "list": 0, "append": 1 }, { "list": 0, "read": read }, { "list": 0, "append": 2 }]);
            let transaction = json!({ "book": 0, "steps": steps });
            kinds(check, &[op("a", ROUTES[0], 0, transaction.clone(), transaction), reads(5, &[1, 2])])
        };
        assert_eq!(history(&[1]), []);
        assert_eq!(history(&[1, 2]), [Kind::NotSerializable]);
    }

    #[test]
    fn a_final_read_finds_a_lost_append_that_nobody_had_read() {
        let history = |outcome, read| kinds(check, &[Op { outcome, ..appends(0, 0, &[1]) }, reads(5, read)]);
        assert_eq!(history(Outcome::Ok, &[]), [Kind::NotSerializable]);
        assert_eq!((history(Outcome::Info, &[]), history(Outcome::Info, &[1])), (vec![], vec![]));
        assert_eq!(history(Outcome::Fail, &[1]), [Kind::NotSerializable]);
        assert_eq!(kinds(check, &[appends(0, 0, &[1]), appends(2, 0, &[2]), reads(5, &[2])]), [Kind::NotSerializable]);
    }
}
