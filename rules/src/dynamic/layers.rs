//! Cells in their stored form. Each method is like the typed one.

use bytes::Bytes;
use glam::IVec2;

use crate::type_info::TypeInfo;
use crate::{Ctx, Result, Rules};

#[doc(hidden)]
impl Rules {
    /// The type of a layer's cells.
    pub fn layer_type(&self, layer: &str) -> Result<&TypeInfo> {
        Ok(&self.app.layers.named(layer)?.spec.ty)
    }
}

#[doc(hidden)]
impl Ctx<'_> {
    pub fn encoded_cell(&mut self, layer: &str, cell: IVec2) -> Result<Bytes> {
        self.read_cell(self.rules.app.layers.named(layer)?, cell)
    }

    /// `stored` must be a value of [the layer's type](Rules::layer_type).
    pub fn set_encoded_cell(&mut self, layer: &str, cell: IVec2, stored: &[u8]) -> Result {
        let layer = self.rules.app.layers.named(layer)?;
        self.write_cell(layer, cell, stored)?;
        self.charge_cell_value(layer.code, cell);
        Ok(())
    }
}
