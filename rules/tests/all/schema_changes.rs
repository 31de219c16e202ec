//! Every incompatible change of a stored type is refused by name, and every compatible one keeps the data.

use marchland::engine::testing::Country;
use marchland::engine::{Game, StoredState};
use marchland::prelude::*;
use marchland::schema::{Definition, Field, Kind, Scalar, Shape, Type, Types};
use marchland::{Pcg, json};
use proptest::prelude::*;
use serde_json::Value as Json;

use crate::{SECOND, assert_contains};

macro_rules! purses {
    ($($module:ident { $($definition:tt)* })*) => {$(
        mod $module {
            use marchland::prelude::*;
            #[derive(Component, Default, Debug, PartialEq)]
            $($definition)*
            pub fn game(app: &mut App) {
                app.every_character::<Purse>();
            }
        }
    )*};
}

purses! {
    first { pub struct Purse { pub gold: u16, pub gems: u32 } }
    extended { pub struct Purse { pub gold: u64, pub gems: u32, pub debt: i32, #[field(default = 8)] pub slots: u8 } }
    pinned { pub struct Purse { #[field(number = 2)] pub gems: u32, #[field(number = 1)] pub gold: u16 } }
    removed { pub struct Purse { pub gold: u16 } }
    reordered { pub struct Purse { pub gems: u32, pub gold: u16 } }
    retyped { pub struct Purse { pub gold: String, pub gems: u32 } }
    renamed { #[component(name = "Wallet")] pub struct Purse { pub gold: u16, pub gems: u32 } }
    second { #[component(from = super::first::Purse, seen_by = everyone)] pub struct Purse { pub worth: u64 } }
    third { #[component(from = super::second::Purse, seen_by = owner)] pub struct Purse { pub text: String } }
    listed { pub enum Purse { #[default] Empty, Full { coins: Vec<u8> } } }
    sorted { pub enum Purse { #[default] Empty, Full { coins: BTreeSet<u8> } } }
    in_metres { pub struct Purse { pub ropes: Vec<super::Metres> } }
    in_cm { pub struct Purse { pub ropes: Vec<super::Cm> } }
    converted { #[component(from = super::in_metres::Purse)] pub struct Purse { pub ropes: Vec<super::Cm> } }
}

#[derive(Message, Debug, PartialEq)]
#[message(name = "Length")]
pub struct Metres(u16);

#[derive(Message, Debug, PartialEq)]
#[message(name = "Length", from = Metres)]
pub struct Cm(u32);

impl From<Metres> for Cm {
    fn from(old: Metres) -> Self {
        Self(100 * u32::from(old.0))
    }
}

impl From<in_metres::Purse> for converted::Purse {
    fn from(old: in_metres::Purse) -> Self {
        Self { ropes: old.ropes.into_iter().map(Cm::from).collect() }
    }
}

impl From<first::Purse> for second::Purse {
    fn from(old: first::Purse) -> Self {
        Self { worth: u64::from(old.gold) + 100 * u64::from(old.gems) }
    }
}

impl From<second::Purse> for third::Purse {
    fn from(old: second::Purse) -> Self {
        Self { text: format!("{} coins", old.worth) }
    }
}

/// Ada is online, and Bob is offline.
fn world() -> (TestWorld, Entity, Entity) {
    let mut world = TestWorld::with_grid(first::game, 2, 1);
    let [ada, bob] = ["Ada", "Bob"].map(|name| world.join(name));
    world.insert(ada, first::Purse { gold: 5, gems: 2 });
    world.insert(bob, first::Purse { gold: 7, gems: 3 });
    world.leave(bob);
    (world, ada, bob)
}

#[test]
fn added_and_widened_fields_need_no_work() {
    let (mut world, ada, bob) = world();
    world.upgrade(pinned::game).unwrap();
    world.upgrade(extended::game).unwrap();
    world.insert(ada, extended::Purse { gold: 1 << 40, gems: 0, debt: -1, slots: 0 });
    world.restart(SECOND);
    world.join("Bob");
    assert_eq!(world.get::<extended::Purse>(ada).slots, 0);
    assert_eq!(world.get::<extended::Purse>(bob), &extended::Purse { gold: 7, gems: 3, debt: 0, slots: 8 });
    assert_contains(world.upgrade(first::game).unwrap_err(), "`gold` changed from u64 to u16");
}

#[test]
fn incompatible_changes_are_refused_by_name_even_if_only_an_offline_character_has_the_data() {
    let (mut world, ada, bob) = world();
    world.leave(ada);
    let cases = [
        (removed::game as fn(&mut App), "component Purse: `gems` was removed or renamed"),
        (reordered::game, "component Purse: `gold` moved from number 1 to 2"),
        (retyped::game, "component Purse: `gold` changed from u16 to string"),
        (renamed::game, "component Purse is stored in this world, but the new rules lack it"),
    ];
    for (game, expected) in cases {
        assert_contains(world.upgrade(game).unwrap_err(), expected);
    }
    world.join("Bob");
    assert_eq!(world.get::<first::Purse>(bob), &first::Purse { gold: 7, gems: 3 });
}

#[test]
fn migrations_reach_a_character_that_was_offline_for_all_of_them() {
    let (mut world, ada, bob) = world();
    world.upgrade(second::game).unwrap();
    let eve = world.join("Eve");
    assert_eq!(world.seen_by(eve, ada), Some(second::Purse { worth: 205 }));
    world.upgrade(third::game).unwrap();
    assert_eq!(world.seen_by::<third::Purse>(eve, ada), None, "it is no longer public");
    world.join("Bob");
    assert_eq!([ada, bob].map(|who| world.seen_by::<third::Purse>(who, who).unwrap().text), ["205 coins", "307 coins"]);
    assert_contains(world.upgrade(second::game).unwrap_err(), "is stored in version 3, but the new rules have only 2");
}

#[test]
fn a_retired_component_is_kept_and_can_only_return_in_a_compatible_form() {
    let (mut world, ada, _) = world();
    world.upgrade(|app: &mut App| _ = app.plugin(renamed::game).retire("Purse")).unwrap();
    assert_eq!(world.get::<renamed::Purse>(ada).gold, 0);
    assert_contains(
        world.upgrade(|app: &mut App| _ = app.plugin(retyped::game).retire("Wallet")).unwrap_err(),
        "`gold`",
    );
    world.upgrade(|app: &mut App| _ = app.plugin(first::game).retire("Wallet")).unwrap();
    assert_eq!(world.get::<first::Purse>(ada).gold, 5);
}

#[test]
fn resources_and_the_messages_of_timers_are_checked_and_migrated_too() {
    #[derive(Resource, Default)]
    struct Weather {
        rain: bool,
    }
    let mut world = TestWorld::new(|app: &mut App| _ = app.resource::<Weather>().on(|_, _, _: first::Purse| Ok(())));
    let ada = world.join("Ada");
    world.run(ada, move |ctx| ctx.after(5 * SECOND, ada, first::Purse { gold: 1, gems: 1 })).unwrap();
    let refused = world.upgrade(|app: &mut App| _ = app.on(|_, _, _: removed::Purse| Ok(()))).unwrap_err();
    assert_contains(&refused, "resource Weather is stored");
    assert_contains(&refused, "message Purse: `gems` was removed");
    let game = |app: &mut App| {
        app.resource::<Weather>()
            .component::<second::Purse>()
            .on(|ctx, who, purse: second::Purse| ctx.insert(who, purse));
    };
    world.upgrade(game).unwrap();
    world.advance(5 * SECOND);
    assert_eq!(world.get::<second::Purse>(ada).worth, 101);
}

#[test]
fn a_nested_type_is_migrated_only_through_the_stored_type() {
    let mut world = TestWorld::new(in_metres::game);
    let ada = world.join("Ada");
    world.insert(ada, in_metres::Purse { ropes: vec![Metres(3)] });
    world.leave(ada);
    assert_contains(world.upgrade(in_cm::game).unwrap_err(), "`ropes` changed from version 1 to version 2 of Length");
    world.upgrade(converted::game).unwrap();
    world.upgrade(|app: &mut App| _ = app.plugin(converted::game).version(2)).unwrap();
    world.join("Ada");
    assert_eq!(world.get::<converted::Purse>(ada).ropes, [Cm(300)]);
}

#[test]
fn a_set_may_become_a_list_but_not_the_reverse() {
    let mut world = TestWorld::new(sorted::game);
    world.upgrade(|app: &mut App| _ = app.plugin(sorted::game).version(2)).unwrap();
    world.upgrade(listed::game).unwrap();
    assert_contains(world.upgrade(sorted::game).unwrap_err(), "`Full.coins` changed from a list to a set");
}

#[test]
fn a_change_that_the_content_hash_misses_stops_the_start() {
    let rules = |game: fn(&mut App)| App::new("game").plugin(game).build().unwrap();
    assert_eq!(rules(listed::game).content_hash(), rules(sorted::game).content_hash());
    let country = Country::with_behaviour(rules(listed::game).into(), &[], [1, 1], [[0.0; 2], [200.0; 2]], 6);
    let state = country.region(1).view().encode();
    rules(listed::game).resumes(StoredState::new(&state)).unwrap();
    assert_contains(rules(sorted::game).resumes(StoredState::new(&state)).unwrap_err(), "from a list to a set");
}

#[test]
fn a_record_without_detail_accepts_unchanged_types_and_finds_a_nested_migration() {
    fn is_accepted<Old: Message, New: Message>() -> bool {
        let recorded: Shape = serde_json::from_value(json!(Shape::versions_of::<Old>()[0])).unwrap();
        recorded.check_change(&Shape::versions_of::<New>()[0]).is_ok()
    }
    assert!(is_accepted::<sorted::Purse, sorted::Purse>());
    assert!(is_accepted::<in_cm::Purse, in_cm::Purse>());
    assert!(!is_accepted::<in_metres::Purse, in_cm::Purse>());
}

/// Each way in which an `M` can wait without a version, with its name in a refusal.
fn queues<M: Message + Default>() -> [(Setup, &'static str); 5] {
    [
        (|app| _ = app.event::<M>(), "event Purse"),
        (|app| _ = app.character_command("give", |_, _, _: M| Ok(())), "character command give"),
        (|app| _ = app.character_options(|_, _: &M| Ok(()), |_, _, _| Ok(())), "character_options"),
        (|app| _ = app.character_command("count", |_, _, ()| Ok(M::default())), "the reply of count"),
        (|app| _ = app.service_command("audit", audit::<M>), "the reply of audit"),
    ]
}

type Setup = fn(&mut App);

fn audit<M: Default>(_: &mut ServiceCtx<'_>, _: &mut crate::Gold, (): ()) -> Result<M> {
    Ok(M::default())
}

fn with_services(setup: Setup, version: u64, retired: &'static str) -> impl Plugin {
    move |app: &mut App| setup(app.services().version(version).retire(retired))
}

/// The argument of `app.retire` that a refusal suggests.
fn suggestion(refusal: impl ToString) -> &'static str {
    refusal.to_string().leak().split('"').nth(1).unwrap()
}

#[test]
fn a_change_to_waiting_data_needs_a_waiver_that_covers_one_definition() {
    for (at, (old, name)) in queues::<first::Purse>().into_iter().enumerate() {
        let (new, later) = (queues::<removed::Purse>()[at].0, queues::<retyped::Purse>()[at].0);
        let mut world = TestWorld::new(with_services(old, 1, ""));
        let migrated = with_services(queues::<second::Purse>()[at].0, 2, "");
        assert_contains(world.upgrade(migrated).unwrap_err(), "cannot be migrated");
        let refusal = world.upgrade(with_services(new, 2, "")).unwrap_err();
        assert_contains(&refusal, &format!("{name}: `gems` was removed"));
        world.upgrade(with_services(new, 2, suggestion(&refusal))).unwrap();
        assert_contains(world.upgrade(with_services(later, 3, suggestion(&refusal))).unwrap_err(), "`gold` changed");
    }
}

#[test]
fn waiting_data_is_abandoned_only_by_retiring_it() {
    for (old, name) in &queues::<first::Purse>()[..3] {
        let mut world = TestWorld::new(with_services(*old, 1, ""));
        let refusal = world.upgrade(with_services(|_| {}, 2, "")).unwrap_err();
        assert_contains(&refusal, &format!("{name} may be waiting"));
        world.upgrade(with_services(|_| {}, 2, suggestion(refusal))).unwrap();
    }
    // Without services, an event cannot wait for a character.
    TestWorld::new(queues::<first::Purse>()[0].0).upgrade(|_: &mut App| {}).unwrap();
}

#[test]
fn a_waiting_command_is_read_by_field_name_and_gets_defaults_for_added_fields() {
    fn game<C: Component>(app: &mut App) {
        app.services().character_command("give", |_, _, purse: C| Ok(purse));
    }
    let mut world = TestWorld::new(game::<first::Purse>);
    let ada = world.join("Ada");
    world.leave(ada);
    let give = |world: &mut TestWorld, key| world.website_command("give", "Ada", json!({ "gold": 4, "gems": 1 }), key);
    assert_eq!(give(&mut world, "old").unwrap(), None);
    let refusal = world.upgrade(game::<reordered::Purse>).unwrap_err().to_string();
    assert!(refusal.starts_with("the reply of give") && !refusal.contains("character command"), "{refusal}");
    world.upgrade(game::<extended::Purse>).unwrap();
    world.join("Ada");
    world.advance(SECOND);
    assert_eq!(give(&mut world, "old").unwrap(), Some(json!({ "gold": 4, "gems": 1, "debt": 0, "slots": 8 })));
    assert_contains(give(&mut world, "new").unwrap_err().0, "`debt`: missing");
}

#[test]
fn the_result_of_a_query_can_migrate_but_not_become_an_unrelated_type() {
    fn game<M: Message + Default>(app: &mut App) {
        app.retire("Purse").character_query("wealth", |_, _| Ok(M::default()));
    }
    let mut world = TestWorld::new(game::<first::Purse>);
    assert_contains(world.upgrade(game::<crate::Gold>).unwrap_err(), "the result of wealth: `gems` was removed");
    world.upgrade(game::<second::Purse>).unwrap();
}

const SCALARS: [Scalar; 18] = {
    use Scalar::*;
    [Bool, U8, U16, U32, U64, I8, I16, I32, I64, F32, F64, String, Bytes, Entity, Character, Item, Duration, Time]
};

/// A struct `T0` that can contain the struct `T1`, the enum `T2` and the oneof `T3`.
fn random_shape(random: &mut Pcg) -> Shape {
    let mut types = Types::default();
    for (level, kind) in [Kind::Struct, Kind::Struct, Kind::Enum, Kind::Oneof, Kind::Struct].into_iter().enumerate() {
        let first = u32::from(kind != Kind::Enum);
        let mut field = |number: u32| {
            let ty = match (kind, level) {
                (Kind::Enum, _) => Type::Scalar(Scalar::Unit),
                (Kind::Oneof, _) => Type::Named("T4".into()),
                (_, 0) if number <= 3 => contained(Type::Named(format!("T{number}")), random),
                _ => contained(Type::Scalar(SCALARS[random.below(18) as usize]), random),
            };
            Field::new(&format!("f{level}_{number}"), number.into(), ty)
        };
        let fields = (first..first + 5).map(&mut field).collect();
        types.definitions.insert(format!("T{level}"), Definition { doc: String::new(), kind, fields });
    }
    Shape { root: "T0".into(), types }
}

fn contained(ty: Type, random: &mut Pcg) -> Type {
    match random.below(6) {
        0 => Type::Optional(ty.into()),
        1 => Type::List(ty.into()),
        2 => Type::Map(Type::Scalar(Scalar::String).into(), ty.into()),
        _ => ty,
    }
}

fn scalar_in(ty: &mut Type) -> Option<&mut Scalar> {
    match ty {
        Type::Scalar(Scalar::Unit) | Type::Named(_) => None,
        Type::Scalar(scalar) => Some(scalar),
        Type::Optional(ty) | Type::List(ty) | Type::Map(_, ty) => scalar_in(ty),
    }
}

/// Makes one random change. Returns the name of a field if it is incompatible.
fn change(shape: &mut Shape, random: &mut Pcg) -> Option<String> {
    let definition = shape.types.definitions.get_mut(&format!("T{}", random.below(5))).unwrap();
    let (fields, at) = (&mut definition.fields, random.below(4) as usize);
    let name = fields[at].name.clone();
    match random.below(7) {
        0 => {
            fields.push(Field { name: "added".into(), number: 9, ..fields[at].clone() });
            return None;
        }
        1 => drop(fields.remove(at)),
        2 => fields[at].name = "renamed".into(),
        3 => (fields[at].number, fields[at + 1].number) = (fields[at + 1].number, fields[at].number),
        4 if definition.kind == Kind::Struct => {
            let old = fields[at].ty.clone();
            fields[at].ty = match old {
                Type::Optional(ty) | Type::List(ty) | Type::Map(_, ty) => *ty,
                ty => Type::List(ty.into()),
            };
        }
        _ => {
            let (scalar, new) = (scalar_in(&mut fields[at].ty)?, SCALARS[random.below(18) as usize]);
            let names = [std::mem::replace(scalar, new), new].map(|scalar| format!("{scalar:?}"));
            let [old_bits, new_bits] = names.each_ref().map(|name| name.strip_prefix(['U', 'I'])?.parse::<u8>().ok());
            let is_wider = names[0][..1] == names[1][..1] && old_bits.is_some() && old_bits < new_bits;
            return (!is_wider && names[0] != names[1]).then_some(name);
        }
    }
    Some(name)
}

/// Whether `new` has all of `old`.
fn keeps(old: &Json, new: &Json) -> bool {
    match (old, new) {
        (Json::Object(old), Json::Object(_)) => old.iter().all(|(key, value)| keeps(value, &new[key])),
        (Json::Array(old), Json::Array(new)) => old.len() == new.len() && old.iter().zip(new).all(|(a, b)| keeps(a, b)),
        _ => old == new,
    }
}

proptest! {
    #![proptest_config(crate::seeded(2000))]

    #[test]
    fn a_random_change_is_refused_by_name_or_keeps_the_data(seed: u64) {
        let random = &mut Pcg::new(seed, 0);
        let old = random_shape(random);
        let mut new = old.clone();
        match (change(&mut new, random), old.check_change(&new)) {
            (Some(field), Err(refused)) => prop_assert!(refused.to_string().contains(&field), "{field}: {refused}"),
            (None, Ok(())) => {
                let bytes = old.types.sample("T0", random, None);
                let [before, after] = [&old, &new].map(|shape| shape.types.to_json("T0", &bytes).unwrap());
                prop_assert!(keeps(&before, &after), "{before} became {after}");
            }
            (expected, found) => prop_assert!(false, "expected a refusal of {expected:?}, found {found:?}"),
        }
    }
}
