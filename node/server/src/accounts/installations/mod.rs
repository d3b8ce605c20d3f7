//! The packages that an account has installed, and the rules that isolate them.
//!
//! An installation has no row in the registry. Its callers use the [`Tenant`](super::tenant::Tenant) of its host, and
//! carry a [`Route`] that says whose rows they reach. `route` and `requests` have no clock, so `commons test` runs them too.

mod changes;
mod installed;
mod requests;
mod route;

pub(super) use changes::{change, check_deployer};
pub use installed::{Installations, Installed, hold};
pub use route::Route;
pub(crate) use route::runs_main;
