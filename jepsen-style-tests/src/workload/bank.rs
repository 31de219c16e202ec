//! Characters pay each other across borders. Every balance must follow from the transfers, and the total must stay.

use marchland::prelude::*;
use marchland_server::drill::history::{Kind, Outcome};
use rand::RngExt;
use serde::{Deserialize, Serialize};

use super::client::each;
use super::{Checked, Client, Ops, Workload};

const OPENING: i64 = 100;

pub const WORKLOAD: Workload = Workload {
    name: "bank",
    purpose: "transfers between characters, also across borders, keep the total",
    rules: |app| _ = app.every_character::<Account>().route("bank.transfer", transfer).route("bank.balance", balance),
    play: |clients| Box::pin(play(clients)),
    check,
    required: &["bank.transfer", "bank.balance", "crossing"],
};

#[derive(Component, Clone, Serialize, Deserialize)]
struct Account {
    balance: i64,
}

impl Default for Account {
    fn default() -> Self {
        Self { balance: OPENING }
    }
}

#[derive(Message, Serialize, Deserialize)]
struct Transfer {
    entity: u64,
    /// The payee's name, for the checker.
    to: String,
    amount: i64,
}

fn transfer(ctx: &mut Ctx, who: Entity, Transfer { entity, amount, .. }: Transfer) -> Result {
    let own = ctx.get_mut::<Account>(who)?;
    (own.balance >= amount).or_refuse("not enough money")?;
    own.balance -= amount;
    ctx.exists(Entity(entity)).or_refuse("the payee has left")?;
    ctx.get_mut::<Account>(Entity(entity))?.balance += amount;
    Ok(())
}

fn balance(ctx: &mut Ctx, who: Entity, _: ()) -> Result<Account> {
    ctx.get(who).cloned()
}

async fn play(clients: &mut [Client]) {
    each(clients, async |client| {
        while client.continues().await {
            client.roam(client.current_site()).await;
            match client.neighbour("bank-") {
                _ if client.chance(100) => client.take_a_break().await,
                Some((entity, to)) if !client.chance(10) => {
                    let amount = client.random.random_range(1..=OPENING / 4);
                    client.call::<()>("bank.transfer", Transfer { entity, to, amount }).await;
                }
                _ => _ = client.call::<Account>("bank.balance", ()).await,
            }
        }
    })
    .await;
    each(clients, async |client| _ = client.read::<Account>("bank.balance").await).await;
}

fn check(ops: &Ops<'_>) -> Checked {
    let (mut anomalies, mut last) = (Vec::new(), BTreeMap::new());
    for read in ops.typed::<(), Account>(&["bank.balance"])? {
        let Some(Account { balance }) = read.output else { continue };
        anomalies.extend((balance < 0).then(|| (Kind::Invariant, format!("{} had {balance}", read.op.client))));
        last.insert(read.op.client.as_str(), balance);
    }
    let transfers = ops.typed::<Transfer, ()>(&["bank.transfer"])?;
    for (name, balance) in &last {
        let (mut least, mut most) = (OPENING, OPENING);
        for it in &transfers {
            let change = it.input.amount * (i64::from(it.input.to == *name) - i64::from(it.op.client == *name));
            match it.op.outcome {
                Outcome::Ok => (least, most) = (least + change, most + change),
                Outcome::Info => (least, most) = (least + change.min(0), most + change.max(0)),
                Outcome::Fail => {}
            }
        }
        if !(least..=most).contains(balance) {
            let kind = if *balance < least { Kind::Lost } else { Kind::Duplicated };
            anomalies.push((kind, format!("{name} has {balance}, but its transfers give {least} to {most}")));
        }
    }
    let (total, expected) = (last.values().sum::<i64>(), OPENING * last.len() as i64);
    anomalies.extend((total != expected).then(|| (Kind::Invariant, format!("the total is {total}, not {expected}"))));
    Ok(anomalies)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::sample::{kinds, op};
    use super::*;

    #[test]
    fn balances_follow_from_the_transfers() {
        let history = |outcome, [a, b]: [i64; 2]| {
            let transfer = op("a", "bank.transfer", 0, json!({ "entity": 2, "to": "b", "amount": 5 }), outcome);
            let read = |name, balance: i64| op(name, "bank.balance", 5, json!(null), json!({ "balance": balance }));
            kinds(check, &[transfer, read("a", a), read("b", b)])
        };
        assert_eq!(history(json!(null), [95, 105]), []);
        assert_eq!(history(json!("info"), [100, 100]), []);
        assert_eq!(history(json!("info"), [100, 105]), [Kind::Invariant]);
        assert_eq!(history(json!(null), [90, 110]), [Kind::Lost, Kind::Duplicated]);
    }
}
