//! What the nodes and clients of earlier releases lack. These facts name services, and never change.

use crate::call::Call;
use serde_json::Value;
use wire::{Endpoint, Format};

/// The service whose rows a client before 0.1.3 would export without those of the account's installations.
pub(crate) const PACKAGE: &str = "package";

/// The endpoints that have a `context` and whose types have grown since 0.1.1. Each has its schema
/// hash in that release, and a pointer to the appended field with its default as JSON. While the field has that value,
/// both releases have the same binary encoding.
const SCHEMAS_V4: [(&str, &str, u64, &str, &str); 6] = [
    ("app", "Run", 0x32ca_21a3_3ef5_349a, "/edition", "0"),
    ("app", "Update", 0x4133_26cb_171e_0b04, "/edition", "0"),
    ("function", "Deploy", 0x7633_ee2d_ee19_e06d, "/respond_early", "false"),
    ("function", "Update", 0xbeef_c768_c84f_f474, "/respond_early", "null"),
    ("function", "Call", 0x4540_31c8_f871_00b4, "/any_status", "false"),
    ("function", "Call~User", 0xc7b2_411f_aa3d_11ac, "/request/any_status", "false"),
];

/// The endpoints of `db` for end users that older nodes lack. Each has the version that those nodes know, and the
/// format that added it. Until then, ingress refuses the requests that the earlier version cannot carry.
const DB_USER_VERSIONS: [(&str, &str, Format); 3] = [
    ("AggregateV3~User", "AggregateV2~User", Format::V5),
    ("ReadV3~User", "ReadV2~User", Format::V6),
    ("CountV3~User", "CountV2~User", Format::V6),
];

/// Returns the schema hash under which a node of release 0.1.1 can read the call's binary body, if there is one.
pub(crate) fn schema_in_format_4(call: &Call) -> Option<u64> {
    let called = (call.endpoint.service, call.endpoint.name);
    let (_, _, schema, field, default) = SCHEMAS_V4.into_iter().find(|row| (row.0, row.1) == called)?;
    let request = (call.endpoint.request_to_json)(&call.body).ok()?;
    let default: Value = serde_json::from_str(default).ok()?;
    request.pointer(field).is_none_or(|value| *value == default).then_some(schema)
}

/// Returns the version of an endpoint that must be forwarded in its place, if some node may lack it.
pub(crate) fn earlier_version(endpoint: &Endpoint, active: Format) -> Option<&'static str> {
    let called = (endpoint.service, endpoint.name);
    let (_, earlier, since) = DB_USER_VERSIONS.into_iter().find(|row| ("db", row.0) == called)?;
    (active < since).then_some(earlier)
}

/// Returns the format from which every node keeps the `context` of the endpoint's JSON requests.
pub(crate) fn keeps_context_since(endpoint: &Endpoint) -> Format {
    // A node of release 0.1.2 still drops the context that is nested in this request.
    if (endpoint.service, endpoint.name) == ("actor", "PrepareWorkflows") { Format::V6 } else { Format::V5 }
}
