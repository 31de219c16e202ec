//! The last resources of closed instances. Games count minted goods in resources, so invariants need them.
//!
//! No erasure reaches this archive, so a personal instance leaves no text in it, except for the ids of assets.

use bytes::Bytes;
use marchland_region_core::World;
use serde_json::Value as Json;

use crate::data::Stored;
use crate::goods::Assets;
use crate::schema::{Scalar, Type, Types};
use crate::type_info::TypeInfo;
use crate::{Ctx, Message};

/// For each region. That is thousands of counters, far more than a test or a drill produces.
const ARCHIVE_MAX_BYTES: usize = 64 * 1024;
/// What a value costs besides its body.
const VALUE_OVERHEAD_BYTES: usize = 12;

#[derive(Message, Default)]
#[message(name = "MarchlandArchive")]
pub(crate) struct Archive {
    pub(crate) values: Vec<Value>,
    /// The codes of the resources whose values no longer fit. They are not archived any more.
    pub(crate) incomplete: Vec<u32>,
}

#[derive(Message)]
pub(crate) struct Value {
    pub(crate) code: u32,
    pub(crate) body: Bytes,
}

impl Archive {
    pub(crate) fn of(world: &World) -> Option<&Self> {
        world.resource::<Stored<Self>>().map(|archive| &archive.0)
    }
}

impl Ctx<'_> {
    pub(super) fn archive_resources(&mut self) {
        let is_personal = self.hosted().is_some_and(|hosted| hosted.is_personal);
        for (&code, resource) in &self.rules.app.resources {
            let is_wanted = Archive::of(&self.raw).is_none_or(|it| !it.incomplete.contains(&code));
            let mut body = is_wanted.then(|| self.raw.encoded_resource(code)).flatten();
            if is_personal {
                body = body.and_then(|body| without_text(&resource.ty, &body, &self.rules.app.goods.assets));
            }
            let Some(body) = body else { continue };
            let Stored(archive) = self.raw.resource_mut(|| Stored(Archive::default())).expect("it is registered");
            archive.values.push(Value { code, body });
            if archive.values.iter().map(|it| it.body.len() + VALUE_OVERHEAD_BYTES).sum::<usize>() > ARCHIVE_MAX_BYTES {
                archive.values.retain(|value| value.code != code);
                archive.incomplete.push(code);
            }
        }
    }
}

fn without_text(ty: &TypeInfo, stored: &[u8], assets: &Assets) -> Option<Bytes> {
    let (types, mut json) = (ty.types(), ty.to_json(stored).ok()?);
    clear_text(&types, &Type::Named(ty.name.to_owned()), &mut json, assets);
    Some(ty.to_stored(&types.encode_json(ty.name, &json).ok()?).into())
}

fn clear_text(types: &Types, ty: &Type, json: &mut Json, assets: &Assets) {
    match (ty, json) {
        (Type::Scalar(Scalar::String | Scalar::Bytes), Json::String(text)) if assets.get(text).is_err() => text.clear(),
        (Type::Optional(ty), json) => clear_text(types, ty, json, assets),
        (Type::List(ty), Json::Array(items)) => items.iter_mut().for_each(|item| clear_text(types, ty, item, assets)),
        (Type::Map(key, ty), Json::Object(entries)) => {
            if **key == Type::Scalar(Scalar::String) {
                entries.retain(|key, _| assets.get(key).is_ok());
            }
            entries.values_mut().for_each(|value| clear_text(types, ty, value, assets));
        }
        (Type::Named(name), Json::Object(object)) => {
            for field in types.definitions.get(name).into_iter().flat_map(|definition| &definition.fields) {
                if let Some(value) = object.get_mut(&field.name) {
                    clear_text(types, &field.ty, value, assets);
                }
            }
        }
        (Type::Scalar(_) | Type::List(_) | Type::Map(..) | Type::Named(_), _) => {}
    }
}
