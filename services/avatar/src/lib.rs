//! The `avatar` service draws a picture for a user name. It answers calls, and requests to
//! `/avatar/NAME.png?size=64&style=rings`, which need no token.
//!
//! The artwork is original, and is drawn from three kinds of shape with integer arithmetic. A name therefore has the
//! same pixels on every platform and in every release, which a test checks. The bytes of a file stay the same as long
//! as its encoder does.

mod api;
#[cfg(feature = "implementation")]
mod service;

pub use api::*;
#[cfg(feature = "implementation")]
pub use service::service;
