//! What the simulated node knows about installed packages. A real node has it cached, so reading it takes no time.

use super::executor::lock;
use super::world::World;
use actors::call::{Answer, Call, Dispatch, Pending};
use futures::FutureExt;
use guest::http::{Owned, Resolve};
use node_server::accounts::LOCAL;
use node_server::accounts::installations::{Installations, Installed, Route};
use sdk::Result;
use std::sync::Arc;
use wire::endpoint::{decode, encode};
use wire::error::reasons::NO_SUCH_ENDPOINT;
use wire::rpc::RequestId;

/// The service that stores the installations.
pub const SERVICE: &str = "package";

/// Answers queries without a delay.
struct AtOnce(World);

impl Dispatch for AtOnce {
    fn call(&self, call: Call) -> Pending {
        Box::pin(std::future::ready(self.0.read_at_once(&call).map(|reply| Answer::Reply(reply.into()))))
    }
}

/// Refuses the calls whose effect on timers and rows is not simulated.
pub fn check_simulated(call: &Call) -> Result<()> {
    match (call.endpoint.service, call.endpoint.name) {
        (SERVICE, "Remove" | "Erase") => Err(NO_SUCH_ENDPOINT.refuse("packages cannot be removed or erased in a test")),
        _ => Ok(()),
    }
}

impl World {
    pub fn installations(&self) -> Arc<Installations> {
        let read = || {
            let read = Installations::read(&AtOnce(self.clone()), LOCAL, self.instant()).now_or_never();
            Arc::new(read.expect("the query does not wait").expect("rows in memory can be read"))
        };
        lock(&self.installations).get_or_insert_with(read).clone()
    }

    /// Returns the installation whose rows have this account name, or `None` for the host.
    pub fn installation(&self, account: &str) -> Result<Option<Arc<Installed>>> {
        let find = |(_, id): (&str, &str)| self.installations().with_id(id).cloned().ok_or_else(Route::removed);
        wire::installation::split(account).map(find).transpose()
    }

    /// Returns what precedes the names of services and code in `account`: `NAME.` in an installation, or nothing.
    pub fn prefix(&self, account: &str) -> String {
        self.installation(account).ok().flatten().map(|installed| format!("{}.", installed.name)).unwrap_or_default()
    }

    /// Returns the endpoints with `stream`, such as `desk-api.Ask`.
    pub fn declared_streams(&self) -> Vec<String> {
        let mut names = vec![];
        for installed in self.installations().iter() {
            let streams = installed.interface.endpoints.iter().filter(|(_, declared)| declared.stream);
            names.extend(streams.map(|(name, _)| format!("{}.{name}", installed.name)));
        }
        names
    }

    /// Returns the prefixes of the host and of all installed packages.
    pub fn prefixes(&self) -> Vec<String> {
        let installations = self.installations();
        let packages = installations.iter().filter(|one| !one.is_project);
        [String::new()].into_iter().chain(packages.map(|one| self.prefix(&one.account))).collect()
    }

    /// Returns the function of an installation that is public under this id.
    pub fn public_function(&self, id: &str) -> Option<Owned> {
        let call = Call {
            account: sdk::public::ANYBODY.into(),
            endpoint: self.program.services.get("function")?.run("Resolve")?.0.clone(),
            request_id: RequestId::None,
            deadline: self.instant(),
            trace: Default::default(),
            body: encode(&Resolve::default().id(id.into())).ok()?.into(),
            stale_ok: false,
        };
        let owned: Owned = decode(&self.read_at_once(&call).ok()?).ok()?;
        self.installation(&owned.account).ok()??.is_public(&owned.name).then_some(owned)
    }
}
