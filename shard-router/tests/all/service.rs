//! What the service answers, whatever becomes of its proposals.

use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::support::*;
use marchland_proto::cluster::{
    ChangeMapRequest, DeliverRequest, InspectCode, LocateRequest, RegisterRequest, SignInRequest,
};
use marchland_proto::codes::Code;
use marchland_proto::net::Role as PeerRole;
use marchland_proto::storage::directory_entry::Body;
use marchland_proto::storage::{
    ChannelAck, ChannelMessage, Cut, Fin, Neighbour, NodeRegistration, SignInOrder, channel_message,
};
use marchland_router::core::SIGN_IN_CHANNEL_MESSAGES_MAX;
use marchland_router::{Accounts, Audited, DirectoryOptions, OrderError, SiteKeys};
use marchland_router_core::{KeySet, Name, TrustedIssuer};
use marchland_types::{CharacterId, ReplicaId, Term, WorldId};

/// The tests run on a paused clock, so a busy machine cannot miss these deadlines.
fn quick() -> DirectoryOptions {
    DirectoryOptions { order_ms: 60, busy_ms: 20, retry_ms: 1, ..DirectoryOptions::default() }
}

fn code(number: u32) -> Code {
    Code::from_u32(number).unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_sign_in_whose_answer_was_not_heard_takes_effect_once() {
    let rig = Rig::begun(quick()).await;
    let edge = peer(9, &[PeerRole::Edge]);
    for (request, outcomes) in [
        (1, vec![Outcome::Lose, Outcome::CommitUnheard, Outcome::CommitUnheard]),
        (2, vec![Outcome::CommitUnheard, Outcome::Lose]),
        (3, vec![]),
    ] {
        rig.group.then(outcomes);
        let reply = rig.service.sign_in(&edge, sign_in_request("anna", "Ann", request)).await;
        let answer = reply.answer.expect("signed in");
        assert_eq!((code(reply.code), answer.epoch, answer.group), (Code::Ok, request, region(1).0));
    }
    assert_eq!(rig.service.view().records().posted(region(1), 100).await.unwrap().len(), 3);
    let named = rig.service.view().character_named("ann").await.unwrap().unwrap();
    assert_eq!((named.epoch, named.account.as_str()), (3, "anna"));
}

/// A character as versions before full case folding stored it.
async fn stored_before(rig: &Rig, account: &str, name: &str) {
    let name = Name::before_folding(name).expect("a name");
    let order = SignInOrder {
        slots: 0,
        existing_only: false,
        skeletons: Vec::new(),
        login: 0,
        account: account.into(),
        character_name: name.shown().into(),
        folded_name: name.folded().into(),
        secret_hash: vec![0; 32].into(),
        request_id: 0,
    };
    assert_eq!(rig.service.order(Body::SignIn(order)).await.unwrap().code, 0);
}

#[tokio::test(start_paused = true)]
async fn one_name_has_one_holder_however_it_is_typed() {
    let rig = Rig::begun(quick()).await;
    let edge = peer(9, &[PeerRole::Edge]);
    let ask = async |account, name| code(rig.service.sign_in(&edge, sign_in_request(account, name, 1)).await.code);
    for (name, other) in [("Jose\u{301}", "JOSÉ"), ("\u{1112}\u{1161}\u{11ab}", "한"), ("ΝΙΚΟΣ", "νικος")] {
        assert_eq!(ask("anna", name).await, Code::Ok, "{name}");
        assert_eq!(ask("berta", other).await, Code::NameTaken, "{other}");
        assert_eq!(ask("anna", other).await, Code::Ok, "{other}");
    }
}

#[tokio::test(start_paused = true)]
async fn names_of_before_keep_their_holder_in_every_spelling() {
    let rig = Rig::begun(quick()).await;
    let edge = peer(9, &[PeerRole::Edge]);
    let ask = async |account, name| {
        let reply = rig.service.sign_in(&edge, sign_in_request(account, name, 1)).await;
        (code(reply.code), reply.answer.map_or(0, |answer| answer.character))
    };
    // `ς` and `σ` were two letters then, and so were `ß` and `ss`.
    for (account, name) in
        [("anna", "Νικος"), ("berta", "ΝΙΚΟΣ"), ("carla", "Jeßica"), ("dora", "Öde"), ("emma", "a\u{600}b")]
    {
        stored_before(&rig, account, name).await;
    }
    // Another leader than the one that stored them.
    *rig.group.term.lock().unwrap() = Term(2);
    assert_eq!(ask("anna", "νικος").await, (Code::Ok, 1));
    assert_eq!(ask("berta", "νικοσ").await, (Code::Ok, 2));
    assert_eq!(ask("anna", "ΝΙΚΟΣ").await.0, Code::NameTaken, "it is berta's");
    assert_eq!(ask("carla", "Jeßica").await, (Code::Ok, 3));
    assert_eq!(ask("carla", "JESSICA").await, (Code::Ok, 3));
    assert_eq!(ask("anna", "Jessica").await.0, Code::NameTaken);
    assert_eq!(ask("dora", "O\u{308}DE").await, (Code::Ok, 4));
    assert_eq!(ask("emma", "a\u{600}b").await, (Code::Ok, 5), "a name that nobody could take today");
    assert_eq!(ask("anna", "c\u{600}d").await.0, Code::BadName);
}

#[tokio::test(start_paused = true)]
async fn one_that_stays_unknown_is_unavailable_and_can_be_repeated() {
    let rig = Rig::begun(quick()).await;
    let edge = peer(9, &[PeerRole::Edge]);
    rig.group.then(std::iter::repeat_n(Outcome::CommitUnheard, 200));
    let reply = rig.service.sign_in(&edge, sign_in_request("anna", "Ann", 1)).await;
    assert_eq!((code(reply.code), reply.answer), (Code::Unavailable, None));
    rig.group.outcomes.lock().unwrap().clear();
    let reply = rig.service.sign_in(&edge, sign_in_request("anna", "Ann", 1)).await;
    assert_eq!(reply.answer.unwrap().epoch, 1, "the same sign-in");
}

/// A site with one key, and what it signed for `anna`: valid until 900 s after 1970.
const SITE_KEYS: &str =
    r#"{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"1","x":"_RckOFqgx1tk-3jNYC-h2ZH96_drE8WO1wLqyDXp9hg"}]}"#;
const SITE_TOKEN: &str = "eyJhbGciOiJFZERTQSIsImtpZCI6IjEifQ\
    .eyJpc3MiOiJzaXRlIiwic3ViIjoiYW5uYSIsImF1ZCI6ImF1cm9yYSIsImV4cCI6OTAwfQ\
    .6wTAnFrBLgrx0_AcHFbCB0QwwFNYgM7wCWsY0sJBvvHXuOPyHagnvnVzLqvrwQyRDvJhC_J65fdOhXvEuDmSDQ";

#[tokio::test(start_paused = true)]
async fn players_sign_in_at_a_site_and_with_the_worlds_own_tokens_while_these_count() {
    let site = TrustedIssuer::new("site".into(), vec!["aurora".into()]).unwrap();
    let edge = peer(9, &[PeerRole::Edge]);
    for takes_world_tokens in [true, false] {
        let accounts = Accounts::new(site.clone(), SiteKeys::default(), takes_world_tokens, None);
        accounts.keys().publish(KeySet::parse(SITE_KEYS.as_bytes()).unwrap());
        let rig = Rig::with_accounts(quick(), Some(accounts)).await;
        let ask = async |token: &str, name: &str| {
            let request = SignInRequest { token: token.into(), ..sign_in_request("anna", name, 1) };
            let reply = rig.service.sign_in(&edge, request).await;
            (code(reply.code), code(reply.cause))
        };
        assert_eq!(ask(SITE_TOKEN, "Ann").await, (Code::Ok, Code::Ok));
        let own = sign_in_request("anna", "Ann", 2).token;
        let expected =
            if takes_world_tokens { (Code::NameTaken, Code::Ok) } else { (Code::BadToken, Code::TokenIssuer) };
        assert_eq!(ask(&own, "Ann").await, expected, "another anna, who has another account");
        // What clients of an earlier version know, and beside it what is wrong.
        assert_eq!(ask(&SITE_TOKEN.replace("6wTA", "6wTB"), "Ann").await, (Code::BadToken, Code::TokenSignature));
        rig.clock.0.store(900_000, Ordering::Relaxed);
        assert_eq!(ask(SITE_TOKEN, "Ann").await, (Code::BadToken, Code::TokenExpired));
    }
}

#[tokio::test(start_paused = true)]
async fn refusals_have_their_codes() {
    let rig = Rig::begun(quick()).await;
    let edge = peer(9, &[PeerRole::Edge]);
    let good = || sign_in_request("anna", "Ann", 1);
    let ask = async |request| code(rig.service.sign_in(&edge, request).await.code);
    assert_eq!(ask(good()).await, Code::Ok);
    let mut request = good();
    request.token.replace_range(10..11, "_");
    assert_eq!(ask(request).await, Code::BadToken);
    let mut request = good();
    request.character_name = " \u{200b}".into();
    assert_eq!(ask(request).await, Code::BadName);
    let mut request = good();
    request.secret_hash = vec![0; 3].into();
    assert_eq!(ask(request).await, Code::Malformed);
    assert_eq!(ask(sign_in_request("berta", "ANN ", 1)).await, Code::NameTaken);
    rig.clock.0.store(1_000_000, Ordering::Relaxed);
    assert_eq!(ask(sign_in_request("anna", "Ann", 7)).await, Code::BadToken, "expired");
    rig.clock.0.store(0, Ordering::Relaxed);
    rig.group.then(std::iter::repeat_n(Outcome::Refuse, 100));
    assert_eq!(ask(sign_in_request("anna", "Ann", 8)).await, Code::Unavailable);
    rig.group.outcomes.lock().unwrap().truncate(3);
    assert_eq!(ask(sign_in_request("anna", "Ann", 8)).await, Code::Ok, "refused for a moment only");
    rig.group.then([Outcome::NotLeader(Some(replica(2)))]);
    let reply = rig.service.sign_in(&edge, sign_in_request("anna", "Ann", 9)).await;
    assert_eq!((code(reply.code), reply.leader), (Code::NotLeader, replica(2).0));

    let admin = peer(9, &[PeerRole::Admin]);
    let mut foreign = peer(9, &[PeerRole::Edge]);
    foreign.worlds = Some([WorldId(2)].into());
    for stranger in [admin, foreign] {
        assert_eq!(code(rig.service.sign_in(&stranger, good()).await.code), Code::Forbidden);
        let request = LocateRequest { world: WORLD.0, character: 1 };
        assert_eq!(code(rig.service.locate(&stranger, request).await.code), Code::Forbidden);
        let request = DeliverRequest { to_group: directory_group().0, messages: vec![] };
        assert_eq!(code(rig.service.deliver(&stranger, request).await.code), Code::Forbidden);
    }
}

#[tokio::test(start_paused = true)]
async fn followers_name_the_leader_and_answer_only_for_the_map() {
    let rig = Rig::begun(quick()).await;
    let edge = peer(9, &[PeerRole::Edge, PeerRole::Shard]);
    let character = rig.service.sign_in(&edge, sign_in_request("anna", "Ann", 1)).await.answer.unwrap().character;
    let locate = async |character| rig.service.locate(&edge, LocateRequest { world: WORLD.0, character }).await;
    let found = locate(character).await;
    assert_eq!((code(found.code), found.group, found.region, found.move_number), (Code::Ok, region(1).0, 1, 1));
    assert_eq!(found.plans[0].group, region(1).0);
    assert_eq!(code(locate(77).await.code), Code::BadResume, "no such character");

    *rig.group.leader.lock().unwrap() = Some(replica(3));
    let proposals = rig.group.proposals.load(Ordering::Relaxed);
    let reply = rig.service.sign_in(&edge, sign_in_request("anna", "Ann", 2)).await;
    assert_eq!((code(reply.code), reply.leader), (Code::NotLeader, replica(3).0));
    let reply = locate(character).await;
    assert_eq!((code(reply.code), reply.leader), (Code::NotLeader, replica(3).0));
    let node = Some(NodeRegistration { node: 9, folder_id: vec![1; 16].into(), ..NodeRegistration::default() });
    let reply = rig.service.register(&edge, RegisterRequest { world: WORLD.0, node }).await;
    assert_eq!((code(reply.code), reply.leader), (Code::NotLeader, replica(3).0));
    let map = locate(0).await;
    assert_eq!((code(map.code), map.map.len(), map.plans.len(), map.map_epoch), (Code::Ok, 2, 3, 1));
    assert_eq!(rig.group.proposals.load(Ordering::Relaxed), proposals);
}

#[tokio::test(start_paused = true)]
async fn a_node_registers_itself_and_nobody_else() {
    let rig = Rig::begun(quick()).await;
    let node = |node, folder: u8| {
        let node = NodeRegistration {
            node,
            folder_id: vec![folder; 16].into(),
            grpc: "a:1".into(),
            ..NodeRegistration::default()
        };
        RegisterRequest { world: WORLD.0, node: Some(node) }
    };
    let shard = peer(4, &[PeerRole::Shard]);
    rig.group.then([Outcome::CommitUnheard]);
    let reply = rig.service.register(&shard, node(4, 1)).await;
    assert_eq!((code(reply.code), reply.incarnation), (Code::Ok, 1));
    let reply = rig.service.register(&shard, node(4, 2)).await;
    assert_eq!((code(reply.code), reply.incarnation), (Code::Ok, 2));
    let reply = rig.service.register(&shard, node(4, 1)).await;
    assert_eq!((code(reply.code), reply.incarnation), (Code::Superseded, 1));
    assert_eq!(code(rig.service.register(&shard, node(5, 1)).await.code), Code::Forbidden);
    assert_eq!(code(rig.service.register(&peer(4, &[PeerRole::Edge]), node(4, 1)).await.code), Code::Forbidden);
    assert_eq!(
        code(rig.service.register(&shard, RegisterRequest { world: 1, node: None }).await.code),
        Code::Malformed
    );
    for (incarnation, expected) in [(0, false), (1, true), (2, true), (3, false)] {
        let id = ReplicaId::new(4.into(), incarnation.into());
        assert_eq!(rig.service.view().issued(id).await.unwrap(), expected);
    }
    let nodes = rig.service.view().nodes().await.unwrap();
    assert_eq!(nodes.iter().map(|n| (n.node, n.incarnation)).collect::<Vec<_>>(), [(4, 2)]);
}

#[tokio::test(start_paused = true)]
async fn deliveries_are_committed_once_and_bounded() {
    let rig = Rig::begun(quick()).await;
    let shard = peer(2, &[PeerRole::Shard]);
    let fin = |seq| ChannelMessage {
        from_group: region(2).0,
        seq,
        cut: 0,
        map_epoch: 1,
        body: Some(channel_message::Body::Fin(Fin {})),
    };
    let deliver = async |messages| {
        let answer = rig.service.deliver(&shard, DeliverRequest { to_group: directory_group().0, messages }).await;
        (code(answer.code), answer.taken_seq)
    };
    rig.group.then([Outcome::CommitUnheard, Outcome::Lose]);
    assert_eq!(deliver(vec![fin(1), fin(2)]).await, (Code::Ok, 2));
    assert_eq!(deliver(vec![fin(2), fin(3)]).await, (Code::Ok, 3));
    assert_eq!(deliver(vec![fin(5)]).await, (Code::Gap, 3));
    assert_eq!(deliver(vec![fin(4); 1025]).await.0, Code::TooLarge);
    let elsewhere = DeliverRequest { to_group: region(1).0, messages: vec![fin(4)] };
    assert_eq!(code(rig.service.deliver(&shard, elsewhere).await.code), Code::Forbidden);
}

#[tokio::test(start_paused = true)]
async fn the_map_is_told_and_changed_by_the_leader_and_who_does_not_know_it_yet_is_counted() {
    let rig = Rig::begun(quick()).await;
    let change = async |map_epoch, map: &[Neighbour]| {
        let request = ChangeMapRequest { group: directory_group().0, map_epoch, map: map.to_vec() };
        rig.service.change_map(request).await
    };
    let told = change(0, &[]).await;
    assert_eq!((code(told.code), told.map_epoch, told.map.len(), told.waiting), (Code::Ok, 1, 2, 0));
    let mut map = told.map;
    (map[0].max_x, map[1].min_x) = (map[0].max_x - 5.0, map[1].min_x - 5.0);
    // An outcome that nobody heard of is asked for again, and the order is obeyed once.
    rig.group.then([Outcome::CommitUnheard, Outcome::Lose]);
    let changed = change(2, &map).await;
    assert_eq!((code(changed.code), changed.map_epoch, changed.waiting), (Code::Ok, 2, 2), "{}", changed.reason);
    assert_eq!(changed.map, map);
    let found = rig.service.locate(&peer(9, &[PeerRole::Edge]), LocateRequest { world: WORLD.0, character: 0 }).await;
    assert_eq!((found.map_epoch, &found.map), (2, &map));
    let ack = ChannelAck { from_group: region(1).0, seq: 1, cut: 0 };
    assert_eq!(code(rig.service.order(Body::Ack(ack)).await.unwrap().code), Code::Ok);
    assert_eq!(change(0, &[]).await.waiting, 1);
    // With other messages in the channel, it is the one with the map that counts.
    rig.service.sign_in(&peer(9, &[PeerRole::Edge]), sign_in_request("anna", "Ann", 1)).await;
    assert_eq!(change(0, &[]).await.waiting, 1);
    let refused = change(4, &map).await;
    assert_eq!((code(refused.code), refused.map_epoch), (Code::Refused, 2));
    *rig.group.leader.lock().unwrap() = Some(replica(3));
    for reply in [change(0, &[]).await, change(3, &map).await] {
        assert_eq!((code(reply.code), reply.leader), (Code::NotLeader, replica(3).0));
    }
}

#[tokio::test(start_paused = true)]
async fn a_backup_cannot_identify_a_world_that_has_not_begun() {
    let rig = Rig::before_genesis(quick(), None).await;
    assert_eq!(code(rig.service.take_cut(1.into()).await.code), Code::Unavailable);
}

#[tokio::test(start_paused = true)]
async fn a_cut_without_a_number_is_not_repeated() {
    let rig = Rig::begun(quick()).await;
    rig.group.then([Outcome::CommitUnheard]);
    assert!(matches!(rig.service.order(Body::Cut(Cut::default())).await, Err(OrderError::Unknown(_))));
    assert_eq!(rig.service.order(Body::Cut(Cut { number: 1, now_ms: 0 })).await.unwrap().cut, 1);
    assert!(rig.service.view().records().cut(1.into()).await.unwrap().is_some());
}

#[tokio::test(start_paused = true)]
async fn a_cut_of_the_directory_names_those_who_must_be_somewhere() {
    let rig = Rig::begun(quick()).await;
    for n in 1..=3 {
        assert_eq!(rig.service.order(sign_in_order("anna", &format!("n{n}"), n)).await.unwrap().code, 0);
    }
    let place = |seq, character| location(1, seq, character, 1);
    assert_eq!(rig.service.order(place(1, 2)).await.unwrap().taken_seq, 1);
    let taken = rig.service.take_cut(5.into()).await;
    assert_eq!((taken.code, taken.number), (0, 5));
    assert_eq!(rig.service.order(place(2, 1)).await.unwrap().taken_seq, 2);
    let at = rig.service.inspect(5.into()).await;
    assert_eq!((at.code, at.index, &at.characters[..], at.items.len()), (0, taken.index, &[2][..], 0));
    assert_eq!(at.taken.iter().map(|t| (t.from_group, t.seq)).collect::<Vec<_>>(), [(region(1).0, 1)]);
    assert_eq!(rig.service.inspect(0.into()).await.characters, [1, 2]);
    assert_eq!(rig.service.inspect(6.into()).await.code(), InspectCode::NotReached, "not taken yet");
    assert_eq!(rig.service.inspect(4.into()).await.code(), InspectCode::Forgotten, "passed over");
}

/// A directory that has looked up the world's key: from then on nobody waits before the queue.
async fn open_for_sign_ins(options: DirectoryOptions) -> Rig {
    let rig = Rig::begun(options).await;
    let nameless = rig.service.sign_in(&peer(9, &[PeerRole::Edge]), sign_in_request("anna", "", 1)).await;
    assert_eq!(code(nameless.code), Code::BadName);
    rig
}

#[tokio::test(start_paused = true)]
async fn many_sign_ins_share_an_entry_and_keep_their_order() {
    let rig = open_for_sign_ins(quick()).await;
    let edge = peer(9, &[PeerRole::Edge]);
    let before = rig.group.proposals.load(Ordering::Relaxed);
    let sign_in = |n: u64| rig.service.sign_in(&edge, sign_in_request(&format!("account{n}"), &format!("name{n}"), n));
    let replies = futures::future::join_all((0..150).map(sign_in)).await;
    let characters: Vec<u64> = replies.iter().map(|reply| reply.answer.map_or(0, |answer| answer.character)).collect();
    assert_eq!(characters, (1..=150).collect::<Vec<u64>>());
    assert_eq!(rig.group.proposals.load(Ordering::Relaxed) - before, 3, "64, 64 and 22");
    // One who is alone waits for nobody, and refusals are each one's own.
    let (good, bad) = tokio::join!(sign_in(500), rig.service.sign_in(&edge, sign_in_request("thief", "name7", 1)));
    assert_eq!((code(good.code), code(bad.code)), (Code::Ok, Code::NameTaken));
    assert_eq!(rig.group.proposals.load(Ordering::Relaxed) - before, 4);
}

#[tokio::test(start_paused = true)]
async fn a_client_that_finds_the_queue_full_is_told_when_to_come_back() {
    let rig = open_for_sign_ins(DirectoryOptions { sign_ins_waiting: 2, ..quick() }).await;
    let edge = peer(9, &[PeerRole::Edge]);
    let sign_in = |name| rig.service.sign_in(&edge, sign_in_request(name, name, 1));
    let (first, second, third) = tokio::join!(sign_in("anna"), sign_in("berta"), sign_in("carl"));
    assert_eq!((code(first.code), code(second.code), code(third.code)), (Code::Ok, Code::Ok, Code::Unavailable));
    assert!(third.retry_after_ms > 0);
    assert_eq!(rig.service.view().character(CharacterId(3)).await.unwrap(), None);
    assert_eq!(code(sign_in("carl").await.code), Code::Ok);
}

#[tokio::test(start_paused = true)]
async fn a_client_that_gives_up_in_the_queue_is_not_signed_in() {
    let rig = open_for_sign_ins(quick()).await;
    let edge = peer(9, &[PeerRole::Edge]);
    let mut gone = Box::pin(rig.service.sign_in(&edge, sign_in_request("anna", "Ann", 1)));
    assert!(futures::poll!(gone.as_mut()).is_pending());
    drop(gone);
    let reply = rig.service.sign_in(&edge, sign_in_request("berta", "Ber", 1)).await;
    assert_eq!(reply.answer.map(|answer| answer.character), Some(1), "nobody was before");
}

#[tokio::test(start_paused = true)]
async fn a_sign_in_waits_for_room_towards_its_region() {
    let rig = open_for_sign_ins(DirectoryOptions { order_ms: 2_000, ..quick() }).await;
    let edge = peer(9, &[PeerRole::Edge]);
    for request_id in 0..SIGN_IN_CHANNEL_MESSAGES_MAX as u64 {
        assert_eq!(rig.service.order(sign_in_order("anna", "Ann", request_id)).await.unwrap().code, 0);
    }
    let (reply, ()) = tokio::join!(rig.service.sign_in(&edge, sign_in_request("berta", "Ber", 1)), async {
        tokio::time::sleep(Duration::from_millis(50)).await;
        let ack = ChannelAck { from_group: region(1).0, seq: 10, cut: 0 };
        assert_eq!(code(rig.service.order(Body::Ack(ack)).await.unwrap().code), Code::Ok);
    });
    assert_eq!(code(reply.code), Code::Ok, "{}", reply.reason);
}
