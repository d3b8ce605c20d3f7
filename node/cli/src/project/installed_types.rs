//! `commons types --json-schema --installation NAME` describes one installation of a running cluster, for a team that
//! calls or serves it without the host's checkout.

use super::Result;
use crate::connect::ConnectArgs;
use crate::{describe, output};
use node_server::described::embedded;
use serde_json::json;

pub async fn run(target: &ConnectArgs, name: &str) -> Result<()> {
    let all = describe::installations(target).await?;
    let mut document = json!({ "title": "Endpoints", "type": "object", "properties": {}, "$defs": {} });
    for endpoint in &describe::service(&all, name)?.endpoints {
        for (suffix, schema) in [("Request", &endpoint.request), ("Response", &endpoint.response)] {
            let title = format!("{}{suffix}", endpoint.name);
            let place = format!("#/$defs/{title}");
            document["$defs"][&title] = embedded(schema, &place);
            document["$defs"][&title]["title"] = title.as_str().into();
            // Some generators write only the types that the root refers to.
            document["properties"][&title] = json!({ "$ref": place });
        }
    }
    output::line(&wire::exact::print(format!("{document:#}")));
    Ok(())
}
