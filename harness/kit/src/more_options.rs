//! Options that a target has beside those of its type [`Options`](crate::Product::Options), which cannot grow once it is released.

use std::sync::{Arc, OnceLock};

use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;

/// The description of a struct with such options. The struct has `#[serde(default)]`, and ignores unknown fields.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct MoreOptions {
    /// The name and description of each option, for the manual.
    pub about: &'static [(&'static str, &'static str)],
    /// Returns an object with the default of each option.
    pub defaults: fn() -> Value,
    /// Checks the options in an object.
    pub check: fn(&Value) -> Result<(), String>,
}

impl MoreOptions {
    /// Describes the struct `T`.
    pub const fn of<T: Default + Serialize + DeserializeOwned>(
        about: &'static [(&'static str, &'static str)],
    ) -> Self {
        Self {
            about,
            defaults: || serde_json::to_value(T::default()).unwrap_or_default(),
            check: |options| T::deserialize(options).map(drop).map_err(|e| e.to_string()),
        }
    }
}

/// The values that the user has chosen for such options. A product makes one, hands copies to its system and its clients, and passes it
/// to [`Service::choosing`](crate::Service::choosing). Schism fills it in before it uses the service.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Chosen(Arc<OnceLock<Value>>);

impl Chosen {
    /// Sets the values, from an object with all options of the target. A second call has no effect.
    pub fn set(&self, options: Value) {
        let _ = self.0.set(options);
    }

    /// Returns the options, or their defaults if none were set.
    pub fn get<T: Default + DeserializeOwned>(&self) -> T {
        let chosen = self
            .0
            .get()
            .and_then(|options| T::deserialize(options).ok());
        chosen.unwrap_or_default()
    }
}
