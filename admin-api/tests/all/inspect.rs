//! The inspector on regions that it reads at different moments. `outside/inspector.test.mjs` has the rest.

use std::sync::Mutex;
use std::time::Duration;

use marchland_admin::Answer;
use marchland_admin::inspect::{Page, RegionLeader, Sources, TypesJob, answer, scan_region};
use marchland_proto::cluster::{ServiceOutcome, ServiceReply, service_request};
use marchland_region_core::testing::{Country, Farm};
use marchland_region_core::{AnyView, RegionView};
use marchland_types::NodeId;
use serde_json::{Value, json};
use tokio::time::Instant;

/// The views that each of two regions returns, the last one first. A region without any does not answer.
struct Readings(Mutex<[Vec<RegionView<Farm>>; 2]>);

impl Sources for Readings {
    fn now_ms(&self) -> u64 {
        0
    }

    fn regions(&self) -> Answer<'_, Result<Vec<RegionLeader>, String>> {
        let regions = [1, 2].map(|region| RegionLeader { region, node: Some(NodeId(1)), is_pooled: false });
        Box::pin(std::future::ready(Ok(regions.into())))
    }

    fn scan(&self, _: NodeId, region: u32, request: String) -> Answer<'_, Result<String, String>> {
        match self.0.lock().unwrap()[region as usize - 1].pop() {
            Some(view) => Box::pin(std::future::ready(Ok(scan_region(&view.survey(), &request, Instant::now())))),
            None => Box::pin(std::future::ready(Err("its node is down".into()))),
        }
    }

    fn service_groups(&self) -> u32 {
        0
    }

    fn ask_service(&self, _: service_request::What) -> Answer<'_, Result<ServiceReply, String>> {
        unreachable!("the game has no services")
    }

    fn with_types(&self, _: TypesJob) -> Answer<'_, Result<String, String>> {
        unreachable!("the game has no instances")
    }
}

async fn ask(views: [Vec<RegionView<Farm>>; 2], query: Value) -> Page {
    let reply = answer(&Readings(Mutex::new(views)), &json!({ "query": query, "is_admin": true }).to_string()).await;
    serde_json::from_str(&reply.inspected).expect(&reply.reason)
}

/// A character stands 2 m west of the border between two regions.
fn farm() -> Country<Farm> {
    let mut country = Country::new(Farm, &[], 2, 1, 100.0);
    country.enter(1, 1, "98 50");
    country.ticks(6);
    country
}

#[tokio::test]
async fn an_entity_that_crosses_is_listed_once_whenever_each_region_is_read() {
    let (mut country, mut moments) = (farm(), Vec::new());
    for _ in 0..60 {
        country.walk(1, [1.0, 0.0]);
        country.tick();
        moments.push([1, 2].map(|region| country.region(region).view()));
    }
    assert_eq!(country.place_of(1), Some(2));
    let [west_now, east_now] = moments.last().unwrap();
    let mut statuses = Vec::new();
    for [west, _] in &moments {
        for [_, east] in &moments {
            let views = [vec![west_now.clone(), west.clone()], vec![east_now.clone(), east.clone()]];
            let Page { items, unanswered, .. } = ask(views, json!({})).await;
            assert_eq!((items.len(), unanswered.len()), (1, 0), "ticks {} and {}", west.tick(), east.tick());
            statuses.push(items[0]["status"].clone());
        }
    }
    assert!(statuses.contains(&json!("crossing to region 2")));
}

#[tokio::test]
async fn a_silent_region_is_named_and_a_bare_games_components_are_bytes() {
    let mut country = farm();
    country.act(1, Farm::PLANT, 20_u32.to_le_bytes().to_vec());
    country.tick();
    let page = ask([vec![country.region(1).view()], Vec::new()], json!({ "with": ["crop"] })).await;
    assert_eq!(page.items[0]["components"], json!({ "crop": { "hex": "00000000" } }));
    let request = json!({ "query": { "where": ["crop.age>1"] }, "is_admin": true }).to_string();
    let refusal = answer(&Readings(Mutex::new([vec![country.region(1).view()], Vec::new()])), &request).await;
    assert_eq!(refusal.reason, "crop has no field \"age\"; it has none");
    assert_eq!(json!(page.unanswered), json!([{ "group": "region 2", "reason": "its node is down" }]));
}

#[test]
fn a_scan_that_is_out_of_time_still_advances() {
    let mut country = farm();
    country.act(1, Farm::PLANT, 600_u32.to_le_bytes().to_vec());
    country.tick();
    let (view, long_ago) = (country.region(1).view(), Instant::now() - Duration::from_secs(2));
    let (mut after, mut sizes) = (Value::Null, Vec::new());
    while sizes.is_empty() || !after.is_null() {
        let request = json!({ "query": { "after": after, "limit": 500 }, "now_ms": 0 }).to_string();
        let reply: Value = serde_json::from_str(&scan_region(&view.survey(), &request, long_ago)).unwrap();
        sizes.push(reply["Ok"]["items"].as_array().unwrap().len());
        after = reply["Ok"]["through"].clone();
    }
    assert_eq!((sizes[0], sizes.iter().sum::<usize>()), (256, 601));
}

/// Service group 1 hands its even keys to group 2 after so many requests. The node still counts one group.
struct Splitting(Mutex<u32>);

impl Sources for Splitting {
    fn now_ms(&self) -> u64 {
        0
    }

    fn regions(&self) -> Answer<'_, Result<Vec<RegionLeader>, String>> {
        unreachable!("only keys are listed")
    }

    fn scan(&self, _: NodeId, _: u32, _: String) -> Answer<'_, Result<String, String>> {
        unreachable!("only keys are listed")
    }

    fn service_groups(&self) -> u32 {
        1
    }

    fn ask_service(&self, request: service_request::What) -> Answer<'_, Result<ServiceReply, String>> {
        let service_request::What::Keys(query) = request else { unreachable!("only keys are listed") };
        let mut left = self.0.lock().unwrap();
        let groups = if *left == 0 { 2 } else { 1 };
        *left = left.saturating_sub(1);
        assert!(query.group <= groups);
        let first = query.after.map_or(1, |key| key.parse::<u32>().unwrap() + 1);
        let own = (first..=12).filter(|key| groups - key % groups == query.group).map(|key| key.to_string());
        let keys = Vec::from_iter(own.filter(|key| query.key.as_ref().is_none_or(|only| only == key)).take(3));
        let items = Vec::from_iter(keys.iter().map(|key| json!({ "id": key })));
        let body = json!({ "items": items, "through": keys.get(2), "groups": groups }).to_string();
        Box::pin(std::future::ready(Ok(ServiceReply { outcome: ServiceOutcome::Done.into(), body })))
    }

    fn with_types(&self, _: TypesJob) -> Answer<'_, Result<String, String>> {
        unreachable!("only keys are listed")
    }
}

async fn ask_keys(groups: &Splitting, id: Option<&str>, after: Option<String>) -> Page {
    let query = json!({ "subject": "keys", "service": "Board", "id": id, "after": after, "limit": 4 });
    let reply = answer(groups, &json!({ "query": query, "is_admin": true }).to_string()).await;
    serde_json::from_str(&reply.inspected).expect(&reply.reason)
}

#[tokio::test]
async fn each_key_is_listed_once_whenever_its_group_is_split() {
    for requests in 0..8 {
        let (groups, mut keys, mut after) = (Splitting(Mutex::new(requests)), Vec::new(), None);
        while keys.is_empty() || after.is_some() {
            let Page { items, next, .. } = ask_keys(&groups, None, after).await;
            keys.extend(items.iter().map(|it| it["id"].as_str().unwrap().parse::<u32>().unwrap()));
            after = next;
        }
        assert_eq!(keys, Vec::from_iter(1..=12), "the handover came after {requests} requests");
    }
    assert_eq!(ask_keys(&Splitting(Mutex::new(0)), Some("2"), None).await.items, [json!({ "id": "2" })]);
}
