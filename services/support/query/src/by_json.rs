//! For tests of services whose requests are mostly free JSON: calls written as JSON.

use sdk::{Reason, Request, Result, Sandbox};
use serde_json::Value;

pub trait ByJson {
    fn ask<R: Request>(&self, request: Value) -> Result<R::Response>;

    /// It is refused for this reason, in its own name, with these words in the detail.
    #[track_caller]
    fn refuses<R: Request>(&self, request: Value, reason: Reason, words: &str) {
        let Err(error) = self.ask::<R>(request) else { panic!("not refused with {words:?}") };
        assert!(error.is(&reason) && error.detail.contains(words), "not {words:?}: {error:?}");
        assert_eq!(error.id, format!("{}.{}", R::SERVICE, R::ENDPOINT.to_lowercase()));
    }
}

impl ByJson for Sandbox {
    fn ask<R: Request>(&self, request: Value) -> Result<R::Response> {
        self.call(serde_json::from_value::<R>(request).expect("a request"))
    }
}

/// Objects within each other, so deep.
pub fn nested(depth: usize) -> Value {
    (0..depth).fold(1.into(), |inner, _| serde_json::json!({"a": inner}))
}
