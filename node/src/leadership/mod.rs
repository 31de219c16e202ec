//! Background tasks that decide which node leads a group, and when an idle group rests. None is needed for safety.

pub(crate) mod handover;
pub(crate) mod idle_groups;
pub(crate) mod spread;
