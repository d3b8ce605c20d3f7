//! Moves records and users between files and an account, for `commons db` and `commons user`.

mod batches;
mod cycles;
pub mod database;
mod definitions;
pub mod export;
pub mod file;
mod ids;
pub mod import;
mod record_files;
mod repeats;
mod stored;
pub mod user_export;
pub mod users;
mod vectors;
