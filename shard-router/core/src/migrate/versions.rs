//! The versions to which entries raise a directory that is still below
//! [`OLDEST_ORDERS_VERSION`](crate::operation::OLDEST_ORDERS_VERSION).
//!
//! The version is part of the stored state, so every replica must raise it at the same entry.

pub(crate) const PLACEMENT_VERSION: u32 = 3;
pub(crate) const SERVICES_VERSION: u32 = 4;
pub(crate) const CHARACTERS_VERSION: u32 = 5;
pub(crate) const POOL_VERSION: u32 = 6;
pub(crate) const MAINTENANCE_VERSION: u32 = 7;
pub(crate) const REALM_VERSION: u32 = 8;
pub(crate) const GROWTH_VERSION: u32 = 10;
pub(crate) const ERRANDS_VERSION: u32 = 10;
/// Below it, automatic operations displace those of people from the audit log.
pub(crate) const AUDIT_VERSION: u32 = 10;
