//! Holds a plan against the account's records and waiting work. Those can be too large for a snapshot, and only the
//! plan tells which of them matter, so they are fetched here as they are needed. Nothing is written.

pub mod adoption;
pub mod backlog;
pub mod declarations;
mod drops;
mod outdated;
pub mod pinned;
pub mod push;
pub mod removed_fields;
mod results;
pub mod rollback;
mod survey;
mod tenants;
mod tested;
mod uncovered;
mod waiting;
