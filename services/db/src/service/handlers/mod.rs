//! The handlers of the public endpoints that read, write and search records. They store nothing themselves, and call
//! the entities of a table.

pub mod export;
pub mod get;
pub mod groups;
pub mod indexes;
pub mod live_page;
pub mod near;
pub mod reads;
pub mod rules;
pub mod search;
pub mod writes;
