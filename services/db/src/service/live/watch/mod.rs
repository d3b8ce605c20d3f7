//! Live queries: the stream that turns a table's [feed](super::feed) into the changes of a query's result.
//!
//! A client that applies the items to a map ends up with the query's result, although a watcher remembers nothing about
//! the records that it has sent:
//!
//! - The existing records are read after the version from which the changes are then replayed. A record may be newer
//!   than that version, but its next change is then tested against a previous state that matched.
//! - A change is skipped if the record that it wrote is no longer stored. The record then has a later change, whose
//!   previous state is unknown too.
//! - If it is unknown whether a record matched before it stopped matching, a watcher that may read every id gets a
//!   `delete`. Any other watcher has to start again.
//!
//! In a database, what a watcher may read also depends on lookups. Its `table_id` is therefore the digest of its
//! [`Access`]. When that changes, the stream starts again with `truncate` and the records that are visible now. With
//! `existing` the digest also covers the form of the records, so a renamed, backfilled or dropped field does the same.
//!
//! A watcher sleeps in a [`Subscription`], and reads only the changes that may concern it.

mod rerun;

use super::feed;
use super::held::split_form;
use super::subscription::Subscription;
use crate::api::{inner::*, *};
use crate::service::access;
use crate::service::query::{asked, merge};
use crate::service::record::stored;
use crate::service::table::history::RENEW_AFTER;
use crate::service::table::kind::{Kind, Target};
use crate::service::table::rules::RULE_CHANGE;
use sdk::end_user::NOT_ALLOWED;
use sdk::prelude::*;
use sdk::{Closed, EndUser};
use service_support_common::inner::{as_own, call};
use service_support_common::test_limits::Limit;

/// The existing records are read in pages of this size. Tests use a small size, so that a few records fill several
/// pages.
const PAGE_ROWS: Limit<i32> = Limit { normal: 1000, in_tests: 3 };

/// The reason why a watcher stops following a table.
enum Stop {
    Closed,
    Failed(Error),
}

impl From<Closed> for Stop {
    fn from(_: Closed) -> Stop {
        Stop::Closed
    }
}

impl From<Error> for Stop {
    fn from(error: Error) -> Stop {
        Stop::Failed(as_own(error))
    }
}

struct Watcher {
    cx: Cx,
    out: Sink<Change>,
    req: WatchRequest,
    /// The end user, or `None` for an ordinary token.
    user: Option<EndUser>,
    target: Target,
    /// The id of the table, once it exists.
    table: String,
    /// The `table_id` of the items.
    table_id: String,
    /// Whether the client's records must be replaced, because what it may read has changed.
    is_outdated: bool,
    /// The last change that has been dealt with. It is absent until the starting point is known.
    position: Option<i64>,
    /// The version from which the client would resume.
    sent: i64,
    /// When the table is next asked to keep its history.
    renew_at: Time,
    /// The digest of the [`Access`] under which the query is run again and again, once that has begun.
    rerun_under: Option<String>,
    /// The warnings for the next item.
    warnings: Vec<String>,
}

pub async fn watch(cx: Cx, user: Option<EndUser>, req: WatchRequest, out: Sink<Change>) -> Result<()> {
    let target = access::table(user.as_ref(), req.table.clone())?;
    asked::check(target.kind, &req.query, &req.params.0, user.as_ref().map(|user| &*user.id))?;
    let (position, sent, renew_at) = ((req.after > 0).then_some(req.after), req.after, cx.node_context().now());
    let (table, table_id) = (String::new(), String::new());
    let mut watcher = Watcher {
        cx,
        out,
        req,
        user,
        target,
        table,
        table_id,
        is_outdated: false,
        position,
        sent,
        renew_at,
        rerun_under: None,
        warnings: vec![],
    };
    match watcher.run().await {
        Err(Stop::Failed(error)) => Err(error),
        Ok(()) | Err(Stop::Closed) => Ok(()),
    }
}

impl Watcher {
    async fn run(&mut self) -> Result<(), Stop> {
        self.find_table().await?;
        loop {
            match self.follow().await {
                // The call fails if it names a database's table that is already missing when the watch starts.
                Err(stop) if self.table_id.is_empty() => return Err(stop),
                Err(Stop::Failed(error)) if error.is(&NOT_ALLOWED) && self.target.kind == Kind::Database => {
                    self.mark(0, "truncate").await?;
                    return Err(error.into());
                }
                Err(Stop::Failed(error)) if error.is(&RULES_CHANGED) || error.is(&INDEX_DROPPED) => {}
                Err(Stop::Failed(error)) if error.is(&CHANGES_GONE) && self.req.existing => self.position = None,
                Err(Stop::Failed(error)) if is_dropped(&error) && self.is_plain() => return Ok(()),
                Err(Stop::Failed(error)) if is_dropped(&error) => return self.mark(0, "truncate").await,
                other => return other,
            }
        }
    }

    /// Returns whether the caller only follows the change log, and therefore gets no items but its changes.
    fn is_plain(&self) -> bool {
        self.user.is_none() && self.req.query.is_empty() && !self.req.records && !self.req.existing
    }

    async fn find_table(&mut self) -> Result<(), Stop> {
        if self.target.kind == Kind::Database {
            self.table = self.target.name.clone();
            return Ok(());
        }
        let lookup = AwaitRequest { table: self.req.table.clone() };
        self.table = call(&self.cx, lookup.clone()).await?.table;
        self.table_id = self.table.clone();
        let is_other_table = self.table.is_empty() || !["", self.table.as_str()].contains(&self.req.table_id.as_str());
        if is_other_table && self.position.take().is_some() && !self.req.existing {
            return Err(CHANGES_GONE
                .because("after: this version belongs to a table that no longer has this name")
                .into());
        }
        if !self.table.is_empty() {
            return Ok(());
        }
        if self.req.existing {
            self.mark(0, "truncate").await?;
            self.mark(0, "sync").await?;
        }
        self.out.live();
        self.table = self.out.unless_closed(self.cx.follow(lookup, &Found::default())).await??.table;
        self.table_id = self.table.clone();
        self.position = Some(0);
        Ok(())
    }

    fn access_request(&self) -> AccessRequest {
        let (query, params) = (self.req.query.clone(), self.req.params.clone());
        AccessRequest {
            table: self.table.clone(),
            reader: self.user.as_ref().map(access::reader),
            query,
            params,
            with_form: self.req.existing,
        }
    }

    /// Returns the filter under the table's current read rule. `access` is absent for a standalone table.
    async fn filter(&mut self, access: Option<Access>) -> Result<Filter> {
        let mut bindings = Bindings::default().params(self.req.params.clone());
        let opened = if let Some(Access { version, digest, .. }) = access {
            bindings.reader = self.user.as_ref().map(access::reader);
            self.adopt(&digest)?;
            bindings.access = digest;
            version
        } else {
            call(&self.cx, InspectRequest { table: self.table.clone() }).await?.version
        };
        let records = self.req.records || self.req.existing;
        Ok(Filter { query: self.req.query.clone(), bindings, records, opened })
    }

    /// Returns whether the request names this `table_id`. A watch that began with `existing` can be resumed without it,
    /// and the form of the records then no longer matters.
    fn resumes_from(&self, table_id: &str) -> bool {
        self.req.table_id == table_id || split_form(&self.req.table_id).0 == table_id
    }

    /// Uses `digest`, which describes the caller's current access to a database's table, as the `table_id`. A position
    /// that was reached under another digest is discarded.
    fn adopt(&mut self, digest: &str) -> Result<()> {
        if self.table_id.is_empty() {
            // If an end user resumes without `table_id`, their earlier access is unknown, and they may hold records
            // that are now hidden.
            let is_same = self.resumes_from(digest) || (self.req.table_id.is_empty() && self.user.is_none());
            if !is_same && self.position.take().is_some() && !self.req.existing {
                return Err(CHANGES_GONE.because("after: the table or the caller's access to it has changed"));
            }
        } else if self.table_id != digest {
            if self.user.is_none() && is_replaced(&self.table_id, digest) {
                return Err(NO_TABLE.because("the table was dropped"));
            }
            (self.position, self.is_outdated) = (None, true);
        }
        self.table_id = digest.into();
        Ok(())
    }

    /// Follows the table for as long as its read rule stays the same.
    async fn follow(&mut self) -> Result<(), Stop> {
        let mut access = match self.target.kind {
            Kind::Database => Some(call(&self.cx, self.access_request()).await?),
            Kind::Standalone => None,
        };
        if let Some(access) = access.as_ref().filter(|_| self.table_id.is_empty()) {
            self.warnings = access.warnings.clone();
        }
        if let Some(access) = access.take_if(|access| self.rerun_under.is_some() || !access.related.is_empty()) {
            return self.rerun(access).await;
        }
        let filter = self.filter(access).await?;
        let needs_history = self.user.is_none() && feed::needs_records(&filter);
        self.retain_if(needs_history).await;
        if self.position.is_none() {
            self.start(&filter).await?;
        }
        let after = *self.position.get_or_insert(filter.opened);
        let mut request = FeedRequest { table: self.table.clone(), after, filter, within: vec![] };
        let mut subscription = Subscription::new(&self.cx, &self.table);
        // Read the first changes before the stream goes live, so that an expired version fails the call itself.
        let mut feed = self.next_changes(&mut subscription, &mut request).await?;
        self.out.live();
        loop {
            self.ask_other_parts(&mut feed, &request.filter).await?;
            let mut effects = feed.effects.into_iter();
            for change in feed.changes {
                request.after = change.version;
                if let Some(item) = item(change, effects.next(), self.user.is_none())? {
                    self.send(item).await?;
                }
                self.position = Some(request.after);
            }
            feed = self.next_changes(&mut subscription, &mut request).await?;
        }
    }

    /// Returns the next changes that may concern this watcher, and meanwhile keeps its client's position recent. It
    /// does not wait if the subscription is new.
    async fn next_changes(&mut self, subscription: &mut Subscription, request: &mut FeedRequest) -> Result<Feed, Stop> {
        loop {
            let sent = (!self.is_plain()).then_some(self.sent);
            let sync = self.out.unless_closed(subscription.advance(request, sent)).await?;
            self.position = Some(request.after);
            match sync? {
                Some(version) => self.mark(version, "sync").await?,
                None => return Ok(call(&self.cx, request.clone()).await?),
            }
        }
    }

    async fn retain_if(&mut self, needs_history: bool) {
        let now = self.cx.node_context().now();
        if needs_history && now >= self.renew_at {
            // Errors are ignored. Without a history the stream is still correct, though it may send deletions for
            // records that the client does not have.
            let _ = self.cx.call(RetainRequest { table: self.table.clone() }).await;
            self.renew_at = now.plus(RENEW_AFTER);
        }
    }

    /// Sends the existing records if they are wanted, and then a `sync` item with the version after which changes are
    /// streamed.
    async fn start(&mut self, filter: &Filter) -> Result<(), Stop> {
        let sends_existing = self.req.existing || self.is_outdated;
        if sends_existing {
            self.send_existing(filter).await?;
        }
        if sends_existing || (filter.opened > 0 && !self.is_plain()) {
            self.mark(filter.opened, "sync").await?;
        }
        self.is_outdated = false;
        Ok(())
    }

    async fn send_existing(&mut self, filter: &Filter) -> Result<(), Stop> {
        let mut step = StepRequest { part: self.table.clone(), query: filter.query.clone(), ..Default::default() };
        loop {
            let page = merge::run(&self.cx, step.clone(), &filter.bindings, PAGE_ROWS.get()).await?;
            // The stream goes live only after the first page is read, so that a rejected query fails the call itself.
            if step.after.0.is_empty() {
                self.mark(0, "truncate").await?;
            }
            for (key, Hit { id, version, json, .. }) in page.hits {
                let item = Change::default().op("create".into()).id(id).record_version(version);
                self.send(item.record(JsonObject(stored::object(&json)?))).await?;
                step.after = key;
            }
            if page.beyond.is_none() {
                return Ok(());
            }
        }
    }

    /// Completes the filter results in `feed` by asking the table's other parts, which store the records that the first
    /// part does not have. The feed is truncated to the changes that every part has examined.
    async fn ask_other_parts(&mut self, feed: &mut Feed, filter: &Filter) -> Result<(), Stop> {
        if feed.effects.iter().all(|effect| effect.before.is_some() && effect.after.is_some()) {
            return Ok(());
        }
        let request =
            |Other { part, mark }| EffectsRequest { part, mark, filter: filter.clone(), changes: feed.changes.clone() };
        let requests: Vec<_> = std::mem::take(&mut feed.others).into_iter().map(request).collect();
        for (answer, request) in self.cx.call_all(&requests).await.into_iter().zip(requests) {
            let mut answer = answer?;
            if answer.effects.is_empty() {
                answer = self.out.unless_closed(self.cx.follow(request, &answer)).await??;
            }
            feed.changes.truncate(answer.effects.len());
            for (known, more) in feed.effects.iter_mut().zip(answer.effects) {
                let before = known.before.or(more.before);
                if known.after.is_none() {
                    *known = more;
                }
                known.before = before;
            }
        }
        Ok(())
    }

    async fn mark(&mut self, version: i64, op: &str) -> Result<(), Stop> {
        self.send(Change::default().version(version).op(op.into())).await
    }

    async fn send(&mut self, item: Change) -> Result<(), Stop> {
        self.sent = item.version;
        let item = item.warnings(std::mem::take(&mut self.warnings));
        Ok(self.out.send(item.table_id(self.table_id.clone())).await?)
    }
}

/// Whether two digests of an ordinary token's [`Access`] belong to different tables.
fn is_replaced(earlier: &str, digest: &str) -> bool {
    earlier.split('.').next() != digest.split('.').next()
}

fn is_dropped(error: &Error) -> bool {
    error.is(&NO_TABLE) || error.is(&NO_DATABASE)
}

/// Converts a change to the item that the watcher receives, if any. `effect` is `None` if the watcher sees every
/// change.
fn item(Logged { version, op, id }: Logged, effect: Option<Effect>, reads_all: bool) -> Result<Option<Change>> {
    if op == RULE_CHANGE {
        return Ok(None);
    }
    let item = Change::default().version(version).id(id);
    let Some(effect) = effect.filter(|_| op != "truncate") else { return Ok(Some(item.op(op))) };
    let op = match (effect.before, effect.after) {
        (_, None) | (Some(false), Some(false)) => return Ok(None),
        (None, Some(false)) if !reads_all => {
            return Err(
                CHANGES_GONE.because(format!("after: the record that change {version} replaced is no longer stored"))
            );
        }
        (_, Some(false)) => "delete",
        (Some(false), Some(true)) => "create",
        (_, Some(true)) => "update",
    };
    let record = if effect.json.is_empty() { JsonObject::default() } else { JsonObject(stored::object(&effect.json)?) };
    Ok(Some(item.op(op.into()).record(record).record_version(effect.record_version)))
}
