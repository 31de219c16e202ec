//! Float operations that give the same bits on every processor and in every build.
//!
//! The standard `min` and `max` may return either of `0.0` and `-0.0`: the result depends on the processor and on the
//! optimiser. The standard `hypot` calls the system's library. Both would reach state hashes.
//!
//! Stored logs pin these functions. They repeat what Linux builds for x86-64 computed with the standard ones.

/// `min` and `max` for `f32` and `f64` that are deterministic. Like the standard ones, they ignore a NaN.
///
/// `0.0` and `-0.0` are equal, so the receiver wins. Write `0.0.exact_max(x)` to get `0.0` for both.
pub trait Exact: Copy {
    /// The smaller number, or `self` if they are equal.
    #[must_use]
    fn exact_min(self, other: Self) -> Self;

    /// The larger number, or `self` if they are equal.
    #[must_use]
    fn exact_max(self, other: Self) -> Self;
}

macro_rules! exact {
    ($($float:ty),*) => {$(
        impl Exact for $float {
            #[inline]
            fn exact_min(self, other: Self) -> Self {
                if other < self || self.is_nan() { other } else { self }
            }

            #[inline]
            fn exact_max(self, other: Self) -> Self {
                if other > self || self.is_nan() { other } else { self }
            }
        }
    )*};
}

exact!(f32, f64);

/// The length of the vector `(x, y)`. The squares of `f32`s can neither overflow nor underflow in an `f64`.
///
/// `libm::hypot` differs from glibc in the last bit, which can turn a tie between two distances into an order. This is
/// the rounded root with one Newton correction, which gives the bits of glibc 2.36 on x86-64.
#[must_use]
pub fn hypot(x: f32, y: f32) -> f64 {
    let (x, y) = (f64::from(x.abs()), f64::from(y.abs()));
    if x.is_infinite() || y.is_infinite() {
        return f64::INFINITY;
    }
    let (long, short) = if x < y { (y, x) } else { (x, y) };
    if short <= long * (f64::EPSILON / 4.0) {
        return long + short;
    }
    let root = (long * long + short * short).sqrt();
    // Both are `root² - long² - short²`, arranged so that the first subtraction is exact.
    let excess = if root <= 2.0 * short {
        let delta = root - short;
        long * (2.0 * delta - long) + (delta - 2.0 * (long - short)) * delta
    } else {
        let delta = root - long;
        2.0 * delta * (long - 2.0 * short) + ((4.0 * delta - short) * short + delta * delta)
    };
    root - excess / (2.0 * root)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_receiver_wins_between_zeros() {
        for (first, second) in [(0.0_f32, -0.0_f32), (-0.0, 0.0)] {
            assert_eq!(first.exact_min(second).to_bits(), first.to_bits());
            assert_eq!(first.exact_max(second).to_bits(), first.to_bits());
        }
    }

    #[test]
    fn other_numbers_are_ordered_and_a_nan_is_ignored() {
        for (first, second) in [(1.0, 2.0), (2.0, 1.0)] {
            assert_eq!([f64::exact_min(first, second), f64::exact_max(first, second)], [1.0, 2.0]);
        }
        for (first, second) in [(f64::NAN, 3.0), (3.0, f64::NAN)] {
            assert_eq!([first.exact_min(second), first.exact_max(second)], [3.0, 3.0]);
        }
    }

    #[test]
    fn hypot_has_the_bits_that_stored_logs_were_written_with() {
        assert_eq!([hypot(0.0, -0.0), hypot(-3.0, 4.0), hypot(f32::INFINITY, 1.0)], [0.0, 5.0, f64::INFINITY]);
        let lengths = (1..=100_000_u32).map(|n| hypot(n as f32 / 7.0, 1e4 / n as f32));
        // Recorded with `f64::hypot` and glibc 2.36 on x86-64.
        assert_eq!(lengths.fold(0_u64, |sum, length| sum.wrapping_add(length.to_bits())), 0xca8_da03_ffc2_eb1a);
    }
}
