//! What a person tells the program at a start: files as editors save them, certificates of one's own, folders that
//! are in use.

use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Duration;

use marchland_proto::net::{Fault, TlsFiles, flaws_of_node, make_authority, make_node_certificate};
use marchland_server::seams::{SystemClock, SystemEntropy};
use marchland_server::up::layout::{Asked, Layout};
use marchland_types::seam::Clock;

use crate::replay;

fn marchland(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_marchland")).args(arguments).output().expect("the binary runs")
}

/// Exit code and everything that was said.
fn said(output: &Output) -> (Option<i32>, String) {
    let text = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    (output.status.code(), text.concat())
}

fn check(config: &Path) -> (Option<i32>, String) {
    said(&marchland(&["node", "--config", config.to_str().expect("UTF-8"), "--check"]))
}

/// The configuration of the first node of a cluster that was made and never started.
fn made(folder: &Path) -> (Layout, PathBuf) {
    let layout =
        Layout::open(Asked { data: folder.join("cluster"), ..Asked::default() }, &SystemEntropy).expect("a cluster");
    let config = layout.nodes[0].0.clone();
    (layout, config)
}

#[test]
fn files_with_a_byte_order_mark_are_as_good_as_others_and_utf_16_is_named() {
    let folder = tempfile::tempdir().expect("a folder");
    let (layout, config) = made(folder.path());
    assert_eq!(check(&config), (Some(0), format!("{} is valid\n", config.display())));
    let node = config.parent().expect("a folder");
    let files = [
        config.clone(),
        node.join("node.pem"),
        node.join("node.key"),
        layout.data.join("authority.pem"),
        layout.data.join("admin.token"),
        layout.data.join("token.key"),
    ];
    for file in &files {
        let bytes = std::fs::read(file).expect("a file");
        std::fs::write(file, [b"\xef\xbb\xbf", &bytes[..]].concat()).expect("written");
    }
    assert_eq!(check(&config).0, Some(0), "{}", check(&config).1);
    for file in &files {
        let good = std::fs::read(file).expect("a file");
        let wide: Vec<u8> = String::from_utf8_lossy(&good).encode_utf16().flat_map(u16::to_le_bytes).collect();
        let name = file.file_name().and_then(|name| name.to_str()).expect("a name");
        std::fs::write(file, &wide).expect("written");
        assert_eq!(check(&config).0, Some(0), "{name} in UTF-16: {}", check(&config).1);
        std::fs::write(file, &wide[2..]).expect("written");
        let (code, text) = check(&config);
        assert!(code == Some(1) && text.contains(name), "{name} without its byte order mark: {code:?} {text}");
        std::fs::write(file, good).expect("written");
    }
}

#[test]
fn check_tells_everything_that_peers_would_refuse() {
    let folder = tempfile::tempdir().expect("a folder");
    let (layout, config) = made(folder.path());
    let node = config.parent().expect("a folder");
    // Another authority's certificate, with the key of the old one, and an empty token.
    let identity =
        format!("marchland://{}/node/1?roles=shard&worlds=1", layout.cluster.cluster).parse().expect("an identity");
    let (certificate, _) = make_node_certificate(&make_authority("live").expect("made"), &identity).expect("made");
    std::fs::write(node.join("node.pem"), certificate).expect("written");
    std::fs::write(layout.data.join("admin.token"), "\n").expect("written");
    let (code, text) = check(&config);
    assert_eq!(code, Some(1), "{text}");
    for says in [
        "did not sign the certificate",
        "node.key: the key does not match the certificate",
        "the admin token is empty",
        "fix 3 problem(s)",
    ] {
        assert!(text.contains(says), "{text} does not say {says:?}");
    }
}

#[test]
fn a_world_that_its_game_refuses_is_told_with_the_file_and_the_key() {
    let folder = tempfile::tempdir().expect("a folder");
    let (_layout, config) = made(folder.path());
    let text = std::fs::read_to_string(&config).expect("a configuration");
    std::fs::write(&config, text.replace("animals = 0", "animals = 10001")).expect("written");
    let expected = format!("marchland: configuration {}: world.animals must be at most 10000\n", config.display());
    assert_eq!(check(&config), (Some(1), expected));
}

#[test]
fn a_certificate_lasts_as_many_days_as_it_is_told() {
    let folder = tempfile::tempdir().expect("a folder");
    let certs = folder.path().join("certs");
    let path = certs.to_str().expect("UTF-8");
    assert_eq!(said(&marchland(&["certs", "authority", "--cluster", "live", "--out", path])).0, Some(0));
    let make_as = |name: &str, days: &[&str]| {
        let out = certs.join(name);
        let out = out.to_str().expect("UTF-8");
        let node = ["certs", "node", "--cluster", "live", "--node", "1", "--roles", "shard", "--worlds", "1"];
        said(&marchland(&[&node[..], &["--authority", path, "--out", out], days].concat()))
    };
    let (code, text) = make_as("node-1-of-a-year", &[]);
    assert!(code == Some(0) && text.contains("expires in 365 days"), "{code:?} {text}");
    let make = |days: &str| make_as("node-1", &["--days", days]);
    for bad in ["0", "-1", "3651", "soon"] {
        let (code, text) = make(bad);
        assert!(code == Some(2) && text.contains("--days"), "{bad}: {code:?} {text}");
    }
    let (code, text) = make("30");
    assert!(code == Some(0) && text.contains("expires in 30 days"), "{code:?} {text}");
    let [authority, certificate, key] = ["authority.pem", "node-1.pem", "node-1.key"].map(|name| certs.join(name));
    let files = TlsFiles { authority, certificate, key, denied: None };
    let day = Duration::from_secs(86_400);
    let now = Duration::from_millis(SystemClock::start().wall_ms());
    let after =
        |days: u32| flaws_of_node(&files, now + day * days).into_iter().map(|flaw| flaw.what).collect::<Vec<_>>();
    assert_eq!((after(0), after(29)), (vec![], vec![]));
    assert!(matches!(after(31)[..], [Fault::Expired(_)]));
}

#[test]
fn up_leaves_a_folder_alone_that_is_in_use() {
    let folder = tempfile::tempdir().expect("a folder");
    // Held by this process, as by another `up`.
    let (layout, config) = made(folder.path());
    let before = std::fs::read(&config).expect("a configuration");
    let data = layout.data.to_str().expect("UTF-8");
    let (code, text) = said(&marchland(&["up", "--data", data, "--base-port", "43900"]));
    assert!(code == Some(1) && text.contains("is in use"), "{code:?} {text}");
    assert_eq!(std::fs::read(&config).expect("a configuration"), before);
}

/// Checks the first node's configuration with one text replaced.
fn check_with(config: &Path, from: &str, to: &str) -> (Option<i32>, String) {
    let (text, edited) =
        (std::fs::read_to_string(config).expect("a configuration"), config.with_file_name("edited.toml"));
    assert!(text.contains(from), "{from} is not in {text}");
    std::fs::write(&edited, text.replacen(from, to, 1)).expect("written");
    check(&edited)
}

#[test]
fn no_command_quotes_a_secret_that_is_in_the_wrong_place() {
    let folder = tempfile::tempdir().expect("a folder");
    let (layout, config) = made(folder.path());
    let key = std::fs::read_to_string(config.with_file_name("node.key")).expect("a key");
    let (token, misplaced) = (&layout.admin_token, folder.path().join("misplaced"));
    let file = misplaced.to_str().expect("UTF-8");
    for (secret, part) in
        [(&key, key.lines().nth(2).expect("a line")), (&key.replace('\n', " "), &key[100..120]), (token, token)]
    {
        let mut answers = vec![
            check_with(&config, "\"node.key\"", &format!("{secret:?}")),
            check_with(&config, "\"../admin.token\"", &format!("{secret:?}")),
            check_with(&config, "\"../token.key\"", secret),
            check_with(&config, "token_file = ", &format!("token = {secret:?}\ntoken_file = ")),
            check_with(&config, "node = 1", &format!("node = {secret:?}")),
            said(&marchland(&["node", "--config", secret])),
            said(&marchland(&["certs", "deny", &format!("--certificate={secret}")])),
        ];
        for content in [secret.clone(), format!("{secret:?}")] {
            std::fs::write(&misplaced, content).expect("written");
            answers.extend([
                check(&misplaced),
                check_with(&config, "../authority.pem", file),
                said(&marchland(&["verify", "--ready-file", file])),
                said(&marchland(&["certs", "deny", "--certificate", file])),
            ]);
        }
        for (code, text) in answers {
            assert!(matches!(code, Some(1 | 2)) && !text.contains(part) && text.len() < 600, "{code:?} {text}");
        }
    }
    let (_, text) = check_with(&config, "seed = 1", "seed = \"one\"");
    assert!(text.contains("at line ") && text.contains("world.seed"), "the key is still named: {text}");
}

#[test]
fn check_refuses_what_cannot_start() {
    let folder = tempfile::tempdir().expect("a folder");
    let (_layout, config) = made(folder.path());
    let text = std::fs::read_to_string(&config).expect("a configuration");
    let sign_ins = &text[text.find("[built_in_accounts]").expect("the first of the last sections")..];
    for (from, to, says) in [
        ("columns = 1", "columns = 86", "86"),
        // Reserved for documentation, so no machine has it.
        ("http = \"127.0.0.1:7201", "http = \"192.0.2.1:7201", "(listen.http)"),
        ("ws://127.0.0.1:7301", "127.0.0.1:7301", "members[].ws"),
        ("reserve_mb = 256", "reserve_mb = 9000000000000000", "storage.reserve_mb"),
        ("data = \"data\"", "data = \"..\"", "neither empty nor"),
        ("data = \"data\"", "data = \"node.pem\"", "node.pem"),
        ("data = \"data\"", "data = \"~/data\"", "does not expand"),
        (sign_ins, "", "[accounts] or a [development]"),
        ("../accounts.key", "node.pem", "built_in_accounts.key_file"),
    ] {
        let (code, text) = check_with(&config, from, to);
        assert!(code == Some(1) && text.contains(says), "{to}: {code:?} {text}");
    }
    assert!(!config.with_file_name("data").exists());
}

#[test]
fn a_refused_up_leaves_no_folder() {
    let folder = tempfile::tempdir().expect("a folder");
    let taken = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let crowded = format!("--base-port {}", taken.local_addr().expect("an address").port() - 101);
    // Found only when the node has run.
    let late = format!("--nodes 1 --base-port {} --ready-file missing/r.json", crate::replay::free_base_port());
    for (options, says) in [
        ("--nodes 9", "the maximum is 7"),
        ("--grid 86x1", "86"),
        ("--open-ground-m 1", "side_m"),
        ("--animals 10001", "at most 10000"),
        ("--bots 10000000", "bots"),
        ("--ready-file ~/r.json", "does not expand"),
        (&crowded, "--base-port"),
        (&late, "missing/r.json"),
    ] {
        let mut up = crate::replay::marchland(&["up", "--data", "new/cluster"]);
        let (code, text) = said(&up.args(options.split(' ')).current_dir(folder.path()).output().expect("runs"));
        assert!(matches!(code, Some(1 | 2)) && text.contains(says), "{options}: {code:?} {text}");
        assert_eq!(folder.path().read_dir().expect("a folder").count(), 0, "{options}");
    }
    let (layout, config) = made(folder.path());
    drop(layout);
    let mut up = crate::replay::marchland(&["up", "--data", "cluster"]);
    assert!(!up.args(crowded.split(' ')).current_dir(folder.path()).output().expect("runs").status.success());
    assert!(config.exists(), "a cluster that was there stays");
}

#[test]
fn a_closed_pipe_ends_commands_quietly_and_after_their_work() {
    let folder = tempfile::tempdir().expect("a folder");
    let up = format!("up --nodes 1 --base-port {}", crate::replay::free_base_port());
    for line in
        ["certs authority --cluster live --out certs", &up, "node --check --config marchland-data/node-1/node.toml"]
    {
        let (_, closed) = std::io::pipe().expect("a pipe");
        let mut command = crate::replay::marchland(&line.split(' ').collect::<Vec<_>>());
        let output = command.current_dir(folder.path()).stdout(closed).output().expect("runs");
        assert_eq!(said(&output), (Some(0), String::new()), "{line}");
    }
    assert!(folder.path().join("certs/authority.pem").exists(), "it is written after the first line of output");
}

#[test]
fn a_node_with_a_bare_configuration_name_warns_of_nothing_and_survives_a_closed_log() {
    use std::io::{BufRead, BufReader};

    let folder = tempfile::tempdir().expect("a folder");
    let base_port = Some(crate::replay::free_base_port());
    let asked = Asked { data: folder.path().join("cluster"), nodes: Some(1), base_port, ..Asked::default() };
    let (config, _) = Layout::open(asked, &SystemEntropy).expect("a cluster").nodes.swap_remove(0);
    let mut command = crate::replay::marchland(&["node", "--config", "node.toml"]);
    command.current_dir(config.parent().expect("a folder")).stderr(std::process::Stdio::piped());
    let mut node = command.spawn().expect("starts");
    let lines = BufReader::new(node.stderr.take().expect("a pipe")).lines().map_while(Result::ok);
    let log: String = lines.take_while(|line| !line.contains("node is up")).collect();
    // SAFETY: plain system call; our own child, not waited for yet.
    unsafe { libc::kill(node.id() as i32, libc::SIGINT) };
    assert!(node.wait().expect("a child").success(), "it logs its shutdown to the closed pipe: {log}");
    assert!(!log.contains("cannot note") && config.with_extension("world").exists(), "{log}");
}

#[test]
fn up_reports_the_mistyped_variables_of_this_start_only() {
    let (folder, port) = (tempfile::tempdir().unwrap(), replay::free_base_port().to_string());
    let refusal = |variable| {
        let mut up = replay::marchland(&["up", "--nodes", "1", "--data", "cluster", "--base-port", &port]);
        let output = up.current_dir(&folder).env(variable, "two").env("MARCHLAND_EDGE_IO_URING", "false").output();
        String::from_utf8(output.unwrap().stderr).unwrap()
    };
    let first = refusal("MARCHLAND_EDGE__IOURING");
    assert!(first.contains("IOURING") && first.contains("did you mean MARCHLAND_EDGE__IO_URING?"), "{first}");
    let second = refusal("MARCHLAND_EDGE__THREADS");
    assert!(second.contains("MARCHLAND_EDGE__THREADS") && !second.contains("IOURING"), "{second}");
}
