//! Typed components of a game, stored by slot under stable tags.
//!
//! A column that a checkpoint has and the game does not know is kept as it is and written back, so that a rules version
//! that was taken back loses nothing.

use std::any::Any;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use bytes::Bytes;

use crate::codec::{CodecError, Reader, Row, Writer};
use crate::table::Table;

/// A fact about an entity that the game's rules need, such as how much ore is left in a vein.
///
/// ```
/// use marchland_region_core::{CodecError, Component, Reader, Writer};
///
/// #[derive(Clone, Debug, PartialEq)]
/// struct Vein {
///     ore_left: u32,
/// }
///
/// impl Component for Vein {
///     const TAG: u32 = 1; // stable for ever: it is in checkpoints
///     const NAME: &'static str = "vein";
///
///     fn put(&self, out: &mut Writer) {
///         out.u32(self.ore_left);
///     }
///
///     fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
///         Ok(Self { ore_left: input.u32()? })
///     }
/// }
/// ```
///
/// A later version of the rules may know more of it. It reads what earlier versions wrote, by what is left of the
/// bytes:
///
/// ```
/// # use marchland_region_core::{CodecError, Component, Reader, Writer};
/// #[derive(Clone, Debug, PartialEq)]
/// struct Vein {
///     ore_left: u32,
///     purity: u8, // new
/// }
///
/// impl Component for Vein {
/// #   const TAG: u32 = 1;
/// #   const NAME: &'static str = "vein";
///     fn put(&self, out: &mut Writer) {
///         out.u32(self.ore_left);
///         out.u8(self.purity); // behind what was there before
///     }
///
///     fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
///         Ok(Self {
///             ore_left: input.u32()?,
///             purity: if input.left() > 0 { input.u8()? } else { 50 },
///         })
///     }
/// }
/// # let mut old = Writer::new();
/// # old.u32(7);
/// # assert_eq!(Vein::take(&mut Reader::new(old.as_slice())), Ok(Vein { ore_left: 7, purity: 50 }));
/// ```
pub trait Component: Clone + Send + Sync + 'static {
    /// Names the component in checkpoints and handoffs. Never reused for another one.
    const TAG: u32;
    /// Names it for people.
    const NAME: &'static str;
    /// Appends the component. Equal components give equal bytes.
    fn put(&self, out: &mut Writer);
    /// Reads what [`Component::put`] wrote, now or in an earlier rules version. The reader has the bytes of this
    /// component and no others.
    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError>;
    /// The component came with its entity to a region whose clock is that much ahead, or region time has leapt by so
    /// much after the world was down: a moment in it, such as a deadline, is to be moved as much, so that it is as far
    /// away as it was.
    fn shift_ms(&mut self, _later_ms: i64) {}
}

/// A [`Component`] as a row.
#[derive(Clone)]
pub(crate) struct Cell<C>(pub(crate) C);

impl<C: Component> Row for Cell<C> {
    fn put(&self, out: &mut Writer) {
        self.0.put(out);
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        C::take(input).map(Cell)
    }

    fn shift_ms(&mut self, later_ms: i64) {
        self.0.shift_ms(later_ms);
    }
}

/// Checks the stored bytes of a component that has no Rust type, and returns them in the form that these rules write.
pub type Loader = Arc<dyn Fn(&[u8]) -> Option<Vec<u8>> + Send + Sync>;

/// A row without a Rust type.
#[derive(Clone)]
pub(crate) struct Opaque(pub(crate) Bytes);

impl Row for Opaque {
    fn put(&self, out: &mut Writer) {
        out.as_mut_vec().extend_from_slice(&self.0);
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let left = input.left();
        input.raw(left).map(|bytes| Self(Bytes::copy_from_slice(bytes)))
    }
}

/// What was in a place before it was written: a [`Cell`] of the column's type.
pub(crate) type OldRow = Option<Box<dyn Any + Send + Sync>>;

/// A column of components, whatever their type.
pub(crate) trait Column: Send + Sync {
    fn name(&self) -> &'static str;
    fn as_any(&self) -> &dyn Any;
    fn as_any_mut(&mut self) -> &mut dyn Any;
    fn share(&self) -> Box<dyn Column>;
    /// Appends the row's bytes; false when there is none.
    fn put_row(&self, slot: u32, out: &mut Writer) -> bool;
    fn take_row(&mut self, slot: u32, bytes: &[u8]) -> Result<OldRow, CodecError>;
    /// Decodes a row without storing it.
    fn decode_row(&self, bytes: &[u8]) -> OldRow;
    /// Whether [`Column::take_row`] would succeed.
    fn can_load(&self, bytes: &[u8]) -> bool;
    /// The encoded size of a row that this column has had.
    fn old_row_len(&self, old: &OldRow) -> usize;
    fn has_row(&self, slot: u32) -> bool;
    fn shift_ms(&mut self, slot: u32, later_ms: i64);
    /// The same, as a whole or, if the component panics, not at all.
    fn shift_whole(&mut self, slot: u32, later_ms: i64);
    fn remove(&mut self, slot: u32) -> OldRow;
    fn restore(&mut self, slot: u32, old: OldRow);
    /// See [`Table::dirty`].
    fn dirty(&self) -> &[u32];
    /// See [`Table::changed`].
    fn changed(&self) -> &[u32];
    fn settle(&mut self, scratch: &mut Writer);
    fn sum(&self) -> u64;
    fn full_sum(&self) -> u64;
    fn put(&self, out: &mut Writer);
    /// `is_current` skips the [`Loader`].
    fn take(&mut self, slots: u32, is_current: bool, input: &mut Reader<'_>) -> Result<(), CodecError>;
    /// Slots with a row, ascending.
    fn slots(&self) -> Vec<u32>;
}

pub(crate) struct Typed<T> {
    name: &'static str,
    seed: u64,
    pub(crate) table: Table<T>,
    loader: Option<Loader>,
}

fn seed_of(tag: u32) -> u64 {
    0x636f_6c00_0000_0000 | u64::from(tag)
}

impl<T: Row> Typed<T> {
    fn new(tag: u32, name: &'static str) -> Self {
        Self { name, seed: seed_of(tag), table: Table::new(seed_of(tag)), loader: None }
    }

    fn load(&self, bytes: &[u8]) -> Result<T, CodecError> {
        let unreadable =
            CodecError::Invalid("the type has no migration for them, or it has failed; see the node's log");
        let loaded = self.loader.as_ref().map(|load| load(bytes).ok_or(unreadable)).transpose()?;
        Self::read(loaded.as_deref().unwrap_or(bytes))
    }

    fn read(bytes: &[u8]) -> Result<T, CodecError> {
        let mut input = Reader::new(bytes);
        let row = T::take(&mut input)?;
        input.finish().map(|()| row)
    }

    fn boxed(old: Option<T>) -> OldRow {
        old.map(|old| Box::new(old) as Box<dyn Any + Send + Sync>)
    }
}

impl<T: Row> Column for Typed<T> {
    fn name(&self) -> &'static str {
        self.name
    }

    fn as_any(&self) -> &dyn Any {
        self
    }

    fn as_any_mut(&mut self) -> &mut dyn Any {
        self
    }

    fn share(&self) -> Box<dyn Column> {
        Box::new(Self { name: self.name, seed: self.seed, table: self.table.clone(), loader: self.loader.clone() })
    }

    fn put_row(&self, slot: u32, out: &mut Writer) -> bool {
        match self.table.get(slot) {
            Some(row) => {
                row.put(out);
                true
            }
            None => false,
        }
    }

    fn take_row(&mut self, slot: u32, bytes: &[u8]) -> Result<OldRow, CodecError> {
        let row = self.load(bytes)?;
        Ok(Self::boxed(self.table.replace(slot, Some(row))))
    }

    fn decode_row(&self, bytes: &[u8]) -> OldRow {
        Self::boxed(T::take(&mut Reader::new(bytes)).ok())
    }

    fn can_load(&self, bytes: &[u8]) -> bool {
        // The decoder is the game's code.
        catch_unwind(AssertUnwindSafe(|| self.load(bytes).is_ok())).unwrap_or(false)
    }

    fn old_row_len(&self, old: &OldRow) -> usize {
        let mut out = Writer::new();
        if let Some(row) = old.as_ref().and_then(|old| old.downcast_ref::<T>()) {
            row.put(&mut out);
        }
        out.as_slice().len()
    }

    fn has_row(&self, slot: u32) -> bool {
        self.table.get(slot).is_some()
    }

    fn shift_ms(&mut self, slot: u32, later_ms: i64) {
        if let Some(row) = self.table.get_mut(slot) {
            row.shift_ms(later_ms);
        }
    }

    fn shift_whole(&mut self, slot: u32, later_ms: i64) {
        if let Some(mut row) = self.table.get(slot).cloned() {
            row.shift_ms(later_ms);
            self.table.replace(slot, Some(row));
        }
    }

    fn remove(&mut self, slot: u32) -> OldRow {
        self.table.get(slot)?;
        Self::boxed(self.table.replace(slot, None))
    }

    fn restore(&mut self, slot: u32, old: OldRow) {
        let old = old.map(|old| *old.downcast::<T>().expect("a row goes back to the column that it came from"));
        self.table.replace(slot, old);
    }

    fn dirty(&self) -> &[u32] {
        self.table.dirty()
    }

    fn changed(&self) -> &[u32] {
        self.table.changed()
    }

    fn settle(&mut self, scratch: &mut Writer) {
        self.table.settle(scratch);
    }

    fn sum(&self) -> u64 {
        self.table.sum()
    }

    fn full_sum(&self) -> u64 {
        self.table.full_sum()
    }

    fn put(&self, out: &mut Writer) {
        self.table.put(out);
    }

    fn take(&mut self, slots: u32, is_current: bool, input: &mut Reader<'_>) -> Result<(), CodecError> {
        let load = |bytes: &[u8]| if is_current { Self::read(bytes) } else { self.load(bytes) };
        self.table = Table::take_with(self.seed, slots, input, load)?;
        Ok(())
    }

    fn slots(&self) -> Vec<u32> {
        self.table.iter().map(|(slot, _)| slot).collect()
    }
}

/// How much a neighbouring region learns about a component from the ghosts of its entities.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnGhosts {
    /// Only that the entity has it.
    Presence,
    /// Its value, which is sent and logged ten times a second.
    Value,
}

/// A resource is the only row of its column.
pub(crate) const RESOURCE_SLOT: u32 = 0;

/// The components that a game's rules use.
#[derive(Default)]
pub struct Registry {
    pub(crate) columns: BTreeMap<u32, Box<dyn Column>>,
    pub(crate) resources: BTreeMap<u32, Box<dyn Column>>,
    pub(crate) on_ghosts: BTreeMap<u32, OnGhosts>,
    /// See [`Registry::show_value_from`].
    pub(crate) values_from: BTreeMap<u32, u32>,
    /// See [`Registry::add_lasting_resource`].
    pub(crate) lasting: Vec<u32>,
    /// See [`Registry::add_goods`].
    pub(crate) goods: Option<u32>,
    /// See [`Registry::omit_while_empty`].
    pub(crate) optional: Vec<&'static str>,
    /// By code. See [`Registry::add_layer`].
    pub(crate) layers: Vec<crate::layer::Layer>,
    /// Masks by code. See [`Registry::add_mover`].
    pub(crate) movers: BTreeMap<u32, u16>,
    /// See [`Game::unchanged_types`](crate::Game::unchanged_types). It counts only while a state is decoded.
    pub(crate) unchanged: Vec<u32>,
}

impl Registry {
    /// Makes component `C` known. Panics when its tag is taken: that is a mistake in the game's code, met at its first
    /// start.
    pub fn add<C: Component>(&mut self) {
        let before = self.columns.insert(C::TAG, Box::new(Typed::<Cell<C>>::new(C::TAG, C::NAME)));
        assert!(before.is_none(), "two components have the tag {}", C::TAG);
    }

    /// Like [`Registry::add`], for a component that ghosts carry. With any such component, ghosts also carry names.
    pub fn add_on_ghosts<C: Component>(&mut self, shown: OnGhosts) {
        self.add::<C>();
        self.on_ghosts.insert(C::TAG, shown);
    }

    /// Like [`Registry::add_on_ghosts`], for a component that is kept in its encoded form.
    pub fn add_encoded(&mut self, tag: u32, name: &'static str, shown: OnGhosts, loader: Loader) {
        let column = Typed::<Opaque> { loader: Some(loader), ..Typed::new(tag, name) };
        assert!(self.columns.insert(tag, Box::new(column)).is_none(), "two components have the tag {tag}");
        self.on_ghosts.insert(tag, shown);
    }

    /// The same for a resource.
    pub fn add_encoded_resource(&mut self, tag: u32, name: &'static str, loader: Loader) {
        let column = Typed::<Opaque> { loader: Some(loader), ..Typed::new(tag, name) };
        assert!(self.resources.insert(tag, Box::new(column)).is_none(), "two resources have the tag {tag}");
    }

    /// In a world with an older behaviour, ghosts show only the presence of this component.
    pub fn show_value_from(&mut self, tag: u32, behaviour: u32) {
        self.values_from.insert(tag, behaviour);
    }

    /// Registers a resource: a value that belongs to the region, not to an entity. Panics when its tag is taken.
    pub fn add_resource<R: Component>(&mut self) {
        let before = self.resources.insert(R::TAG, Box::new(Typed::<Cell<R>>::new(R::TAG, R::NAME)));
        assert!(before.is_none(), "two resources have the tag {}", R::TAG);
    }

    /// Registers the component that holds an entity's goods, and turns [`Game::goods_changed`] on.
    ///
    /// [`Game::goods_changed`]: crate::Game::goods_changed
    pub fn add_goods<C: Component>(&mut self) {
        self.add::<C>();
        self.goods = Some(C::TAG);
    }

    /// Registers a resource that a pooled region keeps from one instance to the next.
    pub fn add_lasting_resource<R: Component>(&mut self) {
        self.add_resource::<R>();
        self.lasting.push(R::TAG);
    }

    /// Makes `verify` leave out components or resources while they are empty. A replica of an earlier release, which
    /// does not know them, would otherwise seem to differ.
    pub fn omit_while_empty(&mut self, names: &[&'static str]) {
        self.optional.extend(names);
    }

    /// Like [`Registry::column`], for a resource.
    pub(crate) fn resource_column(&mut self, tag: u32) -> &mut dyn Column {
        self.resources.entry(tag).or_insert_with(|| Box::new(Typed::<Opaque>::new(tag, "unknown resource"))).as_mut()
    }

    pub(crate) fn resource<R: Component>(&self) -> Option<&R> {
        let column = self.resources.get(&R::TAG)?.as_any().downcast_ref::<Typed<Cell<R>>>()?;
        column.table.get(RESOURCE_SLOT).map(|row| &row.0)
    }

    pub(crate) fn resource_mut<R: Component>(&mut self) -> Option<&mut Table<Cell<R>>> {
        self.resources.get_mut(&R::TAG)?.as_any_mut().downcast_mut::<Typed<Cell<R>>>().map(|column| &mut column.table)
    }

    /// The column with this tag, made for opaque rows when no component has it.
    pub(crate) fn column(&mut self, tag: u32) -> &mut dyn Column {
        self.columns.entry(tag).or_insert_with(|| Box::new(Typed::<Opaque>::new(tag, "unknown component"))).as_mut()
    }

    pub(crate) fn typed<C: Component>(&self) -> Option<&Table<Cell<C>>> {
        self.columns.get(&C::TAG)?.as_any().downcast_ref::<Typed<Cell<C>>>().map(|column| &column.table)
    }

    pub(crate) fn typed_mut<C: Component>(&mut self) -> Option<&mut Table<Cell<C>>> {
        self.columns.get_mut(&C::TAG)?.as_any_mut().downcast_mut::<Typed<Cell<C>>>().map(|column| &mut column.table)
    }

    pub(crate) fn share(&self) -> Self {
        let share = |columns: &BTreeMap<u32, Box<dyn Column>>| {
            columns.iter().map(|(tag, column)| (*tag, column.share())).collect()
        };
        let (on_ghosts, lasting) = (self.on_ghosts.clone(), self.lasting.clone());
        Self {
            optional: self.optional.clone(),
            unchanged: Vec::new(),
            columns: share(&self.columns),
            resources: share(&self.resources),
            on_ghosts,
            values_from: self.values_from.clone(),
            lasting,
            goods: self.goods,
            layers: self.layers.clone(),
            movers: self.movers.clone(),
        }
    }
}
