//! Changes an account.
//!
//! A release holds the account's [`lock`], adds itself to the history, and [stores](store) the earlier state of every
//! entry that it is about to change. Then it goes through the [`stages`]. The earlier state serves both to recover from
//! a failed stage and for a later rollback. A [`rehearsal`] applies [`entries`] in the same way, but in memory.

mod apps;
pub mod deploy;
pub mod entries;
mod installation;
pub mod lock;
pub mod migrations;
pub mod rehearsal;
mod reservations;
pub mod stages;
mod stop;
pub mod store;
mod tables;
mod trial;
