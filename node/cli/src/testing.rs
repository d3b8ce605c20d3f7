//! This module includes the test fixtures of `node-server`. They are included as files, because a cargo feature for
//! them would compile the server a second time for tests.

#[path = "../../server/src/testing/demo.rs"]
mod demo;
#[path = "../../server/src/testing/live_node.rs"]
#[allow(dead_code, reason = "only the server's tests use some of it")]
pub mod live_node;

pub use demo::*;
