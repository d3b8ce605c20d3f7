//! Generates an OpenAPI 3.1 document from the endpoint table.
//!
//! The document describes the JSON that callers see. 64-bit integers are strings in replies, and strings or numbers in
//! requests. Replies include fields with zero values, and limits come from the schemas. `services/openapi.json` is a
//! checked-in copy.

mod operation;
mod responses;
mod schema;

use super::{Described, capital, describe};
use crate::Service;
use serde_json::{Map, Value, json};

/// Options for a document. The defaults produce `services/openapi.json`.
#[derive(Clone, Debug)]
pub struct Options {
    /// The server's base URL.
    pub server: String,
    pub paths: Paths,
    pub key: Key,
}

/// Which of an endpoint's two paths is listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Paths {
    /// The short form, such as `/v1/wallet/Credit`.
    Short,
    /// The long form, such as `/wallet/Wallet/Credit`, under a server URL that ends in `/v1`. M3O's documents use it.
    Long,
}

/// How callers authenticate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Key {
    /// A token is required, as a bearer token or as the password of basic authentication.
    Needed,
    /// A bearer token is required, which is M3O's only scheme.
    Bearer,
    /// A token is optional, as it is for local callers in dev mode.
    Optional,
}

impl Default for Options {
    fn default() -> Options {
        Options { server: "http://localhost:8080".into(), paths: Paths::Short, key: Key::Needed }
    }
}

/// Returns the document for these services with the default options.
pub fn openapi(services: &[Service], version: &str) -> Value {
    document(&describe(services), version, &Options::default())
}

/// Returns the document for services that are already described.
pub fn document(services: &[Described], version: &str, options: &Options) -> Value {
    let mut schemas = schema::Schemas::default();
    let mut paths = Map::new();
    for service in services {
        let names = schema::Names::of(service);
        for endpoint in &service.endpoints {
            let path = match options.paths {
                Paths::Short => format!("/v1/{}/{}", service.name, endpoint.name),
                Paths::Long => format!("/{}/{}/{}", service.name, capital(&service.name), endpoint.name),
            };
            paths.insert(path, operation::path(service, endpoint, &names, &mut schemas));
        }
    }
    let tags = services.iter().map(|service| json!({"name": service.name, "description": service.summary}));
    let (schemes, security) = security(options.key);
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Commons",
            "version": version,
            "description": ABOUT,
            "license": {"name": "Apache-2.0", "identifier": "Apache-2.0"},
        },
        "servers": [{"url": options.server}],
        "security": security,
        "tags": tags.collect::<Vec<_>>(),
        "paths": paths,
        "components": {
            "schemas": schemas.with("Error", responses::error_schema()),
            "responses": responses::components(),
            "parameters": operation::parameters(),
            "headers": responses::headers(),
            "securitySchemes": schemes,
        },
    })
}

fn security(key: Key) -> (Value, Value) {
    let bearer = json!({"type": "http", "scheme": "bearer", "description": "An API token."});
    let basic =
        json!({"type": "http", "scheme": "basic", "description": "Any user name, with an API token as the password."});
    match key {
        Key::Needed => (json!({"bearer": bearer, "basic": basic}), json!([{"bearer": []}, {"basic": []}])),
        Key::Bearer => (json!({"bearer": bearer}), json!([{"bearer": []}])),
        Key::Optional => (json!({"bearer": bearer, "basic": basic}), json!([{"bearer": []}, {"basic": []}, {}])),
    }
}

const ABOUT: &str = "\
Call an endpoint with a POST of a JSON object. `/v1/{service}/{Service}/{Endpoint}` is the same endpoint as \
`/v1/{service}/{Endpoint}`, and PUT, PATCH and DELETE are treated like POST. Query parameters are merged into the \
body, and the body wins. Forms (`application/x-www-form-urlencoded`) are accepted too, and each value is parsed as \
its field's type.

In a request, a missing or `null` field takes its zero value. Names may be in camelCase, and numbers and booleans \
may be strings. An unknown field is refused with 400. So is a null or empty value of a field that selects what the \
call acts on, such as a wallet's `id`: leave the field out to get its default.

In a reply, 64-bit integers are decimal strings, and fields with zero values are included. A later release may add \
fields, so ignore those that you do not know.

Every error is the same JSON object. Its `reason` is a stable code, and its `outcome` says whether the call ran. If \
the outcome is `unknown`, retry with the same `Idempotency-Key`, and the call takes effect only once.";
