//! The log archive in a store. Replaying it on top of a backup restores a later moment (P32).
//!
//! A *restore point* is the log index of every group at one moment. A *span* holds the committed entries between two
//! points, and a *chain* is a series of spans from one unbroken history. Every backup that was taken during a chain can
//! be its *base*, on which the spans are replayed. [`crate::cut::Archiver`] writes the archive, and this module reads
//! it.

pub(crate) mod bases;
mod catalog;
pub(crate) mod layout;
mod lost_writes;
mod route;
mod successor;

pub use catalog::{Catalog, Range, Wanted, choose};
pub use lost_writes::LostWrites;
pub use route::{Route, RowFilter};
