//! Creates accounts and tokens, for tests that call as someone other than the operator.

use crate::http::Http;
use anyhow::{Context, Result};
use serde_json::{Value, json};

impl Http {
    /// Calls an endpoint of `account` and returns its reply. A failed call is an error.
    pub async fn call_account(&self, endpoint: &str, body: Value) -> Result<Value> {
        self.call(&format!("/v1/account/{endpoint}"), &body).await?.done()
    }

    /// Creates an account, and returns a client of the same node with a token for all of its services.
    pub async fn new_account(&self, name: &str) -> Result<Http> {
        self.call_account("Create", json!({"account": name})).await?;
        self.new_token(name, &["*"]).await
    }

    /// Like [`Http::new_account`], but the token may also install packages.
    pub async fn new_owner(&self, name: &str) -> Result<Http> {
        self.call_account("Create", json!({"account": name})).await?;
        self.new_token(name, &["*", "package"]).await
    }

    /// Returns a client of the same node with a new token.
    pub async fn new_token(&self, account: &str, scopes: &[&str]) -> Result<Http> {
        let created = self.call_account("CreateToken", json!({"account": account, "scopes": scopes})).await?;
        Ok(Http::new(self.at, Some(created["secret"].as_str().context("the reply has no secret")?.into())))
    }
}
