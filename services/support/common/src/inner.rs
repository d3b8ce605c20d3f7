//! Calls that a handler makes on the way to its own answer.

use sdk::{Cx, Error, Request, Result};

/// As [`Cx::call`]; an error bears the handler's name, not that of an endpoint its caller never heard of.
pub async fn call<R: Request>(cx: &Cx, request: R) -> Result<R::Response> {
    cx.call(request).await.map_err(as_own)
}

/// Takes the endpoint's name off an error, so that the runtime puts the outer one on it.
pub fn as_own(error: Error) -> Error {
    Error { id: String::new(), ..error }
}
