//! [`App::layer`] and its builder.

use std::marker::PhantomData;
use std::sync::Arc;

use super::catalogue::{Blocked, LayerInfo, LayerSpec};
use super::chunk::{Chunk, EncodedChunk, Tile};
use crate::schema::Role;
use crate::spelling::suggest;
use crate::stored::{decode, encode};
use crate::table::Tables;
use crate::type_info::TypeInfo;
use crate::{App, Message, Result, SetupError};

/// A layer that [`App::layer`] has added, whose cells have the type `V`.
///
/// The functions that it takes must be pure, because each region calls them when it needs their results.
pub struct Layer<'a, V> {
    app: &'a mut App,
    value: PhantomData<fn(V)>,
}

impl App {
    /// Adds a layer: a grid of values that covers every map and instance. Its cells start as the type's default.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// app.layer::<Soil>("soil").generate(|chunk| chunk.fill(Soil { is_rock: false })).blocks(|soil| soil.is_rock);
    /// # });
    /// ```
    pub fn layer<V: Message + Default>(&mut self, name: &'static str) -> Layer<'_, V> {
        self.add_layer(LayerSpec::new(name, TypeInfo::of::<V>(), encode(&V::default()).into()));
        Layer { app: self, value: PhantomData }
    }

    /// For scripts: like [`App::layer`], with all calls of its builder.
    #[doc(hidden)]
    pub fn add_layer(&mut self, spec: LayerSpec) -> &mut Self {
        if self.layers.is_empty() {
            self.services().extend(super::history::add_commands);
        }
        self.store_type(&spec.ty, Role::Message);
        let plugin = self.plugins.current();
        self.layers.0.push(LayerInfo { code: spec.code(), spec, plugin, drawn: Arc::default() });
        self
    }
}

impl<V: Message> Layer<'_, V> {
    fn info(&mut self) -> &mut LayerInfo {
        self.app.layers.0.last_mut().expect("the builder borrows the app since it added its layer")
    }

    fn reject(&mut self, problem: String) {
        let layer = self.info().spec.name;
        self.app.errors.push(SetupError::Layer { layer, problem });
    }

    /// Fills each chunk when it is explored. A chunk is stored from then on, so a later change of the generator affects
    /// only unexplored land.
    pub fn generate(&mut self, generator: impl Fn(&mut Chunk<V>) -> Result + Send + Sync + 'static) -> &mut Self {
        let generate = Arc::new(move |chunk: &mut EncodedChunk| Chunk::edit(chunk, &generator));
        if self.info().spec.generate.replace(generate).is_some() {
            self.reject("it has two generators".into());
        }
        self
    }

    /// Takes the first values from a tile layer, on each map that has it. Cells without a tile keep the generator's
    /// value, or the default. If the layer blocks any mover, these tiles make no permanent walls.
    pub fn from_tiles(
        &mut self,
        tile_layer: &'static str,
        convert: impl Fn(&Tile) -> Result<V> + Send + Sync + 'static,
    ) -> &mut Self {
        let convert = Arc::new(move |tile: &Tile| Ok(encode(&convert(tile)?).into()));
        if self.info().spec.from_tiles.replace((tile_layer, convert)).is_some() {
            self.reject("it starts from two tile layers".into());
        }
        self
    }

    /// A cell that passes the test blocks every kind of mover, and sight.
    pub fn blocks(&mut self, test: impl Fn(&V) -> bool + Send + Sync + 'static) -> &mut Self {
        self.add_test(Blocked::Everything, test)
    }

    /// A cell that passes the test blocks one kind of mover. Every entity is a `walker`, until
    /// [`Ctx::set_mover`](crate::Ctx::set_mover) gives it another kind that is named here.
    pub fn blocks_mover(
        &mut self,
        mover: &'static str,
        test: impl Fn(&V) -> bool + Send + Sync + 'static,
    ) -> &mut Self {
        self.add_test(Blocked::Mover(mover), test)
    }

    /// A cell that passes the test blocks rays and lines of sight.
    pub fn blocks_sight(&mut self, test: impl Fn(&V) -> bool + Send + Sync + 'static) -> &mut Self {
        self.add_test(Blocked::Sight, test)
    }

    fn add_test(&mut self, blocked: Blocked, test: impl Fn(&V) -> bool + Send + Sync + 'static) -> &mut Self {
        let test = Arc::new(move |stored: &[u8], _: &Tables| Ok((test(&decode(stored)?), 0)));
        self.info().spec.blocks.push((blocked, test));
        self
    }

    /// Keeps a field on the server. Clients get neither its values nor its changes.
    pub fn server_only(&mut self, field: &str) -> &mut Self {
        let types = self.info().spec.ty.types();
        let fields = &types.definitions[V::NAME].fields;
        match fields.iter().find(|known| known.name == field) {
            Some(known) => _ = self.info().spec.server_only.insert(known.tag()),
            None => {
                let nearest = suggest(field, fields.iter().map(|known| known.name.as_str()));
                self.reject(format!("{} has no field `{field}` to keep on the server{nearest}", V::NAME));
            }
        }
        self
    }

    /// Keeps the stored cells of a layer that was renamed. `name` is the first name that it had.
    pub fn stored_as(&mut self, name: &'static str) -> &mut Self {
        let info = self.info();
        info.spec.stored_as = Some(name);
        info.code = info.spec.code();
        self
    }
}
