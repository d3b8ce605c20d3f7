//! Test helpers that write calls as JSON, for services whose requests are mostly free-form JSON.

use sdk::{Reason, Request, Result, Sandbox};
use serde_json::Value;

pub trait ByJson {
    fn ask<R: Request>(&self, request: Value) -> Result<R::Response>;

    /// Asserts that the endpoint itself refuses the request for `reason`, with `words` in the detail.
    #[track_caller]
    fn refuses<R: Request>(&self, request: Value, reason: Reason, words: &str) {
        let Err(error) = self.ask::<R>(request) else { panic!("expected an error with {words:?}, got success") };
        // tidy: text because this is an assertion for the services' tests
        assert!(error.is(&reason) && error.detail.contains(words), "expected {words:?}, got {error:?}");
        assert_eq!(error.id, wire::Endpoint::of::<R>().id());
    }
}

impl ByJson for Sandbox {
    fn ask<R: Request>(&self, request: Value) -> Result<R::Response> {
        self.call(serde_json::from_value::<R>(request).expect("a request"))
    }
}

/// Returns objects nested `depth` levels deep.
pub fn nested(depth: usize) -> Value {
    (0..depth).fold(1.into(), |inner, _| serde_json::json!({"a": inner}))
}
