//! The handlers of the public endpoints that read, write and search records. They store nothing themselves, and call
//! the entities of a table.

pub mod calls;
pub mod earlier;
pub mod groups;
pub mod indexes;
pub mod reads;
pub mod search;
pub mod writes;
