//! Test fixtures: a real node, and the demo service of `node-server`. That service is included as a file, because a
//! cargo feature for it would compile the server a second time for tests.

#[path = "../../../server/src/testing/demo.rs"]
mod demo;
pub mod live_node;

pub use demo::*;
