//! `commons outcome` shows what happened to the calls that were made with a request id (P6).

use super::args::Outcome;
use super::connect::ConnectArgs;
use super::failure::Failure;
use super::output::{self, Format};
use super::table;
use serde_json::json;

pub async fn run(target: &ConnectArgs, asked: &Outcome, format: Format) -> Result<(), Failure> {
    let request = json!({ "id": asked.id, "fence": asked.fence, "service": asked.service });
    let told = target.connect().await?.call_json(actors::system::SERVICE, "Outcome", &request).await?;
    output::show(format, &told, table::show)
}
