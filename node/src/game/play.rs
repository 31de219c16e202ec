//! What the page `/play` is told of a game, as JSON: its ground, its [`Guide`] and its schema.

use marchland_region_core::level::Level;
use marchland_region_core::{Field, Form, Ground, Guide, TileGround};
use serde::Serialize;
use serde_json::{Value, json};

use crate::config::GridConfig;

/// Ground that is drawn as grass: a square with sides of so many metres.
pub fn open_json(side_m: f32, grid: GridConfig) -> String {
    json!({ "open": true, "side_m": side_m, "columns": grid.columns, "rows": grid.rows }).to_string()
}

/// A 3D level, whose file is at `/play/level/ID`. Older clients take it for open ground.
pub(crate) fn level_json(side_m: f32, level: &Level) -> String {
    json!({ "open": true, "side_m": side_m, "level_id": level.id(), "bounds": level.bounds() }).to_string()
}

/// Ground of tiles; `kinds` says what each is, as an index into `kind_names`. `grid`: so many copies of it lie side by
/// side. Where two copies meet, their outermost tiles are not solid.
///
/// # Errors
/// None that can happen: numbers and texts can always be written.
pub fn map_json(
    ground: &TileGround,
    kinds: &[u8],
    kind_names: &[String],
    grid: GridConfig,
) -> serde_json::Result<String> {
    let GridConfig { columns, rows } = grid;
    let [width, height] = ground.size();
    let [first_column, first_row] = ground.first();
    let tiles = (0..height as i32).flat_map(|z| (0..width as i32).map(move |x| (first_column + x, first_row + z)));
    let solid = tiles.map(|(x, z)| u8::from(ground.is_solid(x, z))).collect();
    serde_json::to_string(&MapJson {
        width,
        height,
        tile_m: ground.tile_m(),
        solid,
        kinds,
        kind_names,
        columns,
        rows,
        first_column,
        first_row,
    })
}

/// Written as it stands: as a JSON value, each tile of a large map would take 32 bytes.
#[derive(Serialize)]
struct MapJson<'a> {
    width: u32,
    height: u32,
    tile_m: f32,
    solid: Vec<u8>,
    kinds: &'a [u8],
    kind_names: &'a [String],
    columns: u32,
    rows: u32,
    first_column: i32,
    first_row: i32,
}

/// `null` when the page knows the game by itself.
pub fn guide_json(guide: Option<&Guide>) -> String {
    game_json(guide, None)
}

/// [`guide_json`], with the game's schema in the field `schema` if it has one.
pub fn game_json(guide: Option<&Guide>, schema: Option<&str>) -> String {
    let Some(mut schema) = schema.and_then(|schema| serde_json::from_str::<Value>(schema).ok()) else {
        return guide.map_or(Value::Null, guide_value).to_string();
    };
    if let Some(components) = schema.get_mut("components").and_then(Value::as_array_mut) {
        components.retain(|component| component["seen_by"] != "server");
    }
    let mut game = guide_value(guide.unwrap_or(&Guide::default()));
    game["schema"] = schema;
    game.to_string()
}

fn guide_value(guide: &Guide) -> Value {
    let kinds = guide.kinds.iter();
    let kinds = kinds
        .map(|kind| json!({ "code": kind.code, "name": kind.name, "colour": kind.colour, "look": fields(kind.look) }));
    let actions = guide.actions.iter().map(|action| {
        let (takes, answers) = (fields(action.takes), fields(action.answers));
        json!({ "code": action.code, "name": action.name, "takes": takes, "answers": answers })
    });
    let events = guide
        .events
        .iter()
        .map(|event| json!({ "kind": event.kind, "name": event.name, "tells": fields(event.tells) }));
    let own = guide.own.map(|own| json!({ "action": own.action, "event": own.event, "tells": fields(own.tells) }));
    json!({
        "kinds": kinds.collect::<Vec<_>>(),
        "actions": actions.collect::<Vec<_>>(),
        "events": events.collect::<Vec<_>>(),
        "own": own,
    })
}

fn fields(fields: &[Field]) -> Vec<Value> {
    let one = |field: &Field| match field.form {
        Form::Number => json!({ "name": field.name, "form": "number" }),
        Form::Bar(full) => json!({ "name": field.name, "form": "bar", "full": full }),
        Form::Text => json!({ "name": field.name, "form": "text" }),
    };
    fields.iter().map(one).collect()
}

#[cfg(test)]
mod tests {
    use marchland_region_core::ActionGuide;

    use super::*;

    #[test]
    fn a_schema_is_added_to_the_guide() {
        let parsed = |guide, schema| serde_json::from_str::<Value>(&game_json(guide, schema)).unwrap();
        let draw = ActionGuide { code: 1, name: "draw", takes: &[], answers: &[] };
        let guide = Guide { actions: vec![draw], ..Guide::default() };
        let schema = Some(r#"{"format": 1}"#);
        assert_eq!(parsed(None, None), Value::Null);
        assert_eq!(parsed(None, schema)["actions"], json!([]));
        let mut both = parsed(Some(&guide), schema);
        assert_eq!(both.as_object_mut().unwrap().remove("schema"), Some(json!({ "format": 1 })));
        assert_eq!(both, parsed(Some(&guide), None));
    }
}
