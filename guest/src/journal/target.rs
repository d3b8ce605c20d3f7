//! What a write changes, as far as the properties of its endpoint show, and how its changes relate to earlier ones.

use sdk::records::{Call, Change, Effect, Target, is_set, text};
use serde_json::{Map, Value};
use wire::endpoint::property::Property;
use wire::{Endpoint, Kind, exact};

/// Returns whether a write moves money, or runs code that may. A command cannot reach a provider, so the money that it
/// spends is that of a wallet.
pub fn may_pay(endpoint: &Endpoint) -> bool {
    let runs_code = [Property::RunsFunction, Property::RunsPackage, Property::RunsActor, Property::RunsWorkflow];
    endpoint.kind == Kind::Command && endpoint.has(Property::SpendsMoney)
        || runs_code.into_iter().any(|property| endpoint.has(property))
}

/// Returns the entity that a call addresses. Its key is empty if the endpoint has none.
pub fn entity(call: Call, endpoint: &Endpoint) -> Target {
    let request: Value = exact::parse(call.json).unwrap_or_default();
    let key = endpoint.key.split(' ').next().and_then(|field| text(&request[field])).unwrap_or_default();
    Target { service: call.service.to_ascii_lowercase(), place: key.clone(), id: key }
}

/// Returns the change that a command of a service without records makes to its entity. It is not known for a handler,
/// such as that of a mail, or for a write that may be a payment.
pub fn change_of_entity(call: Call, endpoint: &Endpoint) -> Option<Change> {
    let target = entity(call, endpoint);
    if endpoint.kind != Kind::Command || may_pay(endpoint) || target.place.is_empty() {
        return None;
    }
    let request: Value = exact::parse(call.json).unwrap_or_default();
    let is_given = |field: &&str| is_set(&request[field]) && text(&request[field]).is_none_or(|number| number != "0");
    let upserts = |property: Property| matches!(property, Property::UpsertsUnless(all) if !all.iter().any(is_given));
    let effect = if endpoint.properties().any(upserts) { Effect::Upserts } else { Effect::Adds };
    let deletes = endpoint.frees;
    Some(Change { target, effect, deletes, is_claim: effect == Effect::Adds && !deletes, ..Change::default() })
}

/// A change that a retry has made.
#[derive(Clone, Debug)]
pub struct Made {
    pub change: Change,
    /// The record's fields before the change, if the code has read them.
    pub before: Option<Map<String, Value>>,
}

impl Made {
    /// Returns whether this change takes back what an earlier one has claimed or created.
    pub fn releases(&self, earlier: &Made) -> bool {
        let (this, first) = (&self.change, &earlier.change);
        // Code can also take a lock by reading a field and then setting it.
        let restores = |field: &String| {
            let Some(before) = &earlier.before else { return false };
            is_same(before.get(field), this.set.get(field)) && !is_same(before.get(field), first.set.get(field))
        };
        let mut shared = this.fields.iter().filter(|field| first.fields.contains(field));
        let is_undone = first.is_claim && this.deletes || shared.any(|field| first.is_claim || restores(field));
        is_undone && this.target.overlaps(&first.target)
    }
}

fn is_same(one: Option<&Value>, other: Option<&Value>) -> bool {
    one == other || !one.is_some_and(is_set) && !other.is_some_and(is_set)
}
