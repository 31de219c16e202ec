//! New accounts race for the same character names. Each name belongs to one account, for good.

use marchland::prelude::*;
use marchland_server::drill::history::Kind;
use rand::RngExt;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::client::each;
use super::{Checked, Client, Ops, Workload};

const CLAIMS_PER_NAME: u64 = 3;

pub const WORKLOAD: Workload = Workload {
    name: "names",
    purpose: "of the accounts that claim a character name, exactly one gets it",
    rules: |_| {},
    play: |clients| Box::pin(each(clients, play)),
    check,
    required: &["names.claim", "names.return"],
};

#[derive(Clone, Serialize, Deserialize)]
struct Claim {
    account: String,
    name: String,
}

/// The accounts that got a name, with their characters, and those that were refused it.
type Claimants = (BTreeSet<(String, u64)>, BTreeSet<String>);

async fn play(client: &mut Client) {
    let mut claims = Vec::<Claim>::new();
    while client.continues().await {
        // The winner of an earlier claim must get the same character, and a loser must be refused again.
        let (operation, claim) = if !claims.is_empty() && client.chance(3) {
            ("names.return", claims[claims.len() - 1 - client.random.random_range(0..claims.len().min(20))].clone())
        } else {
            let ticket = client.ticket();
            let name = format!("{}ame{}", if client.chance(2) { 'N' } else { 'n' }, ticket / CLAIMS_PER_NAME);
            claims.push(Claim { account: format!("claimant-{ticket}"), name });
            ("names.claim", claims[claims.len() - 1].clone())
        };
        (client.session.account, client.session.character) = (claim.account.clone(), claim.name.clone());
        let (start_ns, welcome) = (client.session.now_ns(), client.session.sign_in().await);
        client.session.record(operation, start_ns, json!(claim), welcome.as_ref().map(|it| json!(it.character_id)));
        client.take_a_break().await;
    }
}

fn check(ops: &Ops<'_>) -> Checked {
    let mut names = BTreeMap::<String, Claimants>::new();
    for it in ops.typed::<Claim, u64>(&["names.claim", "names.return"])? {
        let (owners, refused) = names.entry(it.input.name.to_lowercase()).or_default();
        match it.output {
            Some(character) => owners.insert((it.input.account, character)),
            None => refused.insert(it.input.account),
        };
    }
    let mut characters = BTreeSet::new();
    let judge = |(name, (owners, refused)): (String, Claimants)| {
        let kind = match owners.first() {
            None => Kind::Lost,
            Some((_, character)) if owners.len() > 1 || !characters.insert(*character) => Kind::Duplicated,
            Some((account, _)) if refused.contains(account) => Kind::TakenBack,
            Some(_) => return None,
        };
        Some((kind, format!("{name} was given to {owners:?}, and refused to {refused:?}")))
    };
    Ok(names.into_iter().filter_map(judge).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::sample::{kinds, op};
    use super::*;

    #[test]
    fn a_name_has_one_owner() {
        let history = |first, (account, second): (&str, _)| {
            let claim =
                |account, name, output| op("a", "names.claim", 0, json!({ "account": account, "name": name }), output);
            kinds(check, &[claim("x", "Ada", first), claim(account, "ada", second)])
        };
        assert_eq!(history(json!(1), ("y", json!("fail"))), []);
        assert_eq!(history(json!(1), ("y", json!(2))), [Kind::Duplicated]);
        assert_eq!(history(json!(1), ("x", json!("fail"))), [Kind::TakenBack]);
        assert_eq!(history(json!("fail"), ("y", json!("fail"))), [Kind::Lost]);
    }
}
