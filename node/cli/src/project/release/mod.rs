//! Releases. A push or a rollback that changes something is a numbered *release*.
//!
//! It holds the account's [`lock`], adds itself to the [`history`], and stores the [`earlier`] state of every entry
//! that it is about to change. Then it goes through the [`stages`]. The earlier state serves both to recover from a
//! failed stage and for a later [`rollback`].

pub mod access;
pub mod checkout;
pub mod drops;
mod earlier;
pub mod history;
pub mod lock;
pub mod outdated;
mod relax;
pub mod report;
pub mod rollback;
pub mod stages;
mod trial;
pub mod triggers;
mod waiting;
