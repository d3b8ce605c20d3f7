//! `commons types --json-schema --installation NAME` describes one installation of a running cluster, for a team that
//! calls or serves it without the host's checkout.

use node_server::described::embedded;
use sdk::describe::Described;
use serde_json::{Value, json};

pub fn document(service: &Described) -> Value {
    let mut document = json!({ "title": "Endpoints", "type": "object", "properties": {}, "$defs": {} });
    for endpoint in &service.endpoints {
        for (suffix, schema) in [("Request", &endpoint.request), ("Response", &endpoint.response)] {
            let title = format!("{}{suffix}", endpoint.name);
            let place = format!("#/$defs/{title}");
            document["$defs"][&title] = embedded(schema, &place);
            document["$defs"][&title]["title"] = title.as_str().into();
            // Some generators write only the types that the root refers to.
            document["properties"][&title] = json!({ "$ref": place });
        }
    }
    document
}
