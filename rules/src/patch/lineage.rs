//! The shapes with which a type has been published, from which its [mark](crate::schema::sent) follows.

use crate::limits::LISTED_SHAPES_MAX;
use crate::schema::calls::{Part, Root, SHAPE_FIELD, compare, part_of};
use crate::schema::sent::{HIDDEN, Mark, hash_in};
use crate::{Bytes, Message, protobuf};

/// Oldest first.
#[derive(Message, Clone, Default)]
#[message(name = "MarchlandPastLineage")]
pub(crate) struct Lineage {
    shapes: Vec<Published>,
}

#[derive(Message, Clone)]
#[message(name = "MarchlandPastShape")]
struct Published {
    part: Bytes,
    /// The earlier shapes to which it has only added. Rules that have gone back to one cannot compute that.
    extends: Vec<Bytes>,
}

impl Lineage {
    pub(crate) fn add(&mut self, root: Root<'_>) {
        let part = Bytes::from(part_of(root));
        let shorter = self.shapes.iter().filter(|old| old.part != part && compare(root, &old.part) == Part::Known);
        let extends = shorter.map(|old| old.part.clone()).collect();
        match self.shapes.iter_mut().find(|old| old.part == part) {
            Some(known) => known.extends = extends,
            None => self.shapes.push(Published { part, extends }),
        }
    }

    /// The shapes whose clients would misread this type.
    pub(crate) fn misreading(&self, root: Root<'_>) -> Vec<Bytes> {
        let own = Bytes::from(part_of(root));
        let others =
            self.shapes.iter().filter(|it| compare(root, &it.part) != Part::Known && !it.extends.contains(&own));
        others.map(|it| it.part.clone()).collect()
    }

    pub(crate) fn mark(&self, code: u32, root: Root<'_>) -> Option<Mark> {
        let misreading = self.misreading(root);
        let is_hidden = *misreading.first()? == self.shapes[0].part;
        let own = part_of(root);
        let earlier = self.shapes.iter().rev().map(|it| &it.part).filter(|it| **it != own && !misreading.contains(it));
        let readers = [&own[..]].into_iter().chain(earlier.map(|part| &part[..])).take(LISTED_SHAPES_MAX);
        let mut prefix = Vec::new();
        protobuf::write_nested(SHAPE_FIELD, &mut prefix, |out| out.extend(readers.flat_map(hash_in)));
        Some(Mark { code: if is_hidden { code | HIDDEN } else { code }, prefix })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::Types;
    use crate::schema::sent::shape_hash;

    macro_rules! messages {
        ($($name:ident { $($field:ident),* })*) => {$(
            #[derive(Message)]
            struct $name { $($field: u32),* }
        )*};
    }

    messages! {
        First { count, price }
        Longer { count, price, tax }
        Inserted { tax, count, price }
        Swapped { price, count }
        SwappedLonger { price, count, tax }
    }

    type Shape = (Types, &'static str);

    fn shape<M: Message>() -> Shape {
        (Types::of::<M>(), M::NAME)
    }

    /// Whether the last shape is hidden, and the indexes of those that it lists.
    fn marked(published: &[Shape]) -> Option<(bool, Vec<usize>)> {
        let (last, earlier) = published.split_last().unwrap();
        let mut lineage = Lineage::default();
        earlier.iter().for_each(|(types, name)| lineage.add((types, name)));
        let mark = lineage.mark(7, (&last.0, last.1))?;
        let is_listed = |at: &usize| {
            let hash = shape_hash((&published[*at].0, published[*at].1)).to_le_bytes();
            mark.prefix[4..].chunks(4).any(|listed| listed == hash)
        };
        Some((mark.code != 7, (0..published.len()).filter(is_listed).collect()))
    }

    #[test]
    fn added_fields_need_no_mark_even_after_going_back() {
        assert_eq!(marked(&[shape::<First>(), shape::<Longer>()]), None);
        assert_eq!(marked(&[shape::<First>(), shape::<Longer>(), shape::<First>()]), None);
    }

    #[test]
    fn a_mark_lists_the_shapes_that_agree() {
        let swapped = [shape::<First>(), shape::<Swapped>(), shape::<SwappedLonger>(), shape::<Swapped>()];
        assert_eq!(marked(&swapped[..2]), Some((true, vec![1])));
        assert_eq!(marked(&swapped[..3]), Some((true, vec![1, 2])));
        assert_eq!(marked(&swapped), Some((true, vec![1, 2, 3])));
    }

    #[test]
    fn going_back_shows_a_type_to_the_first_clients_but_not_to_the_later_ones() {
        assert_eq!(marked(&[shape::<First>(), shape::<Inserted>(), shape::<First>()]), Some((false, vec![0, 2])));
    }
}
