//! Chooses the names with which a restore repeats the renames of game masters.
//!
//! The name that a game master chose may belong to another character in the backup, which gave it up only later. The
//! directory would refuse that rename, and the offending name would come back. Such a character gets a placeholder.

use std::collections::{BTreeMap, BTreeSet};

use marchland_proto::storage::{CharacterName, DirectoryCharacter};
use marchland_router_core::skeleton_hashes;
use marchland_types::names::fold;

/// A rename that a restore repeats.
#[derive(Clone, Debug, PartialEq)]
pub struct Rename {
    /// The character, as the later backup has it.
    pub character: DirectoryCharacter,
    /// The name that it gets in place of its later one, which is taken.
    pub placeholder: Option<String>,
}

impl Rename {
    pub(super) fn name(&self) -> CharacterName {
        let DirectoryCharacter { name, folded_name, skeletons, .. } = self.character.clone();
        match self.placeholder.clone() {
            Some(name) => CharacterName {
                folded_name: fold(&name),
                skeletons: skeleton_hashes(&name),
                name,
                options: String::new(),
            },
            None => CharacterName { name, folded_name, skeletons, options: String::new() },
        }
    }
}

/// The renames between two backups, and the characters that are in their way.
#[derive(Clone, Debug, Default)]
pub struct Renames {
    /// As the later backup has them, in the order of the renames.
    renamed: Vec<DirectoryCharacter>,
    /// The characters of the earlier backup that hold one of the new names, or one that looks like it.
    holders: BTreeMap<u64, DirectoryCharacter>,
    /// Makes the placeholders unpredictable, so that no player can have taken one.
    salt: u64,
}

fn collide(one: &DirectoryCharacter, other: &DirectoryCharacter) -> bool {
    one.character != other.character
        && (one.folded_name == other.folded_name || one.skeletons.iter().any(|it| other.skeletons.contains(it)))
}

impl Renames {
    /// `earlier` visits the characters of the backup that is restored.
    pub(super) fn new(
        mut renamed: Vec<DirectoryCharacter>,
        salt: u64,
        earlier: impl FnOnce(&mut dyn FnMut(DirectoryCharacter)) -> anyhow::Result<()>,
    ) -> anyhow::Result<Self> {
        renamed.sort_by_key(|character| character.name_locked_until_ms);
        let mut holders = BTreeMap::new();
        if !renamed.is_empty() {
            let names = BTreeSet::from_iter(renamed.iter().map(|it| &it.folded_name));
            let skeletons = BTreeSet::from_iter(renamed.iter().flat_map(|it| &it.skeletons));
            earlier(&mut |it| {
                if names.contains(&it.folded_name) || it.skeletons.iter().any(|skeleton| skeletons.contains(skeleton)) {
                    holders.insert(it.character, it);
                }
            })?;
        }
        Ok(Self { renamed, holders, salt })
    }

    /// In the order in which the directory must apply them, after it has erased the accounts `erased_owners`.
    pub(super) fn plan(&self, erased_owners: &BTreeSet<String>) -> Vec<Rename> {
        let mut holders = self.holders.clone();
        holders.retain(|_, holder| !erased_owners.contains(&holder.account));
        let mut renames = Vec::new();
        for character in self.renamed.iter().cloned() {
            holders.remove(&character.character);
            let mut placeholder = None;
            if holders.values().any(|holder| collide(holder, &character)) {
                placeholder = Some(placeholder_name(character.character.wrapping_add(self.salt)));
            } else {
                holders.insert(character.character, character.clone());
            }
            renames.push(Rename { character, placeholder });
        }
        renames
    }
}

/// Spells a number in letters of which no two look alike, so that different numbers never give look-alike names.
fn placeholder_name(number: u64) -> String {
    const LETTERS: &[u8; 16] = b"abdefghkpqstuxyz";
    let letters = (0..16).rev().map(|digit| char::from(LETTERS[(number >> (4 * digit)) as usize % 16]));
    format!("Renamed {}", String::from_iter(letters))
}

#[cfg(test)]
mod tests {
    use marchland_types::names::Name;

    use super::*;

    /// Its id also orders the renames.
    fn named(character: u64, name: &str) -> DirectoryCharacter {
        DirectoryCharacter {
            character,
            account: format!("account {character}"),
            name: name.into(),
            folded_name: fold(name),
            skeletons: skeleton_hashes(name),
            name_locked_until_ms: character,
            ..DirectoryCharacter::default()
        }
    }

    fn new_names(earlier: &[(u64, &str)], renamed: &[(u64, &str)], erased: &[&str]) -> Vec<String> {
        let renamed = renamed.iter().map(|(id, name)| named(*id, name)).collect();
        let renames = Renames::new(renamed, 0, |visit| {
            earlier.iter().for_each(|(id, name)| visit(named(*id, name)));
            Ok(())
        });
        let erased = erased.iter().map(ToString::to_string).collect();
        renames.unwrap().plan(&erased).iter().map(|rename| rename.name().name).collect()
    }

    #[test]
    fn a_name_that_is_taken_or_has_a_look_alike_is_replaced_by_a_placeholder() {
        for holder in ["Carol", "CAROL", "Caro1"] {
            let names = new_names(&[(1, "Rude"), (2, holder)], &[(1, "Carol")], &[]);
            assert_eq!(names, ["Renamed aaaaaaaaaaaaaaab"], "{holder}");
        }
    }

    #[test]
    fn a_name_is_free_after_an_erasure_or_an_earlier_rename() {
        let earlier = [(1, "Carol"), (2, "Rude")];
        assert_eq!(new_names(&earlier, &[(2, "Carol")], &["account 1"]), ["Carol"]);
        assert_eq!(new_names(&earlier, &[(2, "Carol"), (1, "Dora")], &[]), ["Dora", "Carol"]);
        assert_eq!(new_names(&earlier, &[(1, "CAROL")], &[]), ["CAROL"]);
    }

    #[test]
    fn placeholders_are_valid_and_distinct() {
        let mut skeletons = BTreeSet::new();
        for number in (0..256).chain([u64::MAX]) {
            let name = placeholder_name(number);
            Name::parse(&name).unwrap().check_new().unwrap();
            assert!(skeleton_hashes(&name).into_iter().all(|skeleton| skeletons.insert(skeleton)), "{name}");
        }
    }
}
