//! What a publish refuses, and what going back keeps. `random_patches.rs` has the combinations.

use std::sync::Arc;

use marchland::engine::{BACK_FILE, Files, GAME_FILE, PAST_FILE, Succession};
use marchland::prelude::*;
use marchland::{code_of, json};
use marchland_script::Pack;

use crate::{START, pack};

const SECOND: Duration = Duration::from_secs(1);

#[derive(Message)]
struct Text {
    value: String,
}

fn game(classes: &str, added: &str, shown: &str) -> Pack {
    pack(&format!(
        "{classes}\nfunc plugin(app: App) -> void:\n\tapp.every_character(Hero).route('show', show){added}\n\
         func show(ctx: Ctx, who: Entity) -> String:\n\tvar hero: Hero = ctx.component(who, Hero)\n\t{shown}"
    ))
}

fn hero(body: &str) -> Pack {
    game(&format!("class Hero extends Component:\n\t{body}"), "", "return ''")
}

pub(crate) fn show(world: &mut TestWorld, who: Entity) -> String {
    Text::decode(&world.call_code(who, code_of("show"), Vec::new()).unwrap()).unwrap().value
}

#[test]
fn a_refusal_names_the_line_and_a_remedy_that_works() {
    let job = |members: &str| {
        game(&format!("enum Job {{{members}}}\nclass Hero extends Component:\n\tvar job: Job"), "", "return ''")
    };
    let fields = "var b: int\n\tvar a: int\n\tconst FIELDS := {'b': {'number': 2}, 'a': {'number': 1}}";
    for (first, wrong, advice, right) in [
        (
            job("FIGHTER, MAGE"),
            job("FIGHTER, BARD, MAGE"),
            "write `MAGE = 1`, in Hero (rules/main.gd:3)",
            job("FIGHTER, BARD = 2, MAGE = 1"),
        ),
        (hero("var a: int"), hero("var b: int\n\tvar a: int"), "the `number` 1 in `FIELDS`", hero(fields)),
        (hero("var a := 5"), hero("var a: int"), "write out its zero", hero("var a := 0")),
        (
            hero("var a: int\n\tvar b: int"),
            hero("var a: int"),
            "`b` was removed or renamed",
            hero("var a := 0\n\tvar b := 7"),
        ),
    ] {
        let mut world = TestWorld::new(first);
        let refusal = world.publish(wrong).unwrap_err().0;
        assert!(refusal.contains(advice) && !refusal.contains("#["), "{refusal}");
        world.publish(right).unwrap();
    }
}

#[test]
fn an_upgrade_knows_no_past_and_so_keeps_stored_zeros_by_refusing() {
    let mut world = TestWorld::new(hero("var xp: int\n\tvar note: String"));
    world.upgrade(hero("var xp: int = 0\n\tvar note := ''")).unwrap();
    let refusal = world.upgrade(hero("var xp: int = 5\n\tvar note := ''")).unwrap_err().0;
    assert!(refusal.contains("`xp` gained or lost"), "{refusal}");
    world.upgrade(hero("var xp: int\n\tvar note: String")).unwrap();
}

fn migration(value: &str) -> String {
    format!(
        "class Old extends Message:\n\tvar job := 'bard'\nclass Hero extends Component:\n\tvar text: String\n\
         \tstatic func migrate(old: Old) -> Hero:\n\t\tvar hero := Hero.new()\n\t\thero.text = {value}\n\t\treturn hero"
    )
}

#[test]
fn the_trial_finds_a_migration_that_fails_or_overfills_wherever_the_value_is() {
    const FIRST: &str = "class Hero extends Component:\n\tvar job := 'bard'";
    const PLACES: &str = "
class House extends Message:
	var is_first: bool
func furnish(ctx: Ctx, house: House) -> void:
	if house.is_first:
		ctx.spawn(Vector2(1, 1), Hero.new())
func build(ctx: Ctx, who: Entity, id: int) -> Forward:
	var house := House.new()
	house.is_first = id == 1
	return Instances.spawn(id, house)
func forget(ctx: Ctx, who: Entity) -> void:
	ctx.remove(who, Hero)
";
    let added = ".instance_limits(2, 100).route('build', build, Marchland.InstanceInfo).route('forget', forget)\n\
        \tapp.template('house', House).persistent().on_opened(furnish)";
    let rules = |classes: &str| game(&format!("{PLACES}{classes}"), added, "return ''");
    for place in ["they cannot read the world|entity", "the offline character \"Ada\"", "a parked instance"] {
        let mut world = TestWorld::new(rules(FIRST));
        let ada = world.join("Ada");
        if place.contains("offline") {
            world.leave(ada);
        } else if place.contains("parked") {
            for id in [2, 4] {
                world.call_code(ada, code_of("build"), vec![8, id]).unwrap();
            }
            // Only the parked house has a Hero now, so no region refuses first.
            world.call_code(ada, code_of("forget"), Vec::new()).unwrap();
            world.advance(5 * SECOND);
        }
        for (value, cause) in
            [("{'smith': 'SMITH'}[old.job]", "in migrate (rules/main.gd:20)"), ("'x'.repeat(40_000)", "the limit is")]
        {
            let refusal = world.publish(rules(&migration(value))).unwrap_err().0;
            assert!(place.split('|').any(|it| refusal.starts_with(it)) && refusal.contains(cause), "{refusal}");
            assert_eq!(world.upgrade(rules(&migration(value))).unwrap_err().0, refusal);
        }
        world.publish(rules(&migration("old.job"))).unwrap();
    }
}

#[test]
fn an_edited_migration_is_tried_again_and_no_other_edit_is() {
    let rules = |before: &str, job: &str| {
        let classes = format!(
            "{before}const JOBS := {{'{job}': 'X'}}\nclass Jobs:\n\tstatic func of(job: String) -> String:\n\
             \t\treturn JOBS[job]\n{}",
            migration("Jobs.of(old.job)")
        );
        game(&classes, "", "return ''")
    };
    let mut world = TestWorld::new(hero("var job := 'bard'"));
    let ada = world.join("Ada");
    world.leave(ada);
    world.publish(rules("", "bard")).unwrap();
    let refusal = world.publish(rules("", "smith")).unwrap_err().0;
    assert!(refusal.starts_with("the offline character \"Ada\": cannot migrate a Hero"), "{refusal}");
    world.publish(rules("const OTHER := ['a']\nfunc other() -> int:\n\treturn 7\n", "bard")).unwrap();
    assert!(!world.rules().trial(&**world.rules(), &[]).changes_characters());
}

/// The name in the refusal's `app.retire`, as a call.
fn waiver_in(refusal: &str) -> String {
    format!(".retire({})", refusal.split(['(', ')']).find(|it| it.contains('@')).unwrap())
}

#[test]
fn an_edited_migration_may_not_treat_offline_characters_differently() {
    let rules = |value: &str, variable: &str, added: &str| {
        let classes = migration(value).replace("var text: String", &format!("var text: String{variable}"));
        game(&classes, added, "return hero.text")
    };
    let mut world = TestWorld::new(hero("var job := 'bard'"));
    let [ada, bob] = ["Ada", "Bob"].map(|name| world.join(name));
    world.leave(bob);
    world.publish(rules("old.job", "", "")).unwrap();
    let refusal = world.publish(rules("old.job + '!'", "", "")).unwrap_err().0;
    for part in ["the offline character \"Bob\"", "rules/main.gd:4", r#"{"text":"bard!"}"#, r#"got {"text":"bard"}"#] {
        assert!(refusal.contains(part), "{refusal}");
    }

    // This edit has the same results.
    const LEVEL: &str = "\n\tvar level := 3";
    world.publish(rules("str(old.job)", LEVEL, "")).unwrap();
    let waiver = waiver_in(&world.publish(rules("old.job + '!'", LEVEL, "")).unwrap_err().0);
    world.publish(rules("old.job + '!'", LEVEL, &waiver)).unwrap();
    assert!(world.publish(rules("old.job + '?'", LEVEL, &waiver)).is_err(), "a waiver covers one edit");
    let bob = world.join("Bob");
    assert_eq!([ada, bob].map(|who| show(&mut world, who)), ["bard", "bard!"]);
    world.publish(rules("old.job + '?'", LEVEL, "")).unwrap();
}

#[test]
fn an_edited_migration_may_not_change_the_message_of_a_waiting_timer() {
    let rules = |note: &str| {
        let classes = format!(
            "class Hero extends Component:\n\tpass\n{note}\n\
             func ring(ctx: Ctx, who: Entity, note: Note) -> void:\n\tpass"
        );
        game(&classes, ".on(ring)", "ctx.start_timer(who, 0, Schedule.after(600.0), Note.new())\n\treturn ''")
    };
    let migrated = |value: &str| rules(&migration(value).replace("Hero", "Note").replace("Component", "Message"));
    let mut world = TestWorld::new(rules("class Note extends Message:\n\tvar job := 'bard'"));
    let ada = world.join("Ada");
    show(&mut world, ada);
    world.publish(migrated("old.job")).unwrap();
    let refusal = world.publish(migrated("'smith'")).unwrap_err().0;
    assert!(refusal.contains("a timer: the edited `migrate`"), "{refusal}");
}

#[test]
fn an_earlier_client_gets_no_event_or_component_that_it_would_misread() {
    const HIDDEN: u32 = 1 << 28;
    let rules = |hero: &str, event: &str| {
        let classes = format!("{hero}\n\tconst SEEN_BY := SeenBy.EVERYONE\nclass Paid extends Message:\n\t{event}");
        let tell = "ctx.tell(who, Paid.new())\n\tctx.tell(To.near(who), Paid.new())\n\treturn ''";
        game(&classes, ".event(Paid)", tell)
    };
    let mut world = TestWorld::new(rules("class Hero extends Component:\n\tvar job := 'bard'", "var gold := 2"));
    let [ada, bob] = ["Ada", "Bob"].map(|name| world.join(name));
    // The code and the listed shapes of two events, and of the look.
    let sent = |world: &mut TestWorld| {
        show(world, ada);
        let look = world.run(ada, move |ctx| Ok(ctx.world().own(ada).unwrap().identity.look.to_vec())).unwrap();
        let end = look.iter().position(|byte| *byte < 0x80).unwrap();
        let key = look[..=end].iter().rev().fold(0, |sum, byte| sum << 7 | u32::from(byte & 0x7f));
        let listed = |body: &[u8]| match body.strip_prefix(&[0xc2, 0xa3, 9]) {
            Some([size, rest @ ..]) => {
                rest[..*size as usize].as_chunks().0.iter().map(|it| u32::from_le_bytes(*it)).collect()
            }
            _ => Vec::new(),
        };
        let events = world.sent_events(ada).into_iter().map(|(code, body)| (code, listed(&body)));
        Vec::from_iter(events.chain([(key >> 3, listed(&look[end + 2..]))]))
    };
    let shapes = |world: &TestWorld| {
        let schema = world.rules().client_schema();
        let hero = schema.components.iter().find(|it| it.name == "Hero").unwrap();
        (schema.events.iter().find(|it| it.name == "Paid").unwrap().shape, hero.shape.unwrap())
    };
    let [paid, hero] = ["Paid", "Hero"].map(code_of);
    assert_eq!(sent(&mut world), [(paid, vec![]), (paid, vec![]), (hero, vec![])]);

    let moved = || rules(&migration("old.job"), "var tax := 1\n\tvar gold := 2");
    world.publish(moved()).unwrap();
    let (event, component) = shapes(&world);
    let event = (paid | HIDDEN, vec![event]);
    assert_eq!(sent(&mut world), [event.clone(), event, (hero | HIDDEN, vec![component])]);
    for viewer in [ada, bob] {
        assert_eq!(Text::decode(&world.encoded_seen_by(viewer, ada, hero).unwrap()).unwrap().value, "bard");
    }
}

#[test]
fn a_client_of_an_undone_patch_does_not_misread_a_reply() {
    let rules = |variables: &str| {
        pack(&format!(
            "class Quote extends Message:\n\t{variables}\nfunc plugin(app: App) -> void:\n\tapp.route('ask', ask)\n\
             func ask(ctx: Ctx, who: Entity) -> Quote:\n\treturn Quote.new()"
        ))
    };
    for (variables, is_understood) in
        [("var gold := 2\n\tvar tax := 1", true), ("var tax := 1\n\tvar gold := 2", false)]
    {
        let mut world = TestWorld::new(rules("var gold := 2"));
        let ada = world.join("Ada");
        world.publish(rules(variables)).unwrap();
        let shape = world.rules().client_schema().routes.iter().find(|it| it.name == "ask").unwrap().shape.clone();
        world.go_back(rules("var gold := 2")).unwrap();
        assert_eq!(world.call_code(ada, code_of("ask"), shape).is_ok(), is_understood);
    }
}

#[test]
fn an_added_container_has_its_first_initial_value_until_it_is_emptied() {
    let rules = |added: &str, shown: &str| {
        game(&format!("class Hero extends Component:\n\tvar keys: Array[int] = [1]\n{added}"), "", shown)
    };
    let first = || rules("", "hero.keys.clear()\n\treturn ''");
    let feature = |perks: &str| {
        let added =
            format!("\tvar perks: Array[String] = [{perks}]\n\tvar skills: Dictionary[String, int] = {{'axe': 2}}");
        let shown = "var shown := str(hero.keys, hero.perks, hero.skills.values())\n\
            \thero.perks.clear()\n\thero.skills.clear()\n\treturn shown";
        rules(&added, shown)
    };
    let mut world = TestWorld::new(first());
    let [ada, bob] = ["Ada", "Bob"].map(|name| world.join(name));
    show(&mut world, ada);
    world.leave(bob);
    world.publish(feature("'sun'")).unwrap();
    assert_eq!(show(&mut world, ada), r#"[]["sun"][2]"#);
    world.go_back(first()).unwrap();
    show(&mut world, ada);
    world.publish(feature("")).unwrap();
    world.restart(SECOND);
    assert_eq!(show(&mut world, ada), "[][][]");
    world.join("Bob");
    assert_eq!(show(&mut world, bob), r#"[1]["sun"][2]"#);
    let cy = world.join("Cy");
    assert_eq!(show(&mut world, cy), "[1][][2]");
}

#[test]
fn going_back_keeps_the_new_member_of_an_enum() {
    let rules = |members: &str, shown: &str| {
        let classes = format!("enum Job {{{members}}}\nclass Hero extends Component:\n\tvar jobs: Array[Job]");
        game(&classes, "", &format!("hero.jobs.append({shown})\n\treturn str(hero.jobs)"))
    };
    let mut world = TestWorld::new(rules("FIGHTER, MAGE", "Job.MAGE"));
    let ada = world.join("Ada");
    world.publish(rules("FIGHTER, MAGE, BARD", "Job.BARD")).unwrap();
    show(&mut world, ada);
    world.go_back(rules("FIGHTER, MAGE", "Job.MAGE")).unwrap();
    world.restart(SECOND);
    assert_eq!(show(&mut world, ada), "[2, 1]");
    let refusal = world.publish(rules("FIGHTER, MAGE, THIEF", "Job.THIEF")).unwrap_err().0;
    assert!(refusal.contains("the world keeps `Bard`"), "{refusal}");
    world.publish(rules("FIGHTER, MAGE, BARD, THIEF", "Job.THIEF")).unwrap();
    assert_eq!(show(&mut world, ada), "[2, 1, 3]");
}

#[test]
fn the_trial_reads_the_keys_of_services() {
    let rules = |classes: &str| {
        let serve = "class Ask extends Message: pass\nfunc ask(cx: ServiceCtx, it: Hero, _ask: Ask) -> void:\n\
            \tit.set('job', 'cook')";
        pack(&format!(
            "{}\n{serve}\nfunc plugin(app: App) -> void:\n\tapp.service_command('ask', ask)",
            classes.replace("Component", "Message")
        ))
    };
    let mut world = TestWorld::new(rules("class Hero extends Component:\n\tvar job := 'bard'"));
    world.service_command("ask", "inn", json!({})).unwrap();
    let refusal = world.publish(rules(&migration("{'bard': 'BARD'}[old.job]"))).unwrap_err().0;
    assert!(refusal.starts_with("the key \"inn\" of a service: cannot migrate a Hero"), "{refusal}");
    assert_eq!(world.upgrade(rules(&migration("{'bard': 'BARD'}[old.job]"))).unwrap_err().0, refusal);
}

#[test]
fn going_back_keeps_nested_variables_and_timers_until_they_return() {
    let classes = |added: &str| {
        format!(
            "class Gem:\n\tvar size: int\n{added}class Hero extends Component:\n\tvar gems: Array[Gem]\n\
             \tvar rings: int\n"
        )
    };
    let first = || game(&classes(""), "", "hero.gems.reverse()\n\thero.gems[0].size += 10\n\treturn ''");
    let feature = || {
        let bell = "class Bell extends Message: pass\nfunc ring(ctx: Ctx, who: Entity, bell: Bell) -> void:\n\
            \tctx.component(who, Hero).rings += 1\nfunc cut(ctx: Ctx, who: Entity) -> void:\n\
            \tctx.start_timer(who, 'bell', Schedule.every(100.0), Bell.new())\n\tfor size in 2:\n\
            \t\tvar gem := Gem.new()\n\
            \t\tgem.size = size\n\t\tgem.shine = size + 5\n\t\tctx.component(who, Hero).gems.append(gem)";
        let shown = "return str(hero.gems.map(func(it): return [it.size, it.shine]), hero.rings)";
        game(&(classes("\tvar shine: int\n") + bell), ".on(ring).route('cut', cut)", shown)
    };
    let mut world = TestWorld::new(first());
    let ada = world.join("Ada");
    world.publish(feature()).unwrap();
    world.act(ada, "cut", ()).unwrap();
    assert!(world.publish(first()).unwrap_err().0.contains("use publish --back"));
    world.go_back(first()).unwrap();
    show(&mut world, ada);
    world.restart(SECOND);
    world.advance(110 * SECOND);
    assert_eq!((world.kept(), world.failed_work()), (vec![], vec![]));

    let other = game(&classes("\tvar colour: String\n"), "", "return ''");
    assert!(world.publish(other).unwrap_err().0.contains("the world keeps `shine`"));
    world.publish(feature()).unwrap();
    world.advance(160 * SECOND);
    assert_eq!(show(&mut world, ada), "[[11, 6], [0, 5]]2");
}

fn shop(wares: &str) -> Pack {
    let script = format!(
        "{START}class Power:\n\tvar level := 2\n\tvar runes: Array[String] = ['sun']\nclass Ware extends Message:\n\
         \tvar id: String\n\tvar price := 1\n\tvar name := ''\n\tvar tags: Array[int] = [7]\n\
         \tvar power := Power.new()\n\
         func plugin(app: App) -> void:\n\tapp.table(Ware, 'content/wares.csv').route('show', show)\n\
         func show(ctx: Ctx, who: Entity) -> String:\n\
         \treturn str(ctx.table(Ware).map(func(it): return [it.tags, it.power.level, it.power.runes]))"
    );
    Pack::compile("test", [("rules/main.gd", script.as_bytes()), ("content/wares.csv", wares.as_bytes())]).unwrap()
}

#[test]
fn a_table_keeps_every_initial_value_of_its_class() {
    for (wares, rows) in [
        ("id\naxe", r#"[[[7], 2, ["sun"]]]"#),
        (
            "id,tags,power.level\naxe,,3\nbow,[],\ncap,1|2,",
            r#"[[[7], 3, ["sun"]], [[], 2, ["sun"]], [[1, 2], 2, ["sun"]]]"#,
        ),
    ] {
        let mut world = TestWorld::new(shop(wares));
        let ada = world.join("Ada");
        assert_eq!(show(&mut world, ada), rows);
    }
}

#[test]
fn a_header_that_resembles_a_field_is_an_error_unless_a_released_world_has_it() {
    for header in ["note", "# prise", "cost"] {
        shop(&format!("id,{header}\naxe,5")).rules().unwrap_or_else(|it| panic!("{it}"));
    }
    shop("id,price,prices\naxe,5,6").rules().unwrap_or_else(|it| panic!("{it}"));
    let build = |files: Files| marchland_script::host(files).app().build().map(|rules| rules.warnings());
    let mut files = shop("id,prise,power.level\naxe,5,1").to_files();
    assert!(build(files.clone()).unwrap_err().to_string().contains("column B: the header \"prise\" resembles `price`"));
    files.remove(GAME_FILE);
    assert_eq!(build(files.clone()).unwrap().len(), 1);
    files.insert(PAST_FILE.into(), marchland::Bytes::new());
    assert!(build(files).is_err(), "an old bundle was published again");
}

#[test]
fn a_table_that_is_not_utf_8_is_refused_unless_an_earlier_release_has_published_it() {
    let script = format!(
        "{START}class Ware extends Message:\n\tvar id: String\n\
         func plugin(app: App) -> void:\n\tapp.table(Ware, 'content/wares.csv')"
    );
    let pack =
        Pack::compile("test", [("rules/main.gd", script.as_bytes()), ("content/wares.csv", "id\naxe".as_bytes())])
            .unwrap();
    let build = |wares: &[u8], is_stored: bool| {
        let mut files = pack.to_files();
        files.insert("content/wares.csv".into(), wares.to_vec().into());
        if is_stored {
            files.remove(GAME_FILE);
        }
        marchland_script::host(files).app().build().map(drop).map_err(|errors| errors.to_string())
    };
    for (wares, line) in [(&b"id\nB\xc3\xa4r\nL\xf6we"[..], 3), (b"id\nB\xe4r\n\x84Fu\xdf\x93", 2)] {
        let refusal = build(wares, false).unwrap_err();
        assert!(refusal.contains(&format!("line {line} is not UTF-8")), "{refusal}");
        build(wares, true).unwrap();
    }
}

#[test]
fn the_files_of_another_game_are_refused() {
    let build =
        |name: &str| App::with_files(name, &Arc::new([(GAME_FILE.into(), "my-game".into())].into())).build().map(drop);
    build("my_game").unwrap();
    assert!(
        build("other").unwrap_err().to_string().contains("those of the game \"my-game\", but the world runs \"other\"")
    );
}

/// Worlds store this file, so every later release must read it.
#[test]
fn a_stored_past_is_read() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/all/stored.past");
    if std::env::var_os("MARCHLAND_WRITE_VECTORS").is_some() && !std::fs::exists(path).unwrap() {
        std::fs::write(path, hero("var luck := 5\n\tvar fame: int").rules().unwrap().past()).unwrap();
    }
    let mut files = hero("var luck := 9").to_files();
    files.insert(PAST_FILE.into(), std::fs::read(path).unwrap().into());
    files.insert(BACK_FILE.into(), marchland::Bytes::new());
    let rules = marchland_script::host(files).app().build().unwrap();
    assert_eq!(rules.blank_of("Hero", "luck").map(|blank| &blank[..]), Some(&[10][..]));
    assert!(rules.keeps_unknown_fields() && rules.trial(&rules, &[]).changes_characters());
}
