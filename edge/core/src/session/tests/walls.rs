//! A client gets the walls of its world's content, and never those of other content.

use super::*;

fn known() -> Walls {
    Walls { content_hash: 7, width: 4, height: 3, ..Walls::default() }
}

fn attaching(wants_walls: bool) -> Driven {
    let mut driven = Driven::fresh();
    driven.config.walls = known();
    let how = Some(How::SignIn(SignIn { token: "t".into(), character_name: "ada".into() }));
    driven.say(bytes(Body::Hello(Hello { protocol_version: 1, how, wants_walls, ..Hello::default() })));
    driven.signed_in();
    driven
}

fn attached(driven: &mut Driven, content_hash: u64) -> Vec<Effect> {
    driven.attached(AttachAnswer { epoch: 3, attach: 1, next_seq: 1, character: 5, content_hash, ..Default::default() })
}

#[test]
fn walls_come_before_welcome_and_again_when_the_content_changes() {
    let mut driven = attaching(true);
    let first = attached(&mut driven, 7);
    assert!(matches!(&first[..], [Effect::Walls(walls), Effect::Welcome(_)] if *walls == known()), "{first:?}");
    assert_eq!(attached(&mut driven, 7), [], "a failover does not send them again");
    assert_eq!(attached(&mut driven, 8), [Effect::Walls(Walls { content_hash: 8, ..Walls::default() })]);
    assert_eq!(attached(&mut driven, 7), [Effect::Walls(known())]);
}

#[test]
fn a_client_that_does_not_ask_gets_none() {
    let mut driven = attaching(false);
    assert!(matches!(&attached(&mut driven, 7)[..], [Effect::Welcome(_)]));
    assert_eq!(attached(&mut driven, 8), []);
}

#[test]
fn tiles_that_do_not_fit_a_message_are_not_described() {
    let tiles = |size| Walls { solid: vec![0; size].into(), ..known() };
    for (size, sent) in [(131_072, tiles(131_072)), (131_073, Walls { content_hash: 7, ..Walls::default() })] {
        let mut driven = attaching(true);
        driven.config.walls = tiles(size);
        assert!(attached(&mut driven, 7)[0] == Effect::Walls(sent));
    }
}

#[test]
fn a_level_that_does_not_fit_a_message_is_only_named() {
    let level = |size| Walls { level_id: "id".into(), level: vec![0; size].into(), ..known() };
    for (size, sent) in [(131_072, 131_072), (131_073, 0)] {
        let mut driven = attaching(true);
        driven.config.walls = level(size);
        assert!(attached(&mut driven, 7)[0] == Effect::Walls(level(sent)));
    }
}
