//! Settings that pass through the bridge on their way to the plugin that has declared them.

use std::any::Any;
use std::fmt;
use std::sync::Arc;

/// The checked settings of a store, or of a binding of some transport. Only that plugin knows their
/// type. Cheap to clone. The default has no settings.
#[derive(Clone)]
pub struct PluginSettings {
    value: Option<Arc<dyn Any + Send + Sync>>,
    is_equal: fn(&Self, &Self) -> bool,
}

impl PluginSettings {
    /// Wraps the settings.
    pub fn new<T: PartialEq + Send + Sync + 'static>(settings: T) -> Self {
        Self {
            value: Some(Arc::new(settings)),
            is_equal: |one, other| one.get::<T>() == other.get::<T>(),
        }
    }

    /// The settings; `None` if they have another type.
    pub fn get<T: 'static>(&self) -> Option<&T> {
        self.value.as_ref()?.downcast_ref()
    }
}

impl PartialEq for PluginSettings {
    fn eq(&self, other: &Self) -> bool {
        let values = self.value.as_ref().zip(other.value.as_ref());
        values.is_some_and(|(one, other)| Arc::ptr_eq(one, other)) || (self.is_equal)(self, other)
    }
}

impl fmt::Debug for PluginSettings {
    /// Nothing of the value, because it may contain secrets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PluginSettings").finish_non_exhaustive()
    }
}

impl Eq for PluginSettings {}

impl Default for PluginSettings {
    fn default() -> Self {
        Self {
            value: None,
            is_equal: |_, other| other.value.is_none(),
        }
    }
}
