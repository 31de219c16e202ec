//! Erasing a player: a request can be repeated, and audit records have no names, even those of release 0.2.0.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use marchland_accounts::{
    Action, Api, Backend, CharacterRules, Moderation, Period, Problem, ProblemCode, Refusal, Target, UNCHECKED, Which,
};
use marchland_admin::call::NAMED;
use marchland_admin::migrate::Redactor;
use marchland_proto::cluster::character_query::What as Query;
use marchland_proto::cluster::{
    AccountReply, AccountRequest, CharacterExport, ListedPlayer, OperateRequest, OutsideCall, PlayerPage, PlayerQuery,
    RegionCall, ServiceOutcome, ServiceReply, ServiceRequest, WorldStatus, operate_request, outside_call,
    service_request,
};
use marchland_proto::codes::Code;
use marchland_proto::net::TokioTransport;
use marchland_proto::storage::character_order::What;
use marchland_proto::storage::{
    AdminOrder, CharacterOrder, DirectoryAccount, DirectoryCharacter, Operation, OperationOrder, Sanction,
};
use marchland_region_core::Dossier;
use marchland_types::names::fold;
use serde_json::{Value, json};
use tokio::sync::RwLock;
use tokio::task::yield_now;
use tokio::time::timeout;

use crate::fake::{Node, endpoint, serve_node, world};

/// A directory whose answers to erasures are lost.
#[derive(Clone, Default)]
struct Directory {
    characters: Arc<Mutex<Vec<DirectoryCharacter>>>,
    /// By account.
    mutes: Arc<Mutex<BTreeMap<String, Sanction>>>,
    /// Each folded, with its character.
    former_names: Arc<Mutex<BTreeMap<String, u64>>>,
    is_down: Arc<AtomicBool>,
    /// Searches stall while it is locked for writing.
    searches: Arc<RwLock<()>>,
}

impl Directory {
    /// Ids count from 1, and character `n` was created at `100 * n` ms.
    fn with(characters: &[(&str, &str)]) -> (Self, Arc<Api>) {
        let directory = Self::default();
        for (character, (name, account)) in (1..).zip(characters) {
            let (name, account, created_ms) = ((*name).to_owned(), (*account).to_owned(), 100 * character);
            let record = DirectoryCharacter { character, name, account, created_ms, ..DirectoryCharacter::default() };
            directory.characters.lock().unwrap().push(record);
        }
        (directory.clone(), Arc::new(Api::new(directory, None, CharacterRules::default())))
    }
}

fn unavailable<T>() -> Result<T, Refusal> {
    Err((Code::Unavailable, "node 1 does not respond".into()))
}

#[tonic::async_trait]
impl Backend for Directory {
    async fn change(&self, order: CharacterOrder) -> Result<u64, Refusal> {
        if let Some(What::Kick(_)) = order.what {
            return Ok(order.character);
        }
        if let Some(What::Mute(mute)) = order.what {
            self.mutes.lock().unwrap().insert(order.account, mute);
            return Ok(0);
        }
        assert_eq!(order.what, Some(What::EraseAll(true)));
        self.characters.lock().unwrap().retain(|character| character.account != order.account);
        unavailable()
    }

    async fn find(&self, query: Query) -> Result<(Vec<DirectoryCharacter>, DirectoryAccount), Refusal> {
        if self.is_down.load(Ordering::Relaxed) {
            return unavailable();
        }
        if let Query::Search(_) = query {
            drop(self.searches.read().await);
        }
        let mut found = self.characters.lock().unwrap().clone();
        found.retain(|it| match &query {
            Query::Account(account) => it.account == *account,
            Query::Character(id) => it.character == *id,
            Query::Name(name) => fold(&it.name) == fold(name),
            Query::FormerName(name) => self.former_names.lock().unwrap().get(&fold(name)) == Some(&it.character),
            Query::Search(start) => fold(&it.name).starts_with(&fold(start)),
        });
        let characters = found.iter().map(|it| it.character).collect();
        let mute = found.first().and_then(|first| self.mutes.lock().unwrap().get(&first.account).cloned());
        Ok((found, DirectoryAccount { characters, mute, ..DirectoryAccount::default() }))
    }

    fn now_ms(&self) -> u64 {
        10_000
    }

    fn random(&self) -> u64 {
        4
    }

    fn run_slowly(&self, job: Box<dyn FnOnce() + Send>) {
        job();
    }

    async fn accounts(&self, _: AccountRequest, _: Duration) -> Result<AccountReply, String> {
        Ok(AccountReply::default())
    }

    async fn players(&self, _: PlayerQuery) -> Result<PlayerPage, Refusal> {
        let listed = |mute: &Sanction| {
            let account = DirectoryAccount { mute: Some(mute.clone()), ..DirectoryAccount::default() };
            ListedPlayer { character: None, account: Some(account) }
        };
        Ok(PlayerPage { players: self.mutes.lock().unwrap().values().map(listed).collect(), next: String::new() })
    }

    fn service_groups(&self) -> u32 {
        0
    }

    async fn export(&self, _: CharacterExport) -> Result<String, Refusal> {
        unavailable()
    }

    async fn hosted_instance(&self, _: u32) -> Option<Vec<u8>> {
        None
    }

    async fn call_service(&self, _: OutsideCall) -> Result<ServiceReply, Refusal> {
        unavailable()
    }

    async fn dossier(&self, _: &DirectoryCharacter) -> Option<Dossier> {
        None
    }

    async fn describe(&self, _: Vec<u8>) -> Option<Dossier> {
        None
    }

    fn maps(&self) -> Vec<(&'static str, [[f32; 2]; 2])> {
        Vec::new()
    }

    async fn check_character(&self, _: &str, _: &str) -> Result<(), String> {
        Ok(())
    }

    async fn other_account(&self, _: &str) -> Result<String, Refusal> {
        unavailable()
    }

    async fn world(&self) -> WorldStatus {
        WorldStatus::default()
    }
}

#[tokio::test]
async fn an_erasure_with_an_unknown_outcome_says_so_and_can_be_repeated() {
    let by_name = Target { character: Some("Zenobia".into()), ..Target::default() };
    let by_id = Target { id: Some(1), ..Target::default() };
    let by_account = Target { account: Some("z7".into()), ..Target::default() };
    for target in [by_name, by_id, by_account] {
        let (directory, api) = Directory::with(&[("Zenobia", "z7"), ("Bo", "b8")]);
        let erase = async |confirm: &str| {
            let action = Action::Erase { target: target.clone(), confirm: confirm.into() };
            let subject = api.subject_of(&action).await?;
            let recorded = action.recorded(&subject.target(&action));
            api.moderate(Moderation { id: 1, action }, subject, OperationOrder::default())
                .await
                .map(|it| (recorded, it))
        };
        let problem = erase("z7").await.unwrap_err();
        assert!(problem.error.contains("the outcome is unknown: repeat"), "{problem:?}");
        let (recorded, result) = erase("z7").await.unwrap();
        assert_eq!((recorded.as_str(), result["characters"].as_u64()), ("erase", Some(0)));
        for wrong in ["", "b8"] {
            assert_eq!(erase(wrong).await.unwrap_err().code, ProblemCode::NotFound);
        }
        assert_eq!(directory.characters.lock().unwrap().len(), 1);
    }
}

#[tokio::test]
async fn a_reason_that_cannot_be_checked_in_time_is_reported_later_for_the_same_record() {
    let (directory, api) = Directory::with(&[("Ada", "a1"), ("Bo", "b2")]);
    let world = world();
    let body = r#"[{"name": "gift", "role": "game_master"}]"#.into();
    world.lock().unwrap().service = Some(ServiceReply { outcome: ServiceOutcome::Done.into(), body });
    let address = serve_node(Node { accounts: Some(api), ..Node::new(1, &world) }).await;
    let cluster = endpoint(vec![address]).connect(&TokioTransport).unwrap();
    let ask = async |what: &operate_request::What| {
        let reply = cluster.nodes[0].operate(OperateRequest { what: Some(what.clone()) }).await.unwrap();
        assert_eq!(reply.code, Code::Ok as u32, "{}", reply.reason);
    };
    let action = Action::Kick { target: Target { id: Some(1), ..Target::default() }, reason: "Ada robs Bo".into() };
    let kick = operate_request::What::Moderate(serde_json::to_string(&Moderation { id: 1, action }).unwrap());
    let call = service_request::What::Call(OutsideCall {
        idempotency_key: "1".into(),
        name: "gift".into(),
        target: Some(outside_call::Target::Character("Bo".into())),
        arguments: r#"{"reason": "robbed by Ada"}"#.into(),
        ..OutsideCall::default()
    });
    let gift = operate_request::What::Service(ServiceRequest { what: Some(call) });
    let reports = || Vec::from_iter(world.lock().unwrap().operations.iter().filter_map(|it| it.order.clone()));

    let stall = directory.searches.write().await;
    tokio::join!(ask(&kick), ask(&gift));
    let early = reports();
    assert!(early.iter().all(|it| it.command.contains(UNCHECKED) || it.reason == UNCHECKED), "{early:?}");
    drop(stall);
    // The node reports these by itself.
    let both = async {
        while reports().len() < early.len() + 2 {
            yield_now().await;
        }
    };
    timeout(Duration::from_mins(1), both).await.unwrap();
    let late = BTreeSet::from_iter(reports().drain(early.len()..).map(|it| format!("{}: {}", it.command, it.reason)));
    let expected = [r#"gift on id:2 {"reason":"robbed by <id:1>"}: "#, "player kick --id 1: <id:1> robs <id:2>"];
    assert_eq!(Vec::from_iter(late), expected);

    ask(&gift).await;
    assert_eq!(BTreeSet::from_iter(reports().into_iter().map(|it| it.key)).len(), 2, "a repeat has its own record");
}

#[tokio::test]
async fn a_grant_is_not_passed_on_until_its_reason_is_checked() {
    let (directory, api) = Directory::with(&[("Ada", "a1"), ("Bo", "b2")]);
    let world = world();
    let body = r#"[{"name": "goods.grant", "role": "game_master"}]"#.into();
    world.lock().unwrap().service = Some(ServiceReply { outcome: ServiceOutcome::Done.into(), body });
    let address = serve_node(Node { accounts: Some(api), ..Node::new(1, &world) }).await;
    let cluster = endpoint(vec![address]).connect(&TokioTransport).unwrap();
    let arguments = json!({ "reason": "robbed by Ada" });
    let call = service_request::What::Call(OutsideCall {
        name: "goods.grant".into(),
        arguments: arguments.to_string(),
        ..OutsideCall::default()
    });
    let body = json!({ "command": "goods.grant", "arguments": arguments }).to_string().into();
    let order = Some(AdminOrder { code: NAMED, body, ..AdminOrder::default() });
    let requests = [
        operate_request::What::Service(ServiceRequest { what: Some(call) }),
        operate_request::What::Call(RegionCall { order, since_tick: Some(1), ..RegionCall::default() }),
    ];
    let code_of = async |what: &operate_request::What| {
        Code::from_u32(cluster.nodes[0].operate(OperateRequest { what: Some(what.clone()) }).await.unwrap().code)
    };
    let codes = async || tokio::join!(code_of(&requests[0]), code_of(&requests[1]));

    let stall = directory.searches.write().await;
    assert_eq!(codes().await, (Some(Code::Unavailable), Some(Code::Unavailable)));
    assert!(world.lock().unwrap().operations.is_empty(), "a call has begun");
    drop(stall);
    assert_eq!(codes().await, (Some(Code::Ok), Some(Code::Ok)));
}

fn named(name: &str) -> Target {
    Target { character: Some(name.into()), ..Target::default() }
}

async fn act(api: &Api, action: Action) -> Result<Value, Problem> {
    let subject = api.subject_of(&action).await?;
    api.moderate(Moderation { id: 1, action }, subject, OperationOrder::default()).await
}

fn mute(name: &str, reason: &str) -> Action {
    Action::Mute { target: named(name), period: Period::Forever, reason: reason.into() }
}

#[tokio::test]
async fn a_reason_is_shown_as_it_was_typed_until_a_player_in_it_is_erased() {
    let (directory, api) =
        Directory::with(&[("Ada Lee", "ada@example.com"), ("Bo", "b2"), ("Gold", "g3"), ("Lee Cy", "c4")]);
    directory.former_names.lock().unwrap().insert(fold("Adda"), 1);
    let typed = "sold gold to ADA LEE Cy (adda, ada@example.com), write to help@example.com";
    let result = act(&api, mute("Bo", typed)).await.unwrap();
    assert_eq!((&result["mute"]["reason"], &result["warning"]), (&json!(typed), &Value::Null));
    let is_shown_as = async |reason: &str| {
        let expected =
            json!({ "reason": reason, "until_ms": null, "notice": format!("You are muted permanently: {reason}") });
        for action in [Action::Show { target: named("Bo") }, Action::Export { target: named("Bo") }] {
            assert_eq!(act(&api, action).await.unwrap()["mute"], expected);
        }
        let list = act(&api, Action::List { which: Which::Muted, after: None }).await.unwrap();
        assert_eq!(list["players"][0]["mute"], expected);
    };
    is_shown_as(typed).await;
    directory.characters.lock().unwrap().remove(0);
    is_shown_as("sold gold to (erased) Cy ((erased), (erased)), write to help@example.com").await;
}

#[tokio::test]
async fn a_mute_does_not_wait_for_a_slow_lookup_and_stores_no_unchecked_name() {
    let (directory, api) = Directory::with(&[("Ada", "a1"), ("Bo", "b2")]);
    let _stall = directory.searches.write().await;
    let result = act(&api, mute("Bo", "insulted Ada")).await.unwrap();
    assert!(result["warning"].as_str().unwrap().contains("repeat the command"), "{result}");
    let stored = directory.mutes.lock().unwrap()["b2"].clone();
    assert_eq!((stored.reason.as_str(), stored.notice.as_str()), (UNCHECKED, "You are muted permanently."));
}

#[tokio::test]
async fn show_takes_a_former_name_unless_another_character_has_it_now() {
    let (directory, api) = Directory::with(&[("Ada", "a1"), ("Bo", "b2")]);
    directory.former_names.lock().unwrap().extend([(fold("Adda"), 1), (fold("Bo"), 1)]);
    let show = async |name| act(&api, Action::Show { target: named(name) }).await;
    let renamed = show("Adda").await.unwrap();
    assert_eq!((&renamed["account"], &renamed["renamed"]), (&json!("a1"), &json!("Adda is now called Ada")));
    let heir = show("Bo").await.unwrap();
    assert_eq!((&heir["account"], &heir["renamed"]), (&json!("b2"), &Value::Null));
    assert_eq!(show("Nobody").await.unwrap_err().code, ProblemCode::NotFound);
    assert_eq!(act(&api, mute("Adda", "spam")).await.unwrap_err().code, ProblemCode::NotFound);
}

fn operation(command: &str, reason: &str) -> Operation {
    let order = OperationOrder { command: command.into(), reason: reason.into(), ..OperationOrder::default() };
    Operation { id: 1, order: Some(order), ordered_ms: 350, ..Operation::default() }
}

#[tokio::test]
async fn audit_records_of_the_previous_release_get_ids_for_names() {
    let (directory, api) =
        Directory::with(&[("\u{c9}mile", "e1"), ("Good", "g2"), ("Ada Lee", "ada@example.com"), ("Later", "l4")]);
    // Oldest first. Zenobia is erased, and so is the first character that was called Later.
    let records = [
        (r#"player mute "E\u{301}mile" --for 1h"#, "rude to Ada Lee", "player mute --id 1 --for 1h", "rude to <id:3>"),
        (r#"player kick "Vile""#, "Vile robs Zenobia", "player kick --id 2", "<id:2> robs <a former name>"),
        (r#"player rename "Vile" --to "Good""#, "", "player rename --id 2", ""),
        (r#"player rename --id 2 --to "Good""#, "", "player rename --id 2", ""),
        (r#"player ban "Zenobia" --for 7d"#, "", "player ban <a former name> --for 7d", ""),
        (r#"player show "Later""#, "", "player show <a former name>", ""),
        (r#"player export --user "zen""#, "", "player export <a former name>", ""),
        (r#"player show --account "ada@example.com""#, "", "player show --id 3", ""),
        (r#"player erase --account "z7""#, "", r#"player erase --account "z7""#, ""),
        (r#"player find "Zeno""#, "", "player find", ""),
        (r#"player announce "Hail \"Good\""#, "", r#"player announce "Hail \"<id:2>\"""#, ""),
        (r#"gift for Ada Lee {"from":"Zenobia"}"#, "", r#"gift for id:3 {"from":"<a former name>"}"#, ""),
        ("gift for Xerxes", "Xerxes asked", "gift for an unknown character", "<a former name> asked"),
        (r#"grant on Good {"n": 1, "asset": "good"}"#, "", r#"grant on <id:2> {"n": 1, "asset": "good"}"#, ""),
        ("", "reported by z@example.com", "", "reported by <address>"),
    ];
    let mut redactor = Redactor::new(api);
    for (command, reason, ..) in records.iter().rev() {
        redactor.learn(&operation(command, reason)).await.unwrap();
    }
    for (command, reason, new_command, new_reason) in records {
        let redacted = redactor.redact(&operation(command, reason)).await.unwrap();
        let texts = redacted.as_ref().map_or((command, reason), |it| (it.command.as_str(), it.reason.as_str()));
        assert_eq!(texts, (new_command, new_reason));
        assert_eq!(redactor.redact(&operation(new_command, new_reason)).await.unwrap(), None, "it is done once");
    }
    directory.is_down.store(true, Ordering::Relaxed);
    assert!(redactor.redact(&operation("", "a reason")).await.is_err(), "an outage must not cost a record its text");
}
