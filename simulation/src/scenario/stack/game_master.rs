//! A game master who lists, confiscates and mails goods while players trade, cross borders, and sign out and in.
//!
//! Every call must end, and the coins that the results report must be those that the ledger has burned.

use std::rc::Rc;
use std::time::Duration;

use marchland_admin::client::AdminCluster;
use marchland_proto::cluster::outside_call::Target;
use marchland_proto::cluster::{
    OperateRequest, OutsideCall, ServiceOutcome, ServiceReply, ServiceRequest, operate_request, service_request,
};
use rand::RngExt;
use rand_pcg::Pcg64Mcg;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::node::Stage;
use super::player::name_of;
use crate::oracle::{self, Violation};
use crate::trace_line;
use crate::world::Boot;

pub(in crate::scenario) const CONFISCATED: &str = "coins confiscated";
const PAUSE_MAX_MS: u64 = 400;
const ASK_EVERY: Duration = Duration::from_millis(100);

pub(super) async fn police(boot: Boot, stage: Rc<Stage>, players: u64, mut random: Pcg64Mcg) -> anyhow::Result<()> {
    let cluster = super::operator::connect(&boot)?;
    stage.is_policing.set(true);
    for number in 0..u32::MAX {
        if stage.is_quiet.get() {
            break;
        }
        sleep(Duration::from_millis(random.random_range(1..PAUSE_MAX_MS))).await;
        let who = name_of(random.random_range(1..=players));
        let letter = json!({ "text": "Sorry", "goods": "5 coin + 1 hat" });
        let order = |asset, count: Option<u64>| json!({ "asset": asset, "count": count, "reason": "cheating" });
        let (name, target, arguments) = match random.random_range(0..8) {
            _ if !stage.is_loaded.get() => continue,
            0 => ("goods.owned", Target::Key(who), json!({})),
            1 => ("mail.post", Target::Key(who), letter),
            2 => ("mail.post_to_all", Target::Key(format!("outage {}", number % 3)), letter),
            3 | 4 => (
                "goods.confiscate",
                Target::Character(who),
                order(["hat", "pickaxe", "bread"][number as usize % 3], None),
            ),
            _ => ("goods.confiscate", Target::Character(who), order("coin", Some(7))),
        };
        let call = OutsideCall {
            idempotency_key: number.to_string(),
            name: name.into(),
            target: Some(target),
            arguments: arguments.to_string(),
            ..OutsideCall::default()
        };
        let reply = finish(&cluster, call).await;
        trace_line!("{name} {arguments}: {:?} {}", reply.outcome(), reply.body);
        let result: Value = serde_json::from_str(&reply.body).unwrap_or_default();
        // A guild's bank is left alone, which is no failure.
        let is_failure = |text: &str| !text.starts_with("not taken:") && !text.contains("carries no");
        if reply.outcome() != ServiceOutcome::Done && is_failure(&reply.body)
            || result["warning"].as_str().is_some_and(is_failure)
        {
            oracle::report(Violation::new("commands-answered", format!("{name} {arguments}: {reply:?}")));
        }
        if arguments["asset"] == "coin" {
            *stage.happened.borrow_mut().entry(CONFISCATED).or_default() += result["total"].as_u64().unwrap_or(0);
        }
    }
    stage.is_policing.set(false);
    std::future::pending().await
}

async fn finish(cluster: &AdminCluster, call: OutsideCall) -> ServiceReply {
    let what = Some(operate_request::What::Service(ServiceRequest { what: Some(service_request::What::Call(call)) }));
    loop {
        for node in &cluster.nodes {
            let reply = node.operate(OperateRequest { what: what.clone() }).await.ok().and_then(|reply| reply.service);
            match reply.filter(|it| !matches!(it.outcome(), ServiceOutcome::Running | ServiceOutcome::Busy)) {
                Some(reply) => return reply,
                None => sleep(ASK_EVERY).await,
            }
        }
    }
}
