//! The crowd of `marchland bench crowd`, its judge, and the bare server that it is compared with.

pub mod bare;
mod judge;
mod observer;
mod track;
mod truth;
mod walker;

pub use self::judge::judge_all;
pub use self::observer::{Observer, follow};
pub use self::truth::{Shown, World, Wrong};
pub use self::walker::{Counts, Walker, side_m};
