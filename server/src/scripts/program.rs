//! The server of a GDScript game: a copy of `marchland` that ends with the game's pack.
//!
//! It is one file, like the server of a Rust game, so it is deployed and upgraded in the same way. After the pack come
//! its length as eight little-endian bytes, and [`MARK`].

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::Path;

use anyhow::{Context, ensure};
use marchland_script::limits::PACK_MAX_BYTES;

const MARK: &[u8; 16] = b"\nmarchland game\n";
const TRAILER_BYTES: u64 = 8 + MARK.len() as u64;

/// The pack at the end of a program, if it has one.
pub(crate) fn pack_of(program: &Path) -> io::Result<Option<Vec<u8>>> {
    let mut file = File::open(program)?;
    let Some(end) = file.metadata()?.len().checked_sub(TRAILER_BYTES) else { return Ok(None) };
    let mut length = [0; 8];
    let mut mark = [0; MARK.len()];
    file.seek(SeekFrom::Start(end))?;
    file.read_exact(&mut length).and_then(|()| file.read_exact(&mut mark))?;
    if mark != *MARK {
        return Ok(None);
    }
    let length = Some(u64::from_le_bytes(length)).filter(|length| *length <= end.min(PACK_MAX_BYTES as u64));
    let mut pack = vec![0; length.ok_or_else(|| io::Error::other("the game in it is damaged"))? as usize];
    file.seek(SeekFrom::Start(end - pack.len() as u64))?;
    file.read_exact(&mut pack).map(|()| Some(pack))
}

fn is_current(base: &Path, pack: &[u8], out: &Path) -> io::Result<bool> {
    let [old, base] = [out.metadata()?, base.metadata()?];
    let has_base = old.len() == base.len() + pack.len() as u64 + TRAILER_BYTES && old.modified()? > base.modified()?;
    Ok(has_base && pack_of(out)?.is_some_and(|old| old == pack))
}

/// Windows cannot replace a program that is running, but can rename it.
fn replace(new: &Path, out: &Path) -> io::Result<()> {
    marchland_os::rename(new, out).or_else(|error| {
        marchland_os::rename(out, out.with_added_extension("replaced")).map_err(|_| error)?;
        marchland_os::rename(new, out)
    })
}

/// The file is replaced whole, so a server that runs the old one is not disturbed.
pub(super) fn write(base: &Path, pack: &[u8], out: &Path) -> anyhow::Result<()> {
    let own = pack_of(base).with_context(|| format!("cannot read {}", base.display()))?;
    ensure!(own.is_none(), "{} is the server of a game, not `marchland` itself", base.display());
    let is_ours = !out.exists() || pack_of(out).is_ok_and(|old| old.is_some());
    ensure!(is_ours, "{} exists and is not the server of a game: move it, or choose another file", out.display());
    if is_current(base, pack, out).unwrap_or(false) {
        return Ok(());
    }
    let part = out.with_extension(format!("{}.part", std::process::id()));
    let written = (|| {
        out.parent().map_or(Ok(()), std::fs::create_dir_all)?;
        let mut file = File::create(&part)?;
        file.set_permissions(base.metadata()?.permissions())?;
        io::copy(&mut File::open(base)?, &mut file)?;
        file.write_all(&[pack, &(pack.len() as u64).to_le_bytes(), MARK].concat())?;
        drop(file);
        replace(&part, out)
    })();
    written
        .inspect_err(|_| drop(marchland_os::remove_file(&part)))
        .with_context(|| format!("cannot write {}", out.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_has_its_pack_and_replaces_only_a_server() {
        let folder = tempfile::tempdir().unwrap();
        let [base, out, other] = ["base", "target/game", "other"].map(|name| folder.path().join(name));
        std::fs::write(&base, "a program that is longer than a trailer").unwrap();
        assert_eq!(pack_of(&base).unwrap(), None);
        for pack in [&b"first"[..], b"first", b"later"] {
            write(&base, pack, &out).unwrap();
            assert_eq!(pack_of(&out).unwrap().unwrap(), pack);
        }
        assert!(std::fs::read(&out).unwrap().starts_with(b"a program"));
        assert!(write(&out, b"", &other).unwrap_err().to_string().contains("is the server of a game"));
        assert!(write(&base, b"", &base).unwrap_err().to_string().contains("exists and is not"));

        std::fs::write(&other, [&u64::MAX.to_le_bytes()[..], MARK].concat()).unwrap();
        assert!(pack_of(&other).unwrap_err().to_string().contains("damaged"));
    }
}
