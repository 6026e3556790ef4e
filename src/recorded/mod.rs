//! The files that a run records, and the lists of earlier runs.

pub(crate) mod adapter_copy;
mod adapter_files;
pub(crate) mod causes;
mod complaints;
pub(crate) mod explained;
pub(crate) mod logs;
pub(crate) mod proof;
pub(crate) mod receivers;
pub(crate) mod recipe;
pub(crate) mod remains;
pub(crate) mod server_settings;
pub(crate) mod signature;
pub(crate) mod tested_adapters;
pub(crate) mod together;
pub(crate) mod track_record;
