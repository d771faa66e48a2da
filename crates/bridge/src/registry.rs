//! The transports and the stores of this process, which runs one command.

use std::sync::OnceLock;

use bridge_service::Registry;

static REGISTRY: OnceLock<Registry> = OnceLock::new();

/// Only the first call counts.
pub(crate) fn set(registry: Registry) {
    REGISTRY.get_or_init(|| registry);
}

pub(crate) fn registry() -> &'static Registry {
    REGISTRY.get_or_init(Registry::default)
}
