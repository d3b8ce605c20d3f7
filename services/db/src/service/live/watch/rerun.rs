//! The watches that depend on related records or the time, about which the change log says nothing. Such a watcher
//! remembers what its client [holds](Held), runs the query again after each change that concerns it, and sends the
//! difference.

use super::{PAGE_ROWS, Stop, Watcher, is_replaced};
use crate::api::{inner::*, *};
use crate::service::live::held::{self, Held};
use crate::service::live::subscription::{Subscription, WAIT};
use crate::service::query::merge;
use crate::service::record::stored;
use sdk::prelude::*;
use service_support_common::inner::call;
use std::collections::BTreeSet;
use std::time::Duration;

/// A query that runs again first pauses this long for each row that it examined, but no longer than [`WAIT`].
const PAUSE_PER_ROW: Duration = Duration::from_micros(100);

/// What a run of the query sends.
#[derive(Clone, Copy, PartialEq)]
enum Sends {
    Nothing,
    Existing,
    /// The differences, as changes with this version.
    Changes(i64),
}

impl Watcher {
    /// Runs the query after each change of what it depends on, for as long as the caller's access stays the same.
    pub(super) async fn rerun(&mut self, mut access: Access) -> Result<(), Stop> {
        let earlier = self.rerun_under.replace(access.digest.clone());
        if self.user.is_none() && earlier.is_some_and(|earlier| is_replaced(&earlier, &access.digest)) {
            return Err(NO_TABLE.because("the table was dropped").into());
        }
        let request = self.access_request();
        let bindings = Bindings::default().params(request.params.clone()).reader(request.reader.clone());
        let filter = Filter::default().query(request.query.clone()).bindings(bindings.clone());
        let queries = [InterestsRequest::default().table(self.table.clone()).filter(filter)];
        let mut subscription = Subscription::new(&self.cx, &self.table);
        subscription.cover(&queries).await?;
        let bindings = bindings.access(access.digest.clone());
        let mut held = self.first_result(&access, &bindings).await?;
        self.out.live();
        loop {
            self.out.unless_closed(subscription.changed()).await??;
            subscription.cover(&queries).await?;
            access = call(&self.cx, request.clone()).await?;
            let examined = self.run_query(&mut held, &bindings, Sends::Changes(access.version)).await?;
            // tidy: sleep because a large query on a busy table would otherwise run without a break
            self.out.unless_closed(self.cx.sleep((PAUSE_PER_ROW * examined).min(WAIT))).await?;
        }
    }

    /// Returns the query's result, and sends it unless the client holds it or does not want it.
    async fn first_result(&mut self, access: &Access, bindings: &Bindings) -> Result<Held, Stop> {
        let is_opening = std::mem::replace(&mut self.table_id, access.digest.clone()).is_empty();
        let (mut held, resumes) = (Held::new(&access.digest), is_opening && self.req.after > 0);
        if resumes {
            self.run_query(&mut held, bindings, Sends::Nothing).await?;
            if self.resumes_from(&held.table_id()) {
                return Ok(held);
            }
            if !self.req.existing {
                return Err(CHANGES_GONE.because("after: the result has changed since this version").into());
            }
            held = Held::new(&access.digest);
        }
        let sends = if is_opening && !self.req.existing { Sends::Nothing } else { Sends::Existing };
        self.run_query(&mut held, bindings, sends).await?;
        self.table_id = held.table_id();
        self.mark(access.version, "sync").await.map(|()| held)
    }

    /// Brings `held` up to date, and returns the number of rows that it examined.
    async fn run_query(&mut self, held: &mut Held, bindings: &Bindings, sends: Sends) -> Result<u32, Stop> {
        let (position, keys_only) = match sends {
            Sends::Changes(version) => (version, !self.req.records && !self.req.existing),
            _ => (0, sends == Sends::Nothing),
        };
        let (part, query) = (self.table.clone(), self.req.query.clone());
        let mut step = StepRequest { part, query, keys_only, ..Default::default() };
        let (mut found, mut examined) = (BTreeSet::new(), 0_u32);
        loop {
            let page = merge::run(&self.cx, step.clone(), bindings, PAGE_ROWS.get()).await?;
            examined = examined.saturating_add(page.plan.examined as u32);
            held::check_size(found.len() + page.hits.len())?;
            if sends == Sends::Existing && found.is_empty() {
                self.mark(0, "truncate").await?;
            }
            for (key, Hit { id, version, json, .. }) in page.hits {
                if let Some(op) = held.put(&id, version).filter(|_| sends != Sends::Nothing) {
                    let mut item = Change::default().version(position).op(op.into()).id(id.clone());
                    if !keys_only {
                        item = item.record(JsonObject(stored::object(&json)?)).record_version(version);
                    }
                    self.table_id = held.table_id();
                    self.send(item).await?;
                }
                found.insert(id);
                step.after = key;
            }
            if page.beyond.is_none() {
                break;
            }
        }
        for id in held.others(&found) {
            held.remove(&id);
            self.table_id = held.table_id();
            self.send(Change::default().version(position).op("delete".into()).id(id)).await?;
        }
        Ok(examined)
    }
}
