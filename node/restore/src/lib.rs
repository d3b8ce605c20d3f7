//! Copies an account's data out of a cluster and into one, for `commons export`, `import` and `restore`.
//!
//! [`account_data`] reads and writes the rows of an account. [`origin`] restores a backup, [`scratch`] starts a node on the
//! result, and [`part`] copies from that node into the running cluster.

pub mod account_data;
pub mod location;
pub mod origin;
pub mod part;
pub mod scratch;
pub mod time;
pub mod upgrade_report;
