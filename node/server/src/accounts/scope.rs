//! Scopes, which say what a token may call.
//!
//! A scope is `SERVICE:VERB`, where the verb is `read`, `write`, an endpoint's name or `*`. As in M3O, `SERVICE` alone
//! means `SERVICE:*`. The service `*` means every service except `account`, `package` and `_`. The scope `admin` allows
//! everything, and `metrics` allows only `/metrics`.
//!
//! The verb `view` is the part of `read` that has no [risk](super::risk).

use super::SERVICE;
use super::api::FORBIDDEN;
use super::risk::{RiskyField, is_harmless};
use wire::endpoint::property::Property;
use wire::{Endpoint, Error, Request};

pub const ADMIN: &str = "admin";
/// The scope for a metrics scraper, which allows only `/metrics`.
pub const METRICS: &str = "metrics";
/// The scope for installing packages and for reaching their data.
pub const PACKAGE: &str = service_package::PrepareRequest::SERVICE;
/// The verb for harmless reads.
pub const VIEW: &str = "view";
pub const ANY: &str = "*";
pub const OPERATORS: &str = actors::system::SERVICE;
/// The verb for the workers of an installation. The verb `*` does not include it.
pub const SERVE: &str = "serve";
/// The scope for creating and deleting previews. A preview's token may call every service, so `account` does not include it.
pub const PREVIEW: &str = "account:preview";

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
    endpoint.has(Property::ManagesPackages)
}

fn grants(held: &[String], service: &str, verb: &str) -> bool {
    held.iter().any(|scope| {
        let (of, may) = parts(scope);
        let is_meant = of == service || (of == ANY && !is_operators(service) && service != PACKAGE);
        scope == ADMIN || (is_meant && (may == ANY || may == verb || (may, verb) == ("read", VIEW)))
    })
}

/// Fails unless the `held` scopes allow everything that `wanted` allows.
pub fn need(held: &[String], wanted: &str) -> Result<(), Error> {
    let (service, verb) = parts(wanted);
    if verb == SERVE {
        return need_to_serve(held, service);
    }
    let is_granted = match wanted {
        PREVIEW => held.iter().any(|scope| scope == PREVIEW || scope == ADMIN),
        _ => grants(held, service, verb),
    };
    if is_granted { Ok(()) } else { Err(lacks(wanted)) }
}

/// Fails unless the `held` scopes include `NAME:serve`. With both `package` and `*`, a token can already install any
/// code with any grant.
pub fn need_to_serve(held: &[String], name: &str) -> Result<(), Error> {
    if held.iter().any(|scope| parts(scope) == (name, SERVE)) || (grants(held, PACKAGE, ANY) && grants(held, ANY, ANY))
    {
        return Ok(());
    }
    Err(lacks(&format!("{name}:{SERVE}")))
}

/// Fails unless the `held` scopes allow the endpoint. [`super::interceptor`] makes the checks that depend on the
/// request.
pub fn allow(held: &[String], endpoint: &Endpoint) -> Result<(), Error> {
    match (endpoint.service, endpoint.name) {
        _ if endpoint.has(Property::NeedsAdmin) => need(held, ADMIN),
        _ if endpoint.has(Property::NeedsNoScope) => Ok(()),
        // `super::workers` checks the scope once it has read the installation's name.
        (PACKAGE, _) if endpoint.has(Property::ForWorkers) => {
            let may_serve = held.iter().any(|scope| parts(scope).1 == SERVE) || grants(held, PACKAGE, ANY);
            if may_serve { Ok(()) } else { Err(lacks("NAME:serve")) }
        }
        (OPERATORS, "Outcome") => Ok(()),
        (OPERATORS, "Metrics") => need(held, METRICS),
        (OPERATORS, _) => need(held, ADMIN),
        (SERVICE, "CreatePreview" | "DeletePreview") => need(held, PREVIEW),
        (SERVICE, _) if !endpoint.has(Property::SelfService) => need(held, ADMIN),
        _ if is_allowed_by_others(held, endpoint) => Ok(()),
        (PACKAGE, name) if !is_of_packages(endpoint) && allow_named(held, ANY, name, endpoint.reads).is_ok() => Ok(()),
        (service, _) if has_view(held) && is_harmless(endpoint) && grants(held, service, VIEW) => Ok(()),
        (service, name) => allow_named(held, service, name, endpoint.reads),
    }
}

/// Like [`allow`], but also fails if [`allow_request`] would refuse some requests.
pub fn allow_every_request(held: &[String], endpoint: &Endpoint) -> Result<(), Error> {
    if has_view(held) && endpoint.properties().any(|property| RiskyField::of(property).is_some()) {
        let others: Vec<String> = held.iter().filter(|scope| parts(scope).1 != VIEW).cloned().collect();
        return allow(&others, endpoint);
    }
    allow(held, endpoint)
}

/// Fails if only `view` allows the endpoint, and this request is not harmless, or if it names a forbidden hook.
pub fn allow_request(held: &[String], endpoint: &Endpoint, body: &[u8]) -> Result<(), Error> {
    allow_sign_up_hook(held, endpoint, body)?;
    if !has_view(held) || allow(held, endpoint).is_err() || allow_every_request(held, endpoint).is_ok() {
        return Ok(());
    }
    let request = (endpoint.request_to_json)(body)?;
    match endpoint.properties().filter_map(RiskyField::of).find(|field| field.is_used_in(&request)) {
        Some(field) => Err(lacks(&format!("{}:read, which this value of {} needs", endpoint.service, field.path))),
        None => Ok(()),
    }
}

/// Any visitor can make the code of `before_sign_up` run, so only a caller who may run it can name it.
fn allow_sign_up_hook(held: &[String], endpoint: &Endpoint, body: &[u8]) -> Result<(), Error> {
    if !endpoint.has(Property::SignsIn) || !endpoint.has(Property::ChangesDefinitions) {
        return Ok(());
    }
    let request = (endpoint.request_to_json)(body)?;
    let Some(hook) = request["options"]["before_sign_up"].as_str().filter(|hook| !hook.is_empty()) else {
        return Ok(());
    };
    let [(functions, _), _apps] = guest::gateway::SERVICES;
    let (service, name) = hook.split_once('.').unwrap_or((functions, "Call"));
    allow_named(held, service, name, false).map_err(|_| lacks(&format!("{service}:{name}, which before_sign_up needs")))
}

fn has_view(held: &[String]) -> bool {
    held.iter().any(|scope| scope.ends_with(":view"))
}

fn is_allowed_by_others(held: &[String], endpoint: &Endpoint) -> bool {
    let may_write = |other: &&str| {
        let (service, name) = parts(other);
        allow_named(held, service, name, false).is_ok()
    };
    endpoint.properties().any(|property| match property {
        Property::AlsoAllowedWith(others) => others.iter().all(may_write),
        Property::AlsoAllowedBy(wider) => grants(held, endpoint.service, wider),
        _ => false,
    })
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
