//! [`IRect`]: a rectangle of cells.

use glam::IVec2;
use marchland_types::grid::CellRect;

use crate::Message;

/// A rectangle of cells, like Godot's `Rect2i`. It is empty unless both parts of its size are positive.
#[derive(Message, Clone, Copy, Debug, Default, PartialEq, Eq)]
#[message(name = "Rect2i")]
pub struct IRect {
    /// The north-west cell.
    pub position: IVec2,
    /// The number of cells to the east and to the south.
    pub size: IVec2,
}

impl IRect {
    /// A rectangle from its north-west cell and its size.
    #[must_use]
    pub const fn new(position: IVec2, size: IVec2) -> Self {
        Self { position, size }
    }

    /// The square of the cells that are at most `radius` from a cell along each axis.
    #[must_use]
    pub fn around(centre: IVec2, radius: i32) -> Self {
        let side = radius.saturating_mul(2).saturating_add(1);
        Self::new(centre.saturating_sub(IVec2::splat(radius)), IVec2::splat(side))
    }

    /// Whether a cell is one of its cells.
    #[must_use]
    pub fn contains(self, cell: IVec2) -> bool {
        CellRect::from(self).contains(cell.into())
    }

    /// Its cells, row by row.
    pub fn iter(self) -> impl Iterator<Item = IVec2> {
        CellRect::from(self).cells().map(IVec2::from)
    }
}

impl From<IVec2> for IRect {
    /// The rectangle of one cell.
    fn from(cell: IVec2) -> Self {
        Self::new(cell, IVec2::ONE)
    }
}

impl From<IRect> for CellRect {
    fn from(rect: IRect) -> Self {
        Self::with_size(rect.position.into(), rect.size.into())
    }
}

impl From<CellRect> for IRect {
    fn from(rect: CellRect) -> Self {
        Self::new(rect.first.into(), rect.size().map(|cells| i32::try_from(cells).unwrap_or(i32::MAX)).into())
    }
}
