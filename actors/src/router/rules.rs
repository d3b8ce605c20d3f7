//! The router's rules that need no cluster, which the simulated router of `commons test` shares.

pub use super::entity_id::check_length;
pub use super::handlers::{NO_DEADLINE, STREAM_BUFFER, STREAM_GRACE, call_time};
pub use super::invocations::is_invocation;
pub use crate::system::account_data::retain::Extension;
