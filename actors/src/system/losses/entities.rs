//! Runs one step of a service's [reconciliation](sdk::Service::reconcile) on an account's entities in one group.

use crate::call::Call;
use crate::clock::monotonic_now;
use crate::groups::view::no_leader;
use crate::protocol::AuditStep;
use crate::shard::RunCommand;
use crate::system::walk::walk;
use crate::system::{System, shard_call};
use futures::future::try_join_all;
use sdk::runtime::Rows;
use sdk::runtime::keys::{self, RowKey};
use sdk::runtime::portable::AccountData;
use sdk::{Error, Service, Time};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};
use wire::Bytes;
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::ids::GroupId;

/// How many commands are queued at the same time.
const CONCURRENCY: usize = 64;
/// The wait before a command that found its shard overloaded is tried again.
const OVERLOAD_PAUSE: Duration = Duration::from_millis(100);

/// One step of a service's reconciliation, for one account.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Reconcile {
    pub account: String,
    pub service: String,
    /// The step's position among those of the service.
    pub step: usize,
}

/// Whether the rows of `table` are in shared entities, and name the account that owns them.
pub(super) fn is_shared(service: &Service, table: &str) -> bool {
    AccountData::shared(service).any(|prefix| prefix == RowKey::table("", service.name(), table))
}

impl Reconcile {
    /// Handles the next entities from the key `from` on. The keys of the returned rows are the reported problems.
    pub(super) async fn run(
        &self,
        system: &System,
        group: GroupId,
        call: &Call,
        from: &[u8],
        until: Instant,
    ) -> Result<AuditStep, Error> {
        let service = &**system.services.require(&self.service)?;
        let unknown = || reasons::UPGRADE_PENDING.refuse("this node does not know a step of the reconciliation");
        let (table, command) = *service.definition.reconciliation().get(self.step).ok_or_else(unknown)?;
        let shared = is_shared(&service.definition, table);
        let owner = AccountData::new(service.definition.clone(), &self.account, &system.local.key);
        let prefix = RowKey::table(if shared { "" } else { &self.account }, &self.service, table);
        let find = |rows: &dyn Rows, _: Time| {
            let mut entities = BTreeSet::new();
            let next = walk(rows, vec![prefix.as_bytes().to_vec()], from, &mut |key, value| {
                if !shared || owner.owns(&key, value)? {
                    entities.extend(keys::parse(&key).map(|at| at.entity));
                }
                Ok(0)
            })?;
            Ok((Vec::from_iter(entities), next))
        };
        let ((entities, next), _) = system.local.read(group, call, until, find).await?;

        let mut call = shard_call(call, service.definition.endpoints().next().ok_or_else(no_leader)?, "~Reconcile");
        (call.account, call.endpoint.shared) = (self.account.as_str().into(), shared);
        let run: RunCommand = Arc::new(move |tx, _| encode(&command(tx)?));
        let (call, run) = (&call, &run);
        let reconcile = |entity: String| async move {
            loop {
                match system.local.command(service, group, call.clone(), entity.as_str().into(), run.clone()).await {
                    Ok(reply) => return decode::<Vec<String>>(&reply),
                    Err(error) if error.is(&reasons::OVERLOADED) && monotonic_now() < call.deadline => {}
                    Err(error) if error.code > 500 || error.is(&reasons::OVERLOADED) => return Err(error),
                    // A repetition would fail in the same way, and one entity must not keep the audit from finishing.
                    Err(error) => {
                        return Ok(vec![format!("{} {entity:?} could not be checked: {}", self.service, error.detail)]);
                    }
                }
                // tidy: sleep because there is no notification when a shard has room again
                tokio::time::sleep(OVERLOAD_PAUSE).await;
            }
        };
        let mut rows = vec![];
        for some in entities.chunks(CONCURRENCY) {
            let commands: Vec<_> = some.iter().cloned().map(reconcile).collect();
            let problems = try_join_all(commands).await?.concat();
            rows.extend(problems.into_iter().map(|problem| (Bytes(problem.into_bytes()), Bytes::default())));
        }
        Ok(AuditStep { rows, next })
    }
}
