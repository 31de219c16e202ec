use marchland::prelude::*;
use marchland_social::leaderboards::{self, LeaderboardPage, LeaderboardQuery};

use super::{DAY, Play, case};

fn submit(play: &mut Play, who: Entity, board: &'static str, score: i64) {
    play.run(who, move |ctx| leaderboards::submit(ctx, who, board, score)).unwrap();
}

fn query(board: &str) -> LeaderboardQuery {
    LeaderboardQuery { board: board.into(), ..LeaderboardQuery::default() }
}

fn read(play: &mut Play, who: Entity, route: &str, query: LeaderboardQuery) -> Vec<String> {
    let page: LeaderboardPage = play.call(who, route, query).unwrap();
    page.entries.iter().map(|entry| format!("{} {} {}", entry.rank, entry.name, entry.score)).collect()
}

#[test]
fn a_lower_score_adds_no_second_rank() {
    case(|play| {
        let [ada, bo] = play.players(["Ada", "Bo"]);
        for board in ["best", "latest", "daily"] {
            [(ada, 10), (bo, 7), (ada, 5)].iter().for_each(|(who, score)| submit(play, *who, board, *score));
        }
        assert_eq!(read(play, bo, "leaderboard.top", query("best")), ["1 Ada 10", "2 Bo 7"]);
        assert_eq!(read(play, bo, "leaderboard.top", query("latest")), ["1 Bo 7", "2 Ada 5"]);
        assert_eq!(read(play, bo, "leaderboard.top", query("daily")), ["1 Ada 15", "2 Bo 7"]);
        let page = play.service_command("leaderboard.page", "best", marchland::json!({ "skip": 1 })).unwrap();
        assert_eq!(page["entries"][0]["name"], "Bo");
    });
}

#[test]
fn a_reset_that_falls_into_an_outage_happens_once() {
    case(|play| {
        let [ada] = play.players(["Ada"]);
        play.wait();
        let records = play.service_records();
        submit(play, ada, "daily", 3);
        play.wait();
        play.restart(DAY);
        let ada = play.join("Ada");
        submit(play, ada, "daily", 4);
        assert_eq!(read(play, ada, "leaderboard.top", query("daily")), ["1 Ada 4"]);
        assert_eq!(
            read(play, ada, "leaderboard.top", LeaderboardQuery { previous: true, ..query("daily") }),
            ["1 Ada 3"]
        );
        play.restart(3 * DAY);
        play.join("Ada");
        play.wait();
        assert_eq!(play.service_records(), records);
    });
}

/// With enough entries and changes that runs are split and joined.
#[test]
#[ignore = "runs in .ci/run"]
fn pages_with_many_ties_match_a_sorted_list() {
    let (mut play, mut random) = (Play::new(false), marchland::Pcg::new(1, 1));
    let mut sorted: Vec<(i64, String)> = Vec::new();
    for round in 0..700 {
        let name = format!("P{}", if round < 450 { round } else { random.below(450) });
        let (who, score) = (play.join(&name), i64::from(random.below(if round < 450 { 6 } else { 2 })) - 2);
        submit(&mut play, who, "latest", score);
        play.leave(who);
        if !sorted.contains(&(score, name.clone())) {
            sorted.retain(|(_, other)| *other != name);
            sorted.insert(sorted.partition_point(|(other, _)| *other >= score), (score, name));
        }
    }
    let expected = Vec::from_iter(sorted.iter().zip(1..).map(|((score, name), rank)| format!("{rank} {name} {score}")));
    let who = play.join("Reader");
    let pages = (0..10).map(|page| LeaderboardQuery { count: 47, skip: page * 47, ..query("latest") });
    assert_eq!(Vec::from_iter(pages.flat_map(|page| read(&mut play, who, "leaderboard.top", page))), expected);
    assert_eq!(read(&mut play, who, "leaderboard.around", query("latest")), [""; 0]);
    for (at, from) in [(0, 0), (199, 197), (301, 299), (449, 445)] {
        let who = play.join(&sorted[at].1);
        let around = read(&mut play, who, "leaderboard.around", LeaderboardQuery { count: 5, ..query("latest") });
        assert_eq!(around, expected[from..from + 5]);
    }
}

#[test]
fn a_bad_query_is_refused() {
    let mut play = Play::new(false);
    let ada = play.join("Ada");
    let cases = [
        (query("none"), "there is no leaderboard with this name"),
        (LeaderboardQuery { count: 51, ..query("best") }, "a page has at most 50 entries"),
        (LeaderboardQuery { previous: true, ..query("best") }, "this leaderboard has only one season"),
    ];
    cases.into_iter().for_each(|(query, why)| assert_eq!(play.act(ada, "leaderboard.top", query).unwrap_err(), why));
    assert_eq!(read(&mut play, ada, "leaderboard.top", LeaderboardQuery { skip: u32::MAX, ..query("best") }), [""; 0]);
}

#[test]
fn the_best_of_a_season_are_rewarded_once_even_after_a_long_outage() {
    use marchland_social::leaderboards::{LeaderboardEntry, submit};
    use marchland_social::{Keep, Leaderboards, Reset};
    let mut world = TestWorld::new(|app: &mut App| {
        let boards = Leaderboards::default().board("daily", Keep::Sum, Reset::Daily);
        app.export::<LeaderboardEntry>().plugin(boards.on_season_end("daily", 52, |cx, entry| cx.emit(entry)));
    });
    for score in 0..55 {
        let who = world.join(&format!("Player {score}"));
        world.run(who, move |ctx| submit(ctx, who, "daily", score)).unwrap();
        world.leave(who);
    }
    assert!(world.emitted(0).is_empty());
    for _ in 0..2 {
        world.restart(3 * crate::DAY);
        let rewarded =
            world.emitted(0).into_iter().map(|it| ["rank", "score"].map(|field| it.data[field].as_u64().unwrap()));
        assert_eq!(Vec::from_iter(rewarded), Vec::from_iter((1..=52).map(|rank| [rank, 55 - rank])));
    }
}

#[test]
fn seasons_follow_a_time_zone_and_keep_their_scores_when_they_get_one() {
    use marchland_social::leaderboards::{LeaderboardEntry, submit};
    use marchland_social::{Keep, Leaderboards, Reset};
    const HOUR: Duration = Duration::from_hours(1);
    let game = |is_local: bool| {
        move |app: &mut App| {
            let boards = Leaderboards::default().board("week", Keep::Sum, Reset::Weekly);
            let boards = if is_local { boards.season_starts("week", 6, 0, "Europe/Berlin") } else { boards };
            app.time_zones(content!("../tests/all/time_zones.csv")).export::<LeaderboardEntry>();
            app.plugin(boards.on_season_end("week", 1, |cx, entry| cx.emit(entry)));
        }
    };
    // The last week of winter time ends on Monday, 1 April 2024.
    let monday = Time::from_unix_ms(1_711_929_600_000);
    let mut world = TestWorld::new(game(false));
    world.restart(monday - world.now() - 3 * DAY);
    let score = |world: &mut TestWorld| {
        let ada = world.join("Ada");
        world.run(ada, move |ctx| submit(ctx, ada, "week", 5)).unwrap();
        world.settle();
        let page: LeaderboardPage = world.call(ada, "leaderboard.top", query("week")).unwrap();
        world.leave(ada);
        (page.entries[0].score, page.ends.unwrap())
    };
    assert_eq!(score(&mut world), (5, monday));
    world.publish(game(true)).unwrap();
    world.advance(monday + 3 * HOUR - world.now());
    assert_eq!((score(&mut world), world.emitted(0).len()), ((10, monday + 4 * HOUR), 0));
    world.advance(2 * HOUR);
    assert_eq!(score(&mut world), (5, monday + 7 * DAY + 4 * HOUR));
    assert_eq!(Vec::from_iter(world.emitted(0).iter().map(|it| it.data["score"].as_u64())), [Some(10)]);
}
