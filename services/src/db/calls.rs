//! How handlers call the directory and tables.

use super::api::NO_TABLE;
use sdk::{Cx, Error, Request, Result};

pub async fn call<R: Request>(cx: &Cx, request: R) -> Result<R::Response> {
    cx.call(request).await.map_err(own)
}

/// Callers hear of the endpoint that they called.
pub fn own(error: Error) -> Error {
    Error { id: String::new(), ..error }
}

/// `None`: there is no such table, or no longer.
pub fn if_there<T>(answer: Result<T>) -> Result<Option<T>> {
    match answer {
        Err(error) if error.is(&NO_TABLE) => Ok(None),
        answer => answer.map(Some),
    }
}
