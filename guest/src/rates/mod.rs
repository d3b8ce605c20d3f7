//! The rate limits that users declare, such as `20/h per user`. Guests and the tables of `db` share them.
//!
//! A *subject* is what has limits, such as one function. All its counts are rows of one entity, so they hold across the
//! cluster, and a [`Usage`] is counted against all limits or against none. A period begins with its first usage, and
//! its row expires when it ends.
//!
//! | To | Use |
//! |---|---|
//! | Validate limits before storing them | [`check`] |
//! | Count in a command, together with the work itself | [`spend`], after registering [`COUNTS`] |
//! | Count in a handler, before the work | [`count`], after [`declare`] |

mod command;
mod counts;
mod syntax;

pub use command::{LimitedService, count, declare};
pub use counts::{COUNTS, Client, LIMIT_REACHED, Usage, network, spend};
pub use syntax::{LIMITS, check};
