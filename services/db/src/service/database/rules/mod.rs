//! Decides what an end user may read and write.
//!
//! [`permissions`] evaluates the rules, and [`conditions`] resolves what a request names. [`review`] and [`hazards`] check
//! a schema that is being set.

pub mod address_use;
pub mod conditions;
pub mod hazards;
pub mod history_access;
pub mod permissions;
pub mod review;
pub mod trial;
