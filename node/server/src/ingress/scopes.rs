//! Checks the service and endpoint names in token scopes and quotas against this node's catalogue, to catch typos.

use super::catalogue::{Catalogue, did_you_mean};
use crate::accounts::SERVICE;
use crate::accounts::api::BAD_SCOPE;
use crate::accounts::scope::{
    ADMIN, ANY, METRICS, OPERATORS, PACKAGE, PREVIEW, SERVE, VIEW, allow_every_request, need, parts,
};
use wire::{Endpoint, Error};

/// Rejects scopes and quotas that name a service or endpoint that is not in this node's catalogue.
pub fn check_names(endpoint: &Endpoint, body: &[u8], catalogue: &Catalogue) -> Result<(), Error> {
    if endpoint.service != SERVICE {
        return Ok(());
    }
    let request = (endpoint.request_to_json)(body)?;
    let list = |field: &str| request[field].as_array().into_iter().flatten();
    list("scopes").filter_map(|scope| scope.as_str()).try_for_each(|wanted| check(wanted, catalogue))?;
    let has_package = || list("scopes").filter_map(|scope| scope.as_str()).any(|scope| parts(scope).0 == PACKAGE);
    // Only the catalogue knows whether `package` is the built-in service, or a user's own that had the name first.
    if endpoint.name == "CreatePublishableToken" && has_package() && catalogue.exact(PACKAGE, "Prepare").is_some() {
        return Err(BAD_SCOPE.refuse("scopes: a publishable token cannot have the scope package"));
    }
    let has_serve = || list("scopes").filter_map(|scope| scope.as_str()).any(|scope| parts(scope).1 == SERVE);
    if endpoint.name == "CreatePublishableToken" && has_serve() {
        return Err(BAD_SCOPE.refuse("scopes: a publishable token cannot have the scope NAME:serve"));
    }
    let mut services = list("quotas").filter_map(|quota| quota["service"].as_str()).filter(|name| !name.is_empty());
    services.try_for_each(|service| check_service("quotas", service, catalogue))
}

/// Rejects a scope that would allow nothing, because it must be a typo.
pub fn check(scope: &str, catalogue: &Catalogue) -> Result<(), Error> {
    if scope == PREVIEW {
        return Ok(());
    }
    let (service, verb) = parts(scope);
    if wire::installation::is_name(service) && !catalogue.has_service(service) {
        if let Some((meant, verb @ ("read" | "write"))) = scope.split_once('-')
            && catalogue.has_service(meant)
        {
            let advice = format!("write {meant}:{verb}, or {scope}:* for an installation of this name");
            return Err(BAD_SCOPE.refuse(format!("scopes: there is no service {scope:?}; {advice}")));
        }
        return check_for_installation(service, verb);
    }
    if ![ADMIN, METRICS].contains(&scope) && service != ANY {
        check_service("scopes", service, catalogue)?;
    }
    check_verb(service, verb, catalogue.find(service, verb).is_ok_and(|resolved| resolved.endpoint.name == verb))
}

/// Checks only the syntax, because a token or a function may be created before the package is installed.
fn check_for_installation(name: &str, verb: &str) -> Result<(), Error> {
    let is_endpoint =
        verb.starts_with(|c: char| c.is_ascii_uppercase()) && verb.chars().all(|c| c.is_ascii_alphanumeric());
    if service_package::check_name(name).is_err() {
        let hint = if name.contains('.') { "; the scope package opens the services inside installations" } else { "" };
        return Err(BAD_SCOPE.refuse(format!("scopes: there is no service {name:?}{hint}")));
    }
    if verb == VIEW {
        let advice = format!("use {name}:read, or name its endpoints");
        return Err(BAD_SCOPE.refuse(format!("scopes: view does not cover endpoints that run code; {advice}")));
    }
    check_verb(name, verb, is_endpoint || verb == SERVE)
}

fn check_verb(service: &str, verb: &str, is_endpoint: bool) -> Result<(), Error> {
    match [VIEW, "read", "write", ANY].contains(&verb) || is_endpoint {
        true => Ok(()),
        false => {
            Err(BAD_SCOPE.refuse(format!("scopes: {verb:?} is not view, read, write, * or an endpoint of {service}")))
        }
    }
}

/// Fails unless every scope in `wanted` is permitted for deployed code and is covered by the scopes in `held`.
pub fn check_for_code(held: &[String], wanted: &[String], catalogue: &Catalogue) -> Result<(), Error> {
    wanted.iter().try_for_each(|wanted| {
        if [ADMIN, METRICS, PREVIEW].contains(&wanted.as_str()) {
            return Err(BAD_SCOPE.refuse(format!("scopes: deployed code cannot have the scope {wanted}")));
        }
        // A package's code may list what it calls in its host, but only the installation's grants allow those calls.
        if let Some(in_host) = wanted.strip_prefix("host.") {
            return check(in_host, catalogue);
        }
        check(wanted, catalogue)?;
        // If the scope names an endpoint, check whether `held` allows that endpoint. Comparing strings is not enough,
        // because `secret:read` allows `secret:Get`.
        let (service, verb) = parts(wanted);
        match catalogue.exact(service, verb) {
            Some(resolved) => allow_every_request(held, &resolved.endpoint),
            None => need(held, wanted),
        }
    })
}

/// Fails if `service` is not a known service. `field` is the name of the request field, for the error message.
fn check_service(field: &str, service: &str, catalogue: &Catalogue) -> Result<(), Error> {
    let names = || catalogue.names().filter(|name| *name != OPERATORS);
    if names().any(|name| name == service) {
        return Ok(());
    }
    actors::unbuilt::check(service)?;
    let hint = did_you_mean(service, names());
    Err(BAD_SCOPE.refuse(format!("{field}: there is no service {service:?}{hint}")))
}
