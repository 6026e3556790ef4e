//! The files that a run records, and the lists of earlier runs.

pub mod adapter_copy;
mod adapter_files;
pub mod causes;
mod complaints;
pub mod explained;
pub mod logs;
pub mod own_files;
pub(crate) mod proof;
pub mod recipe;
pub mod remains;
pub mod server_settings;
pub mod signature;
pub mod tested_adapters;
pub mod together;
pub mod track_record;
