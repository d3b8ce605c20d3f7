//! Accepts the form that a browser posts after signing in with an identity provider such as Apple. Its fields are
//! treated as the query of a `GET`.

use crate::ingress::TOO_SLOW;
use axum::body::{Body, to_bytes};
use std::time::Duration;
use wire::Error;
use wire::error::reasons::TOO_LARGE;

/// The only route that takes a form. It belongs to the `user` service, and only redirects.
pub const ROUTE: &str = "sign_in";
const BYTES_MAX: usize = 8 << 10;
const TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the path of `target` with the form in place of its query.
pub async fn as_query(target: &str, body: Body) -> Result<String, Error> {
    let late = |_| TOO_SLOW.refuse(format!("the form did not arrive within {} s", TIMEOUT.as_secs()));
    let form = tokio::time::timeout(TIMEOUT, to_bytes(body, BYTES_MAX)).await.map_err(late)?;
    let form = form.map_err(|_| TOO_LARGE.refuse(format!("the form may have at most {BYTES_MAX} bytes")))?;
    Ok(format!("{}?{}", target.split('?').next().unwrap_or_default(), String::from_utf8_lossy(&form)))
}
