//! How published files are named and listed. The command and the nodes must agree on it.

use std::collections::BTreeMap;

use bytes::Bytes;
use marchland_proto::storage::{FileList, ListedFile};
use prost::Message;
use sha2::{Digest, Sha256};

/// All files of one publish together.
pub const FILES_MAX_BYTES: u64 = 256 << 20;
/// The files of one publish.
pub const FILES_MAX: usize = 10_000;

/// A game's compiled scripts, tables and maps, by their paths.
pub type Files = BTreeMap<String, Bytes>;

/// Why files cannot be published.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadFiles {
    /// See [`FILES_MAX_BYTES`].
    #[error("the files have {0} bytes, but the limit is {FILES_MAX_BYTES}")]
    TooLarge(u64),
    /// See [`FILES_MAX`].
    #[error("there are {0} files, but the limit is {FILES_MAX}")]
    TooMany(usize),
    /// The bytes are not a list.
    #[error("the list of files is damaged")]
    Damaged,
}

/// Names a file by its content. It is never 0, which stands for no files.
#[must_use]
pub fn digest(bytes: &[u8]) -> u64 {
    u64::from_le_bytes(Sha256::digest(bytes).as_chunks().0[0]).max(1)
}

/// The files by their digests, with their list. Also returns the digest of that list, which names them all.
#[must_use]
pub fn by_digest(files: &Files) -> (u64, BTreeMap<u64, Bytes>) {
    let listed = |(path, bytes): (&String, &Bytes)| ListedFile {
        path: path.clone(),
        digest: digest(bytes),
        size_bytes: bytes.len() as u64,
    };
    let list = FileList { files: files.iter().map(listed).collect() };
    let mut all = BTreeMap::from_iter(list.files.iter().map(|file| file.digest).zip(files.values().cloned()));
    let list = Bytes::from(list.encode_to_vec());
    let name = digest(&list);
    all.insert(name, list);
    (name, all)
}

/// Decodes a list, and checks its limits.
pub fn read_list(bytes: &[u8]) -> Result<Vec<ListedFile>, BadFiles> {
    let files = FileList::decode(bytes).map_err(|_| BadFiles::Damaged)?.files;
    match files.iter().map(|file| file.size_bytes).fold(0, u64::saturating_add) {
        size_bytes if size_bytes > FILES_MAX_BYTES => Err(BadFiles::TooLarge(size_bytes)),
        _ if files.len() > FILES_MAX => Err(BadFiles::TooMany(files.len())),
        _ => Ok(files),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_names_its_files_by_a_digest_that_never_changes() {
        assert_eq!(digest(b"abc"), 0xeacf_018f_bf16_78ba);
        let files = Files::from([("a".into(), "abc".into()), ("b".into(), "abc".into()), ("c".into(), Bytes::new())]);
        let (name, all) = by_digest(&files);
        let listed = read_list(&all[&name]).unwrap().into_iter().map(|file| (file.path, all[&file.digest].clone()));
        assert_eq!((Files::from_iter(listed), all.len()), (files, 3));

        let huge = FileList { files: vec![ListedFile { size_bytes: u64::MAX, ..ListedFile::default() }; 2] };
        assert_eq!(read_list(&huge.encode_to_vec()), Err(BadFiles::TooLarge(u64::MAX)));
        assert_eq!(read_list(b"\xff"), Err(BadFiles::Damaged));
    }
}
