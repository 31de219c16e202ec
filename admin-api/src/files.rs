//! How published files are named and listed. The command and the nodes must agree on it.

use std::collections::BTreeMap;

use bytes::{Buf, Bytes};
use marchland_proto::storage::{FileList, ListedFile};
use prost::Message;
use sha2::{Digest, Sha256};

/// All files of one publish together: 256 MiB for a game, and room for its scripts' text and debug information.
pub const FILES_MAX_BYTES: u64 = (256 + 32) << 20;
/// The files of one publish.
pub const FILES_MAX: usize = 10_000;
/// The files with their list.
pub const BUNDLE_MAX_BYTES: u64 = FILES_MAX_BYTES + (16 << 20);
const BUNDLE_HEADER: &[u8] = b"marchland bundle 1\n";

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
    /// The bytes are something else.
    #[error("this is not a bundle from `marchland publish --export`, or a newer Marchland wrote it")]
    NotBundle,
    /// A part of it does not match its digest.
    #[error("the bundle is damaged or incomplete: export or copy it again")]
    DamagedBundle,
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

/// All files as one: a header, the list's digest and size as little-endian `u64`, the list, and each file in its order.
#[must_use]
pub fn to_bundle(files: &Files) -> Vec<u8> {
    let (name, all) = by_digest(files);
    let list = &all[&name];
    let mut bundle = [BUNDLE_HEADER, &name.to_le_bytes(), &(list.len() as u64).to_le_bytes(), list].concat();
    files.values().for_each(|bytes| bundle.extend_from_slice(bytes));
    bundle
}

/// Reads what [`to_bundle`] wrote. The bytes need not be trusted.
pub fn read_bundle(bundle: &Bytes) -> Result<Files, BadFiles> {
    let mut rest = bundle.slice_ref(bundle.strip_prefix(BUNDLE_HEADER).ok_or(BadFiles::NotBundle)?);
    let name = rest.try_get_u64_le().map_err(|_| BadFiles::DamagedBundle)?;
    let list_bytes = rest.try_get_u64_le().map_err(|_| BadFiles::DamagedBundle)?;
    let mut take = |expected: u64, size_bytes: u64| {
        let bytes = (size_bytes <= rest.len() as u64).then(|| rest.split_to(size_bytes as usize));
        bytes.filter(|bytes| digest(bytes) == expected).ok_or(BadFiles::DamagedBundle)
    };
    let list = read_list(&take(name, list_bytes)?)?;
    let files = list.into_iter().map(|file| Ok((file.path, take(file.digest, file.size_bytes)?)));
    let files = files.collect::<Result<_, _>>()?;
    // `>>` appends a new bundle to an old one, which must not be published in its place.
    if rest.is_empty() { Ok(files) } else { Err(BadFiles::DamagedBundle) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_bundle_is_read() {
        let bundle = std::fs::read(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/rent.bundle")).unwrap();
        assert_eq!(read_bundle(&bundle.into()), Ok([("content/rent.csv".into(), "price\n1\n".into())].into()));
    }

    #[test]
    fn a_bundle_is_read_whole_or_refused() {
        let files = Files::from([("a".into(), "abc".into()), ("b".into(), "abc".into()), ("c".into(), Bytes::new())]);
        let bundle = Bytes::from(to_bundle(&files));
        assert_eq!(read_bundle(&bundle), Ok(files));
        assert_eq!(read_bundle(&bundle.repeat(2).into()), Err(BadFiles::DamagedBundle));
        for at in 0..bundle.len() {
            let mut damaged = bundle.to_vec();
            damaged[at] ^= 1;
            assert!(read_bundle(&damaged.into()).is_err() && read_bundle(&bundle.slice(..at)).is_err(), "byte {at}");
        }
    }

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
