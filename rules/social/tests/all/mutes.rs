//! `chat.mute`, as a game's own routes and the `player` commands see it.

use marchland::json;
use marchland::prelude::*;
use marchland_social::chat::ChatChannel::World;

use super::{Play, case};

fn listed(world: &mut TestWorld) -> Vec<String> {
    let page = world.service_command("social.mutes", "", json!({})).unwrap();
    let ids = page["mutes"].as_array().unwrap().iter().map(|mute| mute["character"].to_string().replace('"', ""));
    ids.collect()
}

#[test]
fn a_mute_is_listed_for_the_whole_account_until_it_is_lifted_or_ends() {
    case(|play| {
        let pest = play.join("Pest");
        let older = play.join_as("Pest", "Older");
        play.join("Ada");
        play.website_command("chat.mute", "Pest", json!({ "minutes": 5 }), "1").unwrap();
        play.wait();
        assert_eq!(listed(play), ["1", "2"]);

        play.leave(older);
        for id in ["1", "2"] {
            play.service_command("social.unmute", id, json!({})).unwrap();
        }
        let older = play.join_as("Pest", "Older");
        play.wait();
        assert!(listed(play).is_empty());
        for who in [pest, older] {
            play.say(who, World, "", "sorry").unwrap();
        }

        play.website_command("chat.mute", "Ada", json!({ "minutes": 5 }), "2").unwrap();
        play.wait();
        assert_eq!(listed(play), ["3"]);
        play.restart(Duration::from_mins(5));
        assert!(listed(play).is_empty());
    });
}

#[test]
fn an_upgrade_lists_a_running_mute_and_applies_it_to_the_games_own_routes() {
    let game = |app: &mut App| {
        app.plugin(crate::game).route("sign.write", |ctx, who, (): ()| ctx.check_unmuted(who));
    };
    let mut play = Play { world: TestWorld::with_behaviour(game, 2, 1, 6) };
    let ada = play.join("Ada");
    play.website_command("chat.mute", "Ada", json!({ "minutes": 5 }), "1").unwrap();
    play.wait();
    play.remove_rows("SocialMuteEntry");
    assert!(listed(&mut play).is_empty());
    play.rewind_services(5);

    play.upgrade(game).unwrap();
    play.wait();
    assert_eq!(play.act(ada, "sign.write", ()).unwrap_err(), "you are muted for 5 more minutes");
    assert_eq!(listed(&mut play), ["1"]);
}
