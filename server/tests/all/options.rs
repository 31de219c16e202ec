//! An option that a command would ignore is refused.

use crate::replay::marchland;

#[test]
fn an_option_is_refused_beside_one_that_excludes_what_it_requires() {
    let folder = tempfile::tempdir().unwrap();
    for (line, cause) in [
        ("restore --from backups --data restored --nodes 1", "--nodes selects among the machines of --config"),
        ("bots --ready-file ready.json --http address", "cannot be used with"),
        ("admin --ready-file ready.json --token-file token health", "cannot be used with"),
    ] {
        let output = marchland(&Vec::from_iter(line.split(' '))).current_dir(folder.path()).output().unwrap();
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && said.contains(cause), "{line}: {said}");
    }
    assert_eq!(folder.path().read_dir().unwrap().count(), 0);
}
