//! Players do not reload their page when a server is updated, so the last release's browser client must still play.

use std::env;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::links::ROOT;
use crate::replay::Cluster;

/// Release 0.2.0.
const RELEASE: &str = "ed9004f";

fn run(command: &mut Command) {
    let output = command.stdin(Stdio::null()).output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    println!("{}", String::from_utf8_lossy(&output.stdout));
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
}

#[test]
#[ignore = "needs Git with the full history, and Node.js"]
fn with_git_and_node_the_browser_client_of_the_last_release_plays() {
    let folder = tempfile::tempdir().expect("a folder");
    let checkout = env::var_os("MARCHLAND_CHECKOUT").unwrap_or_else(|| ROOT.into());
    let archive = folder.path().join("web.tar");
    run(Command::new("git").args(["archive", RELEASE, "clients/web", "--output"]).arg(&archive).current_dir(checkout));
    run(Command::new("tar").arg("-xf").arg(&archive).current_dir(folder.path()));

    let mut cluster = Cluster::start(folder.path());
    let ready = cluster.ready().expect("ready");
    let script = Path::new(ROOT).join("clients/web/test/released.mjs");
    run(Command::new("node").arg(script).arg(folder.path().join("clients/web")).arg(&ready.nodes[0].http));
    cluster.stop();
}
