//! Finds the fields of a `commons call` that the node will ignore. The check runs here because the RPC protocol does
//! not report them, and an older node refuses none of them.

use super::connect::ConnectArgs;
use super::describe;
use super::failure::Failure;
use super::fields::Given;
use sdk::screen::Screen;
use serde_json::{Value, json};
use wire::Edition;
use wire::endpoint::property::Property;
use wire::extension::Versions;
use wire::unknown::Strictness;

/// What this binary knows about a built-in endpoint.
pub struct Known {
    /// The versions that need no edition.
    versions: Versions,
    screen: Option<&'static Screen>,
}

impl Known {
    pub fn find(service: &str, endpoint: &str) -> Option<Known> {
        let services = crate::linked::services();
        let own = services.iter().find(|own| own.name() == describe::unqualified(service))?;
        Some(Known { versions: own.versions(endpoint)?.without_edition(), screen: own.screen() })
    }

    /// Returns the schema of the request without an edition, if an edition adds fields to it.
    pub fn schema_without_edition(&self) -> Option<Value> {
        let released = self.versions.released();
        released.has(Property::NeedsEdition).then(released.request)
    }

    /// Returns whether the meaning of the request depends on the edition of its database.
    pub fn depends_on_edition(&self, given: &Given) -> bool {
        self.screen.is_some_and(|screen| !screen.is_plain(&self.versions, &given.raw))
    }

    /// Returns the fields that count as left out because they are empty. The request keeps them for the node to judge.
    pub fn keep_empty_fields(&self, given: &mut Given) -> Vec<String> {
        let Some(screen) = self.screen else { return vec![] };
        restore_nulls(&mut given.request, &given.raw, screen);
        screen.empty_fields(&self.versions, &given.raw)
    }
}

fn restore_nulls(request: &mut Value, raw: &Value, screen: &Screen) {
    let is_listed = |name| screen.never_empty.iter().any(|(listed, _)| super::fields::is_same_name(listed, name));
    match (request, raw) {
        (Value::Object(request), Value::Object(raw)) => {
            for (name, value) in raw {
                if let Some(inner) = request.get_mut(name) {
                    restore_nulls(inner, value, screen);
                } else if value.is_null() && is_listed(name) {
                    request.insert(name.clone(), Value::Null);
                }
            }
        }
        (Value::Array(request), Value::Array(raw)) => {
            request.iter_mut().zip(raw).for_each(|(request, raw)| restore_nulls(request, raw, screen));
        }
        _ => {}
    }
}

/// Returns the edition of the database that a request addresses.
pub async fn edition(target: &ConnectArgs, service: &str, request: &Value) -> Result<Edition, Failure> {
    let of_table = request["table"].as_str().and_then(|table| Some(table.split_once('/')?.0));
    let Some(database) = of_table.or(request["database"].as_str()) else { return Ok(Edition::default()) };
    let client = target.connect().await?;
    let described = client.call_json(service, "DescribeDatabase", &json!({ "database": database })).await?;
    Ok(described["edition"].to_string().parse().unwrap_or_default())
}

/// Applies the [policy for unknown fields](wire::unknown), and returns the fields that the node will ignore.
pub fn ignored(known: Option<&Known>, given: &Given, is_strict: bool) -> Result<Vec<String>, Failure> {
    let strictness = if is_strict { Strictness::Strict } else { Strictness::Lenient };
    let checked = match known {
        Some(known) => known.versions.unknown_fields(&given.raw, strictness),
        // This binary does not know the endpoint, so only the node can decide which unknown fields are dangerous.
        None => match given.unknown.first().filter(|_| is_strict) {
            Some(path) => {
                let detail = format!("unknown field `{path}`: strict mode refuses every unknown field");
                Err(wire::error::reasons::UNKNOWN_FIELD.refuse(detail).at("commons"))
            }
            None => Ok(given.unknown.clone()),
        },
    };
    checked.map_err(|error| Failure::Call(client::Error::Answered(error)))
}
