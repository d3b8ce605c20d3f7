//! Deploys and calls functions.

use crate::http::{Http, Reply};
use anyhow::Result;
use serde_json::{Value, json};
use std::time::Duration;

/// The longest wait for a node to compile QuickJS, which it does once for each target directory.
const COMPILED_WITHIN: Duration = Duration::from_secs(240);

impl Http {
    /// Calls an endpoint of `function`, and repeats the call while the node is compiling.
    pub async fn function(&self, endpoint: &str, body: Value) -> Result<Reply> {
        self.call_compiled(&format!("/v1/function/{endpoint}"), body).await
    }

    /// Calls a path, and repeats the call while the node is compiling.
    pub async fn call_compiled(&self, path: &str, body: Value) -> Result<Reply> {
        crate::wait::until("the node to finish compiling", COMPILED_WITHIN, || async {
            let reply = self.call(path, &body).await?;
            Ok((reply.code != 503 || reply.json()?["reason"] != "compiling").then_some(reply))
        })
        .await
    }

    /// Deploys a script. `more` holds further fields of the request.
    pub async fn deploy(&self, name: &str, source: &str, more: Value) -> Result<Value> {
        let mut request = json!({"name": name, "runtime": "js", "source": source});
        more.as_object().into_iter().flatten().for_each(|(field, value)| request[field] = value.clone());
        Ok(self.function("Deploy", request).await?.done()?["function"].take())
    }

    /// Calls a function, and returns its response or the error.
    pub async fn invoke(&self, name: &str, request: Value) -> Result<Value> {
        let mut reply = self.function("Call", json!({"name": name, "request": request})).await?.json()?;
        Ok(reply.get_mut("response").map(Value::take).unwrap_or(reply))
    }
}
