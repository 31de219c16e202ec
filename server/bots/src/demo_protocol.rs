//! The part of the demo game's protocol that bots use to gather ore.
//!
//! It is repeated here so that `up --bots` works in servers that are built without the demo game.

/// Action: take ore from the nearest vein.
pub(super) const GATHER: u32 = 1;
/// Action: list the character's items.
pub(super) const INVENTORY: u32 = 5;
/// Entity kind of a vein.
pub(super) const ORE: u32 = 2;
/// Kinds of items that are ores. The others grow in the village, and are left to human players.
const ORES: u32 = 4;

/// What a vein looks like.
#[derive(prost::Message)]
struct Look {
    #[prost(uint32, tag = "1")]
    variant: u32,
    #[prost(uint32, tag = "2")]
    left: u32,
}

/// Whether a vein with this look is ore, and not empty.
pub(super) fn has_ore(look: &[u8]) -> bool {
    <Look as prost::Message>::decode(look).is_ok_and(|look| look.variant < ORES && look.left > 0)
}

/// The reply to [`GATHER`].
#[derive(prost::Message)]
pub(super) struct Gathered {
    #[prost(uint64, tag = "1")]
    pub(super) item: u64,
}

/// The reply to [`INVENTORY`].
#[derive(prost::Message)]
pub(super) struct Items {
    #[prost(message, repeated, tag = "1")]
    pub(super) items: Vec<Item>,
}

#[derive(prost::Message)]
pub(super) struct Item {
    #[prost(uint64, tag = "1")]
    pub(super) id: u64,
}

#[cfg(all(test, feature = "demo"))]
mod tests {
    use frontier::{action, kind};
    use prost::Message;

    use super::*;

    #[test]
    fn matches_the_demo_game() {
        assert_eq!([GATHER, INVENTORY, ORE], [action::GATHER, action::INVENTORY, kind::ORE]);
        let look = |variant, left| frontier::Look { variant, left, form: 0 }.encode_to_vec();
        assert_eq!([look(3, 1), look(3, 0), look(4, 1)].map(|look| has_ore(&look)), [true, false, false]);
        let gathered = frontier::Gathered { item: 7, kind: 3 }.encode_to_vec();
        assert_eq!(Gathered::decode(&gathered[..]).unwrap().item, 7);
        let items = frontier::Items { items: vec![frontier::Item { id: 9, kind: 3 }] }.encode_to_vec();
        assert_eq!(Items::decode(&items[..]).unwrap().items.iter().map(|item| item.id).collect::<Vec<_>>(), [9]);
    }
}
