//! Checks a world's consistency: replicas agree, no goods are missing or duplicated, no character is in two places.
//!
//! Everything is compared at one cut, so the answer is exact while the world runs. A replica that does not answer makes
//! the whole an error: what was not looked at is never called sound.

mod collect;
mod goods;
mod judge;
pub(crate) mod pages;

pub use collect::{VerifyError, verify};
pub use goods::{AssetReport, Total};
pub use judge::{Divergence, GroupAnswers, LISTED_MAX, ReplicaAnswer, VerifyReport, judge};
pub use pages::inspect_pages;

pub(crate) use collect::{Survey, look_at_all, next_cut, no_new_region, survey, take_everywhere};
pub(crate) use goods::Counting;
pub(crate) use judge::{judge_with_goods, majority};
