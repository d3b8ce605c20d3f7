//! What a call addresses, as far as its request and its endpoint's table show.

use crate::built_in::CACHE;
use crate::gateway::GuestCall;
use serde::Serialize;
use serde_json::Value;
use wire::endpoint::property::Property;
use wire::{Endpoint, Kind};

/// Returns whether a write moves money, or runs code that may. A command cannot reach a provider, so the money that it
/// spends is that of a wallet.
pub fn may_pay(endpoint: &Endpoint) -> bool {
    let runs_code = [Property::RunsFunction, Property::RunsPackage, Property::RunsActor, Property::RunsWorkflow];
    endpoint.kind == Kind::Command && endpoint.has(Property::SpendsMoney)
        || runs_code.into_iter().any(|property| endpoint.has(property))
}

/// A record or an entity. An empty field stands for any value.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Target {
    pub service: String,
    /// The full name of a table, or the key of another service's entity.
    pub place: String,
    pub id: String,
}

impl Target {
    /// Names a record in the same way for all spellings of its table.
    fn record(call: &GuestCall, request: &Value, part: &Value) -> Target {
        let table = [part, request].into_iter().find_map(|it| text(&it["table"])).unwrap_or_else(|| "default".into());
        let table = match text(&request["database"]) {
            Some(database) if !table.contains('/') => format!("{database}/{table}"),
            _ => table,
        };
        let id = text(&part["id"]).or_else(|| text(&part["record"]["id"])).filter(|_| !is_set(&part["on"]));
        let place = table.replace('-', "_").to_ascii_lowercase();
        Target { service: call.service.to_ascii_lowercase(), place, id: id.unwrap_or_default() }
    }

    fn entity(call: &GuestCall, endpoint: Option<&Endpoint>, request: &Value) -> Target {
        let field = endpoint.and_then(|endpoint| endpoint.key.split(' ').next());
        let key = field.and_then(|field| text(&request[field])).unwrap_or_default();
        Target { service: call.service.to_ascii_lowercase(), place: key.clone(), id: key }
    }

    /// Returns the table and the id that a call asks for, if it is one that returns records with their versions.
    pub fn of_records(call: &GuestCall, request: &Value) -> Option<Target> {
        let reads_records = ["Read", "Get", "Search"].iter().any(|name| name.eq_ignore_ascii_case(&call.endpoint));
        (call.is_to_db() && reads_records).then(|| Target::record(call, request, request))
    }

    /// Returns what a read addresses that returns no records.
    pub fn of_read(call: &GuestCall, endpoint: Option<&Endpoint>, request: &Value) -> Target {
        Target::entity(call, endpoint.filter(|_| !call.is_to_db()), request)
    }

    pub fn overlaps(&self, other: &Target) -> bool {
        let may_equal = |one: &str, other: &str| one.is_empty() || other.is_empty() || one == other;
        self.service == other.service && may_equal(&self.place, &other.place) && may_equal(&self.id, &other.id)
    }
}

/// What a write does to its target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// It sets fields of an existing record or deletes the record, so making it twice does no more than making it once.
    Overwrites,
    /// It does the same, but creates a record that does not exist.
    Upserts,
    /// It may add something each time.
    Adds,
}

/// One of the changes that a call makes.
#[derive(Clone, Debug)]
pub struct Change {
    pub target: Target,
    pub effect: Effect,
    /// The fields of an existing record that it changes.
    pub fields: Vec<String>,
    /// The values that it sets.
    values: Value,
    /// The record before the change, if the code has read it.
    pub before: Option<Value>,
    deletes: bool,
    /// Whether it depends on the stored state, as taking a lock or reserving stock does.
    is_claim: bool,
}

impl Change {
    /// Returns whether this change takes back what an earlier one has claimed or created.
    pub fn releases(&self, earlier: &Change) -> bool {
        let is_same = |one: &Value, other: &Value| one == other || !is_set(one) && !is_set(other);
        // Code can also take a lock by reading a field and then setting it.
        let restores = |field: &String| {
            let old = earlier.before.as_ref().map(|record| &record[field]);
            old.is_some_and(|old| is_same(old, &self.values[field]) && !is_same(old, &earlier.values[field]))
        };
        let mut shared = self.fields.iter().filter(|field| earlier.fields.contains(field));
        let is_undone = earlier.is_claim && self.deletes || shared.any(|field| earlier.is_claim || restores(field));
        is_undone && self.target.overlaps(&earlier.target)
    }
}

/// Returns the changes of a write, in the order of [`parts`]. There are none if they are not known, as for a mail, or if
/// the write may be a payment.
pub fn changes(call: &GuestCall, endpoint: Option<&Endpoint>, request: &Value) -> Vec<Change> {
    if call.is_to_db() {
        let names = ["Create", "Update", "Delete", "Batch", "Transact"];
        if !names.iter().any(|name| name.eq_ignore_ascii_case(&call.endpoint)) {
            return vec![];
        }
        return parts(request).iter().map(|part| change_of_record(call, request, part)).collect();
    }
    let target = Target::entity(call, endpoint.filter(|it| it.kind == Kind::Command && !may_pay(it)), request);
    let sets = call.service.eq_ignore_ascii_case(CACHE) && call.endpoint.eq_ignore_ascii_case("Set");
    let has_condition = checks_versions(request) || is_set(&request["if_absent"]) || is_set(&request["ifAbsent"]);
    let effect = if sets && !has_condition { Effect::Upserts } else { Effect::Adds };
    if target.place.is_empty() {
        return vec![];
    }
    let deletes = endpoint.is_some_and(|endpoint| endpoint.frees);
    vec![Change {
        target,
        effect,
        fields: vec![],
        values: Value::Null,
        before: None,
        deletes,
        is_claim: effect == Effect::Adds && !deletes,
    }]
}

fn change_of_record(call: &GuestCall, request: &Value, part: &Value) -> Change {
    let target = Target::record(call, request, part);
    let has_operators = ["increment", "add", "remove"].iter().any(|field| is_set(&part[field]));
    let operation = operation(call, part);
    let effect = match operation.as_str() {
        // Code that checks a version reads again after a conflict, and may then apply its change a second time.
        _ if has_operators || checks_versions(request) || target.id.is_empty() => Effect::Adds,
        "update" if is_set(&part["upsert"]) => Effect::Upserts,
        "update" | "delete" => Effect::Overwrites,
        "upsert" => Effect::Upserts,
        _ => Effect::Adds,
    };
    let objects = ["record", "increment", "add", "remove"].into_iter().filter_map(|field| part[field].as_object());
    let unset = part["unset"].as_array().into_iter().flatten().filter_map(text);
    let mut fields: Vec<String> = objects.flat_map(|object| object.keys().cloned()).chain(unset).collect();
    fields.retain(|field| field != "id" && matches!(operation.as_str(), "update" | "upsert"));
    let is_claim = effect == Effect::Adds || is_set(&part["where"]);
    Change {
        target,
        effect,
        fields,
        values: part["record"].clone(),
        before: None,
        deletes: operation == "delete",
        is_claim,
    }
}

/// Returns the writes of a batch or a transaction, or else the request itself.
pub fn parts(request: &Value) -> &[Value] {
    request["writes"].as_array().map_or(std::slice::from_ref(request), Vec::as_slice)
}

/// Returns the operation of one of the [`parts`] in lower case.
pub fn operation(call: &GuestCall, part: &Value) -> String {
    part["op"].as_str().unwrap_or(&call.endpoint).to_ascii_lowercase()
}

/// Returns whether the code has made a write depend on the versions that it has read.
pub fn checks_versions(request: &Value) -> bool {
    let has_version = |part: &Value| version(&part["if_version"]) != 0 || version(&part["ifVersion"]) != 0;
    is_set(&request["checks"]) || parts(request).iter().any(has_version)
}

/// Reads a version, which JSON has as a string or a number. A missing one is 0.
pub fn version(value: &Value) -> i64 {
    text(value).and_then(|digits| digits.parse().ok()).unwrap_or(0)
}

/// Returns the text of a number, or of a string that is not empty.
pub fn text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) if !text.is_empty() => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        _ => None,
    }
}

pub fn is_set(value: &Value) -> bool {
    match value {
        Value::Bool(is_set) => *is_set,
        Value::Array(items) => !items.is_empty(),
        Value::Object(fields) => !fields.is_empty(),
        other => text(other).is_some(),
    }
}
