//! `commons outcome` shows what happened to the calls that were made with a request id (P6).

use super::args::Outcome;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output::Format;
use node_command::{output, table};
use serde_json::json;

pub async fn run(target: &ConnectArgs, asked: &Outcome, format: Format) -> Result<(), Failure> {
    let request = json!({ "id": asked.id, "fence": asked.fence, "service": asked.service });
    let told = target.connect().await?.call_json(actors::system::SERVICE, "Outcome", &request).await?;
    output::show(format, &told, table::show)
}
