//! Assigns keys to service groups by linear hashing (Litwin, 1980). Stored data depends on it.
//!
//! Each added group takes half of the keys of one earlier group, its parent, and no other key moves. With four first
//! groups, 5 to 8 split 1 to 4, and then 9 to 16 split 1 to 8. A sender that knows too few groups therefore always
//! reaches an ancestor of the right one.

/// The service groups that a sender or a group knows. They are numbered from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ServiceLayout {
    first: u32,
    count: u32,
}

impl ServiceLayout {
    /// A world that began with `first` groups, and has `count` if that is more.
    #[must_use]
    pub fn new(first: u32, count: u32) -> Self {
        Self { first, count: count.max(first) }
    }

    /// The same world with at least `count` groups.
    #[must_use]
    pub fn grown_to(self, count: u32) -> Self {
        Self { count: self.count.max(count), ..self }
    }

    /// The same world on its first day.
    #[must_use]
    pub fn original(self) -> Self {
        Self::new(self.first, 0)
    }

    /// The highest group number.
    #[must_use]
    pub fn count(self) -> u32 {
        self.count
    }

    /// The groups after the last complete doubling, in a world with `count` of them.
    fn doubled(self, count: u32) -> u32 {
        let first = self.first.max(1);
        first << (count / first).max(1).ilog2()
    }

    /// The group that has the keys with this hash.
    #[must_use]
    pub fn group_of(self, hash: u64) -> u32 {
        let whole = self.doubled(self.count);
        let index = (hash % (2 * u64::from(whole))) as u32;
        1 + if index < self.count { index } else { index % whole }
    }

    /// A hash that never leaves a group.
    #[must_use]
    pub fn hash_in(group: u32) -> u64 {
        group.saturating_sub(1).into()
    }

    /// `None` for one of the first groups.
    #[must_use]
    pub fn parent_of(self, group: u32) -> Option<u32> {
        (group > self.first.max(1)).then(|| group - self.doubled(group - 1))
    }

    /// The groups that took their keys directly from this one.
    pub fn children_of(self, group: u32) -> impl Iterator<Item = u32> {
        (self.first + 1..=self.count).filter(move |child| self.parent_of(*child) == Some(group))
    }

    /// The child to which a group has given the keys with this hash, if it has.
    #[must_use]
    pub fn heir(self, group: u32, hash: u64) -> Option<u32> {
        let mut ancestry = std::iter::successors(Some(self.group_of(hash)), |it| self.parent_of(*it));
        ancestry.find(|it| self.parent_of(*it) == Some(group))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_group_takes_half_of_its_parents_keys_and_no_others() {
        for first in 1..=5 {
            let hashes = 0..u64::from(first) * 64;
            let original = ServiceLayout::new(first, 0);
            assert!(hashes.clone().all(|hash| u64::from(original.group_of(hash)) == 1 + hash % u64::from(first)));
            for child in first + 1..=64 {
                let [before, after] = [child - 1, child].map(|count| original.grown_to(count));
                let parent = after.parent_of(child).unwrap();
                let moves = hashes.clone().map(|hash| [before, after].map(|layout| layout.group_of(hash)));
                let kept = moves.clone().filter(|it| *it == [parent, parent]).count();
                assert_eq!(Vec::from_iter(moves.filter(|[from, to]| from != to)), vec![[parent, child]; kept]);
                assert_eq!(original.grown_to(64).group_of(ServiceLayout::hash_in(child)), child);
            }
        }
    }

    #[test]
    fn a_key_is_passed_down_one_generation_at_a_time() {
        let layout = ServiceLayout::new(4, 16);
        assert_eq!([1, 5, 13, 9, 2].map(|group| layout.heir(group, 12)), [Some(5), Some(13), None, None, None]);
        assert_eq!(Vec::from_iter(layout.children_of(1)), [5, 9]);
    }
}
