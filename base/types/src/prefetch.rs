//! A hint that loads memory into the CPU's cache.
//!
//! A player's state is used once per tick, and has often left the cache by then. A loop over players would wait for
//! each miss in turn. A short pass of hints before it lets the misses overlap.

/// Starts loading a value, but not what it points to. Does nothing except on x86-64.
#[inline]
pub fn prefetch<T: ?Sized>(value: &T) {
    #[cfg(target_arch = "x86_64")]
    if size_of_val(value) > 0 {
        use std::arch::x86_64::{_MM_HINT_T1, _mm_prefetch};
        const LINE_BYTES: usize = 64;

        let start = std::ptr::from_ref(value).cast::<i8>();
        for line in start.addr() / LINE_BYTES..(start.addr() + size_of_val(value)).div_ceil(LINE_BYTES) {
            // SAFETY: every x86-64 CPU has this instruction, and it accepts any address.
            unsafe { _mm_prefetch::<_MM_HINT_T1>(start.with_addr(line * LINE_BYTES)) };
        }
    }
    let _ = value;
}
