//! Follows a public link without a token.

use crate::http::{Http, Reply};
use anyhow::{Context, Result};
use serde_json::Value;

/// A URL's path and query.
pub fn target(url: &Value) -> Result<String> {
    let path = url.as_str().and_then(|url| url.splitn(4, '/').nth(3));
    Ok(format!("/{}", path.with_context(|| format!("{url} is not a URL"))?))
}

/// Returns test data in which a misplaced chunk is detectable.
pub fn content(bytes: usize) -> Vec<u8> {
    (0..bytes).map(|n| (n % 251) as u8).collect()
}

impl Http {
    /// Calls an endpoint such as `space/Upload`, and returns the [`target`] of the `url` in its reply.
    pub async fn link(&self, endpoint: &str, body: Value) -> Result<String> {
        target(&self.call(&format!("/v1/{endpoint}"), &body).await?.done()?["url"])
    }

    /// Returns a client of the same node without a token.
    pub fn visitor(&self) -> Http {
        Http::new(self.at, None)
    }

    /// Sends a `GET` request without a token.
    pub async fn visit(&self, target: &str, headers: &[(&str, &str)]) -> Result<Reply> {
        Ok(self.visitor().send("GET", target, headers, b"").await?)
    }
}
