//! Adds a character's own instances, such as its house, to its export.
//!
//! The registry has the content of a parked instance. For any other it leaves `content` null, and the caller of the
//! export asks the instance's region.

use marchland_region_core::{Game, Packed, World};
use serde_json::{Map, Value as Json, json};

use super::host::Hosted;
use super::parking::Luggage;
use super::queries::personal;
use super::registry::Registry;
use super::{InstanceInfo, InstanceState};
use crate::data::Stored;
use crate::stored::{encode, to_json};
use crate::{Bytes, CharacterId, Error, Result, Rules, ServiceCtx};

pub(super) fn export(cx: &mut ServiceCtx<'_>, id: CharacterId) -> Result<Option<Json>> {
    let mut instances = Vec::new();
    for (_, info) in cx.with_state(|cx, registry: &mut Registry| personal(cx, registry, id))? {
        let mut instance = to_json::<InstanceInfo>(&encode(&info))?;
        instance["content"] = match cx.row::<Luggage>(info.serial)? {
            Some(luggage) => {
                let packed = Packed::take(&luggage.packed).map_err(|error| Error::Malformed(error.to_string()))?;
                cx.rules.content_json(&packed)?
            }
            None if info.state == InstanceState::Waiting => cx.rules.content_json(&Packed::default())?,
            None => Json::Null,
        };
        instances.push(instance);
    }
    Ok((!instances.is_empty()).then(|| json!({ "instances": instances })))
}

impl Rules {
    /// See [`Game::instance_json`].
    pub(crate) fn export_hosted(&self, world: &World) -> Option<Json> {
        let info = to_json::<InstanceInfo>(&encode(&world.resource::<Stored<Hosted>>()?.0.info)).ok()?;
        match self.content_json(&world.pack_instance()) {
            Ok(content) => Some(json!({ "serial": info["serial"], "content": content })),
            Err(error) => {
                self.log.fault("an instance's export", &error, crate::Time::from_unix_ms(world.now_ms()));
                None
            }
        }
    }

    fn content_json(&self, packed: &Packed) -> Result<Json> {
        let mut entities = Vec::new();
        for record in &packed.entities {
            let (position, components) = (record.body.position, self.values_json(&record.components)?);
            entities.push(json!({ "position": position, "components": components, "goods": self.goods_of(record) }));
        }
        Ok(json!({ "entities": entities, "resources": self.values_json(&packed.resources)? }))
    }

    /// Leaves out the framework's own.
    fn values_json(&self, values: &[(u32, Bytes)]) -> Result<Map<String, Json>> {
        let mut json = Map::new();
        for (code, stored) in values {
            let is_known = self.app.components.contains_key(code) || self.app.resources.contains_key(code);
            if is_known || self.inherited.keeps_type(*code) {
                json.insert(self.exported_name(*code), self.exported_value(*code, stored)?);
            }
        }
        Ok(json)
    }
}
