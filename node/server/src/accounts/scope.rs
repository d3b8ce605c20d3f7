//! Scopes, which say what a token may call.
//!
//! A scope is `SERVICE:VERB`, where the verb is `read`, `write`, an endpoint's name or `*`. As in M3O, `SERVICE` alone
//! means `SERVICE:*`. The service `*` means every service except `account`, `package` and `_`. The scope `admin` allows
//! everything, and `metrics` allows only `/metrics`.

use super::SERVICE;
use super::api::FORBIDDEN;
use wire::{Endpoint, Error, Format};

pub const ADMIN: &str = "admin";
/// The scope for a metrics scraper, which allows only `/metrics`.
pub const METRICS: &str = "metrics";
/// The scope for installing packages and for reaching their data.
pub const PACKAGE: &str = "package";
pub const ANY: &str = "*";
pub const OPERATORS: &str = actors::system::SERVICE;
/// The endpoints of `account` that do not need `admin`.
const SELF_SERVICE: [&str; 8] =
    ["Read", "CreateToken", "CreatePublishableToken", "ListTokens", "RevokeToken", "Usage", "RecentCalls", "ReadTrace"];

/// Splits a scope into its service and its verb.
pub fn parts(scope: &str) -> (&str, &str) {
    scope.bytes().position(|byte| byte == b':').map_or((scope, ANY), |at| (&scope[..at], &scope[at + 1..]))
}

/// Returns whether a scope is for managing accounts or the cluster, which `*` does not include.
pub fn is_operators(scope: &str) -> bool {
    [SERVICE, OPERATORS, ADMIN, METRICS].contains(&parts(scope).0)
}

/// Returns whether an endpoint is one of the built-in `package`. A user's own service may have had that name first.
pub fn is_of_packages(endpoint: &Endpoint) -> bool {
    endpoint.service == PACKAGE && endpoint.since >= Format::V6
}

fn grants(held: &[String], service: &str, verb: &str) -> bool {
    held.iter().any(|scope| {
        let (of, may) = parts(scope);
        let is_meant = of == service || (of == ANY && !is_operators(service) && service != PACKAGE);
        scope == ADMIN || (is_meant && (may == ANY || may == verb))
    })
}

/// Fails unless the `held` scopes allow everything that `wanted` allows.
pub fn need(held: &[String], wanted: &str) -> Result<(), Error> {
    let (service, verb) = parts(wanted);
    if grants(held, service, verb) { Ok(()) } else { Err(lacks(wanted)) }
}

/// Fails unless the `held` scopes allow the endpoint. [`super::interceptor`] makes the checks that depend on the
/// request.
pub fn allow(held: &[String], endpoint: &Endpoint) -> Result<(), Error> {
    match (endpoint.service, endpoint.public_name()) {
        (SERVICE, "Whoami") | (OPERATORS, "Outcome") => Ok(()),
        (OPERATORS, "Metrics") => need(held, METRICS),
        (OPERATORS, _) => need(held, ADMIN),
        (SERVICE, name) if !SELF_SERVICE.contains(&name) => need(held, ADMIN),
        // Only `admin` could read password hashes before this endpoint existed, so no older token gains that right.
        ("user", "ExportPasswords") if endpoint.since >= Format::V6 => need(held, ADMIN),
        // It shows only the endpoints that the scopes allow.
        (PACKAGE, "Describe") if is_of_packages(endpoint) => Ok(()),
        (PACKAGE, name) if !is_of_packages(endpoint) && allow_named(held, ANY, name, endpoint.reads).is_ok() => Ok(()),
        (service, name) => allow_named(held, service, name, endpoint.reads),
    }
}

/// Like [`allow`], for an endpoint of an ordinary service or of an installation.
pub fn allow_named(held: &[String], service: &str, endpoint: &str, reads: bool) -> Result<(), Error> {
    let verb = if reads { "read" } else { "write" };
    if grants(held, service, verb) || grants(held, service, endpoint) {
        return Ok(());
    }
    Err(lacks(&format!("{service}:{verb}")))
}

fn lacks(scope: &str) -> Error {
    FORBIDDEN.refuse(format!("Request blocked. This token lacks the scope {scope}")).at("v1.blocked")
}
