//! Calls that a handler makes to other endpoints.

use sdk::{Cx, Error, Request, Result};

/// Works like [`Cx::call`], but an error carries the handler's name instead of that of the inner endpoint.
pub async fn call<R: Request>(cx: &Cx, request: R) -> Result<R::Response> {
    cx.call(request).await.map_err(as_own)
}

/// Removes the inner endpoint's name from an error, so that the runtime fills in the name of the outer endpoint.
pub fn as_own(error: Error) -> Error {
    Error { id: String::new(), ..error }
}
