//! Decides what a push or a rollback must do, and finds its mistakes.
//!
//! [`push::plan`] and [`restore::plan`] are functions of their arguments. They have no connection, read no file and no
//! clock, and print nothing. What a service makes of an entry they ask a [`Checker`](planner::Checker), which knows
//! nothing of the account.

pub mod access;
mod api;
mod entry;
pub mod installation;
mod kinds;
mod migrations;
pub mod planner;
mod public_url;
pub mod push;
mod recorded;
pub mod relax;
mod relax_features;
pub mod restore;
mod restored;
mod sign_in;
#[cfg(test)]
mod tests;
pub mod triggers;
mod unlisted;
