//! `_.Stored`, `_.Erase`, `_.Export` and `_.Import`: measure, delete, export and import all data of an account.
//!
//! They are for operators, because they can name any account. The node that receives the call takes each group through
//! the task in small *steps*, so that other accounts' calls run in between and a new leader continues where the last
//! one stopped.
//!
//! `_.Stored` and `_.Erase` include the account's installations. They find them by their keys, so they miss none whose
//! record is lost. The other endpoints act on exactly the name that they are given, which may be an installation's.

mod api;
pub(super) mod paused;
mod position;
mod read;
pub(super) mod replies;
pub(crate) mod retain;
mod write;

pub use crate::shard::portable::REPLIES;
pub use api::*;
pub use paused::{ImportTimersRequest, ResumeTimersRequest, ResumeTimersResponse};
pub use replies::{ExportRepliesRequest, ExportRepliesResponse, ForgetRepliesRequest};

use super::{NAME, SERVICE, System, checked_request, peer_call, shard_call};
use crate::call::Call;
use crate::call_id::CallId;
use crate::clock::monotonic_now;
use crate::groups::scatter::{GroupFuture, GroupOperation};
use crate::groups::view::no_leader;
use crate::protocol::{AccountStep, GroupResult, GroupsRequest, PeerRequest};
use crate::registry::ServiceEntry;
use futures::{StreamExt, TryStreamExt, stream};
use position::Position;
use rand::Rng;
use sdk::runtime::account_key::AccountKey;
use sdk::runtime::portable::AccountData;
use sdk::{Bytes, Error};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};
use wire::Outcome;
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::ids::GroupId;

/// How many groups work on a task at the same time.
const CONCURRENCY: usize = 4;
/// The budget for the records of visitors' request ids. What exceeds it counts towards the account's quota.
const EXEMPT_BYTES_MAX: u64 = 256 << 20;
/// The wait between two rounds of an erase.
const ERASE_PAUSE: Duration = Duration::from_millis(100);

/// What a group does for the call's account. It is sent between nodes, so the order of the variants must not change.
#[derive(Clone, Serialize, Deserialize)]
enum Task {
    CountRows,
    /// Counts the undelivered messages from or to this service. An empty name means any service.
    CountMessages(String),
    /// Exports the rows of this service, except for those of these tables.
    Export(String, Vec<String>),
    Erase,
    /// Imports rows. The request id makes the import take effect only once, because a timer that is imported twice
    /// would fire twice.
    Import(ImportRequest, String),
    CountIdempotencyRecords,
    /// Like `Import`, but leaves timers paused.
    ImportPaused(ImportRequest, String),
    ResumeTimers,
    /// Exports the idempotency records of this service.
    ExportReplies(String),
    ForgetReplies(ImportRequest),
    /// Like `CountRows`, but includes the account's installations.
    CountAllRows,
    /// Returns the ids of the installations that have rows, as the keys of `counted`.
    ListInstallations,
    /// Like `Erase`, but only for the account's rows in shared entities, such as its public ids.
    EraseShared,
    /// Extends request ids. It returns the prefixes that have records as the keys of `counted`, and further prefixes as
    /// `taken`.
    Retain(sdk::retain::RetainRequest),
    /// Like `Import` or `ImportPaused`, in a cluster that can regroup. A retry may then divide the rows differently, so
    /// the request id is bound to the digest of the whole request, and not to this group's part.
    ImportPart {
        request: ImportRequest,
        id: String,
        is_paused: bool,
        digest: Bytes,
    },
}

pub(super) async fn stored(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    let request: StoredRequest = checked_request(&call)?;
    let account = AccountTasks::new(system, call, &request.account)?;
    let counted = account.run_everywhere(Task::CountAllRows).await?.counted.into_iter();
    let services: Vec<_> = counted.map(|(service, (rows, bytes))| ServiceUsage { service, rows, bytes }).collect();
    let records = account.run_everywhere(Task::CountIdempotencyRecords).await?;
    let kept_bytes = records.counted.values().map(|(_, bytes)| bytes).sum();
    let exempt_bytes = records.counted.get(read::EXEMPT).map_or(0, |(_, bytes)| EXEMPT_BYTES_MAX.min(*bytes));
    encode(&StoredResponse {
        bytes: services.iter().map(|usage| usage.bytes).sum(),
        services,
        kept_bytes,
        exempt_bytes,
    })
}

pub(super) async fn erase(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    let request: EraseRequest = checked_request(&call)?;
    let rows = AccountTasks::new(system, call, &request.account)?.erase_all().await.map_err(partly_done)?;
    encode(&EraseResponse { rows })
}

pub(super) async fn export(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    let request: ExportRequest = checked_request(&call)?;
    encode(&AccountTasks::new(system, call, &request.account)?.export(&request).await?)
}

pub(super) async fn import(system: &System, call: Call) -> Result<Vec<u8>, Error> {
    let request: ImportRequest = checked_request(&call)?;
    super::losses::check_import(system, &call).await?;
    encode(&AccountTasks::new(system, call, &request.account)?.import(request, Task::Import).await?)
}

/// Coordinates the tasks of one call.
struct AccountTasks<'a> {
    system: &'a System,
    /// A copy of the call in which the operator's account is replaced by the target account.
    call: Call,
}

impl<'a> AccountTasks<'a> {
    fn new(system: &'a System, call: Call, account: &str) -> Result<AccountTasks<'a>, Error> {
        if account == SERVICE {
            return Err(reasons::BAD_BODY.refuse("account: this name is reserved for the cluster"));
        }
        Ok(AccountTasks { system, call: Call { account: account.into(), stale_ok: false, ..call } })
    }

    /// Erases the account and its installations, and returns the number of rows. The account comes first, because the
    /// work of an installation stops when its record is gone.
    async fn erase_all(&self) -> Result<u64, Error> {
        let mut rows = self.erase().await?;
        for id in self.run_everywhere(Task::ListInstallations).await?.counted.into_keys() {
            let account = wire::installation::account(&self.call.account, &id);
            rows += AccountTasks::new(self.system, self.call.clone(), &account)?.erase().await?;
        }
        Ok(rows)
    }

    /// Erases the account's rows, and returns their number. Timers and messages may write new rows meanwhile, so the
    /// erase is repeated until a pass begins without undelivered messages and finds no rows.
    async fn erase(&self) -> Result<u64, Error> {
        let mut rows = 0;
        // An installation is found by its own rows, so they must outlast its shared ones if this call is interrupted.
        if wire::installation::split(&self.call.account).is_some() {
            rows += self.run_everywhere(Task::EraseShared).await?.total_rows();
        }
        loop {
            let had_messages = self.has_messages("").await?;
            let erased = self.run_everywhere(Task::Erase).await?.total_rows();
            rows += erased;
            if erased == 0 && !had_messages {
                return Ok(rows);
            }
            if monotonic_now() + 2 * ERASE_PAUSE >= self.call.deadline {
                return Err(ACCOUNT_BUSY.refuse("the account is still active: suspend it, and call again"));
            }
            // tidy: sleep because there is no notification when messages in other groups have been delivered
            tokio::time::sleep(ERASE_PAUSE).await;
        }
    }

    async fn export(&self, request: &ExportRequest) -> Result<ExportResponse, Error> {
        let public = portable_service(self.system, &request.service)?.definition.endpoints().filter(|it| !it.internal);
        let is_pending = public.map(|endpoint| endpoint.since).min() > Some(self.system.cluster.meta().active);
        match self.export_page(request).await {
            // A node of the previous release does not know this service. The export is empty, because the service
            // cannot have rows before the format that introduces it is active.
            Err(error) if is_pending && error.is(&reasons::NO_SUCH_SERVICE) => Ok(ExportResponse::default()),
            page => page,
        }
    }

    async fn export_page(&self, request: &ExportRequest) -> Result<ExportResponse, Error> {
        let under_way = request.cursor.is_empty() && self.has_messages(&request.service).await?;
        let task = Task::Export(request.service.clone(), request.without_tables.clone());
        let (step, cursor) = self.page(task, &request.cursor).await?;
        Ok(ExportResponse { rows: step.rows, cursor, key: step.key, now: step.now, under_way })
    }

    /// Takes the step of `task` at the cursor `after`, skipping empty groups. Returns it with the next cursor.
    async fn page(&self, task: Task, after: &str) -> Result<(AccountStep, String), Error> {
        let groups: Vec<GroupId> = self.system.cluster.data_groups().collect();
        let mut position = Position::of_cursor(after, groups.len())?;
        loop {
            let (nth, from) = position.current();
            let mut step = self.step(groups[nth], &task, &from).await?;
            let was_empty = step.next.is_none() && step.rows.is_empty() && step.counted.is_empty();
            position.advance(step.next.take());
            if !was_empty || position.is_end() {
                return Ok((step, position.cursor()?));
            }
        }
    }

    async fn import(
        &self,
        mut request: ImportRequest,
        task: fn(ImportRequest, String) -> Task,
    ) -> Result<ImportResponse, Error> {
        let cluster = &self.system.cluster;
        let holding = holding(self.system, portable_service(self.system, &request.service)?, &self.call);
        let mut rows_by_group: BTreeMap<GroupId, Vec<Portable>> = BTreeMap::new();
        if !request.key.0.is_empty() {
            self.check_key(&request).await?;
            rows_by_group.extend(cluster.data_groups().map(|group| (group, vec![])));
        }
        for row in std::mem::take(&mut request.rows) {
            if replies::is_of_shard(&row) {
                for group in replies::groups_of(self.system, &request, &row)? {
                    rows_by_group.entry(group).or_default().push(row.clone());
                }
                continue;
            }
            holding.prepare(&row)?;
            if row.shared || !request.dry_run {
                let space = if row.shared { "" } else { &request.account };
                rows_by_group.entry(cluster.group_of(space, &request.service, &row.entity)).or_default().push(row);
            }
        }
        // The request id is derived in the same way as the id of a handler's first call.
        let id = CallId::inner(&self.call.request_id, 0);
        let id = id.unwrap_or_else(|| CallId::generated(cluster.env.random().random())).key().to_string();
        let digest = cluster.can_regroup().then(|| Bytes(Sha256::digest(&self.call.body).to_vec()));
        let task = |rows| match (task(ImportRequest { rows, ..request.clone() }, id.clone()), digest.clone()) {
            (Task::Import(request, id), Some(digest)) => Task::ImportPart { request, id, is_paused: false, digest },
            (Task::ImportPaused(request, id), Some(digest)) => {
                Task::ImportPart { request, id, is_paused: true, digest }
            }
            (task, _) => task,
        };
        let tasks = rows_by_group.into_iter().map(|(group, rows)| (group, task(rows))).collect();
        // After a regrouping, all successors of a group repeat its reply.
        let taken = BTreeSet::from_iter(self.run(tasks).await.map_err(partly_done)?.taken);
        Ok(ImportResponse { taken: taken.into_iter().collect() })
    }

    /// An encryption key may be imported only if the account has no rows in the service, because the new key could not
    /// decrypt existing rows.
    async fn check_key(&self, request: &ImportRequest) -> Result<(), Error> {
        let ImportRequest { account, service, key, rows, dry_run } = request;
        if decode::<AccountKey>(&key.0).is_err() || !rows.is_empty() {
            return Err(reasons::BAD_BODY.refuse("key: must be an export's key, sent in a call without rows"));
        }
        if !dry_run && self.run_everywhere(Task::CountRows).await?.counted.contains_key(service) {
            return Err(NOT_EMPTY.refuse(format!("account {account:?} has rows in {service} already")));
        }
        Ok(())
    }

    /// Whether the account has undelivered messages. It counts twice, because one count can miss a message that is
    /// rejected meanwhile: that changes no row, and its undo may be sent from a group that was already counted.
    async fn has_messages(&self, service: &str) -> Result<bool, Error> {
        let count = || self.run_everywhere(Task::CountMessages(service.into()));
        Ok(count().await?.total_rows() > 0 || count().await?.total_rows() > 0)
    }

    async fn run_everywhere(&self, task: Task) -> Result<AccountStep, Error> {
        self.run(self.system.cluster.data_groups().map(|group| (group, task.clone())).collect()).await
    }

    /// Runs each task to its end, and returns the sum of all steps.
    async fn run(&self, tasks: Vec<(GroupId, Task)>) -> Result<AccountStep, Error> {
        let run_to_end = |(group, task): (GroupId, Task)| async move {
            let (mut sum, mut from) = (AccountStep::default(), Some(Bytes::default()));
            while let Some(at) = from {
                let mut step = self.step(group, &task, &at).await?;
                from = step.next.take();
                sum.add(step);
            }
            Ok::<_, Error>(sum)
        };
        let (mut total, mut sums) = (AccountStep::default(), stream::iter(tasks).map(run_to_end).buffered(CONCURRENCY));
        while let Some(sum) = sums.try_next().await? {
            total.add(sum);
        }
        Ok(total)
    }

    async fn step(&self, group: GroupId, task: &Task, from: &Bytes) -> Result<AccountStep, Error> {
        // On a single node a read never awaits anything, so yield to other tasks and check the deadline here.
        tokio::task::yield_now().await;
        if monotonic_now() >= self.call.deadline {
            return Err(reasons::DEADLINE.refuse("the call's deadline passed before all rows were processed"));
        }
        let writes = matches!(
            task,
            Task::Erase
                | Task::EraseShared
                | Task::Import(..)
                | Task::ImportPaused(..)
                | Task::ImportPart { .. }
                | Task::ResumeTimers
                | Task::ForgetReplies(_)
                | Task::Retain(_)
        );
        let operation = RunStep { system: self.system, writes };
        let call = Call { body: encode(&(task, from))?.into(), ..self.call.clone() };
        match self.system.scatter.run_on(&operation, &call, vec![group]).await?.results.pop() {
            Some(GroupResult::AccountData(step)) => Ok(step),
            _ => Err(reasons::PANICKED.refuse(format!("group {group} sent a reply of the wrong kind"))),
        }
    }
}

/// Handles [`PeerRequest::AccountData`].
pub(crate) async fn serve(
    system: &System,
    writes: bool,
    GroupsRequest { header, groups }: GroupsRequest,
    deadline: Instant,
) -> Result<bytes::Bytes, Error> {
    let call = peer_call::<ExportRequest>(header, deadline)?;
    system.scatter.respond(system.scatter.serve(&RunStep { system, writes }, &call, groups).await, false)
}

/// Takes one step in one group. The call's body holds the task and the key to start at.
struct RunStep<'a> {
    system: &'a System,
    writes: bool,
}

impl GroupOperation for RunStep<'_> {
    fn writes(&self) -> bool {
        self.writes
    }

    fn run<'a>(&'a self, group: GroupId, call: &'a Call, until: Instant) -> GroupFuture<'a> {
        Box::pin(async move {
            let (system, local, account) = (self.system, &self.system.local, &call.account);
            system.cluster.check_clock()?;
            let (task, Bytes(from)) = decode(&call.body)?;
            let step = match &task {
                Task::CountRows | Task::CountAllRows => {
                    let is_all = matches!(task, Task::CountAllRows);
                    local
                        .read(group, call, until, |rows, _| read::count_rows(system, rows, account, is_all, &from))
                        .await?
                        .0
                }
                Task::ListInstallations => {
                    local.read(group, call, until, |rows, _| read::list_installations(system, rows, account)).await?.0
                }
                Task::CountIdempotencyRecords => {
                    local.read(group, call, until, |rows, _| read::count_records(rows, account, &from)).await?.0
                }
                Task::CountMessages(service) => {
                    local
                        .read(group, call, until, |rows, _| read::count_messages(rows, account, service, &from))
                        .await?
                        .0
                }
                Task::Export(service, without) => {
                    read::export(system, group, call, service, without, &from, until).await?
                }
                Task::ExportReplies(service) => replies::export(system, group, call, service, &from, until).await?,
                Task::ForgetReplies(request) => replies::forget(system, group, call, request).await?,
                Task::Erase => {
                    write::erase(system, group, call, &read::prefixes(system, account), &from, until).await?
                }
                Task::EraseShared => write::erase(system, group, call, &[], &from, until).await?,
                Task::Import(request, id) => write::import(system, group, call, request, id, false).await?,
                Task::ImportPaused(request, id) => write::import(system, group, call, request, id, true).await?,
                Task::ImportPart { request, id, is_paused, digest } => {
                    let call = Call { body: digest.0.clone().into(), ..call.clone() };
                    write::import(system, group, &call, request, id, *is_paused).await?
                }
                Task::Retain(request) => retain::step(system, group, call, request, &from, until).await?,
                Task::ResumeTimers => paused::resume(system, group, call, &from, until).await?,
            };
            Ok((GroupResult::AccountData(step), false))
        })
    }

    fn peer_request(&self, request: GroupsRequest) -> PeerRequest {
        PeerRequest::AccountData(self.writes, request)
    }
}

/// The service with this name, if its rows may be exported and imported.
fn portable_service<'a>(system: &'a System, name: &str) -> Result<&'a ServiceEntry, Error> {
    if name == ACCOUNT_SERVICE {
        return Err(reasons::BAD_BODY.refuse(format!("service: {ACCOUNT_SERVICE} cannot be exported or imported")));
    }
    system.services.matching(name)?.pop().ok_or_else(no_leader)
}

fn holding(system: &System, service: &ServiceEntry, call: &Call) -> AccountData {
    AccountData::new(service.definition.clone(), &call.account, &system.local.key)
}

/// Like [`shard_call`], for the account's own rows in `service`.
fn account_call(service: &ServiceEntry, call: &Call, name: &'static str) -> Result<Call, Error> {
    let mut call = shard_call(call, service.definition.endpoints().next().ok_or_else(no_leader)?, name);
    call.endpoint.shared = false;
    Ok(call)
}

/// Marks the outcome as unknown, because other groups may have done their part.
fn partly_done(error: Error) -> Error {
    error.with_outcome(Outcome::Unknown)
}
