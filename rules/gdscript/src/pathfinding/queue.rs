//! The open points of a search. The layout of this binary heap decides between equal paths, so it must move its entries
//! as Godot's heap does. `BinaryHeap` promises no layout, and cannot improve an entry in place.

#[derive(Clone, Copy)]
pub(super) struct Entry {
    /// Visits are numbered from 0, without gaps.
    pub(super) visit: u32,
    /// From the start.
    pub(super) cost: f32,
    /// The cost with the estimate of the rest.
    pub(super) total: f32,
}

impl Entry {
    /// Of two equal totals, the one with less left to estimate is better.
    fn is_worse_than(self, other: Self) -> bool {
        match self.total.partial_cmp(&other.total) {
            Some(order) if order.is_ne() => order.is_gt(),
            _ => self.cost < other.cost,
        }
    }
}

#[derive(Default)]
pub(super) struct Queue {
    heap: Vec<Entry>,
    /// The index in the heap of each visit that is still there.
    places: Vec<u32>,
}

impl Queue {
    pub(super) fn reserve(&mut self, count: usize) {
        self.heap.reserve(count);
        self.places.reserve(count);
    }

    pub(super) fn depth(&self) -> usize {
        (usize::BITS - self.heap.len().leading_zeros()) as usize
    }

    /// Adds the next visit, or replaces the entry of one that has not been taken.
    pub(super) fn put(&mut self, entry: Entry) {
        if entry.visit as usize == self.places.len() {
            self.places.push(self.heap.len() as u32);
            self.heap.push(entry);
        }
        self.rise(self.places[entry.visit as usize] as usize, entry);
    }

    pub(super) fn take_best(&mut self) -> Option<Entry> {
        let last = self.heap.pop()?;
        let Some(&best) = self.heap.first() else { return Some(last) };
        // The gap sinks to a leaf, from which the last entry rises.
        let mut gap = 0;
        while let Some(&left) = self.heap.get(2 * gap + 1) {
            let takes_left = self.heap.get(2 * gap + 2).is_none_or(|right| right.is_worse_than(left));
            let child = 2 * gap + 2 - usize::from(takes_left);
            self.place(gap, self.heap[child]);
            gap = child;
        }
        self.rise(gap, last);
        Some(best)
    }

    fn rise(&mut self, mut gap: usize, entry: Entry) {
        while gap > 0 && self.heap[(gap - 1) / 2].is_worse_than(entry) {
            self.place(gap, self.heap[(gap - 1) / 2]);
            gap = (gap - 1) / 2;
        }
        self.place(gap, entry);
    }

    fn place(&mut self, at: usize, entry: Entry) {
        self.heap[at] = entry;
        self.places[entry.visit as usize] = at as u32;
    }
}
