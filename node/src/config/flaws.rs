//! Checks the files that a configuration names for problems that the node or its peers would reject.
//!
//! [`NodeConfig::validate`] judges the file by itself; this looks at what its paths lead to, and changes nothing.

use std::time::Duration;

use marchland_admin::AdminToken;
use marchland_proto::net::{ClusterSecurity, flaws_for_players, flaws_of_node};
use marchland_types::text;

use super::NodeConfig;
use super::keys::{read_seed, read_site_keys};

/// Every flaw, with its file and remedy. Certificates are judged as of `now`, the time since 1970.
#[must_use]
pub fn flaws(config: &NodeConfig, now: Duration) -> Vec<String> {
    let files = config.tls_files();
    let mut found: Vec<String> = flaws_of_node(&files, now).iter().map(ToString::to_string).collect();
    // Whose certificate it is can only be said of one that reads.
    if let Ok(security) = ClusterSecurity::load(&files) {
        found.extend(other_node(config, &security).or_else(|| lacks_role(config, &security)));
    }
    // With ACME, the node replaces an unusable certificate itself.
    if let (Some(tls), None) = (&config.edge.tls, &config.edge.acme) {
        let of_players = flaws_for_players(&tls.certificate, &tls.key, now);
        // `up` serves players by the node's own certificate, which was looked at.
        if tls.certificate != files.certificate {
            found.extend(of_players.iter().map(|flaw| format!("{flaw} (edge.tls)")));
        }
    }
    found.extend(config.unusable_urls());
    if let Some(admin) = &config.admin {
        let path = admin.token_file.display();
        match text::read(&admin.token_file) {
            Err(error) => found.push(format!("{path}: cannot be read: {error} (admin.token_file)")),
            Ok(token) if AdminToken::new(token.trim()).is_none() => {
                found.push(format!(
                    "{path}: the admin token is empty: generate one, for example with `openssl rand -hex 32`"
                ));
            }
            Ok(_) => {}
        }
    }
    if let Some(keys) = config.accounts.as_ref().and_then(|accounts| accounts.keys_file.as_ref()) {
        found.extend(read_site_keys(keys).err().map(|error| format!("{error:#} (accounts.keys_file)")));
    }
    if let Some(built_in) = config.built_in_accounts.as_ref()
        && config.is_shard()
    {
        let remedy = "(built_in_accounts.key_file): make one with `openssl rand -hex 32`, and give it to all nodes";
        found.extend(built_in.settings().err().map(|reason| format!("{reason} {remedy}")));
        found.extend(built_in.steam.as_ref().and_then(|steam| steam.key().err()).map(|error| error.to_string()));
    }
    if let Some(development) = &config.development {
        found.extend(read_seed(&development.token_key).err().map(|reason| format!("{reason} (development.token_key)")));
    }
    found
}

/// The certificate of another node.
pub(crate) fn other_node(config: &NodeConfig, security: &ClusterSecurity) -> Option<String> {
    let (identity, path) = (security.identity(), config.tls.certificate.display());
    let is_own = identity.cluster == config.cluster && identity.node == config.node_id();
    (!is_own).then(|| {
        format!("certificate {path} is for {identity}, not for node {} of cluster {}", config.node, config.cluster)
    })
}

fn lacks_role(config: &NodeConfig, security: &ClusterSecurity) -> Option<String> {
    let (identity, path) = (security.identity(), config.tls.certificate.display());
    let lacks = config.roles().ok()?.into_iter().find(|role| !identity.may(*role, config.world_id()))?;
    Some(format!(
        "certificate {path} is for {identity}, which may not act as {} of world {}: issue one that includes every role \
         in `roles` and lists world.id among its worlds",
        lacks.name(),
        config.world.id
    ))
}
