//! The last resources of closed instances. Games count minted goods in resources, so invariants need them.

use bytes::Bytes;
use marchland_region_core::World;

use crate::data::Stored;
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
        for &code in self.rules.app.resources.keys() {
            let is_wanted = Archive::of(&self.raw).is_none_or(|it| !it.incomplete.contains(&code));
            let Some(body) = is_wanted.then(|| self.raw.encoded_resource(code)).flatten() else { continue };
            let Stored(archive) = self.raw.resource_mut(|| Stored(Archive::default())).expect("it is registered");
            archive.values.push(Value { code, body });
            if archive.values.iter().map(|it| it.body.len() + VALUE_OVERHEAD_BYTES).sum::<usize>() > ARCHIVE_MAX_BYTES {
                archive.values.retain(|value| value.code != code);
                archive.incomplete.push(code);
            }
        }
    }
}
