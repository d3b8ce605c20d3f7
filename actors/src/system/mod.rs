//! The system service `_`: endpoints that the runtime implements itself.

pub mod account_data;
pub mod outcome;
pub mod parked;
pub mod tables;
pub mod tree;

/// The name of the system service. No other service can have this name.
pub const SERVICE: &str = "_";
