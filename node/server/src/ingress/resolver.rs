//! Resolves the service names that involve an installed package, for all listeners and for `commons test`.
//!
//! | name | what it addresses |
//! |---|---|
//! | `NAME` | the endpoints that the installation declares |
//! | `NAME.SERVICE` | a built-in service, with the installation's rows |
//! | `host.SERVICE`, `host.NAME` | the host's service or installation, for an installation's code |
//! | `NAME.host.SERVICE`, `NAME.host.OTHER` | the same, for the workers of `NAME` |
//!
//! These names depend on the account, so they are resolved after authentication. The result is a built-in operation and
//! a [`Route`], which has the rules. A name in the catalogue always means that service, and never gets here.

use super::catalogue::{Catalogue, did_you_mean};
use super::declared::Declared;
use super::{IngressState, Operation, ResolvedEndpoint};
use crate::accounts::installations::{Installed, Route};
use crate::accounts::{Caller, scope};
use sdk::end_user::{CLOSED, EndUser, SIGN_IN_REQUIRED};
use std::sync::Arc;
use wire::error::reasons;
use wire::{Endpoint, Error, installation};

/// A service name that involves an installation, and the name of an endpoint.
#[derive(Clone, Copy)]
pub(crate) struct Address<'a> {
    /// The installation under whose grants a worker calls the host.
    worker_of: Option<&'a str>,
    is_in_host: bool,
    installation: Option<&'a str>,
    /// The built-in service, or `None` for the installation's own endpoints.
    service: Option<&'a str>,
    endpoint: &'a str,
}

/// The rights of the caller for whom an address is resolved.
pub(super) struct Rights<'a> {
    pub route: Route,
    pub scopes: &'a [String],
    pub user: Option<Arc<EndUser>>,
}

impl Catalogue {
    /// Returns `None` unless `name` involves an installation.
    pub(crate) fn address<'a>(&self, name: &'a str, endpoint: &'a str) -> Option<Address<'a>> {
        let is_installation = |name: &str| installation::is_name(name) && !self.has_service(name);
        let of_worker = name.split_once('.').filter(|(own, rest)| rest.starts_with("host.") && is_installation(own));
        let (worker_of, name) = of_worker.map_or((None, name), |(own, rest)| (Some(own), rest));
        let in_host = name.strip_prefix("host.");
        let rest = in_host.unwrap_or(name);
        let (installation, service) = match rest.split_once('.') {
            Some((name, service)) if is_installation(name) => (Some(name), Some(service)),
            None if is_installation(rest) => (Some(rest), None),
            _ => (None, Some(in_host?)),
        };
        Some(Address { worker_of, is_in_host: in_host.is_some(), installation, service, endpoint })
    }

    /// Finds the built-in endpoint that a call addresses, in whichever account.
    #[doc(hidden)]
    pub fn built_in(&self, service: &str, endpoint: &str) -> Option<&Arc<ResolvedEndpoint>> {
        self.find(self.address(service, endpoint).map_or(Some(service), |address| address.service)?, endpoint).ok()
    }

    /// Returns the endpoint that runs a call. Without an account, every endpoint of a package counts as a write.
    #[doc(hidden)]
    pub fn endpoint(&self, service: &str, endpoint: &str) -> Option<Endpoint> {
        match self.address(service, endpoint) {
            Some(Address { service: None, .. }) => Some(super::declared::handler(&Default::default())),
            _ => Some(self.built_in(service, endpoint)?.endpoint.clone()),
        }
    }

    /// Returns whether a call may change data.
    #[doc(hidden)]
    pub fn writes(&self, service: &str, endpoint: &str) -> bool {
        self.endpoint(service, endpoint).is_some_and(|found| !found.reads)
    }
}

impl Address<'_> {
    /// Returns the kind of the endpoint, as far as it is known before authentication.
    pub(crate) fn kind(&self, catalogue: &Catalogue) -> wire::Kind {
        let found = self.service.and_then(|service| catalogue.find(service, self.endpoint).ok());
        found.map_or(wire::Kind::Handler, |found| found.endpoint.kind)
    }

    /// Resolves the address among `known`, which has the installation if it exists, and otherwise those to suggest.
    pub(super) fn resolve(
        &self,
        catalogue: &Catalogue,
        mut rights: Rights<'_>,
        known: &[Arc<Installed>],
    ) -> Result<(Route, Arc<Operation>), Error> {
        if let Some(name) = self.worker_of {
            if rights.user.is_some() {
                return Err(CLOSED.refuse(format!("{name}.host is closed to end users")).at("v1.blocked"));
            }
            scope::need_to_serve(rights.scopes, name)?;
            let found = known.iter().find(|installed| installed.name == name);
            let installed = found.ok_or_else(|| rights.no_such_installation(name, known))?;
            rights.route = rights.route.inside(installed.clone())?.for_worker(rights.scopes)?;
        }
        if self.is_in_host {
            rights.route = rights.route.to_host()?;
        }
        if let Some(name) = self.installation {
            rights.route.may_name(name)?;
            let found = known.iter().find(|installed| self.is_served_by(installed));
            let installed = found.ok_or_else(|| rights.no_such_installation(name, known))?;
            if self.service.is_none() {
                return rights.declared_endpoint(installed, self.endpoint);
            }
            rights.route = rights.route.inside(installed.clone())?;
            if rights.is_worker_of(name) {
                rights.route = rights.route.for_worker(rights.scopes)?;
            }
        }
        let found = catalogue.find(self.service.unwrap_or_default(), self.endpoint)?;
        Ok((rights.route, catalogue.operation(found).clone()))
    }

    /// The owner can also look inside an installation that is removed or not yet complete.
    fn is_served_by(&self, installed: &Installed) -> bool {
        self.installation == Some(installed.name.as_str()) && (installed.is_active || self.service.is_some())
    }
}

impl Rights<'_> {
    /// Returns whether only `NAME:serve` opens the installation's services. The scope `package` allows more.
    fn is_worker_of(&self, name: &str) -> bool {
        self.user.is_none()
            && scope::need(self.scopes, scope::PACKAGE).is_err()
            && scope::need_to_serve(self.scopes, name).is_ok()
    }

    fn declared_endpoint(self, installed: &Arc<Installed>, asked: &str) -> Result<(Route, Arc<Operation>), Error> {
        let Some(name) = installed.interface.endpoints.keys().find(|name| name.eq_ignore_ascii_case(asked)) else {
            let hint = did_you_mean(asked, self.callable(installed));
            let detail = format!("No such API: {} has no endpoint {asked:?}{hint}", installed.name);
            return Err(reasons::NO_SUCH_ENDPOINT.refuse(detail).at("v1"));
        };
        self.may_call(installed, name)?;
        if let Some(user) = &self.user {
            user.check_second_factor()?;
        }
        let declared = Declared { installed: installed.clone(), name: name.clone(), user: self.user };
        Ok((self.route.to_endpoint(installed.clone()), Arc::new(Operation::of_package(declared))))
    }

    fn may_call(&self, installed: &Installed, endpoint: &str) -> Result<(), Error> {
        let (name, declaration) = (&installed.name, &installed.interface.endpoints[endpoint]);
        if self.user.is_some() && !declaration.end_users && !declaration.visitors {
            let detail = format!("{name}.{endpoint} is closed to end users: call it from your server or a function");
            return Err(CLOSED.refuse(detail).at("v1.blocked"));
        }
        self.route.may_call(self.scopes, name, endpoint, declaration.reads)?;
        if self.user.as_ref().is_some_and(|user| !declaration.admits(user)) {
            let detail = "this endpoint needs a user's access token: call user.SignIn first";
            return Err(SIGN_IN_REQUIRED.refuse(detail).at("v1"));
        }
        Ok(())
    }

    /// Returns the endpoints that the caller may call. Errors suggest no others.
    fn callable<'a>(&'a self, installed: &'a Installed) -> impl Iterator<Item = &'a str> {
        let names = installed.interface.endpoints.keys().map(String::as_str);
        names.filter(move |name| self.may_call(installed, name).is_ok())
    }

    fn no_such_installation(&self, name: &str, known: &[Arc<Installed>]) -> Error {
        let visible = || known.iter().filter(|installed| self.callable(installed).next().is_some());
        let hint = match visible().any(|installed| installed.name == name) {
            true => "; it has been removed, or its push has not finished".into(),
            false => did_you_mean(name, visible().filter(|other| other.is_active).map(|other| other.name.as_str())),
        };
        reasons::NO_SUCH_SERVICE.refuse(format!("No such API: there is no service {name:?}{hint}")).at("v1")
    }
}

impl IngressState {
    /// Resolves an address with the node's cache of installations. The call must be made as the returned caller.
    pub(crate) async fn resolve(
        &self,
        caller: &Caller,
        address: Address<'_>,
    ) -> Result<(Caller, Arc<Operation>), Error> {
        let (mut known, serves) = (vec![], |installed: &Installed| address.is_served_by(installed));
        if let Some(name) = address.installation {
            match self.access.installation(caller.host(), name, serves).await? {
                Some(installed) if serves(&installed) => known.push(installed),
                _ => known.extend(self.access.installations(caller.host()).await?.iter().cloned()),
            }
        }
        if let Some(name) = address.worker_of {
            known.extend(self.access.installation(caller.host(), name, |_| true).await?);
        }
        let scopes = caller.scopes();
        let user = caller.is_end_user().then(|| Arc::new(caller.end_user_with_ip()));
        let rights = Rights { route: caller.route().clone(), scopes: &scopes, user };
        let (route, operation) = address.resolve(&self.catalogue, rights, &known).inspect_err(|error| {
            if let (Some(name), None, 401 | 403) = (address.installation, address.service, error.code) {
                self.calls.refused_by_name(caller, name, address.endpoint, error);
            }
        })?;
        let mut caller = caller.clone().with_route(route);
        if operation.declared().is_some() {
            self.access.outlast_access_token(&mut caller).await?;
        }
        Ok((caller, operation))
    }
}
