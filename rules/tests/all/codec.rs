//! The derived codecs agree with prost.

use marchland::prelude::*;
use marchland::schema::Types;
use marchland::{Bytes, Pcg};
use proptest::prelude::*;

#[derive(Message, Debug, PartialEq, Clone, Copy, PartialOrd, Eq, Ord)]
enum Colour {
    Red,
    Green,
    #[field(number = 8)]
    Blue,
}

#[derive(Message, Debug, PartialEq)]
enum State {
    Idle,
    Chasing(Entity),
    Hiding { at: Vec2, until: Time },
}

#[derive(Message, Debug, PartialEq)]
struct Everything {
    flag: bool,
    small: u8,
    count: u32,
    large: u64,
    delta: i16,
    balance: i64,
    ratio: f32,
    precise: f64,
    r#type: String,
    data: Bytes,
    wait: Duration,
    colour: Colour,
    state: State,
    maybe: Option<i32>,
    place: Option<Vec2>,
    numbers: Vec<i32>,
    weights: Vec<f32>,
    colours: Vec<Colour>,
    words: Vec<String>,
    path: Vec<Vec2>,
    #[field(number = 3000)]
    scores: BTreeMap<String, u32>,
    friends: BTreeMap<CharacterId, bool>,
}

/// The same schema for prost.
mod reference {
    use std::collections::BTreeMap;

    #[derive(prost::Message, Clone, PartialEq)]
    pub struct Vec2 {
        #[prost(float, tag = "1")]
        pub x: f32,
        #[prost(float, tag = "2")]
        pub y: f32,
    }

    #[derive(prost::Message, Clone, PartialEq)]
    pub struct Idle {}

    #[derive(prost::Message, Clone, PartialEq)]
    pub struct Chasing {
        #[prost(uint64, tag = "1")]
        pub value: u64,
    }

    #[derive(prost::Message, Clone, PartialEq)]
    pub struct Hiding {
        #[prost(message, tag = "1")]
        pub at: Option<Vec2>,
        #[prost(uint64, tag = "2")]
        pub until: u64,
    }

    #[derive(prost::Oneof, Clone, PartialEq)]
    pub enum Variant {
        #[prost(message, tag = "1")]
        Idle(Idle),
        #[prost(message, tag = "2")]
        Chasing(Chasing),
        #[prost(message, tag = "3")]
        Hiding(Hiding),
    }

    #[derive(prost::Message, Clone, PartialEq)]
    pub struct State {
        #[prost(oneof = "Variant", tags = "1, 2, 3")]
        pub variant: Option<Variant>,
    }

    #[derive(prost::Message, Clone, PartialEq)]
    pub struct Everything {
        #[prost(bool, tag = "1")]
        pub flag: bool,
        #[prost(uint32)]
        pub small: u32,
        #[prost(uint32)]
        pub count: u32,
        #[prost(uint64)]
        pub large: u64,
        #[prost(sint32)]
        pub delta: i32,
        #[prost(sint64)]
        pub balance: i64,
        #[prost(float)]
        pub ratio: f32,
        #[prost(double)]
        pub precise: f64,
        #[prost(string)]
        pub r#type: String,
        #[prost(bytes)]
        pub data: Vec<u8>,
        #[prost(uint64)]
        pub wait: u64,
        #[prost(int32)]
        pub colour: i32,
        #[prost(message)]
        pub state: Option<State>,
        #[prost(sint32, optional)]
        pub maybe: Option<i32>,
        #[prost(message)]
        pub place: Option<Vec2>,
        #[prost(sint32, repeated)]
        pub numbers: Vec<i32>,
        #[prost(float, repeated)]
        pub weights: Vec<f32>,
        #[prost(int32, repeated)]
        pub colours: Vec<i32>,
        #[prost(string, repeated)]
        pub words: Vec<String>,
        #[prost(message, repeated)]
        pub path: Vec<Vec2>,
        #[prost(btree_map = "string, uint32", tag = "3000")]
        pub scores: BTreeMap<String, u32>,
        #[prost(btree_map = "uint64, bool")]
        pub friends: BTreeMap<u64, bool>,
    }
}

fn for_prost(value: &Everything) -> reference::Everything {
    let point = |at: &Vec2| reference::Vec2 { x: at.x, y: at.y };
    let colour = |colour: &Colour| [0, 1, 7][*colour as usize];
    let variant = match &value.state {
        State::Idle => reference::Variant::Idle(reference::Idle {}),
        State::Chasing(entity) => reference::Variant::Chasing(reference::Chasing { value: entity.0 }),
        State::Hiding { at, until } => {
            reference::Variant::Hiding(reference::Hiding { at: Some(point(at)), until: until.unix_ms() })
        }
    };
    reference::Everything {
        flag: value.flag,
        small: value.small.into(),
        count: value.count,
        large: value.large,
        delta: value.delta.into(),
        balance: value.balance,
        ratio: value.ratio,
        precise: value.precise,
        r#type: value.r#type.clone(),
        data: value.data.to_vec(),
        wait: value.wait.as_millis() as u64,
        colour: colour(&value.colour),
        state: Some(reference::State { variant: Some(variant) }),
        maybe: value.maybe,
        place: value.place.as_ref().map(point),
        numbers: value.numbers.clone(),
        weights: value.weights.clone(),
        colours: value.colours.iter().map(colour).collect(),
        words: value.words.clone(),
        path: value.path.iter().map(point).collect(),
        scores: value.scores.clone(),
        friends: value.friends.iter().map(|(id, flag)| (id.0, *flag)).collect(),
    }
}

fn sample(seed: u64) -> Vec<u8> {
    Types::of::<Everything>().sample("Everything", &mut Pcg::new(seed, 0), None)
}

proptest! {
    #![proptest_config(crate::seeded(512))]

    #[test]
    fn both_write_the_same_bytes_and_read_the_same_values(seed: u64, padding in 0..20_000_usize) {
        let (types, bytes) = (Types::of::<Everything>(), sample(seed));
        let mut value = Everything::decode(&bytes).unwrap();
        prop_assert_eq!(&for_prost(&value), &<reference::Everything as prost::Message>::decode(&bytes[..]).unwrap());
        // Lengths of one, two and three bytes.
        value.scores.insert("x".repeat(padding), 1);
        let bytes = value.encode();
        prop_assert_eq!(&bytes, &prost::Message::encode_to_vec(&for_prost(&value)));
        let through_json = types.encode_json("Everything", &types.to_json("Everything", &bytes).unwrap()).unwrap();
        prop_assert_eq!(Everything::decode(&through_json).unwrap(), value);
    }

    #[test]
    fn damaged_input_is_refused_or_read_as_prost_reads_it(seed: u64, damage: Vec<(prop::sample::Index, u8)>) {
        let mut bytes = sample(seed);
        for (at, byte) in damage.into_iter().take(2) {
            *at.get_mut(&mut bytes) = byte;
        }
        let _ = Types::of::<Everything>().to_json("Everything", &bytes);
        if let Ok(value) = Everything::decode(&bytes) {
            // Through the derived codec again, which fills in absent messages.
            let theirs = <reference::Everything as prost::Message>::decode(&bytes[..]).unwrap();
            let theirs = Everything::decode(&prost::Message::encode_to_vec(&theirs)).unwrap();
            prop_assert_eq!(format!("{theirs:?}").replace("-0.0", "0.0"), format!("{value:?}").replace("-0.0", "0.0"));
        }
    }
}

#[test]
fn floats_keep_the_sign_of_zero_and_all_nans_are_alike() {
    assert!(Vec2::decode(&Vec2::new(-0.0, 0.0).encode()).unwrap().x.is_sign_negative());
    assert_eq!(Vec2::splat(f32::NAN).encode(), Vec2::splat(f32::from_bits(0xffc0_0123)).encode());
}
