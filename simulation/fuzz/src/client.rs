//! What players' connections say, before and after they are let in.

use std::time::Duration;

use bytes::Bytes;
use marchland_edge_core::{Effect, Session, SessionConfig};
use marchland_proto::client::{
    Action, ClientMessage, Commands, Goodbye, Hello, Input, Move, Ping, Resume, SignIn, client_message::Body,
    hello::How, input::What,
};
use marchland_proto::cluster::AttachAnswer;
use marchland_proto::storage::SignInAnswer;
use marchland_types::limits::UNACKED_COMMANDS_MAX;
use marchland_types::{GroupId, RegionId, WorldId};
use prost::Message;

/// Between two messages: just as often as they are allowed for long.
const BEAT: Duration = Duration::from_millis(17);
const CHARACTER: u64 = 5;

fn message(body: Body) -> Vec<u8> {
    ClientMessage { body: Some(body) }.encode_to_vec()
}

pub(crate) fn hello(how: How) -> Vec<u8> {
    message(Body::Hello(Hello {
        protocol_version: 1,
        how: Some(how),
        client_name: "fuzz".into(),
        can_wait: true,
        wants_walls: true,
        visible_max: 256,
        wants_layers: true,
        still_max: 65_536,
    }))
}

pub(crate) fn sign_in() -> Vec<u8> {
    hello(How::SignIn(SignIn { token: "ml1.AAAA".into(), character_name: "Ada".into() }))
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let input = |seq, what| Input { seq, client_tick: 9, duration_ms: 50, what: Some(what) };
    let step = What::Move(Move { x: 1.0, z: 0.5, yaw: 3 });
    let act = What::Action(Action { code: 1, body: Bytes::from_static(b"hello") });
    let commands =
        message(Body::Commands(Commands { inputs: vec![input(1, step), input(2, act)], acked_reply_seq: 1 }));
    let (ping, goodbye) = (message(Body::Ping(Ping { client_ms: 7 })), message(Body::Goodbye(Goodbye {})));
    let resume = Resume {
        character_id: CHARACTER,
        session_epoch: 3,
        resume_secret: Bytes::from_static(&[7; 32]),
        attach_number: 2,
        last_reply_seq: 0,
    };
    vec![
        [vec![0], crate::pieces::join([&sign_in()[..], &ping])].concat(),
        [vec![0], crate::pieces::join([&hello(How::Resume(resume))[..], &commands])].concat(),
        [vec![1], crate::pieces::join([&ping[..], &commands, &goodbye])].concat(),
    ]
}

pub(crate) fn run(data: &[u8]) {
    let Some((&first, data)) = data.split_first() else { return };
    let config = SessionConfig::of_world("aurora");
    let (mut now, mut effects) = (Duration::ZERO, Vec::new());
    let mut session = Session::new(now, &config, [7; 32], 1);
    if first & 1 == 1 {
        play(&mut session, &config);
    }
    let mut given = 0;
    for piece in crate::pieces::split(data) {
        now += BEAT;
        session.handle_message(now, &config, Bytes::copy_from_slice(piece), &mut effects);
        session.handle_time(now, &config, &mut effects);
        for effect in effects.drain(..) {
            if let Effect::Inputs { inputs, .. } = effect {
                for input in &inputs.inputs {
                    assert!(input.seq <= given + 1, "numbers have no gaps");
                    given = given.max(input.seq);
                }
            }
        }
        assert!(session.unacked() <= UNACKED_COMMANDS_MAX);
    }
}

/// Brings a session into its region.
fn play(session: &mut Session, config: &SessionConfig) {
    let (now, mut effects) = (Duration::ZERO, Vec::new());
    session.handle_message(now, config, sign_in().into(), &mut effects);
    let group = GroupId::region(WorldId(1), RegionId(1)).0;
    let answer = SignInAnswer { character: CHARACTER, epoch: 3, group, region: 1, ..SignInAnswer::default() };
    session.handle_signed_in(now, Ok(&answer), &mut effects);
    let attached = AttachAnswer { character: CHARACTER, epoch: 3, attach: 1, next_seq: 1, ..AttachAnswer::default() };
    session.handle_attached(now, config, &attached, &mut effects);
    assert!(session.is_playing());
}
