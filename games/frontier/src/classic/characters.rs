//! What the selection screen needs: the one option of a new character, and a summary.

use marchland_region_core::{Context, EntityId, Record};
use prost::Message;
use serde_json::{Value, json};

use crate::classic::{CHARACTER_LOOKS, Frontier, Look};

/// The look in `{"look": 3}`, or `None` if the player has left the choice to the game.
pub(crate) fn chosen_look(options: &str) -> Result<Option<u32>, String> {
    if options.is_empty() {
        return Ok(None);
    }
    let options: Value = serde_json::from_str(options).unwrap_or_default();
    match options["look"].as_u64().filter(|look| *look < CHARACTER_LOOKS && options == json!({ "look": look })) {
        Some(look) => Ok(Some(look as u32)),
        None => Err(format!("the only option is \"look\", a number from 0 to {}", CHARACTER_LOOKS - 1)),
    }
}

pub(crate) fn apply(ctx: &mut Context<'_, Frontier>, who: EntityId, options: &str) {
    if let Ok(Some(variant)) = chosen_look(options) {
        ctx.set_look(who, Look { variant, ..Look::default() }.encode_to_vec());
    }
}

pub(crate) fn summary(character: &Record) -> String {
    let look = Look::decode(character.identity.look.clone()).unwrap_or_default().variant;
    let [x, _, z] = character.body.position.map(|metres| metres.round() as i32);
    json!({ "look": look, "items": character.inventory.items.len(), "place": format!("{x} east, {z} south") })
        .to_string()
}
