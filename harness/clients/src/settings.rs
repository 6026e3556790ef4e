//! A type-erased container for the settings of a workload, so that other code can pass them on without knowing their type. The
//! settings are read from YAML directly into the workload's own struct, so that errors keep their line and column.

use std::{any::Any, fmt, marker::PhantomData, sync::Arc};

use workloads::{Settings as _, Workload};

/// The settings of one workload.
#[derive(Clone)]
pub struct Settings(Arc<dyn Any + Send + Sync>);

impl Settings {
    /// Hides the type of a workload's settings.
    pub fn new(settings: impl workloads::Settings) -> Self {
        Self(Arc::new(settings))
    }

    /// Returns the settings in `W`'s own type. If the settings have a different type, returns the defaults of `W`.
    pub fn of<W: Workload>(&self) -> W::Settings {
        let own = self.0.downcast_ref::<W::Settings>();
        own.cloned().unwrap_or_default()
    }
}

impl fmt::Debug for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Settings")
    }
}

/// An interface that reads and writes the settings of one workload without exposing their type.
pub trait ReadsSettings: Send + Sync {
    /// Returns the default settings.
    fn usual(&self) -> Settings;
    /// Returns the name and the description of each setting.
    fn keys(&self) -> &'static [(&'static str, &'static str)];
    /// Converts the settings to YAML.
    fn to_yaml(&self, settings: &Settings) -> serde_yaml::Value;
    /// Reads the settings.
    fn read(
        &self,
        from: &mut dyn erased_serde::Deserializer<'_>,
    ) -> Result<Settings, erased_serde::Error>;
    /// Returns the name of an invalid setting, and the reason.
    fn wrong(&self, settings: &Settings) -> Option<(&'static str, String)>;
}

/// The implementation of [`ReadsSettings`] for the workload `W`.
pub struct Of<W>(PhantomData<fn() -> W>);

impl<W> Of<W> {
    /// The only value of this type.
    pub const THIS: Self = Self(PhantomData);
}

impl<W: Workload> ReadsSettings for Of<W> {
    fn usual(&self) -> Settings {
        Settings(Arc::new(W::Settings::default()))
    }

    fn keys(&self) -> &'static [(&'static str, &'static str)] {
        W::Settings::KEYS
    }

    fn to_yaml(&self, settings: &Settings) -> serde_yaml::Value {
        serde_yaml::to_value(settings.of::<W>()).unwrap_or_default()
    }

    fn read(
        &self,
        from: &mut dyn erased_serde::Deserializer<'_>,
    ) -> Result<Settings, erased_serde::Error> {
        let own: W::Settings = erased_serde::deserialize(from)?;
        Ok(Settings(Arc::new(own)))
    }

    fn wrong(&self, settings: &Settings) -> Option<(&'static str, String)> {
        settings.of::<W>().wrong()
    }
}
