//! Decides which endpoints a call may reach when it comes from an installation or goes to one.

use super::installed::Installed;
use super::requests::{self, DEPLOY_CLASS};
use crate::accounts::api::{FORBIDDEN, SUSPENDED};
use crate::accounts::scope::{self, ANY, OPERATORS, PACKAGE};
use actors::call::Call;
use guest::endpoint::ONLY_READS;
use guest::gateway::{MIGRATION_CHECK, NOT_GRANTED};
use service_package::{Grant, IN_PACKAGES, deploys};
use std::sync::Arc;
use wire::endpoint::property::Property;
use wire::{Endpoint, Error};

/// The only scope of the code behind an endpoint that is declared with `reads`.
const READ_ONLY: &str = "*:read";

/// Whose code makes a call, and whose rows the call reaches. The default is a call that involves no installation.
#[derive(Clone, Default)]
pub struct Route {
    code: Option<Arc<Installed>>,
    target: Target,
}

#[derive(Clone, Default)]
enum Target {
    #[default]
    Host,
    /// An installation's services, for its own code or for a visitor of its links.
    Own(Arc<Installed>),
    /// An installation's services, for its workers. They can do what its code can, and also run its actors.
    Served(Arc<Installed>),
    /// An installation's services, for its owner.
    Inside(Arc<Installed>),
    /// One of the endpoints that an installation declares.
    Endpoint(Arc<Installed>),
}

impl Route {
    /// Returns the route from an installation's code to its own services. Fails if the installation is removed.
    pub fn of_code(installed: Arc<Installed>) -> Result<Route, Error> {
        if installed.is_removed { Err(Route::removed()) } else { Ok(Route::of_finishing_code(installed)) }
    }

    /// Like [`Route::of_code`], for a step that cannot be repeated and may therefore finish after a removal.
    pub(crate) fn of_finishing_code(installed: Arc<Installed>) -> Route {
        Route { code: Some(installed.clone()), target: Target::Own(installed) }
    }

    /// Returns the route from a worker to its installation's services. The worker counts as the installation's code.
    pub(crate) fn of_worker(installed: Arc<Installed>) -> Route {
        Route { code: Some(installed.clone()), target: Target::Served(installed) }
    }

    /// Turns the route for `NAME.SERVICE` into that of a worker, if the scopes include `NAME:serve`.
    pub(crate) fn for_worker(&self, scopes: &[String]) -> Result<Route, Error> {
        let installed = self.opened().ok_or_else(|| blocked("Only an installation has workers"))?;
        scope::need_to_serve(scopes, &installed.name)?;
        if installed.is_removed { Err(Route::removed()) } else { Ok(Route::of_worker(installed.clone())) }
    }

    pub(crate) fn of_visitor(installed: Arc<Installed>) -> Route {
        Route { code: None, target: Target::Own(installed) }
    }

    /// Returns the error for the code of a removed or erased installation. Its reason makes jobs wait.
    pub fn removed() -> Error {
        SUSPENDED.refuse("Request blocked. The package has been removed").at("v1.blocked")
    }

    /// Returns the installation whose code makes the call.
    pub fn code(&self) -> Option<&Arc<Installed>> {
        self.code.as_ref()
    }

    /// Returns the account in which the call runs, unless that is the host.
    pub fn account(&self) -> Option<&Arc<str>> {
        match &self.target {
            Target::Endpoint(installed) if installed.is_project => None,
            _ => self.target().map(|installed| &installed.account),
        }
    }

    /// Returns the installation that the call addresses.
    pub fn target(&self) -> Option<&Arc<Installed>> {
        match &self.target {
            Target::Host => None,
            Target::Own(installed)
            | Target::Served(installed)
            | Target::Inside(installed)
            | Target::Endpoint(installed) => Some(installed),
        }
    }

    /// Returns the installation of a call to `NAME.SERVICE`.
    pub fn opened(&self) -> Option<&Arc<Installed>> {
        if let Target::Inside(installed) = &self.target { Some(installed) } else { None }
    }

    /// Returns the route for a name that starts with `host.`.
    pub fn to_host(&self) -> Result<Route, Error> {
        let code = self.code.clone().ok_or_else(|| blocked("Only the code of a package has a host"))?;
        Ok(Route { code: Some(code), target: Target::Host })
    }

    /// Returns the route for `NAME.SERVICE`.
    pub fn inside(&self, installed: Arc<Installed>) -> Result<Route, Error> {
        match self.code {
            Some(_) => Err(blocked("A package cannot reach the data of an installation by its name")),
            None if installed.is_project => {
                Err(blocked(&format!("{} belongs to a project, and has no services of its own", installed.name)))
            }
            None => Ok(Route { code: None, target: Target::Inside(installed) }),
        }
    }

    /// Returns the route to an installation's endpoint, which [`Route::may_call`] must have allowed.
    pub fn to_endpoint(&self, installed: Arc<Installed>) -> Route {
        Route { code: self.code.clone(), target: Target::Endpoint(installed) }
    }

    /// Fails if the caller may not even learn whether an installation has this name.
    pub fn may_name(&self, name: &str) -> Result<(), Error> {
        let Some(code) = &self.code else { return Ok(()) };
        if self.target().is_some() {
            return Err(not_its_own(name));
        }
        if code.grants.iter().any(|grant| scope::parts(grant).0 == name) {
            return Ok(());
        }
        Err(NOT_GRANTED.refuse(format!("the package {} has no grant for {name}", code.name)).at("v1.blocked"))
    }

    /// Fails unless the caller may call an endpoint of the installation `name`.
    pub fn may_call(&self, scopes: &[String], name: &str, endpoint: &str, reads: bool) -> Result<(), Error> {
        self.may_name(name)?;
        check_only_reads(scopes, name, endpoint, reads)?;
        match &self.code {
            Some(code) => allow_granted(code, scopes, name, endpoint, reads),
            None => scope::allow_named(scopes, name, endpoint, reads),
        }
    }

    /// Fails unless the caller may make a service call this endpoint later. In an installation, an endpoint that only
    /// the host has needs the installation's grant, whoever the caller is.
    pub(crate) fn allow_indirect(&self, scopes: &[String], endpoint: &Endpoint) -> Result<(), Error> {
        match self.target() {
            Some(installed) if !IN_PACKAGES.contains(&endpoint.service) => {
                allow_granted(installed, scopes, endpoint.service, endpoint.name, endpoint.reads)
            }
            _ => self.allow(scopes, endpoint),
        }
    }

    /// Fails unless a caller with these scopes may call a built-in endpoint.
    pub fn allow(&self, scopes: &[String], endpoint: &Endpoint) -> Result<(), Error> {
        let (service, name) = (endpoint.service, endpoint.name);
        check_only_reads(scopes, service, name, endpoint.reads)?;
        match (&self.code, &self.target) {
            (_, Target::Endpoint(_)) if runs_main(endpoint) => Ok(()),
            _ if runs_main(endpoint) => Err(blocked("An installation is called by its name")),
            (None, Target::Host) => scope::allow(scopes, endpoint),
            (Some(code), Target::Host) if is_migration_check(code, scopes, endpoint) => Ok(()),
            (Some(code), Target::Host) if has_wider_grant(code, scopes, endpoint) => Ok(()),
            (Some(code), Target::Host) => allow_granted(code, scopes, service, name, endpoint.reads),
            (None, _) if (service, name) == (OPERATORS, "Outcome") => Ok(()),
            (_, Target::Endpoint(_)) => Err(not_its_own(service)),
            _ if !IN_PACKAGES.contains(&service) => Err(not_its_own(service)),
            (_, Target::Served(_)) if endpoint.has(Property::ForWorkers) || (service, name) == DEPLOY_CLASS => Ok(()),
            (Some(_), _) if deploys(service, name) => Err(blocked("A package cannot deploy or remove code")),
            (Some(_), _) if endpoint.shared => Err(blocked("A package cannot read what all accounts share")),
            (Some(_), _) if !endpoint.reads && scopes == [READ_ONLY] => Err(may_only_read(service, name)),
            (_, Target::Own(_)) => scope::allow(scopes, endpoint),
            (_, Target::Served(_)) => scope::allow(&[ANY.into()], endpoint),
            (_, Target::Inside(installed)) => {
                scope::need(scopes, PACKAGE)?;
                // The turns that workers take are background work too.
                if installed.is_removed && endpoint.has(Property::ForWorkers) && endpoint.has(Property::LongPoll) {
                    Err(Route::removed())
                } else {
                    Ok(())
                }
            }
        }
    }

    /// Fails unless a call that is otherwise allowed may be made as an end user. Rules only narrow what a grant allows,
    /// but the host's other services and its code may do more for a user than for a package.
    pub(crate) fn may_act_for_user(&self, endpoint: &Endpoint) -> Result<(), Error> {
        let with_rules = [Property::HasTables, Property::HasFileRules, Property::HasIndexRules];
        let leaves_package = self.code.is_some() && !matches!(self.target, Target::Own(_));
        if leaves_package && !with_rules.into_iter().any(|property| endpoint.has(property)) {
            return Err(blocked("Through asUser, a package reaches only its host's records, files and search indexes"));
        }
        Ok(())
    }

    /// Makes the checks of scopes that depend on the request, after [`Route::allow`].
    pub fn allow_request(&self, scopes: &[String], call: &Call) -> Result<(), Error> {
        self.allow_reading_write(scopes, call)?;
        match (&self.code, &self.target) {
            (None, Target::Host) | (_, Target::Own(_)) => scope::allow_request(scopes, &call.endpoint, &call.body),
            _ => Ok(()),
        }
    }

    /// Fails if a write can [reveal stored data](Property::NeedsReadWith) to a caller who may not read it.
    fn allow_reading_write(&self, scopes: &[String], call: &Call) -> Result<(), Error> {
        let declared = |property| if let Property::NeedsReadWith(fields) = property { Some(fields) } else { None };
        let Some(fields) = call.endpoint.properties().find_map(declared) else { return Ok(()) };
        let mut read = call.endpoint.clone();
        (read.name, read.reads) = ("Read", true);
        let Err(refusal) = self.allow(scopes, &read) else { return Ok(()) };
        let request = (call.endpoint.request_to_json)(&call.body)?;
        if fields.iter().any(|path| crate::accounts::risk::is_set(&request, path)) { Err(refusal) } else { Ok(()) }
    }

    /// Returns the scopes that a caller who holds `held` has in the account that the call reaches.
    pub fn scopes(&self, held: Vec<String>) -> Vec<String> {
        match (&self.code, &self.target) {
            (Some(code), Target::Host) => code.grants.clone(),
            (_, Target::Inside(_) | Target::Served(_)) => vec![ANY.into()],
            _ => held,
        }
    }

    /// Applies the rules that depend on the request, to a call that [`Route::allow`] has allowed.
    pub fn confine(&self, call: Call) -> Result<Call, Error> {
        match (&self.code, &self.target) {
            (None, Target::Inside(installed)) => {
                requests::check_not_public(&call).and_then(|()| requests::follow_secret(installed, call))
            }
            (None, _) => Ok(call),
            (Some(code), Target::Own(_)) => {
                requests::check_own(&call).and_then(|()| requests::follow_secret(code, call))
            }
            (Some(code), Target::Served(_)) => requests::follow_secret(code, requests::of_worker(call)?),
            (Some(code), _) => requests::for_host(code, requests::kept_for_job(call)),
        }
    }
}

/// Returns whether this is a handler that runs the endpoints of packages.
pub(crate) fn runs_main(endpoint: &Endpoint) -> bool {
    endpoint.has(Property::RunsPackage)
}

/// Returns whether the node itself is asking about a migration, in a service for which the code has some grant.
fn is_migration_check(code: &Installed, scopes: &[String], endpoint: &Endpoint) -> bool {
    endpoint.has(Property::ChecksMigration)
        && scopes.iter().any(|it| it == MIGRATION_CHECK)
        && code.grants.iter().any(|grant| scope::parts(grant).0 == endpoint.service)
}

fn has_wider_grant(code: &Installed, scopes: &[String], endpoint: &Endpoint) -> bool {
    let is_granted = |name: &str| allow_granted(code, scopes, endpoint.service, name, endpoint.reads).is_ok();
    endpoint.properties().any(|property| matches!(property, Property::AlsoAllowedBy(wider) if is_granted(wider)))
}

fn allow_granted(code: &Installed, scopes: &[String], service: &str, name: &str, reads: bool) -> Result<(), Error> {
    let grant = format!("{service}:{name}");
    // Imported rows have not passed the checks of `package.Prepare`.
    if !matches!(Grant::parse(&grant), Ok(Grant::Call { .. })) {
        return Err(blocked(&format!("No package may call {service}.{name} of its host")));
    }
    code.need(&grant).map_err(|error| error.at("v1.blocked"))?;
    if !reads && scopes == [READ_ONLY] {
        return Err(may_only_read(service, name));
    }
    Ok(())
}

/// Refuses a write by the code behind a project's endpoint that is declared with `reads`.
fn check_only_reads(scopes: &[String], service: &str, name: &str, reads: bool) -> Result<(), Error> {
    if !reads && scopes.iter().any(|scope| scope == ONLY_READS) { Err(may_only_read(service, name)) } else { Ok(()) }
}

fn may_only_read(service: &str, name: &str) -> Error {
    blocked(&format!("This code may only read, and {service}.{name} writes"))
}

fn not_its_own(service: &str) -> Error {
    blocked(&format!("A package has no {service} of its own. With a grant, its code can call host.{service}"))
}

fn blocked(why: &str) -> Error {
    FORBIDDEN.refuse(format!("Request blocked. {why}")).at("v1.blocked")
}
