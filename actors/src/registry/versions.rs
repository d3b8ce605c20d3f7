//! Finds the endpoints whose calls may have to [claim](crate::router) their request id, because another version of the
//! same public endpoint would not find their idempotency records.

use sdk::{Endpoint, Service};
use wire::Kind;

/// Describes how one version of an endpoint claims a request id.
pub(crate) struct ClaimRule {
    /// The version under whose record all claims are stored: the oldest command, or else the released endpoint.
    pub holder: Endpoint,
    /// The name under which this version claims. A version that `replaces` another shares its name.
    pub name: &'static str,
}

/// Returns the rule for `endpoint`, or `None` if its calls never need a claim.
pub(crate) fn claim_rule(service: &Service, endpoint: &Endpoint) -> Option<ClaimRule> {
    if endpoint.reads || endpoint.internal || endpoint.kind == Kind::Stream {
        return None;
    }
    // A service registers the versions of an endpoint from the oldest to the newest.
    let is_version = |other: &&Endpoint| other.public_name() == endpoint.public_name() && !other.replaces;
    let versions: Vec<&Endpoint> = service.endpoints().filter(is_version).collect();
    let command = versions.iter().find(|version| version.kind == Kind::Command);
    if versions.len() < 2 || command.is_some_and(|command| command.name == endpoint.name) {
        return None;
    }
    let name = versions.iter().rfind(|version| version.since <= endpoint.since)?.name;
    Some(ClaimRule { holder: (*command.or(versions.first())?).clone(), name })
}
