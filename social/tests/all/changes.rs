//! What the plugins do when a character is renamed or erased.

use marchland_social::contacts::ContactList;
use marchland_social::groups::GroupKind::Guild;
use marchland_social::leaderboards::{self, LeaderboardPage, LeaderboardQuery};

use super::{case, named};

#[test]
fn a_renamed_character_has_its_new_name_everywhere_and_an_erased_one_is_gone() {
    case(|play| {
        let [ada, bo] = play.players(["Ada", "Bo"]);
        play.act(ada, "guild.create", named("Miners")).unwrap();
        play.recruit(Guild, ada, (bo, "Bo"));
        play.act(ada, "friends.add", named("Bo")).unwrap();
        play.act(bo, "friends.add", named("Ada")).unwrap();
        for board in ["best", "daily"] {
            play.run(ada, move |ctx| leaderboards::submit(ctx, ada, board, 5)).unwrap();
        }
        play.wait();
        play.leave(ada);
        for name in [Some("Ida"), None] {
            play.change_character(ada, name);
            play.wait();
            let expected = Vec::from_iter(name);
            let friends: ContactList = play.call(bo, "friends.list", ()).unwrap();
            assert_eq!(Vec::from_iter(friends.contacts.iter().map(|contact| &contact.name)), expected);
            let members = play.members(Guild, bo);
            assert_eq!(Vec::from_iter(members.iter().map(|(name, _)| name).filter(|name| *name != "Bo")), expected);
            for board in ["best", "daily"] {
                let query = LeaderboardQuery { board: board.into(), ..LeaderboardQuery::default() };
                let page: LeaderboardPage = play.call(bo, "leaderboard.top", query).unwrap();
                assert_eq!(Vec::from_iter(page.entries.iter().map(|entry| &entry.name)), expected);
            }
        }
    });
}
