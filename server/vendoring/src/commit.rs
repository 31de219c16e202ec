//! Finds the commit that Marchland's sources came from. It is never the commit of a game that contains them.
//!
//! The server's build script includes this file, so it uses only the standard library.

use std::path::{Path, PathBuf};
use std::process::Command;

/// In a copy of the sources, this file has one line such as `0.2.0 (abc1234)`.
pub const VERSION_FILE: &str = "VERSION";
const COMMIT_CHARS: usize = 7;

/// The result of [`find`].
#[derive(Debug, Default)]
pub struct Origin {
    /// An abbreviated hash. Uncommitted changes do not affect it.
    pub commit: Option<String>,
    /// Files and folders that change when the commit does. All exist, or cargo would rerun a build script every time.
    pub inputs: Vec<PathBuf>,
}

/// Asks the [`VERSION_FILE`] in `sources`, or else their own repository, or else `checkout`.
#[must_use]
pub fn find(sources: &Path, checkout: Option<&Path>) -> Origin {
    let file = sources.join(VERSION_FILE);
    if let Ok(version) = std::fs::read_to_string(&file) {
        let commit = version.split(['(', ')']).nth(1).filter(|commit| is_hash(commit));
        return Origin { commit: commit.map(str::to_owned), inputs: vec![file] };
    }
    // In a folder without `.git`, git would answer for the enclosing repository.
    let repository = [sources].into_iter().chain(checkout).find(|folder| folder.join(".git").exists());
    repository.map(head_of).unwrap_or_default()
}

fn head_of(repository: &Path) -> Origin {
    let existing = |name: &str| {
        let path = repository.join(git(repository, &["rev-parse", "--git-path", name])?);
        path.exists().then_some(path)
    };
    let mut inputs = Vec::from_iter(["HEAD", "reftable"].into_iter().filter_map(existing));
    if let Some(branch) = git(repository, &["symbolic-ref", "--quiet", "HEAD"]) {
        // A packed branch has no file until its next commit.
        inputs.extend(existing(&branch).or_else(|| existing("refs/heads")));
    }
    let hash = git(repository, &["rev-parse", "HEAD"]).filter(|hash| is_hash(hash));
    Origin { commit: hash.map(|hash| hash[..COMMIT_CHARS].to_owned()), inputs }
}

fn is_hash(text: &str) -> bool {
    text.len() >= COMMIT_CHARS && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn git(repository: &Path, arguments: &[&str]) -> Option<String> {
    let mut git = Command::new("git");
    // A hook of another repository sets these.
    git.env_remove("GIT_DIR").env_remove("GIT_WORK_TREE").env_remove("GIT_INDEX_FILE");
    let output = git.args(arguments).current_dir(repository).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim_end().to_owned())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn commit(repository: &Path) -> Option<String> {
        git(repository, &["init"]).unwrap();
        let author = ["-c", "user.name=Ada", "-c", "user.email=ada@example.com", "-c", "commit.gpgsign=false"];
        git(repository, &[&author[..], &["commit", "--allow-empty", "--no-verify", "-m", "Change"]].concat()).unwrap();
        git(repository, &["rev-parse", "--short=7", "HEAD"])
    }

    #[test]
    #[ignore = "needs Git"]
    fn with_git_a_checkout_reports_its_head_and_the_files_to_watch() {
        let (checkout, copy) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (checkout, copy) = (checkout.path(), copy.path());
        let first = commit(checkout);
        let origin = find(checkout, None);
        assert_eq!(origin.commit, first);
        let watched = || Vec::from_iter(origin.inputs.iter().map(|path| fs::read(path).ok()));
        let before = watched();
        let second = commit(checkout);
        assert_ne!(watched(), before);

        git(checkout, &["pack-refs", "--all"]).unwrap();
        let packed = find(copy, Some(checkout));
        assert_eq!(packed.commit, second);
        assert!(packed.inputs.len() > 1 && packed.inputs.iter().all(|path| path.exists()), "{packed:?}");
    }

    #[test]
    #[ignore = "needs Git"]
    fn with_git_a_copy_reports_its_own_origin_and_never_the_commit_of_its_game() {
        let game = tempfile::tempdir().unwrap();
        let copy = game.path().join("marchland");
        commit(game.path());
        fs::create_dir(&copy).unwrap();
        assert_eq!(find(&copy, None).commit, None);
        for (line, expected) in [("0.2.0 (abc1234)\r\n", Some("abc1234")), ("0.2.0\n", None), ("(a\nb)", None)] {
            fs::write(copy.join(VERSION_FILE), line).unwrap();
            assert_eq!(find(&copy, Some(game.path())).commit.as_deref(), expected);
        }
    }
}
