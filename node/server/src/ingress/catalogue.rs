//! The catalogue: every endpoint that clients can call, indexed by name, with its schemas compiled on first use.

pub use crate::suggest::did_you_mean;

use super::Operation;
use super::recent::RecentReplies;
pub use super::resolved::ResolvedEndpoint;
use actors::lookup::LookupMap;
use sdk::Service;
use sdk::describe::{Described, describe};
use sdk::end_user::UserEntry;
use sdk::records::Inspector;
use sdk::screen::{Screen, Sender};
use sdk::shortcut::Shortcut;
use std::sync::{Arc, OnceLock};
use wire::endpoint::property::Property;
use wire::error::reasons;
use wire::{Endpoint, Error, Format};

/// The endpoints that can be called from outside: those of every service, of `_` and of `account`, except internal ones.
pub struct Catalogue {
    services: LookupMap<&'static str, LookupMap<&'static str, Entry>>,
    /// The endpoints that are open to end users, by service and name.
    user_entries: LookupMap<(&'static str, &'static str), Arc<UserEntry>>,
    /// For each endpoint whose calls may belong in the audit log, the position of its service in `definitions`.
    audited: LookupMap<(&'static str, &'static str), usize>,
    /// The shortcuts, by the service and the name of their handler.
    shortcuts: LookupMap<(&'static str, &'static str), Arc<Shortcut>>,
    /// The endpoints that `_.RestoreStep` may call.
    pub(super) restore_steps: Arc<[Endpoint]>,
    inspectors: Vec<(&'static str, &'static dyn Inspector)>,
    pub(super) recent: Arc<RecentReplies>,
    definitions: Vec<Service>,
    /// The descriptions of the services. They are built on first use, because building them would take a third of a
    /// node's startup time.
    described: OnceLock<Vec<Described>>,
}

/// An endpoint. Its schemas are compiled on first use, because compiling those of all endpoints would take most of a
/// node's startup time.
struct Entry {
    endpoint: Endpoint,
    screen: Option<&'static Screen>,
    compiled: OnceLock<Arc<Operation>>,
}

impl Entry {
    fn operation(&self) -> &Arc<Operation> {
        self.compiled.get_or_init(|| Arc::new(Operation::built_in(self.endpoint.clone())))
    }
}

impl Catalogue {
    /// Indexes the endpoints of `services`, and registers the hints of their errors.
    pub fn new(services: &[Service]) -> Catalogue {
        crate::hint::register(services);
        let mut by_name: LookupMap<_, _> = services
            .iter()
            .map(|service| (service.name(), entries(service.endpoints().cloned(), service.screen())))
            .collect();
        by_name.insert(actors::system::SERVICE, entries(crate::system::endpoints(), None));
        let registry = [crate::accounts::api::endpoints(), service_support_data::store::endpoints()].concat();
        by_name.insert(crate::accounts::SERVICE, entries(registry, None));
        let user_entries = services
            .iter()
            .flat_map(|service| service.endpoints().filter_map(|called| service.user_entry(called.name)))
            .map(|entry| ((entry.public.service, entry.public.name), callable_entry(entry)))
            .collect();
        let mut definitions = services.to_vec();
        definitions.sort_by_key(Service::name);
        let audited = (definitions.iter().enumerate())
            .flat_map(|(at, service)| service.audited_endpoints().map(move |name| ((service.name(), name), at)))
            .collect();
        let shortcuts = (services.iter().flat_map(Service::shortcuts))
            .map(|own| Shortcut { query: crate::accounts::callable(own.query.clone()), ..own.clone() })
            .map(|own| ((own.query.service, own.handler), Arc::new(own)))
            .collect();
        let restore_steps = crate::accounts::restores::steps(services).into();
        Catalogue {
            services: by_name,
            user_entries,
            audited,
            shortcuts,
            restore_steps,
            inspectors: services.iter().filter_map(|service| Some((service.name(), service.inspector()?))).collect(),
            recent: Arc::default(),
            definitions,
            described: OnceLock::new(),
        }
    }

    /// Returns the inspector of a service that stores records.
    pub fn inspector(&self, service: &str) -> Option<&'static dyn Inspector> {
        self.inspectors.iter().find(|(name, _)| name.eq_ignore_ascii_case(service)).map(|(_, inspector)| *inspector)
    }

    /// Returns the collection that a call would destroy, such as a table or a topic, if there is one.
    pub(crate) fn audit_target(&self, endpoint: &Endpoint, body: &[u8]) -> Option<String> {
        self.definitions[*self.audited.get(&(endpoint.service, endpoint.name))?].audit_target(endpoint.name, body)
    }

    /// Returns the screen that must admit a call of this sender, if there is one.
    pub(super) fn screen(&self, endpoint: &Endpoint, sender: &Sender, is_code: bool) -> Option<&'static Screen> {
        if !is_code && sender.release.is_none() && !endpoint.has(Property::ChangesDefinitions) {
            return None;
        }
        self.services.get(endpoint.service)?.get(endpoint.name)?.screen
    }

    pub(super) fn shortcut(&self, endpoint: &Endpoint, active: Format) -> Option<Arc<Shortcut>> {
        self.shortcuts.get(&(endpoint.service, endpoint.name)).filter(|own| active >= own.query.since).cloned()
    }

    /// Returns the entry through which end users can call an endpoint, or `None` if the endpoint is closed to them.
    pub(crate) fn user_entry(&self, endpoint: &Endpoint) -> Option<&Arc<UserEntry>> {
        self.user_entries.get(&(endpoint.service, endpoint.name))
    }

    /// Finds an endpoint by its exact service and endpoint names.
    pub fn exact(&self, service: &str, endpoint: &str) -> Option<&Arc<ResolvedEndpoint>> {
        self.exact_operation(service, endpoint).map(|operation| operation.resolved())
    }

    pub(crate) fn exact_operation(&self, service: &str, endpoint: &str) -> Option<&Arc<Operation>> {
        Some(self.services.get(service)?.get(endpoint)?.operation())
    }

    /// Returns the [`Operation`] of an endpoint that was found in this catalogue.
    pub(crate) fn operation(&self, resolved: &ResolvedEndpoint) -> &Arc<Operation> {
        self.services[resolved.endpoint.service][resolved.endpoint.name].operation()
    }

    /// Finds an endpoint by its exact names or by a common alternative spelling. The error suggests the nearest name.
    pub fn find(&self, service: &str, endpoint: &str) -> Result<&Arc<ResolvedEndpoint>, Error> {
        if let Some(resolved) = self.exact(service, endpoint) {
            return Ok(resolved);
        }
        let Some(endpoints) = self.services.get(service.to_lowercase().as_str()) else {
            actors::unbuilt::check(service).map_err(|error| error.at("v1"))?;
            let hint = did_you_mean(service, sorted_names(&self.services));
            let detail = format!("No such API: there is no service {service:?}{hint}");
            return Err(reasons::NO_SUCH_SERVICE.refuse(detail).at("v1"));
        };
        // The first letter may be lowercase. The rest must match exactly.
        let mut letters = endpoint.chars();
        let capitalized: String = letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect();
        endpoints.get(capitalized.as_str()).map(|entry| entry.operation().resolved()).ok_or_else(|| {
            let hint = did_you_mean(endpoint, sorted_names(endpoints));
            let detail = format!("No such API: {service} has no endpoint {endpoint:?}{hint}");
            reasons::NO_SUCH_ENDPOINT.refuse(detail).at("v1")
        })
    }

    pub(super) fn has_service(&self, name: &str) -> bool {
        self.services.contains_key(name) || self.services.contains_key(name.to_lowercase().as_str())
    }

    /// Returns the names of all services, including the node's built-in ones.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        sorted_names(&self.services)
    }

    /// Returns the services, ordered by name. Prefer it to [`Catalogue::described`] where no schema is needed.
    pub fn definitions(&self) -> &[Service] {
        &self.definitions
    }

    /// Returns the descriptions of the services, ordered by name.
    pub fn described(&self) -> &[Described] {
        self.described.get_or_init(|| describe(&self.definitions))
    }
}

fn sorted_names<'a, T>(map: &LookupMap<&'static str, T>) -> std::vec::IntoIter<&'a str> {
    let mut names: Vec<&'static str> = map.keys().copied().collect();
    names.sort_unstable();
    names.into_iter()
}

fn callable_entry(entry: &UserEntry) -> Arc<UserEntry> {
    let mut entry = entry.clone();
    entry.internal = crate::accounts::callable(entry.internal);
    Arc::new(entry)
}

/// Indexes the public endpoints of one service.
fn entries(
    table: impl IntoIterator<Item = Endpoint>,
    screen: Option<&'static Screen>,
) -> LookupMap<&'static str, Entry> {
    let public = table.into_iter().filter(|endpoint| !endpoint.internal);
    public.map(|endpoint| (endpoint.name, Entry { endpoint, screen, compiled: OnceLock::new() })).collect()
}
