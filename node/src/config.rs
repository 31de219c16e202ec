//! The configuration of a node, `node.toml`, and the check of the files that it names.

mod flaws;

pub use marchland_config::*;

pub use self::flaws::flaws;
pub(crate) use self::flaws::other_node;

#[cfg(test)]
pub(crate) fn sample() -> NodeConfig {
    toml::from_str(include_str!("../config/src/sample.toml")).unwrap()
}
