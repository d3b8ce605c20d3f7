//! The services that this binary contains, each with its supervisor and the mailboxes of its shards.

pub(crate) mod codec;

use crate::actor::mailbox::Mailbox;
use crate::actor::supervisor::SupervisorMessage;
use crate::call::Call;
use crate::lookup::LookupMap;
use ractor::ActorRef;
use sdk::runtime::{Declared, Run};
use sdk::{Endpoint, Error, Key, Service};
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use wire::error::reasons;
use wire::ids::GroupId;

/// The services by name. It does not change after start-up.
pub(crate) struct ServiceRegistry {
    by_name: LookupMap<&'static str, Arc<ServiceEntry>>,
    ordered: Vec<Arc<ServiceEntry>>,
}

/// One service on this node.
pub(crate) struct ServiceEntry {
    pub definition: Arc<Service>,
    pub tables: Arc<[Declared]>,
    pub supervisor: ActorRef<SupervisorMessage>,
    /// One mailbox for each data group.
    pub mailboxes: BTreeMap<GroupId, Arc<Mailbox>>,
    /// The endpoints of `definition` by name. A lookup in `definition` is a linear search, and a service may have a
    /// hundred endpoints.
    endpoints: LookupMap<&'static str, (Endpoint, Run)>,
    /// The schema hash of each endpoint, computed on first use.
    schema_hashes: BTreeMap<&'static str, OnceLock<u64>>,
}

impl ServiceRegistry {
    pub(crate) fn new(services: Vec<ServiceEntry>) -> ServiceRegistry {
        let by_name: LookupMap<_, _> =
            services.into_iter().map(|service| (service.name(), Arc::new(service))).collect();
        let mut ordered: Vec<Arc<ServiceEntry>> = by_name.values().cloned().collect();
        ordered.sort_by_key(|service| service.name());
        ServiceRegistry { by_name, ordered }
    }

    /// All services, ordered by name.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &ServiceEntry> {
        self.ordered.iter().map(|service| &**service)
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Arc<ServiceEntry>> {
        self.by_name.get(name)
    }

    /// The service that a request from another node names. That node may run another release.
    pub(crate) fn require(&self, name: &str) -> Result<&Arc<ServiceEntry>, Error> {
        crate::unbuilt::check(name)?;
        let missing = || reasons::NO_SUCH_SERVICE.refuse(format!("this node's binary has no service {name:?}"));
        self.get(name).ok_or_else(missing)
    }

    /// The services that the `service` field of a system request selects. An empty field selects all.
    pub(crate) fn matching(&self, filter: &str) -> Result<Vec<&ServiceEntry>, Error> {
        match (filter, self.get(filter)) {
            ("", _) => Ok(self.iter().collect()),
            (_, Some(service)) => Ok(vec![service]),
            (_, None) => Err(reasons::NO_SUCH_SERVICE.refuse(format!("service: there is no {filter:?} service"))),
        }
    }

    pub(crate) fn endpoint(&self, service: &str, name: &str) -> Option<&Endpoint> {
        self.get(service)?.find(name).map(|(endpoint, _)| endpoint)
    }

    /// Checks the call's body against the limits of its endpoint. It uses the service's own copy of the endpoint,
    /// because the call's copy lacks the compiled limits. Returns the call's entity key, unless the endpoint is
    /// unknown.
    pub(crate) fn check_limits(&self, call: &Call) -> Result<Option<Key>, Error> {
        let endpoint = self.endpoint(call.endpoint.service, call.endpoint.name);
        endpoint.map(|endpoint| endpoint.checked_key(&call.body)).transpose()
    }

    /// Whether a public route leads to `endpoint`. Ingress may call an internal endpoint only through such a route, and
    /// never by name.
    pub(crate) fn has_public_route(&self, endpoint: &Endpoint) -> bool {
        self.get(endpoint.service)
            .is_some_and(|service| service.definition.routes().iter().any(|route| route.endpoint.name == endpoint.name))
    }
}

impl ServiceEntry {
    pub(crate) fn new(
        definition: Arc<Service>,
        supervisor: ActorRef<SupervisorMessage>,
        mailboxes: BTreeMap<GroupId, Arc<Mailbox>>,
    ) -> ServiceEntry {
        let schema_hashes = definition.endpoints().map(|endpoint| (endpoint.name, OnceLock::new())).collect();
        let entry = |endpoint: &Endpoint| Some((endpoint.name, definition.run(endpoint.name)?.clone()));
        let endpoints = definition.endpoints().filter_map(entry).collect();
        ServiceEntry { tables: definition.tables().into(), definition, supervisor, mailboxes, endpoints, schema_hashes }
    }

    pub(crate) fn name(&self) -> &'static str {
        self.definition.name()
    }

    /// An endpoint and its implementation.
    pub(crate) fn find(&self, name: &str) -> Option<&(Endpoint, Run)> {
        self.endpoints.get(name)
    }

    /// Like [`ServiceEntry::find`], for a name that another node sent.
    pub(crate) fn endpoint(&self, name: &str) -> Result<&(Endpoint, Run), Error> {
        self.find(name).ok_or_else(|| {
            reasons::NO_SUCH_ENDPOINT.refuse(format!("this node's binary has no endpoint {}.{name}", self.name()))
        })
    }

    /// Asks the supervisor to start the actor for `group`. If the supervisor has stopped, everything in `mailbox` is
    /// rejected.
    pub(crate) fn start_actor(&self, group: GroupId, mailbox: &Mailbox) {
        if self.supervisor.cast(SupervisorMessage::Start(group)).is_err() {
            let stopping = reasons::STOPPING.refuse("the node is stopping");
            mailbox.abandon().into_iter().for_each(|command| command.reply.send(Err(stopping.clone())));
        }
    }
}
