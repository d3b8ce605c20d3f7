//! The steps that turn the stored data of earlier formats into what this release reads.
//!
//! Data directories, backups, points in time, partial restores and exports all pass through the same steps.
//! [`sdk::migration`] defines a step, and `actors::system::migration` runs them. Each step declares the earlier form of
//! its rows here, so that no service needs to know it.

mod format8;

pub use format8::{TO_FORMAT_8, upgrade_saved_release};
