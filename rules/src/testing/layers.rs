//! The cells of a [`TestWorld`]. All methods but `cell_seen_by` concern the main map; elsewhere, use
//! [`TestWorld::run`].

use bytes::Bytes;
use glam::IVec2;
use marchland_region_core::{Refusal, Region, World};

use super::{Refused, TestWorld};
use crate::schema::calls::split_shape;
use crate::stored::{decode, encode};
use crate::{Entity, Error, Message};

impl From<Error> for Refused {
    fn from(error: Error) -> Self {
        Refusal::from(error).into()
    }
}

impl TestWorld {
    /// A cell's value. Land that is not explored is generated first, which takes a tick.
    #[track_caller]
    pub fn cell<V: Message>(&mut self, layer: &str, cell: IVec2) -> V {
        self.assert_layer::<V>(layer);
        decode(&self.encoded_cell(layer, cell).expect("cannot read the cell")).expect("a valid cell")
    }

    /// Sets a cell, and waits until the neighbouring regions know it.
    #[track_caller]
    pub fn set_cell<V: Message>(&mut self, layer: &str, cell: IVec2, value: V) {
        self.assert_layer::<V>(layer);
        self.set_encoded_cell(layer, cell, encode(&value).into()).expect("cannot set the cell");
    }

    /// A cell as a player's client would get it, without the server-only fields. `None` if the player's region does not
    /// know it.
    #[must_use]
    #[track_caller]
    pub fn cell_seen_by<V: Message>(&self, player: Entity, layer: &str, cell: IVec2) -> Option<V> {
        self.assert_layer::<V>(layer);
        let shown = self.encoded_cell_seen_by(player, layer, cell).expect("the layer exists")?;
        Some(V::decode(&shown).expect("a valid cell"))
    }

    /// The entity that occupies a cell. It takes a tick.
    pub fn occupant(&mut self, cell: IVec2) -> Result<Option<Entity>, Refused> {
        let region = self.holder_of(cell).region().0;
        self.run_in(region, move |ctx| ctx.occupant(cell))
    }

    #[track_caller]
    fn assert_layer<V: Message>(&self, layer: &str) {
        if let Err(error) = self.rules.app.layers.of_type::<V>(layer) {
            panic!("{error}");
        }
    }

    fn find_holder(&self, cell: IVec2) -> Option<&World> {
        let holds = |world: &&World| world.grid().is_none_or(|grid| world.holds(grid.plot_of(cell.into())));
        self.each_region().map(Region::world).filter(|world| !world.is_pooled()).find(holds)
    }

    /// It waits for land that is on its way. For a cell outside the world, it is region 1.
    fn holder_of(&mut self, cell: IVec2) -> &World {
        if self.find_holder(cell).is_none() {
            self.settle();
        }
        self.find_holder(cell).unwrap_or_else(|| self.country.region(1).world())
    }
}

/// For scripts. Each is like the typed method.
#[doc(hidden)]
impl TestWorld {
    pub fn encoded_cell(&mut self, layer: &str, cell: IVec2) -> Result<Bytes, Refused> {
        let info = self.rules.app.layers.named(layer)?;
        let (code, layer) = (info.code, info.spec.name);
        let holder = self.holder_of(cell);
        if let Ok(value) = holder.stored_cell(code, cell.into()) {
            return Ok(value.stored.clone());
        }
        let region = holder.region().0;
        self.run_in(region, move |ctx| ctx.encoded_cell(layer, cell))
    }

    pub fn set_encoded_cell(&mut self, layer: &str, cell: IVec2, stored: Bytes) -> Result<(), Refused> {
        let layer = self.rules.app.layers.named(layer)?.spec.name;
        let region = self.holder_of(cell).region().0;
        self.run_in(region, move |ctx| ctx.set_encoded_cell(layer, cell, &stored))?;
        self.settle();
        Ok(())
    }

    /// As plain protobuf.
    #[track_caller]
    pub fn encoded_cell_seen_by(&self, player: Entity, layer: &str, cell: IVec2) -> Result<Option<Bytes>, Refused> {
        let code = self.rules.app.layers.named(layer)?.code;
        let value = self.world_of(player).stored_cell(code, cell.into()).ok();
        Ok(value.map(|value| value.shown.slice_ref(split_shape(&value.shown).1)))
    }
}
