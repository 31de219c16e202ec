//! The layers of a game, and the kinds of movers that they name.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::chunk::{EncodedChunk, Tile};
use crate::spelling::suggest;
use crate::table::Tables;
use crate::type_info::TypeInfo;
use crate::{Bytes, Error, Result, code_of};

/// The kind of mover that every entity is at first.
pub(super) const WALKER: &str = "walker";

#[doc(hidden)]
pub type Generate = Arc<dyn Fn(&mut EncodedChunk) -> Result + Send + Sync>;
/// Returns a stored value.
#[doc(hidden)]
pub type ConvertTile = Arc<dyn Fn(&Tile) -> Result<Bytes> + Send + Sync>;
/// Gets a stored value of the current version. Returns whether that passes, and the steps of a script.
#[doc(hidden)]
pub type TestCell = Arc<dyn Fn(&[u8], &Tables) -> Result<(bool, u64)> + Send + Sync>;

/// What a cell blocks if it passes a test.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Blocked {
    Everything,
    Sight,
    Mover(&'static str),
}

/// A [`Layer`](super::Layer) without its Rust type. Each field is named after a method of that.
#[doc(hidden)]
#[derive(Clone)]
pub struct LayerSpec {
    pub name: &'static str,
    pub stored_as: Option<&'static str>,
    pub ty: TypeInfo,
    /// The stored form of the default value.
    pub initial: Bytes,
    pub generate: Option<Generate>,
    pub from_tiles: Option<(&'static str, ConvertTile)>,
    pub blocks: Vec<(Blocked, TestCell)>,
    /// The numbers of fields.
    pub server_only: BTreeSet<u32>,
}

#[doc(hidden)]
impl LayerSpec {
    #[must_use]
    pub fn new(name: &'static str, ty: TypeInfo, initial: Bytes) -> Self {
        Self {
            name,
            stored_as: None,
            ty,
            initial,
            generate: None,
            from_tiles: None,
            blocks: Vec::new(),
            server_only: BTreeSet::new(),
        }
    }

    pub(crate) fn stored_name(&self) -> &'static str {
        self.stored_as.unwrap_or(self.name)
    }

    #[must_use]
    pub fn code(&self) -> u32 {
        code_of(self.stored_name())
    }
}

/// The tiles of one map from which a layer starts.
pub(super) struct DrawnTiles {
    pub(super) map: &'static str,
    pub(super) tiles: marchland_maps::TileLayer,
    /// The stored value of each of the distinct tiles.
    pub(super) values: Vec<Bytes>,
}

/// A layer of a game.
pub(crate) struct LayerInfo {
    pub(crate) spec: LayerSpec,
    pub(crate) code: u32,
    pub(super) plugin: &'static str,
    pub(super) drawn: Arc<[DrawnTiles]>,
}

impl LayerInfo {
    /// A hash of the cells that each map's tiles give it.
    pub(crate) fn tile_hashes(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let hash = |drawn: &DrawnTiles| {
            drawn.values.iter().fold(drawn.tiles.hash(), |sum, value| marchland_region_core::hash(sum, value))
        };
        self.drawn.iter().map(move |drawn| (drawn.map, hash(drawn)))
    }
}

/// In the order of their registration.
#[derive(Default)]
pub(crate) struct Layers(pub(super) Vec<LayerInfo>);

impl Layers {
    /// Whether a generator makes ground, so that a map needs no tile there. One whose layer neither blocks a mover nor
    /// has tiles only adds data to the ground, such as ore.
    pub(crate) fn generates_land(&self) -> bool {
        self.iter().any(|LayerInfo { spec, .. }| {
            let blocks_movers = spec.blocks.iter().any(|(blocked, _)| *blocked != Blocked::Sight);
            spec.generate.is_some() && (blocks_movers || spec.from_tiles.is_some())
        })
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &LayerInfo> {
        self.0.iter()
    }

    #[inline]
    pub(crate) fn named(&self, name: &str) -> Result<&LayerInfo> {
        self.iter().find(|layer| layer.spec.name == name).ok_or_else(|| {
            let nearest = suggest(name, self.iter().map(|layer| layer.spec.name));
            Error::Layer(format!("the game has no layer `{name:.64}`; add it with `app.layer`{nearest}"))
        })
    }

    pub(super) fn with_code(&self, code: u32) -> Result<&LayerInfo> {
        self.iter().find(|layer| layer.code == code).ok_or(Error::Misused("the game no longer has this layer"))
    }

    /// Like [`Layers::named`], for a caller that has values of a Rust type.
    #[inline]
    pub(crate) fn of_type<V: crate::Message>(&self, name: &str) -> Result<&LayerInfo> {
        let layer = self.named(name)?;
        if layer.spec.ty.stands_for::<V>() {
            return Ok(layer);
        }
        Err(Error::Layer(format!("the cells of layer `{name}` are {}, not {}", layer.spec.ty.name, V::NAME)))
    }

    /// The kinds other than [`WALKER`].
    pub(super) fn movers(&self) -> BTreeSet<&'static str> {
        let blocked = self.iter().flat_map(|layer| &layer.spec.blocks);
        let names = blocked.filter_map(|(blocked, _)| match blocked {
            Blocked::Mover(name) => Some(*name),
            Blocked::Everything | Blocked::Sight => None,
        });
        names.filter(|name| *name != WALKER).collect()
    }
}
