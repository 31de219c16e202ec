//! Rewrites what earlier releases have recorded.

mod audit;

pub use audit::{Redactor, conclude_queued};
