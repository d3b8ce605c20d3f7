//! The watches that depend on related records or the time, about which the change log says nothing. Such a watcher
//! remembers what its client [holds](Held), runs the query again after each change that concerns it, and sends the
//! difference. If only records of its own table have changed, and no others depend on them, it tests just those.

use super::{PAGE_ROWS, Stop, Watcher, is_replaced};
use crate::api::{inner::*, *};
use crate::service::live::held::{self, Held};
use crate::service::live::index::Affected;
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

impl Sends {
    /// Returns the version of the items.
    fn version(self) -> i64 {
        if let Sends::Changes(version) = self { version } else { 0 }
    }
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
            let affected = self.out.unless_closed(subscription.changed()).await??;
            let is_renewed = subscription.cover(&queries).await?;
            access = call(&self.cx, request.clone()).await?;
            let sends = Sends::Changes(access.version);
            let examined = match affected {
                Affected::Records(ids) if !is_renewed => self.test_records(&mut held, &bindings, ids, sends).await?,
                _ => self.run_query(&mut held, &bindings, sends).await?,
            };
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
        let mut step = self.step(sends);
        let (mut found, mut examined) = (BTreeSet::new(), 0_u32);
        loop {
            let page = merge::run(&self.cx, step.clone(), bindings, PAGE_ROWS.get()).await?;
            examined = examined.saturating_add(page.plan.examined as u32);
            held::check_size(found.len() + page.hits.len())?;
            if sends == Sends::Existing && found.is_empty() {
                self.mark(0, "truncate").await?;
            }
            for (key, hit) in page.hits {
                self.put(held, &hit, sends).await?;
                found.insert(hit.id);
                step.after = key;
            }
            if page.beyond.is_none() {
                break;
            }
        }
        for id in held.others(&found) {
            self.remove(held, id, sends).await?;
        }
        Ok(examined)
    }

    /// Works like [`Watcher::run_query`] for the records with these ids.
    async fn test_records(
        &mut self,
        held: &mut Held,
        bindings: &Bindings,
        ids: BTreeSet<String>,
        sends: Sends,
    ) -> Result<u32, Stop> {
        let (mut hits, mut gone, mut examined) = (vec![], vec![], 0_u32);
        for id in ids {
            let step = StepRequest { id: id.clone(), ..self.step(sends) };
            let page = match merge::run(&self.cx, step, bindings, 1).await {
                // A query cannot name an id that does not have its declared type.
                Err(error) if error.is(&BAD_QUERY) => return self.run_query(held, bindings, sends).await,
                page => page?,
            };
            examined = examined.saturating_add(page.plan.examined as u32);
            match page.hits.into_iter().next() {
                Some(hit) => hits.push(hit),
                None => gone.push(id),
            }
        }
        for id in gone {
            self.remove(held, id, sends).await?;
        }
        hits.sort_by(|(one, _), (other, _)| one.0.cmp(&other.0));
        for (_, hit) in hits {
            held.check_room(&hit.id)?;
            self.put(held, &hit, sends).await?;
        }
        Ok(examined)
    }

    fn step(&self, sends: Sends) -> StepRequest {
        let (part, query) = (self.table.clone(), self.req.query.clone());
        StepRequest { part, query, keys_only: !self.shows_records(sends), ..Default::default() }
    }

    fn shows_records(&self, sends: Sends) -> bool {
        match sends {
            Sends::Nothing => false,
            Sends::Existing => true,
            Sends::Changes(_) => self.req.records || self.req.existing,
        }
    }

    /// Notes a record of the result, and sends it unless the client has this version.
    async fn put(&mut self, held: &mut Held, hit: &Hit, sends: Sends) -> Result<(), Stop> {
        let Some(op) = held.put(&hit.id, hit.version).filter(|_| sends != Sends::Nothing) else { return Ok(()) };
        let mut item = Change::default().version(sends.version()).op(op.into()).id(hit.id.clone());
        if self.shows_records(sends) {
            item = item.record(JsonObject(stored::object(&hit.json)?)).record_version(hit.version);
        }
        self.table_id = held.table_id();
        self.send(item).await
    }

    /// Sends the deletion of a record, if the client holds it.
    async fn remove(&mut self, held: &mut Held, id: String, sends: Sends) -> Result<(), Stop> {
        if !held.remove(&id) {
            return Ok(());
        }
        self.table_id = held.table_id();
        self.send(Change::default().version(sends.version()).op("delete".into()).id(id)).await
    }
}
