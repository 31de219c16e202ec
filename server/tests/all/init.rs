//! `init`, invitations, profiles and settings from the environment, as far as they need no running cluster.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use frontier::{Features, Frontier, map_parameters};
use marchland_region_core::Game;
use marchland_server::config::NodeConfig;
use marchland_server::demo::serve_social;

use crate::replay::{Cluster, marchland};

/// Runs a line that may begin with variables, checks its exit code, and returns all that it printed.
fn run(folder: &Path, line: &str, code: i32) -> String {
    let variables = Vec::from_iter(line.split(' ').map_while(|word| word.split_once('=')));
    let mut command = marchland(&Vec::from_iter(line.split(' ').skip(variables.len())));
    let output = command.current_dir(folder).env_clear().env("HOME", folder).envs(variables).output().expect("it runs");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert_eq!(output.status.code(), Some(code), "{line}: {text}");
    text
}

fn files(folder: &Path) -> String {
    let names = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    Vec::from_iter(BTreeSet::from_iter(names)).join(" ")
}

#[test]
fn each_folder_is_complete_and_private_and_new_ones_get_the_operators_edits() {
    let folder = tempfile::tempdir().unwrap();
    let (here, live) = (folder.path(), folder.path().join("live"));
    run(here, "init --out live --hosts a,b,c --public-url wss://play.test --proxy 10.0.0.0/8 --zones x,y,z", 0);
    let (key, first) = (fs::read(live.join("authority.key")).unwrap(), live.join("node-1/node.toml"));
    assert!(run(here, "init --out live --hosts localhost", 1).contains("never overwrites"));
    assert_eq!(fs::read(live.join("authority.key")).unwrap(), key);

    let edit = "\r\n[[website.keys]]\r\nname = 'shop'\r\nsecret_file = 'shop.key'\r\nscopes = ['*']\r\n";
    fs::write(&first, format!("\u{feff}{}{edit}", fs::read_to_string(&first).unwrap())).unwrap();
    fs::write(live.join("node-1/shop.key"), "only-for-this-test").unwrap();
    run(&live, "admin node invite d", 0);
    run(&live, "admin node invite e --edge", 0);
    assert!(run(&live, "admin node invite localhost", 1).contains("loopback"));
    let config = NodeConfig::load(&live.join("node-4/node.toml")).unwrap();
    assert_eq!((&*config.members[3].ws, &*config.zone, config.development), ("wss://play.test", "", None));
    for (node, expected) in [
        ("node-2", "accounts.key admin.token authority.pem node.key node.pem node.toml"),
        ("node-4", "accounts.key admin.token authority.pem node.key node.pem node.toml shop.key"),
        ("node-1000", "authority.pem node.key node.pem node.toml"),
    ] {
        let machine = here.join(node);
        fs::rename(live.join(node), &machine).unwrap();
        assert_eq!(files(&machine), expected);
        assert_eq!(machine.join("node.key").metadata().unwrap().permissions().mode() & 0o077, 0);
        run(&machine, "node --check", 0);
    }
    assert!(run(&live, "admin node invite f", 0).contains("node-5"), "node 4 was moved away");
    assert!(run(&live, "admin node invite e --edge", 0).contains("node-999 for e:7102"), "so was the edge");
}

#[test]
fn one_command_gives_every_node_tls_and_encrypted_backups() {
    let folder = tempfile::tempdir().unwrap();
    let live = folder.path().join("live");
    run(folder.path(), "init --out live --hosts 192.0.2.1 --domain Play.Example.com.", 0);
    run(&live, "admin node invite 192.0.2.1", 0);
    run(&live, "admin node invite 192.0.2.2 --edge", 0);
    let public_key = fs::read_to_string(live.join("backup.pub")).unwrap();
    assert!(fs::read_to_string(live.join("backup.key")).unwrap().contains(&public_key));
    let config = NodeConfig::load(&live.join("node-2/node.toml")).unwrap();
    let urls = Vec::from_iter(config.members.iter().flat_map(|it| [&*it.ws, it.http.as_deref().unwrap()]));
    let expected = [("wss", 7301), ("https", 7201), ("wss", 7302), ("https", 7202)];
    assert_eq!(urls, expected.map(|(scheme, port)| format!("{scheme}://play.example.com:{port}")));
    assert_eq!((config.plain_text, config.backup.unwrap().encrypt_to), (Some(false), vec![public_key.trim().into()]));
    assert_eq!(files(&live.join("node-1000")), "acme.key authority.pem node.key node.pem node.toml players.key");
    for key in ["acme.key", "players.key"] {
        let [first, edge] = ["node-1", "node-1000"].map(|node| fs::read(live.join(node).join(key)).unwrap());
        assert_eq!(first, edge);
    }

    // A restore reads the folder's key without being told to.
    fs::write(live.join("backup.key"), "damaged").unwrap();
    assert!(run(&live.join("node-1"), "restore --from backups --config node.toml", 1).contains("backup.key"));

    // A check orders nothing. It leaves a self-signed certificate, which here stands in for a studio's own.
    run(&live.join("node-1000"), "node --check", 0);
    let own = "init --out own --hosts a --domain play.example.com --certificate live/node-1000/players.pem";
    assert!(run(folder.path(), &format!("{own} --certificate-key live/node-1/acme.key"), 1).contains("acme.key"));
    let own = format!("{own} --certificate-key live/node-1/players.key");
    assert!(run(folder.path(), &own.replace("play.", "game."), 1).contains("not valid for game.example.com"));
    run(folder.path(), &own, 0);
    run(&folder.path().join("own"), "admin node invite b", 0);
    let config = NodeConfig::load(&folder.path().join("own/node-2/node.toml")).unwrap();
    assert_eq!((config.edge.acme, &*config.members[1].ws), (None, "wss://play.example.com:7301"));
    run(&folder.path().join("own/node-2"), "node --check", 0);
}

#[test]
fn helm_values_have_only_the_pods_with_folders_and_no_gap() {
    let folder = tempfile::tempdir().unwrap();
    let here = folder.path();
    let values = || fs::read_to_string(here.join("helm-aurora.json")).unwrap();
    run(here, "init --out . --kubernetes aurora --public-url wss://play.test", 0);
    run(here, "admin node invite", 0);
    run(here, "admin node invite", 0);
    fs::remove_dir_all(here.join("node-4")).unwrap();
    assert!(run(here, "admin certs renew", 1).contains("pod aurora-4 needs the folder node-4"));
    assert!(values().contains("node-4.toml"));

    fs::remove_dir_all(here.join("node-5")).unwrap();
    run(here, "admin certs renew", 0);
    assert!(values().contains("\"count\": 3") && !values().contains("aurora-4"));
}

#[test]
fn a_colleagues_certificate_is_for_the_cluster_of_the_authority() {
    let folder = tempfile::tempdir().unwrap();
    run(folder.path(), "init --out live --hosts localhost --cluster west", 0);
    let line = "certs operator --name ada --role viewer --authority live --out ada --replace";
    let printed = run(folder.path(), line, 0);
    assert!(printed.contains("marchland://west/") && !printed.contains("warning"), "{printed}");
    assert!(run(folder.path(), &format!("{line} --cluster live"), 0).contains("is for the cluster \"west\""));
}

#[test]
fn a_mistake_is_named_and_writes_nothing() {
    let folder = tempfile::tempdir().unwrap();
    for (options, cause) in [
        ("--hosts a,b", "two nodes"),
        ("--hosts a,,c", "not a host"),
        ("--hosts a:7101,a:7101,c", "another node has"),
        ("--hosts a,b,c --zones x,y", "2 values for 3 hosts"),
        ("--hosts a,b,c --replicas 5", "replicas"),
        ("--hosts a --public-url play.test", "wss://"),
        ("--hosts a --grid 100x1", "grid"),
        ("--hosts localhost --cluster a_b", "letters, digits"),
        ("--hosts a --consul localhost:8500", "http://"),
        ("--hosts a --dns nodes:http", "name:port"),
        ("--hosts a,a,a --dns nodes:7101", "cannot list a:7102"),
        ("--hosts exposed", "--domain"),
        ("--hosts exposed --public-url wss://play.test", "plain text"),
        ("--hosts localhost --public-url ws://exposed", "plain text"),
        ("--hosts localhost --proxy 127.0.0.1 --public-url ws://play.test", "wss://"),
        ("--hosts localhost,b,c", "only one of them is on loopback"),
        ("--hosts a --domain play.test --public-url wss://game.test", "certificate for play.test at game.test"),
        (&format!("--hosts a --backup-to {}/live/node-1/data/b", folder.path().display()), "outside the data folder"),
        ("--hosts a --domain wss://play.test", "without a scheme"),
        ("--hosts a --domain play.test --public-url ws://play.test", "wss://"),
        ("--hosts a --domain play.test --acme-url http://localhost", "https://"),
        ("--hosts a --proxy 10.0.0.9 --public-url ws://play.test", "wss://"),
        ("--hosts a --proxy nginx --public-url wss://play.test", "neither an address"),
        ("--hosts a --backup-encrypt-to age1", "encrypt_to"),
        ("--kubernetes My.Game --public-url wss://a", "lower-case"),
    ] {
        let is_about_tls = ["--kubernetes", "--domain", "--proxy", "exposed"].iter().any(|it| options.contains(it));
        let tls = if is_about_tls { "" } else { " --plain-text" };
        let error = run(folder.path(), &format!("init --out live {options}{tls}"), 1);
        assert!(error.contains(cause), "{options}: {error}");
        assert_eq!(files(folder.path()), "");
    }
}

#[test]
fn the_most_specific_profile_is_used() {
    let folder = tempfile::tempdir().unwrap();
    assert!(run(folder.path(), "verify", 2).contains("--profile"));
    assert!(run(folder.path(), "MARCHLAND_PROFILE=a verify", 1).contains("MARCHLAND_PROFILE is"));
    for (number, (place, line)) in [
        (".config/marchland", "verify"),
        ("marchland-data", "verify"),
        (".", "verify"),
        ("a", "MARCHLAND_PROFILE=a/admin.toml verify"),
        ("b", "MARCHLAND_PROFILE=a verify --profile b"),
    ]
    .into_iter()
    .enumerate()
    {
        fs::create_dir_all(folder.path().join(place)).unwrap();
        fs::write(folder.path().join(place).join("admin.toml"), format!("worlds.w{number}.endpoints = []")).unwrap();
        assert!(run(folder.path(), &format!("{line} --world x"), 1).contains(&format!("worlds: w{number}")), "{place}");
    }
}

#[test]
fn the_environment_can_replace_the_file() {
    let folder = tempfile::tempdir().unwrap();
    run(folder.path(), "init --out . --hosts localhost --cluster live", 0);
    let machine = folder.path().join("node-1");
    fs::remove_file(machine.join("node.toml")).unwrap();
    assert!(run(&machine, "node --check", 1).contains("cannot read configuration node.toml"));
    let settings = "CLUSTER=live NODE=1 DATA=data WORLD={id=1,name='w'} BUILT_IN_ACCOUNTS__KEY_FILE=accounts.key \
        TLS__AUTHORITY=authority.pem TLS__CERTIFICATE=node.pem TLS__KEY=node.key EDGE_THREADS=2 \
        LISTEN={grpc='127.0.0.1:1',http='127.0.0.1:2',ws='127.0.0.1:3'} MEMBERS=[{node=1,grpc='a:1',ws='ws://a:3'}]";
    let variables = String::from_iter(settings.split(' ').map(|setting| format!("MARCHLAND_{setting} ")));
    assert!(run(&machine, &format!("{variables}node --check"), 0).contains("did you mean MARCHLAND_EDGE__THREADS?"));
}

#[test]
fn a_change_names_its_cluster_and_a_subfolder_of_a_project_never_reaches_production() {
    let folder = tempfile::tempdir().unwrap();
    let (home, source) = (folder.path(), folder.path().join("game/src"));
    fs::create_dir_all(&source).unwrap();
    run(home, "init --out marchland --cluster production --hosts a,b,c --plain-text", 0);
    run(home, "init --out game/marchland-data --cluster trial --hosts a,b,c --plain-text", 0);
    let invite = format!("XDG_CONFIG_HOME={} admin node invite d", home.display());
    for (from, cluster) in [(&*source, "trial"), (home, "production")] {
        let said = run(from, &invite, 0);
        assert!(said.contains(&format!("using cluster {cluster} (")), "{said}");
    }
}

#[test]
fn up_and_init_create_the_same_world() {
    let folder = tempfile::tempdir().unwrap();
    run(folder.path(), "init --out live --hosts a,b,c --plain-text", 0);
    let mut cluster = Cluster::start_with(folder.path(), &[]);
    cluster.stop();
    let current = Features::default().app(Frontier::new().unwrap(), map_parameters()).build().unwrap();
    for config in ["live/node-1/node.toml", "cluster/node-1/node.toml"] {
        let world = NodeConfig::load(&folder.path().join(config)).unwrap().world;
        assert_eq!(world.replicas, Some(3), "{config}");
        assert_eq!(serve_social(&world).unwrap().game.schema(), current.schema(), "{config}");
    }
}
