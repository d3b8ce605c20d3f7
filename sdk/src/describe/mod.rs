//! Descriptions of services for people and tools: fields, limits, examples and the [OpenAPI](openapi) document.
//!
//! Everything is derived from the endpoint table, its types and its examples, so no node is needed.

pub mod field;
pub mod openapi;
pub mod rust;
pub mod shell;

pub use field::Field;

use crate::runtime::Run;
use crate::{Audience, Service};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wire::coerce::{Coercer, Origin};
use wire::limits::keyword;
use wire::{Endpoint, Kind};

/// The description of a service that `commons describe`, the console and the catalogue routes show.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Described {
    pub name: String,
    /// The name for headings, such as `Hello World`.
    #[serde(default)]
    pub display_name: String,
    #[serde(default)]
    pub category: String,
    pub summary: String,
    pub endpoints: Vec<DescribedEndpoint>,
}

/// The description of an endpoint, with its schemas and examples.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DescribedEndpoint {
    pub name: String,
    pub summary: String,
    /// The rest of the request type's doc comment, after the summary.
    #[serde(default)]
    pub doc: String,
    /// The doc comment of the reply, or of each item of a stream.
    #[serde(default)]
    pub reply: String,
    pub kind: Kind,
    /// A description of how the entity id is found.
    pub key: String,
    /// Whether calls are never logged and stored replies are encrypted.
    #[serde(default)]
    pub sensitive: bool,
    /// The limit on the size of a request in the binary encoding.
    #[serde(default)]
    pub body_bytes_max: usize,
    /// Why the endpoint fails with 501. It is empty if the endpoint is implemented.
    #[serde(default)]
    pub not_yet: String,
    #[serde(default)]
    pub fields: Vec<Field>,
    #[serde(default)]
    pub reply_fields: Vec<Field>,
    /// The endpoint's own errors: those that its field limits declare and those that the service lists.
    #[serde(default)]
    pub errors: Vec<DescribedError>,
    /// Whether the service lists every error reason that this endpoint's code can return.
    #[serde(default)]
    pub lists_errors: bool,
    pub examples: Vec<DescribedExample>,
    /// The JSON Schema of the request.
    pub request: Value,
    /// The JSON Schema of the reply.
    pub response: Value,
}

/// The status and reason of an error that the service itself returns.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DescribedError {
    pub code: u16,
    pub reason: String,
}

/// An example request and reply, with the code that makes the call.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DescribedExample {
    pub title: String,
    /// The fields of the request that differ from their defaults.
    pub request: Value,
    /// The reply as JSON callers see it or, for a stream, an array of its items.
    pub response: Value,
    #[serde(default)]
    pub cli: String,
    #[serde(default)]
    pub curl: String,
    #[serde(default)]
    pub rust: String,
}

impl Described {
    /// Returns an endpoint's name as M3O's catalogue has it, such as `Wallet.Credit`.
    pub fn long_name(&self, endpoint: &str) -> String {
        format!("{}.{endpoint}", capital(&self.name))
    }
}

/// Describes services, sorted by name. Internal endpoints are left out.
pub fn describe(services: &[Service]) -> Vec<Described> {
    let mut all: Vec<Described> = services.iter().map(one).collect();
    all.sort_by(|a, b| a.name.cmp(&b.name));
    all
}

fn one(service: &Service) -> Described {
    Described {
        name: service.name().to_string(),
        display_name: display_name(service),
        category: service.category.to_string(),
        summary: service.summary().to_string(),
        endpoints: service.endpoints().filter(|e| !e.internal).map(|e| endpoint(service, e)).collect(),
    }
}

/// Returns the service's declared display name, or else its capitalised name.
fn display_name(service: &Service) -> String {
    if service.display_name.is_empty() { capital(service.name()) } else { service.display_name.to_string() }
}

/// Capitalises a name, as the long form of a path does: `wallet` becomes `Wallet`.
pub fn capital(name: &str) -> String {
    let mut letters = name.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

fn endpoint(service: &Service, endpoint: &Endpoint) -> DescribedEndpoint {
    let (request, response) = ((endpoint.request)(), (endpoint.response)());
    let text = |schema: &Value| schema["description"].as_str().unwrap_or_default().to_string();
    let why = match service.run(endpoint.name) {
        Some((_, Run::NotYet(why))) => why,
        _ => "",
    };
    let doc = text(&request).split_once('\n').map(|(_, rest)| rest.trim().to_string()).unwrap_or_default();
    let audience = match service.user_entry(endpoint.name).map(|entry| entry.audience) {
        Some(Audience::SignedIn) => "Open to end users who are signed in.",
        Some(_) => "Open to end users.",
        None => "",
    };
    DescribedEndpoint {
        name: endpoint.name.to_string(),
        summary: endpoint.summary(),
        doc: format!("{doc}\n\n{audience}").trim().to_string(),
        reply: text(&response),
        kind: endpoint.kind,
        key: endpoint.key.to_string(),
        sensitive: endpoint.sensitive,
        body_bytes_max: endpoint.body_bytes_max,
        not_yet: why.to_string(),
        fields: field::of(&request),
        reply_fields: field::of(&response),
        errors: errors(service, endpoint),
        lists_errors: service.refusals(endpoint.name).is_some(),
        examples: examples(service, endpoint),
        request,
        response,
    }
}

/// Collects the errors that the service lists for an endpoint and those that its field limits declare.
fn errors(service: &Service, endpoint: &Endpoint) -> Vec<DescribedError> {
    let listed = service.refusals(endpoint.name).unwrap_or_default().iter();
    let mut all: Vec<_> = listed.map(|r| DescribedError { code: r.code, reason: r.word.to_string() }).collect();
    add_refusals(&(endpoint.request)(), &mut all);
    all.sort_by(|a, b| (a.code, &a.reason).cmp(&(b.code, &b.reason)));
    all.dedup();
    all
}

fn add_refusals(schema: &Value, out: &mut Vec<DescribedError>) {
    match schema {
        Value::Object(parts) => {
            for word in [keyword::MISSING, keyword::REFUSED] {
                let told = &schema[word];
                if let (Some(code), Some(reason)) = (told["code"].as_u64(), told["reason"].as_str()) {
                    out.push(DescribedError { code: code as u16, reason: reason.to_string() });
                }
            }
            parts.values().for_each(|part| add_refusals(part, out));
        }
        Value::Array(parts) => parts.iter().for_each(|part| add_refusals(part, out)),
        _ => {}
    }
}

fn examples(service: &Service, endpoint: &Endpoint) -> Vec<DescribedExample> {
    let (request, response) = (&(endpoint.request)(), &(endpoint.response)());
    let (takes, shows) = (Coercer::of(request), Coercer::of(response));
    let unsaid = unsaid(endpoint, &takes);
    let fields = takes.fields();
    let own = service.examples().iter().filter(|example| example.endpoint == endpoint.name);
    own.map(|example| {
        let said = without(&example.request, &unsaid);
        let sent = endpoint.request_without_defaults(&example.body).expect("an example can be decoded");
        DescribedExample {
            title: example.title.to_string(),
            cli: shell::command(service.name(), endpoint.name, &fields, &sent),
            curl: shell::curl(service.name(), endpoint.name, &sent),
            rust: rust::call(service.name(), endpoint.kind, request, &said),
            request: sent,
            response: match example.response.clone() {
                Value::Array(items) => items.into_iter().map(|item| shows.render(item)).collect(),
                reply => shows.render(reply),
            },
        }
    })
    .collect()
}

/// Returns the default request, which is what an empty JSON object decodes to.
fn unsaid(endpoint: &Endpoint, takes: &Coercer) -> Value {
    let nothing = takes.coerce(json!({}), Origin::Json).ok();
    let bytes = nothing.and_then(|nothing| (endpoint.request_from_json)(nothing).ok());
    bytes.and_then(|bytes| (endpoint.request_to_json)(&bytes).ok()).unwrap_or_default()
}

/// Returns the fields that a user has to type, which are those that differ from an empty request.
fn without(request: &Value, unsaid: &Value) -> Value {
    let Value::Object(fields) = request else { return request.clone() };
    let said = fields.iter().filter(|(name, value)| unsaid.get(name) != Some(value));
    Value::Object(said.map(|(name, value)| (name.clone(), value.clone())).collect())
}

#[cfg(test)]
mod tests;
