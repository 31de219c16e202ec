//! `node.toml`.

use marchland_node::config::NodeConfig;

const EXAMPLE: &str = include_str!("example.toml");

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    vec![EXAMPLE.into()]
}

pub(crate) fn run(data: &[u8]) {
    let Ok(config) = toml::from_str::<NodeConfig>(&String::from_utf8_lossy(data)) else { return };
    if config.validate().is_ok() {
        let text = toml::to_string(&config).expect("a good configuration can be written");
        assert_eq!(toml::from_str::<NodeConfig>(&text).ok().as_ref(), Some(&config));
    }
}
