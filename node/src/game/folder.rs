//! The folder `rules` of a data folder: published files under their digests, and an index of their versions.
//!
//! A node needs rules before it can open any group, and before the directory has them. Every call blocks.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use marchland_admin::files::{FILES_MAX_BYTES, digest, read_list};
use marchland_proto::cluster::FilePiece;
use marchland_proto::storage::{GameVersion, RulesIndex};
use marchland_region_core::{Files, Game, RulesId};
use marchland_storage::disk::{Disk, DiskFile, create_dir_synced, read_small_file, replace_file};
use prost::Message;

pub(crate) const FOLDER: &str = "rules";
const INDEX: &str = "index";

pub(crate) struct RulesFolder<D> {
    disk: D,
    path: PathBuf,
}

/// A [`RulesFolder`] on any disk, or a [`MemoryFolder`].
pub(crate) trait Folder: Send + Sync {
    /// `None` if it is absent or damaged.
    fn read(&self, file: u64) -> Option<Bytes>;
    /// At most `limit` bytes from `offset`, unchecked, with the size of the file.
    fn piece(&self, file: u64, offset: u64, limit: u64) -> io::Result<FilePiece>;
    fn write(&self, file: u64, bytes: &[u8]) -> io::Result<()>;
    /// Empty if it is absent or damaged.
    fn index(&self) -> RulesIndex;
    fn set_index(&self, index: &RulesIndex) -> io::Result<()>;
    /// Deletes all files except these, and those of the index's versions.
    fn retain(&self, index: &RulesIndex, wanted: BTreeSet<u64>) -> io::Result<()>;
}

impl<D: Disk> RulesFolder<D> {
    pub(crate) fn new(disk: D, data: &Path) -> Self {
        Self { disk, path: data.join(FOLDER) }
    }

    fn path_of(&self, file: u64) -> PathBuf {
        self.path.join(format!("{file:016x}"))
    }

    fn replace(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        if !self.disk.exists(&self.path)? {
            create_dir_synced(&self.disk, &self.path)?;
        }
        replace_file(&self.disk, path, bytes)
    }
}

impl<D: Disk> Folder for RulesFolder<D> {
    fn read(&self, file: u64) -> Option<Bytes> {
        let bytes = read_small_file(&self.disk, &self.path_of(file), FILES_MAX_BYTES).ok()?;
        (digest(&bytes) == file).then(|| bytes.into())
    }

    fn piece(&self, file: u64, offset: u64, limit: u64) -> io::Result<FilePiece> {
        let opened = self.disk.open(&self.path_of(file))?;
        let size_bytes = opened.len()?;
        let offset = offset.min(size_bytes);
        let mut bytes = vec![0; limit.min(size_bytes - offset) as usize];
        opened.read_exact_at(&mut bytes, offset)?;
        Ok(FilePiece { digest: file, size_bytes, offset, bytes: bytes.into() })
    }

    fn write(&self, file: u64, bytes: &[u8]) -> io::Result<()> {
        self.replace(&self.path_of(file), bytes)
    }

    fn index(&self) -> RulesIndex {
        let bytes = read_small_file(&self.disk, &self.path.join(INDEX), FILES_MAX_BYTES).unwrap_or_default();
        let checked = bytes.split_first_chunk().filter(|(sum, body)| **sum == digest(body).to_le_bytes());
        checked.and_then(|(_, body)| RulesIndex::decode(body).ok()).unwrap_or_default()
    }

    fn set_index(&self, index: &RulesIndex) -> io::Result<()> {
        let body = index.encode_to_vec();
        self.replace(&self.path.join(INDEX), &[&digest(&body).to_le_bytes(), &body[..]].concat())
    }

    fn retain(&self, index: &RulesIndex, mut wanted: BTreeSet<u64>) -> io::Result<()> {
        for GameVersion { files, .. } in &index.kept {
            // A list that cannot be opened now may be readable later, and its files must then be there.
            let list = read_small_file(&self.disk, &self.path_of(*files), FILES_MAX_BYTES);
            let list = list.or_else(|error| (error.kind() == io::ErrorKind::NotFound).then(Vec::new).ok_or(error))?;
            wanted.extend(read_list(&list).unwrap_or_default().iter().map(|file| file.digest).chain([*files]));
        }
        let wanted = BTreeSet::from_iter(wanted.into_iter().map(|file| self.path_of(file)));
        let unused = self.disk.list(&self.path)?.into_iter().filter(|it| !wanted.contains(it) && !it.ends_with(INDEX));
        unused.into_iter().try_for_each(|path| self.disk.remove(&path))
    }
}

/// For an edge without replicas, which may have no disk. It keeps only the files of the newest version.
#[derive(Default)]
pub(super) struct MemoryFolder(Mutex<BTreeMap<u64, Bytes>>);

impl MemoryFolder {
    fn files(&self) -> MutexGuard<'_, BTreeMap<u64, Bytes>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Folder for MemoryFolder {
    fn read(&self, file: u64) -> Option<Bytes> {
        self.files().get(&file).cloned()
    }

    /// Peers fetch files only from nodes.
    fn piece(&self, _file: u64, _offset: u64, _limit: u64) -> io::Result<FilePiece> {
        Err(io::ErrorKind::NotFound.into())
    }

    fn write(&self, file: u64, bytes: &[u8]) -> io::Result<()> {
        self.files().insert(file, Bytes::copy_from_slice(bytes));
        Ok(())
    }

    fn index(&self) -> RulesIndex {
        RulesIndex::default()
    }

    fn set_index(&self, _index: &RulesIndex) -> io::Result<()> {
        Ok(())
    }

    fn retain(&self, index: &RulesIndex, mut wanted: BTreeSet<u64>) -> io::Result<()> {
        let list = index.kept.last().and_then(|newest| self.read(newest.files)).unwrap_or_default();
        wanted.extend(read_list(&list).unwrap_or_default().iter().map(|file| file.digest));
        self.files().retain(|file, _| wanted.contains(file));
        Ok(())
    }
}

/// Builds the rules that a data folder keeps under this id, with the code of `game`. For `marchland replay`.
pub fn published_game<G: Game>(disk: impl Disk, data: &Path, game: &G, rules: RulesId) -> Option<Arc<G>> {
    let (rebuild, folder) = (game.rebuild()?, RulesFolder::new(disk, data));
    let mut kept = folder.index().kept.into_iter();
    let version = kept.rfind(|it| RulesId::from((it.rules_version, it.content_hash)) == rules)?;
    let list = read_list(&folder.read(version.files)?).ok()?.into_iter();
    let files = list.map(|file| Some((file.path, folder.read(file.digest)?))).collect::<Option<Files>>()?;
    rebuild.with_files(files).ok().filter(|built| rules.fits(built)).map(Arc::new)
}

/// Whether a data folder has published rules.
pub fn has_published(disk: impl Disk, data: &Path) -> bool {
    RulesFolder::new(disk, data).index().current.is_some()
}

#[cfg(test)]
mod tests {
    use marchland_admin::files::by_digest;
    use marchland_storage::disk::RealDisk;

    use super::*;

    #[test]
    fn unused_files_are_deleted_and_damaged_ones_are_not_read() {
        let data = tempfile::tempdir().unwrap();
        let folder = RulesFolder::new(RealDisk, data.path());
        let [old, new] = ["old", "new"].map(|price| {
            let (list, files) = by_digest(&[("map".into(), "map".into()), ("price".into(), price.into())].into());
            files.iter().for_each(|(file, bytes)| folder.write(*file, bytes).unwrap());
            GameVersion { files: list, ..GameVersion::default() }
        });
        folder.write(digest(b"upload"), b"upload").unwrap();
        let index = RulesIndex { kept: vec![new], current: Some(new) };
        folder.set_index(&index).unwrap();
        folder.retain(&index, [digest(b"upload")].into()).unwrap();
        let has = |text: &str| folder.read(digest(text.as_bytes())).is_some();
        assert_eq!(["map", "new", "upload", "old"].map(has), [true, true, true, false]);
        assert_eq!((folder.read(old.files), folder.index()), (None, index));
        assert_eq!(folder.piece(digest(b"upload"), 2, 3).unwrap().bytes, "loa");

        for path in [folder.path_of(digest(b"map")), folder.path.join(INDEX)] {
            std::fs::write(path, "damaged by the disk").unwrap();
        }
        assert_eq!((has("map"), folder.index()), (false, RulesIndex::default()));
    }
}
