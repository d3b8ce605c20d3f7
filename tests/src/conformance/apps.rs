//! Deploys the app that the examples of `app` assume. The app's repository is among that service's recorded provider
//! responses.

use crate::http::Http;
use anyhow::{Result, ensure};
use serde_json::json;
use std::time::Duration;

const DEPLOYED_WITHIN: Duration = Duration::from_secs(60);

pub async fn before(http: &Http, id: &str) -> Result<()> {
    let Some(endpoint) = id.strip_prefix("app.") else { return Ok(()) };
    let named = json!({"name": "helloworld"});
    http.call("/v1/app/Delete", &named).await?.done()?;
    if endpoint == "Run" {
        return Ok(());
    }
    http.call("/v1/app/Run", &json!({"name": "helloworld", "repo": "github.com/asim/helloworld"})).await?.done()?;
    crate::wait::until("the deployment", DEPLOYED_WITHIN, || async {
        let app = http.call("/v1/app/Status", &named).await?.done()?["service"].take();
        ensure!(app["status"] != "DeploymentError", "{}", app["error"]);
        Ok((app["status"] == "Running").then_some(()))
    })
    .await
}
