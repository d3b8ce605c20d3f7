//! What a node knows about the installations of one account.

use crate::accounts::ask_as;
use actors::call::Dispatch;
use actors::holds::Hold;
use guest::gateway::NOT_GRANTED;
use sdk::fetch::Host;
use serde_json::Value;
use service_package::{ACTIVE, ERASING, Interface, REMOVED, ReadResponse, Snapshot, SnapshotRequest};
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Instant;
use wire::Error;
use wire::endpoint::property::Property;
use wire::error::reasons::{NO_SUCH_ENDPOINT, NO_SUCH_SERVICE};
use wire::rpc::RequestId;

/// One installation, as it was when it was read.
#[non_exhaustive]
pub struct Installed {
    pub name: String,
    pub id: String,
    /// Whether these are a project's own endpoints, whose code runs in the host's account.
    pub is_project: bool,
    /// The account name of its rows. It is never the host's, so a project's endpoints have no rows under it.
    pub account: Arc<str>,
    pub grants: Vec<String>,
    /// The keys of the host's secrets that it may read.
    pub secrets: Vec<String>,
    /// Whether its endpoints can be called.
    pub is_active: bool,
    pub is_removed: bool,
    pub interface: Interface,
    /// The declaration of each endpoint, in the form in which calls carry it.
    pub declarations: BTreeMap<String, String>,
    /// The outline of each endpoint's request, from its first call on.
    pub(crate) outlines: BTreeMap<String, OnceLock<Value>>,
}

impl Installed {
    fn new(host: &str, ReadResponse { installation, interface, .. }: ReadResponse) -> Installed {
        Installed {
            account: wire::installation::account(host, &installation.id).into(),
            is_project: installation.project,
            is_active: installation.status == ACTIVE,
            is_removed: installation.status == REMOVED,
            name: installation.name,
            id: installation.id,
            grants: installation.grants,
            secrets: installation.secrets,
            declarations: interface.endpoints.iter().map(|(name, it)| (name.clone(), it.to_text())).collect(),
            outlines: interface.endpoints.keys().map(|name| (name.clone(), OnceLock::new())).collect(),
            interface,
        }
    }

    /// Fails with 403 unless the installation has this grant.
    pub fn need(&self, grant: &str) -> Result<(), Error> {
        if self.grants.iter().any(|held| held == grant) {
            return Ok(());
        }
        Err(NOT_GRANTED.refuse(format!("the package {} lacks the grant {grant}", self.name)))
    }

    /// Fails unless the installation may send requests to this host.
    pub fn check_fetch(&self, host: &Host) -> Result<(), Error> {
        self.need(&format!("fetch:{host}"))
    }

    /// Returns whether this endpoint is declared with `reads`. A stream counts too, because a call of it runs nothing.
    pub fn only_reads(&self, endpoint: &str) -> bool {
        self.interface
            .endpoints
            .iter()
            .any(|(name, declared)| (declared.reads || declared.stream) && name.eq_ignore_ascii_case(endpoint))
    }

    /// Returns whether this function may be called at a public URL.
    pub fn is_public(&self, function: &str) -> bool {
        !self.is_removed && self.need(&format!("public:{function}")).is_ok()
    }
}

/// The installations of one account, except those that are being erased.
#[derive(Default)]
pub struct Installations {
    pub(super) revision: String,
    by_name: BTreeMap<String, Arc<Installed>>,
    by_id: BTreeMap<String, Arc<Installed>>,
}

impl Installations {
    /// Reads the current installations of `host`.
    pub async fn read(inside: &dyn Dispatch, host: &str, deadline: Instant) -> Result<Installations, Error> {
        Ok(Installations::default().read_if_changed(inside, host, deadline).await?.unwrap_or_default())
    }

    pub(in crate::accounts) async fn read_if_changed(
        &self,
        inside: &dyn Dispatch,
        host: &str,
        deadline: Instant,
    ) -> Result<Option<Installations>, Error> {
        let request = SnapshotRequest::default().revision(self.revision.clone());
        let snapshot = match ask_as(inside, host.into(), RequestId::None, &request, deadline).await {
            // A binary need not have `package`.
            Err(error) if error.is(&NO_SUCH_SERVICE) || error.is(&NO_SUCH_ENDPOINT) => Snapshot::default(),
            snapshot => snapshot?,
        };
        if snapshot.revision == self.revision {
            return Ok(None);
        }
        let mut all = Installations { revision: snapshot.revision, ..Installations::default() };
        for read in snapshot.installations.into_iter().filter(|read| read.installation.status != ERASING) {
            let installed = Arc::new(Installed::new(host, read));
            all.by_id.insert(installed.id.clone(), installed.clone());
            all.by_name.insert(installed.name.clone(), installed);
        }
        Ok(Some(all))
    }

    pub fn named(&self, name: &str) -> Option<&Arc<Installed>> {
        self.by_name.get(name)
    }

    pub fn with_id(&self, id: &str) -> Option<&Arc<Installed>> {
        self.by_id.get(id)
    }

    /// Returns the installations in the order of their names.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Installed>> {
        self.by_name.values()
    }
}

/// Returns which of an installation's timers wait in a service with these properties, whatever the state of its host.
/// `None` stands for rows that the host does not list, because they are being erased or imported.
pub fn hold(installed: Option<&Installed>, service: &[Property]) -> Hold {
    match installed {
        Some(installed) if !installed.is_removed => Hold::Nothing,
        // The owner can still repair the data, which needs the timers of indexes and deletions.
        Some(_) if !service.contains(&Property::StartsWork) => Hold::RefusedJobs,
        _ => Hold::All,
    }
}
