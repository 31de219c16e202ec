//! What the inspector makes of stored bytes.

use std::cmp::Reverse;

use marchland::engine::{Game, Inspector};
use marchland::prelude::*;
use marchland::{RowKey, json};
use serde_json::Value;

#[derive(Message, Default)]
struct Board {
    posted: u32,
}

#[derive(Message)]
struct Post {
    text: String,
}

#[derive(Component)]
struct Pet {
    name: String,
}

#[derive(Resource, Default)]
struct Weather {
    rain: u32,
}

fn first(app: &mut App) {
    app.services();
}

fn second(app: &mut App) {
    let post = |_: &mut ServiceCtx<'_>, _: &mut Board, _: Post| -> Result { Ok(()) };
    app.serve(post).rows::<Post>().component::<Pet>().resource::<Weather>();
}

fn shown_key(at: impl RowKey) -> Value {
    let mut world = TestWorld::new(second);
    world.put_row("Board", "town", at, &Post { text: String::new() });
    world.inspect_key("Board", "town").unwrap()["items"][0]["rows"][0]["key"].take()
}

#[test]
fn a_row_has_the_parts_of_its_key() {
    struct Own;
    impl RowKey for Own {
        fn write(&self, out: &mut Vec<u8>) {
            out.extend([1, 2, 3]);
        }
    }
    assert_eq!(shown_key(()), json!([]));
    assert_eq!(shown_key((0_u64, 256_u32, 0x1234_5678_9abc_def1_u64)), json!([0, 256, 0x1234_5678_9abc_def1_u64]));
    assert_eq!(shown_key((-3_i64, 0_i64, 65_i64)), json!([-3, 0, 65]));
    assert_eq!(shown_key(("7 bytes", "", "Bär\n")), json!(["7 bytes", "", "Bär\n"]));
    assert_eq!(shown_key((CharacterId(7), "~tildes")), json!([7, "~tildes"]));
    assert_eq!(shown_key((Reverse(90_u64), Reverse("Ada"))), json!([{ "reverse": 90 }, { "reverse": "Ada" }]));
    assert_eq!(shown_key(Own), json!([{ "hex": "010203" }]));
}

#[test]
fn the_values_of_removed_types_keep_their_names_and_fields() {
    let mut world = TestWorld::new(first);
    world.publish(second).unwrap();
    world.put_state("town", &Board { posted: 1 });
    world.put_row("Board", "town", 1_u64, &Post { text: "Hello".into() });
    world.go_back(first).unwrap();
    for _ in 0..2 {
        let page = world.inspect_key("Board", "town").unwrap();
        assert_eq!([&page["items"][0]["state"], &page["shape"]], [&json!({ "posted": 1 }), &json!({ "posted": 0 })]);
        assert_eq!(page["items"][0]["rows"], json!([{ "type": "Post", "key": [1], "fields": { "text": "Hello" } }]));
        assert_eq!(page["groups"], 4);

        let rules = world.rules().clone();
        let Inspector { components, resources, describe } = Inspector::of(&*rules);
        assert_eq!([&components[&Pet::CODE], &resources[&Weather::CODE]], ["Pet", "Weather"]);
        let pet = Pet { name: "Rex".into() }.encode();
        for shown in [describe.component(Pet::CODE, &pet), rules.component_json(Pet::CODE, &pet)] {
            assert_eq!(shown.unwrap(), r#"{"name":"Rex"}"#);
        }
        assert_eq!(describe.resource(Weather::CODE, Some(&Weather { rain: 2 }.encode())).unwrap(), r#"{"rain":2}"#);
        assert_eq!(describe.resource(Weather::CODE, None), None);
        world.publish(|app: &mut App| _ = app.plugin(first).max_speed(7.0)).unwrap();
    }
}
