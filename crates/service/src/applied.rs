//! A configuration in the form in which the store records it (decision 37).

use std::collections::BTreeSet;
use std::sync::Arc;

use bridge_config::References;
use bridge_core::StateStore;
use bridge_queue::StateFolder;
use bridge_runtime::AppliedConfig;

use crate::config::Config;
use crate::sessions::roles;
use crate::storage::postgres::shared_state;

/// The sessions and bindings of `config`, without secrets.
pub(crate) fn wanted(config: &Config) -> AppliedConfig {
    let mut wanted = AppliedConfig::default();
    for (name, session) in &config.sessions {
        let roles = roles(config, name);
        if roles.source || roles.destination {
            wanted
                .sessions
                .insert(name.to_string(), session.info(roles).urls);
        }
    }
    // A path or a query that comes from a variable may be a secret.
    let none = References::default();
    let secrets = config.references.missing_in(&none).filter_map(|field| {
        match *field.split('.').collect::<Vec<_>>() {
            ["routes", route, "bindings", binding, "path" | "query", ..] => Some((route, binding)),
            _ => None,
        }
    });
    let secrets: BTreeSet<_> = secrets.collect();
    for route in &config.routes {
        for (key, spec) in route.keys().zip(&route.bindings) {
            let has_secret = secrets.contains(&(key.route.as_str(), key.binding.as_str()));
            wanted.add((route, spec), config.renamed_from.get(&key), has_secret);
        }
    }
    wanted
}

/// Where a bridge with this configuration has its record, for commands that work without the bridge.
pub fn state_of(config: &Config) -> Arc<dyn StateStore> {
    let folder = || Arc::new(StateFolder::of_data_dir(&config.data_dir)) as _;
    shared_state(config).unwrap_or_else(folder)
}
