//! Tests the result of `cx.compute` and its handling of a panic.

use crate::Sandbox;
use crate::prelude::*;
use wire::error::reasons;

endpoints! { sums:
    Handler Share(Number) -> Number;
}

/// The request and reply of the test endpoint.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Number {
    n: i64,
}

#[test]
fn a_panic_fails_only_its_own_call() {
    let share = |cx: Cx, by: Number| async move { cx.compute(move || Number { n: 12 / by.n }).await };
    let sandbox = Sandbox::new(Service::new("sums", "For tests").handler(share));
    let error = sandbox.call(Number { n: 0 }).unwrap_err();
    assert!(error.is(&reasons::PANICKED) && error.id == endpoints()[0].id(), "{error}");
    assert_eq!(sandbox.call(Number { n: 4 }).unwrap().n, 3);
}
