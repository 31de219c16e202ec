//! Turns the stored value of a cell into what the engine needs: its current form, what clients see, and what it blocks.

use std::collections::BTreeSet;
use std::sync::Arc;

use marchland_region_core::{BLOCKS_ALL, BLOCKS_SIGHT, BLOCKS_WALKER, CellValue, Registry};

use super::catalogue::{Blocked, LayerInfo, LayerSpec, Layers, TestCell};
use super::chunk::check_size;
use crate::effort::STEPS_PER_CELL_LOAD;
use crate::log::{take_load_failure, with_details};
use crate::protobuf::{DecodeError, EMPTY_MARK, Input, Source};
use crate::schema::Types;
use crate::table::Tables;
use crate::type_info::TypeInfo;
use crate::{Error, Rules, SetupError, code_of};

impl LayerSpec {
    /// Its type and the parts of that, as clients see them.
    pub(crate) fn shown_types(&self) -> Types {
        let mut types = self.ty.types();
        types.remove_fields(self.ty.name, &self.server_only);
        types.keep_parts_of([self.ty.name]);
        types
    }
}

impl Layers {
    /// The bits of a cell's mask. Nothing stores them, so they may change with a patch.
    fn mask(&self, blocked: Blocked) -> u16 {
        match blocked {
            Blocked::Everything => BLOCKS_ALL,
            Blocked::Sight => BLOCKS_SIGHT,
            Blocked::Mover(name) => match self.movers().iter().position(|other| *other == name) {
                Some(index) => BLOCKS_WALKER << (index + 1),
                None => BLOCKS_WALKER,
            },
        }
    }
}

/// Loads the values of one layer.
pub(crate) struct Loader {
    layer: &'static str,
    ty: TypeInfo,
    /// Listing these, instead of the others, also hides the fields that rules keep after `publish --back`.
    shown_fields: BTreeSet<u32>,
    /// See [`Mark::prefix`](crate::schema::sent::Mark::prefix).
    prefix: Vec<u8>,
    tests: Vec<(u16, TestCell)>,
    tables: Arc<Tables>,
}

impl Loader {
    fn new(rules: &Rules, LayerInfo { spec, code, .. }: &LayerInfo) -> Self {
        let layers = &rules.app.layers;
        Self {
            layer: spec.name,
            ty: spec.ty.clone(),
            shown_fields: spec.shown_types().definitions[spec.ty.name].fields.iter().map(|it| it.tag()).collect(),
            prefix: rules.inherited.marks.of(*code).1.to_vec(),
            tests: spec.blocks.iter().map(|(blocked, test)| (layers.mask(*blocked), test.clone())).collect(),
            tables: rules.app.tables.clone(),
        }
    }

    pub(crate) fn load(&self, stored: &[u8]) -> Result<CellValue, String> {
        let plain =
            self.ty.to_plain(stored).map_err(|error| take_load_failure().unwrap_or_else(|| error.to_string()))?;
        let stored = self.ty.to_stored(&plain);
        check_size(self.layer, &stored).map_err(|error| error.to_string())?;
        let mut blocks = 0;
        let mut steps = STEPS_PER_CELL_LOAD;
        for (mask, test) in &self.tests {
            let (passes, test_steps) = test(&stored, &self.tables)
                .map_err(|error| format!("a test of what it blocks failed: {}", with_details(&error)))?;
            steps += STEPS_PER_CELL_LOAD + test_steps;
            if passes {
                blocks |= mask;
            }
        }
        let shown = self.shown(&plain).map_err(|error| Error::Unreadable { name: self.ty.name, error }.to_string())?;
        Ok(CellValue { stored: stored.into(), shown: shown.into(), blocks, steps })
    }

    fn shown(&self, plain: &[u8]) -> Result<Vec<u8>, DecodeError> {
        let mut shown = self.prefix.clone();
        let mut input = Input::new(plain, Source::Other);
        while let start @ [_, ..] = input.rest() {
            let key = input.key()?;
            input.pass_over(key)?;
            let field = key.number.checked_sub(EMPTY_MARK).unwrap_or(key.number);
            if self.shown_fields.contains(&field) {
                shown.extend(&start[..start.len() - input.rest().len()]);
            }
        }
        Ok(shown)
    }
}

impl Rules {
    pub(crate) fn cell_loader(&self, layer: &LayerInfo) -> Loader {
        Loader::new(self, layer)
    }

    pub(crate) fn register_layers(&self, registry: &mut Registry) {
        let layers = &self.app.layers;
        for layer in layers.iter() {
            let loader = self.cell_loader(layer);
            registry.add_layer(marchland_region_core::Layer {
                code: layer.code,
                name: layer.spec.name,
                initial: layer.spec.initial.clone(),
                load: Arc::new(move |stored: &[u8]| loader.load(stored)),
                generate: self.generator(layer),
            });
        }
        for name in layers.movers() {
            registry.add_mover(code_of(name), layers.mask(Blocked::Mover(name)));
        }
    }

    /// Loads the values that are known at startup: the default of each layer, and those of its tiles.
    pub(crate) fn check_first_cells(&self) -> Vec<SetupError> {
        let mut errors = Vec::new();
        for layer in self.app.layers.iter() {
            let loader = self.cell_loader(layer);
            let mut values = layer.drawn.iter().flat_map(|drawn| &drawn.values).chain([&layer.spec.initial]);
            let problem = values.find_map(|stored| loader.load(stored).err());
            errors.extend(problem.map(|problem| SetupError::Layer { layer: layer.spec.name, problem }));
        }
        errors
    }
}
