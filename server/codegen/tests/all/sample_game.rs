//! A game with every kind of field, and with names that GDScript or TypeScript have taken.

#![expect(non_camel_case_types, non_snake_case, reason = "only the names and the codecs matter")]

use marchland::Bytes;
use marchland::engine::Game;
use marchland::prelude::*;

#[derive(Message)]
pub struct Scalars {
    yes: bool,
    tiny: u8,
    short: u16,
    medium: u32,
    long: u64,
    signed_tiny: i8,
    signed_short: i16,
    signed_medium: i32,
    signed_long: i64,
    single: f32,
    double: f64,
    text: String,
    data: Bytes,
    who: Entity,
    character: CharacterId,
    item: ItemId,
    lasts: Duration,
    at: Time,
    place: Vec2,
    colour: Colour,
    #[field(number = 5000)]
    lucky: u32,
}

#[derive(Message)]
pub enum Colour {
    Red,
    DarkGreen,
    #[field(number = 300)]
    Blue,
}

#[derive(Component)]
#[component(seen_by = everyone)]
pub enum State {
    Idle,
    Walking(Vec2),
    #[field(number = 40)]
    Fighting {
        target: Entity,
        hits: Vec<i32>,
    },
}

#[derive(Message)]
pub struct Containers {
    scalars: Scalars,
    state: State,
    maybe_number: Option<u32>,
    maybe_yes: Option<bool>,
    maybe_text: Option<String>,
    maybe_colour: Option<Colour>,
    maybe_place: Option<Vec2>,
    maybe_state: Option<State>,
    numbers: Vec<i64>,
    singles: Vec<f32>,
    doubles: Vec<f64>,
    answers: Vec<bool>,
    texts: Vec<String>,
    blobs: Vec<Bytes>,
    colours: Vec<Colour>,
    places: Vec<Vec2>,
    states: Vec<State>,
    friends: BTreeSet<CharacterId>,
    by_text: BTreeMap<String, u64>,
    by_number: BTreeMap<i32, State>,
    by_id: BTreeMap<Entity, Vec2>,
    by_answer: BTreeMap<bool, Colour>,
}

#[derive(Component)]
#[component(seen_by = owner)]
pub struct Purse {
    gold: u32,
}

/// Ends a comment */ and has "quotes", a backslash \ and an escape: \u{1b}.
#[derive(Component)]
#[component(seen_by = everyone)]
pub struct Node {
    r#type: u32,
    class: String,
    signal: bool,
    new: u32,
    own: u32,
    client: u32,
    message: String,
    code: u32,
    reader: u32,
    encode: u32,
    constructor: String,
    __proto__: Promise,
    toString: u32,
    _1: u32,
    purse_changed: Map,
}

#[derive(Component)]
#[component(seen_by = owner)]
pub struct Script {
    has_range: u32,
    range: Option<u32>,
    has_size: bool,
    size: Option<u32>,
    pair: BTreeMap<u8, Which>,
}

#[derive(Component)]
#[component(seen_by = everyone)]
pub struct Character;

#[derive(Message)]
pub struct Promise(Uint8Array, string);
#[derive(Message)]
pub struct Uint8Array(Bytes);
#[derive(Message)]
pub struct Map(BTreeMap<u32, u32>);
#[derive(Message)]
pub struct string;
#[derive(Message)]
pub struct Event(Components, SampleGame);
#[derive(Message)]
pub struct Components;
#[derive(Message)]
pub struct SampleGame;

#[derive(Message)]
pub enum Which {
    Pi,
    Null,
}

#[derive(Message)]
pub enum Error {
    Which,
    Chosen(u32),
    Match,
}

#[derive(Component)]
#[component(seen_by = owner)]
pub struct TemporaryInvulnerabilityShield {
    remaining_absorbed_damage_by_school: BTreeMap<String, u32>,
    most_recent_attackers_in_order: Vec<Entity>,
    colour_of_the_glow_around_the_body: Colour,
}

#[derive(Component)]
pub struct Secret(u32);

#[derive(Message, Default)]
pub struct Soil {
    wetness: Wetness,
    ore: u32,
}

#[derive(Message, Default)]
pub enum Wetness {
    #[default]
    Dry,
    Damp,
}

#[derive(Message, Default)]
pub enum Lamp {
    #[default]
    Out,
    Lit(Colour),
}

fn echo<M: Message>(_: &mut Ctx, _: Entity, message: M) -> Result<M> {
    Ok(message)
}

pub fn schema() -> String {
    let mut app = App::new("sample");
    app.component::<Purse>().component::<State>().component::<Node>().component::<Script>();
    app.component::<Character>().component::<TemporaryInvulnerabilityShield>().component::<Secret>();
    app.event::<Event>().event::<Purse>().event::<Error>();
    app.route("echo.containers", echo::<Containers>).route("echo.deep.scalars", echo::<Scalars>);
    app.route("echo_deep.node", echo::<Node>).route("echo.constructor", echo::<Script>);
    app.route("walk.fast", echo::<State>).route("then", echo::<()>).route("constructor", echo::<Error>);
    app.route("new", echo::<Purse>).route("reload", echo::<Purse>).route("print", echo::<Purse>);
    app.route("shields.temporary.cast_on_myself", echo::<TemporaryInvulnerabilityShield>);
    app.notify("purse", |_: &mut Ctx, _: Entity, _: Purse| Ok(()));
    app.layer::<Soil>("ground").server_only("ore");
    app.layer::<Lamp>("street_lamps_along_the_main_roads");
    app.build().unwrap().schema().unwrap()
}
