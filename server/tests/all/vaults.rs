//! A world chooses its number of vaults once, and every tool follows it.

use std::path::Path;

use crate::replay::{Cluster, marchland};

/// Runs a command in `folder`, and returns whether it succeeded and what it printed.
fn run(folder: &Path, arguments: &[&str]) -> (bool, String) {
    let output = marchland(arguments).current_dir(folder).output().expect("runs");
    (output.status.success(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

#[test]
#[ignore = "slow"]
fn seven_vaults_are_filled_backed_up_and_restored_and_another_number_is_refused() {
    let (first, second) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let succeeds = |folder: &Path, arguments: &[&str]| {
        let (is_done, printed) = run(folder, arguments);
        assert!(is_done, "{arguments:?}: {printed}");
        printed
    };
    let backups = first.path().join("backups").display().to_string();
    let mut cluster = Cluster::start_with(first.path(), &["--nodes", "1", "--vaults", "7"]);
    succeeds(first.path(), &["admin", "--ready-file", "ready.json", "character", "seed", "--count", "70"]);
    succeeds(first.path(), &["admin", "--ready-file", "ready.json", "backup", "--out", &backups]);
    cluster.stop();
    // The directory, seven vaults, four service groups and the region.
    let checked = succeeds(second.path(), &["restore", "--from", &backups, "--check"]);
    assert!(checked.contains("13 groups, 70 characters"), "{checked}");
    succeeds(second.path(), &["restore", "--from", &backups, "--data", "cluster"]);
    let mut cluster = Cluster::start_with(second.path(), &[]);
    succeeds(second.path(), &["verify", "--ready-file", "ready.json"]);
    let listed = succeeds(second.path(), &["admin", "--ready-file", "ready.json", "--json", "operation", "list"]);
    let listed: serde_json::Value = serde_json::from_str(&listed).unwrap();
    let newest = [0, 1].map(|at| ["kind", "state"].map(|field| listed[at][field].as_str().unwrap()));
    assert_eq!(newest, [["verify", "done"], ["backup", "unconfirmed"]], "a backup cannot contain its own end");
    cluster.stop();

    let (is_done, printed) = run(first.path(), &["up", "--data", "cluster", "--vaults", "4"]);
    assert!(!is_done && printed.contains("vaults 7, but you asked for 4"), "{printed}");
    let config = first.path().join("cluster/node-1/node.toml");
    std::fs::write(&config, std::fs::read_to_string(&config).unwrap().replace("vaults = 7", "")).unwrap();
    for command in [&["node"][..], &["restore", "--check", "--from", &backups]] {
        let (is_done, printed) = run(first.path(), &[command, &["--config", "cluster/node-1/node.toml"]].concat());
        assert!(!is_done && printed.contains("world.vaults") && printed.contains('7'), "{printed}");
    }
}
