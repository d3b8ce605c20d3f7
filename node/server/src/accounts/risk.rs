//! What a call can do besides reading or writing ordinary data. The scope `view`, the hints of MCP and the warnings of
//! the CLI all derive this from the endpoints' properties.

use serde_json::Value;
use wire::Endpoint;
use wire::endpoint::property::Property::{self, *};

/// Something that the owner of an account should know before allowing a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Risk {
    Credentials,
    Money,
    Definitions,
    Code,
    OtherServers,
}

impl Risk {
    pub const ALL: [Risk; 5] = [Risk::Credentials, Risk::Money, Risk::Definitions, Risk::Code, Risk::OtherServers];

    /// Returns the risk that a property gives to every call.
    fn of_every_call(property: Property) -> Option<Risk> {
        match property {
            RevealsCredentials => Some(Risk::Credentials),
            SpendsMoney => Some(Risk::Money),
            ChangesDefinitions => Some(Risk::Definitions),
            RunsFunction | RunsPackage | RunsActor | RunsWorkflow => Some(Risk::Code),
            ContactsAnyServer => Some(Risk::OtherServers),
            _ => None,
        }
    }

    /// Returns the risk that a property gives to at least some calls.
    fn of_some_calls(property: Property) -> Option<Risk> {
        match property {
            SpendsMoneyWith(_) => Some(Risk::Money),
            FetchesUrl(_) | FetchesLinks(_) => Some(Risk::OtherServers),
            _ => Risk::of_every_call(property),
        }
    }

    /// Returns whether some call of the endpoint has this risk.
    pub fn applies_to(self, endpoint: &Endpoint) -> bool {
        endpoint.properties().any(|property| Risk::of_some_calls(property) == Some(self))
    }

    /// Returns the words that follow "It can".
    pub fn phrase(self) -> &'static str {
        match self {
            Risk::Credentials => "reveal credentials",
            Risk::Money => "spend money",
            Risk::Definitions => "change definitions",
            Risk::Code => "run deployed code",
            Risk::OtherServers => "contact any server",
        }
    }
}

/// Returns whether the scope `view` covers the endpoint, apart from its [`RiskyField`]s. A program's own service declares
/// no properties, so nothing is known about its reads.
pub(crate) fn is_harmless(endpoint: &Endpoint) -> bool {
    endpoint.reads
        && (endpoint.has(BuiltIn) || endpoint.has(SelfService))
        && endpoint.properties().all(|property| Risk::of_every_call(property).is_none())
}

/// The name under which `commons push` keeps releases in `secret` and `file`. A rollback deploys what it finds there.
pub(crate) const RELEASES: &str = "commons-project";

/// A field of a request in which some texts make the call do more than its endpoint usually does.
pub(crate) struct RiskyField {
    /// Dots separate the levels of the request.
    pub path: &'static str,
    is_risky: fn(&str) -> bool,
}

impl RiskyField {
    pub fn of(property: Property) -> Option<RiskyField> {
        match property {
            SpendsMoneyWith(path) | FetchesUrl(path) => Some(RiskyField { path, is_risky: |text| !text.is_empty() }),
            FetchesLinks(path) => Some(RiskyField { path, is_risky: has_link }),
            HoldsReleases(path) => Some(RiskyField { path, is_risky: |name| name.split('/').next() == Some(RELEASES) }),
            _ => None,
        }
    }

    pub fn is_used_in(&self, request: &Value) -> bool {
        any_text(request, self.path, self.is_risky)
    }
}

fn has_link(text: &str) -> bool {
    text.contains("http://") || text.contains("https://")
}

/// Returns whether a text at a dotted path passes the test. The path leads through every item of a list.
pub(crate) fn any_text(value: &Value, path: &str, test: fn(&str) -> bool) -> bool {
    let (field, rest) = path.split_once('.').unwrap_or((path, ""));
    match value {
        Value::Array(items) => items.iter().any(|item| any_text(item, path, test)),
        Value::Object(_) => any_text(&value[field], rest, test),
        Value::String(text) => path.is_empty() && test(text),
        _ => false,
    }
}

/// Returns whether a value at a dotted path is neither null, false nor empty. The path leads through every item of a
/// list.
pub(crate) fn is_set(value: &Value, path: &str) -> bool {
    let (field, rest) = path.split_once('.').unwrap_or((path, ""));
    match value {
        Value::Array(items) if path.is_empty() => !items.is_empty(),
        Value::Object(fields) if path.is_empty() => !fields.is_empty(),
        Value::Array(items) => items.iter().any(|item| is_set(item, path)),
        Value::Object(_) => is_set(&value[field], rest),
        Value::String(text) => !text.is_empty(),
        Value::Bool(is_true) => *is_true,
        Value::Number(_) => true,
        Value::Null => false,
    }
}
