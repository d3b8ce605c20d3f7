//! Keeps the vectors of a table current. [`crate::service::vector`] stores them.

pub mod embedding;
pub mod vector_records;
pub mod vector_upkeep;
