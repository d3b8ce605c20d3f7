//! Answering [`crate::system::account_data`]. The node that took the call leads each group through it in small steps, so other accounts' calls
//! come in between, and a new leader goes on where the last one stopped.

mod read;
mod walk;
mod write;

use super::groups::Question;
use super::message::Part;
use super::{Router, ServiceEntry};
use crate::call::Call;
use crate::clock::monotonic_now;
use crate::system::account_data::*;
use futures::{StreamExt, TryStreamExt, stream};
use rand::Rng;
use sdk::runtime::account_key::AccountKey;
use sdk::runtime::cursor;
use sdk::runtime::portable::Holding;
use sdk::{Bytes, Error, Time};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use wire::endpoint::{decode, encode};
use wire::error::reasons;
use wire::ids::GroupId;
use wire::rpc::RequestId;
use wire::{Outcome, Request};

/// Groups that work on it at the same time.
const AT_ONCE: usize = 4;
const LOOK_AGAIN: Duration = Duration::from_millis(100);

/// What a group is asked to do for the call's account.
#[derive(Clone, Serialize, Deserialize)]
enum Task {
    Count,
    /// Count its messages from or to this service; empty: any.
    Messages(String),
    Export(String),
    Erase,
    /// Once under this request id: a timer that is written again would fire again.
    Import(ImportRequest, String),
    /// Count what is kept under its request ids.
    Kept,
}

/// What a group says after a step; each task fills in its own.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Step {
    /// The key at which the next one begins.
    next: Option<Bytes>,
    /// Rows and bytes by service.
    counted: BTreeMap<String, (u64, u64)>,
    rows: Vec<Portable>,
    key: Bytes,
    now: Time,
    taken: Vec<String>,
}

impl Step {
    fn count(&mut self, service: String, rows: u64, bytes: u64) {
        let sum = self.counted.entry(service).or_default();
        *sum = (sum.0 + rows, sum.1 + bytes);
    }

    fn add(&mut self, other: Step) {
        other.counted.into_iter().for_each(|(service, (rows, bytes))| self.count(service, rows, bytes));
        self.taken.extend(other.taken);
    }

    fn total(&self) -> u64 {
        self.counted.values().map(|(rows, _)| rows).sum()
    }
}

impl Router {
    pub(super) async fn leaving(&self, call: Call) -> Result<bytes::Bytes, Error> {
        // Also for who calls past the doors: the empty name is that of all shared entities.
        call.endpoint.check(&call.body)?;
        let of = |account: &str| match account {
            crate::system::SERVICE => Err(reasons::BAD_BODY.refuse("account: this name is the cluster's own")),
            _ => Ok(Call { account: account.into(), stale_ok: false, ..call.clone() }),
        };
        let reply = match call.endpoint.name {
            StoredRequest::ENDPOINT => encode(&self.stored(&of(&decode::<StoredRequest>(&call.body)?.account)?).await?),
            EraseRequest::ENDPOINT => {
                let erased = self.erase(&of(&decode::<EraseRequest>(&call.body)?.account)?).await;
                encode(&erased.map_err(partly)?)
            }
            ExportRequest::ENDPOINT => {
                let asked: ExportRequest = decode(&call.body)?;
                encode(&self.export(&of(&asked.account)?, &asked).await?)
            }
            _ => {
                let asked: ImportRequest = decode(&call.body)?;
                encode(&self.import(&of(&asked.account)?, asked).await?)
            }
        };
        reply.map(Into::into)
    }

    async fn stored(&self, call: &Call) -> Result<StoredResponse, Error> {
        let counted = self.in_all_groups(call, Task::Count).await?.counted.into_iter();
        let services: Vec<_> = counted.map(|(service, (rows, bytes))| ServiceUsage { service, rows, bytes }).collect();
        let kept_bytes = self.in_all_groups(call, Task::Kept).await?.counted.values().map(|(_, bytes)| bytes).sum();
        Ok(StoredResponse { bytes: services.iter().map(|by| by.bytes).sum(), services, kept_bytes })
    }

    /// Timers and messages write rows behind a round, so it ends with one that began without messages and found nothing.
    async fn erase(&self, call: &Call) -> Result<EraseResponse, Error> {
        let mut rows = 0;
        loop {
            let under_way = self.has_messages(call, "").await?;
            let erased = self.in_all_groups(call, Task::Erase).await?.total();
            rows += erased;
            if erased == 0 && !under_way {
                return Ok(EraseResponse { rows });
            }
            if monotonic_now() + 2 * LOOK_AGAIN >= call.deadline {
                return Err(ACCOUNT_BUSY.refuse("the account has not come to rest: suspend it, and call again"));
            }
            // tidy: sleep because nobody tells when messages in other groups have arrived
            tokio::time::sleep(LOOK_AGAIN).await;
        }
    }

    async fn export(&self, call: &Call, asked: &ExportRequest) -> Result<ExportResponse, Error> {
        self.travelling(&asked.service)?;
        let groups: Vec<GroupId> = self.inner.founded.topology.owners().collect();
        let (mut nth, mut from): (usize, Bytes) = match asked.cursor.as_str() {
            "" => Default::default(),
            given => decode(&cursor::read(given)?).map_err(|_| cursor::foreign())?,
        };
        let under_way = asked.cursor.is_empty() && self.has_messages(call, &asked.service).await?;
        let task = Task::Export(asked.service.clone());
        loop {
            let group = *groups.get(nth).ok_or_else(cursor::foreign)?;
            let Step { next, rows, key, now, .. } = self.step(call, group, &task, &from).await?;
            let was_empty = next.is_none() && rows.is_empty();
            (nth, from) = next.map_or((nth + 1, Bytes::default()), |next| (nth, next));
            if !was_empty || nth == groups.len() {
                let cursor = if nth == groups.len() { String::new() } else { cursor::write(&encode(&(nth, from))?) };
                return Ok(ExportResponse { rows, cursor, key, now, under_way });
            }
        }
    }

    async fn import(&self, call: &Call, mut asked: ImportRequest) -> Result<ImportResponse, Error> {
        let holding = self.holding(self.travelling(&asked.service)?, call);
        let mut shares: BTreeMap<GroupId, Vec<Portable>> = BTreeMap::new();
        if !asked.key.0.is_empty() {
            self.check_key(call, &asked).await?;
            shares.extend(self.inner.founded.topology.owners().map(|group| (group, vec![])));
        }
        for row in std::mem::take(&mut asked.rows) {
            holding.place(&row)?;
            if row.shared || !asked.dry_run {
                let space = if row.shared { "" } else { &asked.account };
                shares.entry(self.inner.group_of(space, &asked.service, &row.entity)).or_default().push(row);
            }
        }
        // Named as a handler's calls are.
        let id = match &call.request_id {
            RequestId::Caller(id) => format!("{id} 0"),
            RequestId::Session { client, n, .. } => format!(" {client:032x} {n} 0"),
            RequestId::None => format!(" {:032x}", self.inner.env.random().random::<u128>()),
        };
        let task = |(group, rows)| (group, Task::Import(ImportRequest { rows, ..asked.clone() }, id.clone()));
        let tasks = shares.into_iter().map(task).collect();
        Ok(ImportResponse { taken: self.in_groups(call, tasks).await.map_err(partly)?.taken })
    }

    /// Under another key nothing would open that the account has sealed so far.
    async fn check_key(&self, call: &Call, asked: &ImportRequest) -> Result<(), Error> {
        if decode::<AccountKey>(&asked.key.0).is_err() || !asked.rows.is_empty() {
            return Err(reasons::BAD_BODY.refuse("key: must be that of an export, in a call without rows"));
        }
        if !asked.dry_run && self.in_all_groups(call, Task::Count).await?.counted.contains_key(&asked.service) {
            return Err(NOT_EMPTY.refuse(format!("account {:?} has rows in {} already", asked.account, asked.service)));
        }
        Ok(())
    }

    /// Looks twice: a refused message changes no row, and its undo may begin in a group that was looked at already.
    async fn has_messages(&self, call: &Call, service: &str) -> Result<bool, Error> {
        let look = || self.in_all_groups(call, Task::Messages(service.into()));
        Ok(look().await?.total() > 0 || look().await?.total() > 0)
    }

    async fn in_all_groups(&self, call: &Call, task: Task) -> Result<Step, Error> {
        let tasks = self.inner.founded.topology.owners().map(|group| (group, task.clone())).collect();
        self.in_groups(call, tasks).await
    }

    /// Each task to its end; the sum of all steps.
    async fn in_groups(&self, call: &Call, tasks: Vec<(GroupId, Task)>) -> Result<Step, Error> {
        let whole = |(group, task): (GroupId, Task)| async move {
            let (mut sum, mut from) = (Step::default(), Some(Bytes::default()));
            while let Some(at) = from {
                let mut step = self.step(call, group, &task, &at).await?;
                from = step.next.take();
                sum.add(step);
            }
            Ok::<_, Error>(sum)
        };
        let (mut sum, mut sums) = (Step::default(), stream::iter(tasks).map(whole).buffered(AT_ONCE));
        while let Some(of_group) = sums.try_next().await? {
            sum.add(of_group);
        }
        Ok(sum)
    }

    async fn step(&self, call: &Call, group: GroupId, task: &Task, from: &Bytes) -> Result<Step, Error> {
        // A lone node reads on the spot: nothing else would give way to others, or look at the time.
        tokio::task::yield_now().await;
        if monotonic_now() >= call.deadline {
            return Err(reasons::DEADLINE.refuse("the call's time was over before all rows were gone through"));
        }
        let writes = matches!(task, Task::Erase | Task::Import(..));
        let call = Call { body: encode(&(task, from))?.into(), ..call.clone() };
        match self.ask_some(Question::Leaving { writes }, &call, [group].into_iter()).await?.parts.pop() {
            Some(Part::Leaving(step)) => Ok(step),
            _ => Err(reasons::PANICKED.refuse(format!("group {group} answered another question"))),
        }
    }

    /// One step in a group of this node.
    pub(super) async fn leaving_in(&self, group: GroupId, call: &Call, until: Instant) -> Result<Part, Error> {
        if let Some(off) = self.inner.peers.clock_off() {
            return Err(off);
        }
        let (task, Bytes(from)) = decode(&call.body)?;
        let step = match &task {
            Task::Kept => self.read(group, call, until, |rows, _| read::kept(rows, &call.account, &from)).await?.0,
            Task::Count => self.read(group, call, until, |rows, _| read::count(rows, &call.account, &from)).await?.0,
            Task::Messages(of) => {
                self.read(group, call, until, |rows, _| read::messages(rows, &call.account, of, &from)).await?.0
            }
            Task::Export(service) => self.export_in(group, call, service, &from, until).await?,
            Task::Erase => self.erase_in(group, call, &from, until).await?,
            Task::Import(asked, id) => self.import_in(group, call, asked, id).await?,
        };
        Ok(Part::Leaving(step))
    }

    /// The service of this name, if its rows may be exported and imported.
    fn travelling(&self, service: &str) -> Result<&ServiceEntry, Error> {
        match service {
            ACCOUNT_SERVICE => {
                Err(reasons::BAD_BODY.refuse(format!("service: the rows of {ACCOUNT_SERVICE} stay in their cluster")))
            }
            _ => self.seats_of(service)?.pop().ok_or_else(super::no_leader),
        }
    }

    fn holding(&self, seat: &ServiceEntry, call: &Call) -> Holding {
        Holding::new(seat.service.clone(), &call.account, &self.inner.key)
    }
}

/// Other groups may have done their part.
fn partly(error: Error) -> Error {
    error.with_outcome(Outcome::Unknown)
}
