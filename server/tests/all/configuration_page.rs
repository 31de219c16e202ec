//! `docs/configuration.md` tells the truth: every key of `node.toml` is on the page, no other is, and the defaults are
//! the real ones.

use std::collections::{BTreeMap, BTreeSet};

use marchland_accounts::{AccountsKey, BuiltIn};
use marchland_server::config::{
    AccountsConfig, AdminConfig, DemoEdition, DevelopmentConfig, EdgeTlsConfig, GroundConfig, MemberConfig, NodeConfig,
    RaftConfig, RealmAddress, RealmConfig, RulesConfig, StorageConfig, TokensFor,
};
use toml::Value;

const PAGE: &str = include_str!("../../../docs/configuration.md");

/// What the column *default* says of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Default {
    /// The file must have it.
    Required,
    /// Its section is absent unless given.
    None,
    /// Taken when the file does not have it, as TOML.
    Value(String),
}

/// The rows of the page's tables: key and default.
fn page_keys() -> BTreeMap<String, Default> {
    let mut keys = BTreeMap::new();
    for line in PAGE.lines().filter(|line| line.starts_with("| `")) {
        let cells: Vec<&str> = line.split(" | ").map(|cell| cell.trim_matches(['|', ' '])).collect();
        let [key, default, meaning] = cells[..] else { panic!("row with {} cells: {line}", cells.len()) };
        assert!(meaning.ends_with('.'), "no sentence: {line}");
        let default = match default {
            "required" => Default::Required,
            "none" => Default::None,
            value => Default::Value(value.trim_matches('`').to_owned()),
        };
        assert_eq!(keys.insert(key.trim_matches('`').to_owned(), default), None, "{key} is on the page twice");
    }
    keys
}

/// Every key of a value with what it holds: `edge.tls.key`, `members[].node`.
fn flatten(prefix: &str, value: &Value, keys: &mut BTreeMap<String, String>) {
    match value {
        Value::Table(table) => {
            for (name, value) in table {
                let key = if prefix.is_empty() { name.clone() } else { format!("{prefix}.{name}") };
                flatten(&key, value, keys);
            }
        }
        Value::Array(array) if array.iter().any(Value::is_table) => {
            array.iter().for_each(|value| flatten(&format!("{prefix}[]"), value, keys));
        }
        leaf => {
            keys.insert(prefix.to_owned(), leaf.to_string());
        }
    }
}

fn keys_of(config: &NodeConfig) -> BTreeMap<String, String> {
    let mut keys = BTreeMap::new();
    flatten("", &Value::try_from(config).expect("a configuration is TOML"), &mut keys);
    keys
}

/// The example of the page: exactly the keys that are required.
fn smallest() -> &'static str {
    let example = PAGE.split("```toml\n").nth(1).expect("the page has an example");
    example.split("```").next().expect("the example ends")
}

/// A configuration with everything that it can have.
fn fullest() -> NodeConfig {
    let mut config: NodeConfig = toml::from_str(smallest()).expect("the example is a configuration");
    config.edge.tls = Some(EdgeTlsConfig { certificate: "c".into(), key: "k".into() });
    (config.join, config.zone) = (true, "z".into());
    let consul = "consul = 'c'\nconsul_service = 's'\nconsul_token_file = 't'\nconsul_address = '::1'";
    let discovery = format!("dns = 'd'\ndns_server = '[::1]:53'\n{consul}");
    (config.discovery, config.invited) = (toml::from_str(&discovery).expect("discovery"), true);
    config.telemetry = toml::from_str("log_format = 'json'\notlp_endpoint = 'o'\nsample_ratio = 1").expect("telemetry");
    config.copy_may_use.push(marchland_server::config::Outside::Tasks);
    config.backup = toml::from_str("to = 't'").expect("a schedule");
    config.edge.acme = toml::from_str("domain = 'd'\naccount_key = 'a'").expect("ACME");
    config.plain_text = Some(false);
    config.backed_up_within = Some("1d".into());
    config.tls.denied = Some("d".into());
    config.realm = Some(RealmConfig { nodes: vec![3], addresses: vec![RealmAddress { node: 3, grpc: "g".into() }] });
    config.admin = Some(AdminConfig { token_file: "t".into() });
    config.accounts = Some(AccountsConfig {
        issuer: "i".into(),
        audiences: vec!["a".into()],
        allow_missing_audience: false,
        required_claims: [("CLAIM".into(), vec!["v".into()])].into(),
        keys_file: Some("k".into()),
        keys_url: Some("u".into()),
        plain_subjects: false,
    });
    config.development =
        Some(DevelopmentConfig { token_key: "t".into(), tokens_for: TokensFor::default(), origins: vec![] });
    let (key, webhook) = ("name = 'n', secret_file = 's', scopes = []", "name = 'n', secret_file = 's', url = 'u'");
    let website = format!("keys = [{{ {key} }}]\nwebhooks = [{{ {webhook}, types = ['t'] }}]");
    config.website = toml::from_str(&website).expect("a website");
    let limits = "sign_ups_per_minute = 1\nguests_per_minute = 1\ntoken_life_s = 1\nlogin_life_s = 60";
    let steam = "steam = { app_id = 480, key_file = 'k' }";
    let built_in = format!("key_file = 'k'\nsign_up = true\nguests = true\n{limits}\n{steam}");
    (config.built_in_accounts, config.characters.slots) = (toml::from_str(&built_in).expect("accounts"), 1);
    config.members.push(MemberConfig { node: 2, grpc: "g".into(), ws: "w".into(), http: Some("h".into()) });
    config
}

#[test]
fn every_key_is_on_the_page_and_no_other() {
    let mut config = fullest();
    let mut keys: BTreeSet<String> = keys_of(&config).into_keys().collect();
    (config.world.map, config.world.map_reader) = (Some("m".into()), Some(2));
    (config.world.edition, config.world.vaults) = (DemoEdition::Classic, Some(8));
    (config.world.replicas, config.edge.steer_after_s) = (Some(3), Some(60));
    config.edge.io_uring = Some(true);
    config.backup = toml::from_str("to = 't'\nlocal = true").expect("a schedule");
    (config.world.social, config.world.instances, config.world.economy) = (true, true, true);
    (config.world.movement, config.world.published) = (true, true);
    config.world.ground = GroundConfig::Open { side_m: 100.0 };
    keys.extend(keys_of(&config).into_keys());
    assert_eq!(page_keys().into_keys().collect::<BTreeSet<_>>(), keys);
}

/// Whether a key with this value means the same as no key. Some defaults are not written, or their section is optional.
fn changes_nothing(key: &str, value: &str) -> bool {
    let [with, without] = [Some(value.parse::<Value>().expect("TOML")), None].map(|value| {
        let (mut whole, mut path) = (Value::try_from(fullest()).expect("TOML"), key.split('.'));
        let name = path.next_back().expect("a key");
        let section = path.fold(&mut whole, |table, name| &mut table[name]).as_table_mut().expect("a section");
        section.remove(name);
        section.extend(value.map(|value| (name.to_owned(), value)));
        keys_of(&whole.try_into().expect(key))
    });
    with == without
}

#[test]
fn the_defaults_are_the_real_ones() {
    let config: NodeConfig = toml::from_str(smallest()).expect("the example is a configuration");
    assert_eq!(config.validate(), Ok(()));
    let mut given = BTreeMap::new();
    flatten("", &toml::from_str(smallest()).expect("the example is TOML"), &mut given);
    let (mut taken, built_in) = (keys_of(&config), BuiltIn::new(AccountsKey::new(&[0; 32])));
    let built_in = toml::toml! {
        sign_up = (built_in.sign_up)
        guests = (built_in.guests)
        sign_ups_per_minute = (built_in.sign_ups_per_minute)
        guests_per_minute = (built_in.guests_per_minute)
        token_life_s = (built_in.token_life.as_secs())
        login_life_s = (built_in.login_life.as_secs())
    };
    flatten("built_in_accounts", &built_in.into(), &mut taken);
    for (key, default) in page_keys() {
        let real = match (given.contains_key(&key), taken.get(&key)) {
            (true, _) => Default::Required,
            (false, Some(value)) => Default::Value(value.clone()),
            (false, None) if matches!(&default, Default::Value(value) if changes_nothing(&key, value)) => continue,
            (false, None) => Default::None,
        };
        assert_eq!(default, real, "default of {key}");
    }
    // What a file leaves out is what the types say.
    assert_eq!(
        (config.raft, config.storage, config.rules),
        (RaftConfig::default(), StorageConfig::default(), RulesConfig::default())
    );
}

#[test]
fn what_the_page_calls_required_is_refused_when_it_is_absent() {
    let whole: toml::Table = toml::from_str(smallest()).expect("the example is TOML");
    for (key, _) in page_keys().into_iter().filter(|(_, default)| *default == Default::Required) {
        let mut cut = whole.clone();
        let (section, name) = key.split_once('.').unwrap_or(("", &key));
        let removed = match (section, section.strip_suffix("[]")) {
            ("", _) => cut.remove(name),
            (_, Some(array)) => cut[array][0].as_table_mut().expect("a table").remove(name),
            (table, None) => cut[table].as_table_mut().expect("a table").remove(name),
        };
        assert!(removed.is_some(), "{key} is not in the example");
        let error = toml::from_str::<NodeConfig>(&toml::to_string(&cut).expect("TOML")).expect_err(&key);
        assert!(error.to_string().contains(name), "{key}: {error}");
    }
}
