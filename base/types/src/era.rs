//! Keeps a restored world from issuing an id that its lost history has issued.
//!
//! A backup cannot know what happened after it, or whether it was restored before. Only the clock orders those
//! histories. So every counter jumps to a floor that grows with the time of the restore, faster than a world counts.
//! The constants here are part of how logs apply, and must never change.

use crate::RegionId;

/// 2025-01-01 in Unix time.
const ORIGIN_MS: u64 = 1_735_689_600_000;
const SERIALS_PER_MS: u64 = 100;
const MS_PER_MINTED: u64 = 2;
/// An id has the low 32 bits of its number, then the region, then the number's other bits.
const REGION_BITS: u32 = 13;
/// The highest number of an entity or item. With the region, it fills the 53 bits of a JavaScript number.
pub const MINTED_MAX: u64 = (1 << (53 - REGION_BITS)) - 1;
/// Reached in 2094. It leaves a region 2^32 ids.
const ERA_MAX: u64 = (MINTED_MAX - (2 << 32)) * MS_PER_MINTED;

const _: () = assert!(ERA_MAX * SERIALS_PER_MS < 1 << 52);

/// The time of a world's last restore, recovery or fork, in milliseconds since 2025. 0 if it has had none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Era(pub u64);

impl Era {
    /// The era that begins now. It is later than this one even if the clock is not.
    #[must_use]
    pub fn next(self, unix_ms: u64) -> Self {
        Self(unix_ms.saturating_sub(ORIGIN_MS).max(self.0.saturating_add(1)).min(ERA_MAX))
    }

    /// Characters, accounts, events and instances of this era have higher numbers.
    #[must_use]
    pub fn serial_floor(self) -> u64 {
        self.0.min(ERA_MAX) * SERIALS_PER_MS
    }

    /// The same for the entities and items of each region. It grows by 500 a second.
    #[must_use]
    pub fn minted_floor(self) -> u64 {
        if self.0 == 0 { 0 } else { (1 << 32) + self.0.min(ERA_MAX) / MS_PER_MINTED }
    }
}

/// The id of the entity or item that a region mints with this number.
#[must_use]
pub fn minted_id(region: RegionId, number: u64) -> u64 {
    (number >> 32) << (32 + REGION_BITS) | u64::from(region.0) << 32 | number & 0xffff_ffff
}

/// The number in an id, if this region minted it.
#[must_use]
pub fn minted_number(region: RegionId, id: u64) -> Option<u64> {
    let number = (id >> (32 + REGION_BITS)) << 32 | id & 0xffff_ffff;
    ((id >> 32) % (1 << REGION_BITS) == u64::from(region.0)).then_some(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_keep_their_old_form_and_fit_a_javascript_number() {
        assert_eq!(minted_id(RegionId(3), 7), 3 << 32 | 7);
        for number in [1, u32::MAX.into(), Era(1).minted_floor(), Era(u64::MAX).minted_floor(), MINTED_MAX] {
            let id = minted_id(RegionId(4096), number);
            assert!(id < 1 << 53);
            assert_eq!([4096, 1].map(|region| minted_number(RegionId(region), id)), [Some(number), None]);
        }
    }

    #[test]
    fn floors_follow_the_clock_and_never_go_back() {
        let era = Era(0).next(ORIGIN_MS + 1000);
        assert_eq!((era.serial_floor(), era.minted_floor()), (100_000, (1 << 32) + 500));
        assert!(era.next(0) > era);
    }
}
