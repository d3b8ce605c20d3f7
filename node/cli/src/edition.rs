//! The option `--edition` of the commands that deploy code.

use crate::failure::Failure;
use clap::Args;
use client::Client;
use serde_json::{Value, json};
use wire::Edition;

#[derive(Args, Default)]
pub struct EditionOption {
    /// The edition, 2026 or 2027, which selects the code's defaults [default: its current one, or else 2026]
    #[arg(long, value_name = "YEAR")]
    edition: Option<Edition>,
}

impl EditionOption {
    pub fn year(&self) -> Option<i32> {
        self.edition.map(Edition::year)
    }

    pub fn add_to(&self, mut request: Value) -> Value {
        if let Some(year) = self.year() {
            request["edition"] = year.into();
        }
        request
    }
}

/// Refuses the `edition` of a deployment unless every node knows it, because an older node would ignore it.
pub async fn check_cluster(client: &Client, edition: Option<&Value>) -> Result<(), Failure> {
    let Some(year) = edition.and_then(Value::as_i64).filter(|year| *year > i64::from(Edition::default().year())) else {
        return Ok(());
    };
    let identity = client.call_json("account", "Whoami", &json!({})).await?;
    if identity["newest_edition"].as_i64().is_some_and(|newest| year <= newest) {
        return Ok(());
    }
    Err(Failure::Run(format!(
        "this cluster does not support edition {year} yet, so nothing was deployed. Upgrade every node, or leave out --edition"
    )))
}
