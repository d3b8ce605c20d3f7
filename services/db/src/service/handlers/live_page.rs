//! Live pages. The stream runs an ordinary read, sleeps until a change may concern its result, and runs it again. What
//! it sends is therefore always something that `Read` would have returned to its caller.
//!
//! No change is missed, because the stream sleeps only after a read whose records, including the expanded ones, were
//! all covered by its [`Subscription`] before the read began.

use super::reads;
use crate::api::{inner::*, *};
use crate::service::access;
use crate::service::database::files::links;
use crate::service::live::subscription::Subscription;
use crate::service::query::{distance, order};
use crate::service::record::outline;
use crate::service::table::kind::{Kind, Target};
use crate::service::unparsed::{self, WatchPage, bodies};
use sdk::EndUser;
use sdk::end_user::NOT_ALLOWED;
use sdk::prelude::*;
use service_support_common::inner::{as_own, call};
use sha2::{Digest, Sha256};
use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

/// After a read, a page pauses for as long as the read took, within these limits. A busy node thus sends fewer items.
const PAUSE_MIN: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// A page with links is read at least this often. A link is valid for a whole period after it has been read, so the
/// client's links have two thirds of that left when they are replaced.
const RENEW_LINKS: Duration = Duration::from_secs(links::PERIOD.as_secs() / 3);

struct Page {
    cx: Cx,
    out: Sink<unparsed::Page>,
    user: Option<EndUser>,
    read: ReadRequest,
    target: Target,
    /// The digest of the last item.
    sent: Option<Vec<u8>>,
}

pub async fn watch(cx: Cx, user: Option<EndUser>, req: WatchPage, out: Sink<unparsed::Page>) -> Result<()> {
    let WatchPageRequest {
        table,
        id,
        query,
        offset,
        limit,
        order_by,
        order,
        cursor,
        fields,
        params,
        expand,
        links,
        total,
    } = req.body;
    let target = Target::resolve(table.clone())?;
    let mut read =
        ReadRequest { table, id, query, offset, limit, order_by, order, cursor, fields, params, expand, links, total };
    distance::bind_order(&mut read)?;
    let mut page = Page { cx, out, user, read, target, sent: None };
    // The first read comes before all else, so that a request is refused exactly as by `Read`.
    let first = Box::pin(reads::read_text(&page.cx, page.user.as_ref(), page.read.clone())).await?;
    if page.send(first).await? { page.run().await } else { Ok(()) }
}

/// The methods that return a `bool` say whether the client is still there.
impl Page {
    async fn run(&mut self) -> Result<()> {
        loop {
            let pause = match self.follow().await {
                Ok(false) => return Ok(()),
                Ok(true) => PAUSE_MIN,
                Err(error) if error.is(&RULES_CHANGED) || error.is(&INDEX_DROPPED) => PAUSE_MIN,
                Err(error) if error.is(&NO_TABLE) && self.target.kind == Kind::Standalone => PAUSE_MAX,
                Err(error) if error.is(&MIGRATING) || error.is(&RESTORING) => PAUSE_MAX,
                Err(error) => {
                    if error.is(&NOT_ALLOWED) || error.is(&NO_TABLE) || error.is(&NO_DATABASE) {
                        self.send(bodies::Page::default()).await?;
                    }
                    return Err(error);
                }
            };
            if !self.pause(pause).await {
                return Ok(());
            }
        }
    }

    /// Keeps the page current for as long as its name stands for the same table, or for none.
    async fn follow(&mut self) -> Result<bool> {
        let table = self.target.kind.if_there(self.target.clone().find(&self.cx).await)?.unwrap_or_default();
        let (cx, target) = (self.cx.clone(), self.target.clone());
        let mut subscription = Subscription::new(&cx, &table);
        let own = if table.is_empty() { vec![] } else { vec![self.own_query(&table)?] };
        let mut covered = own.clone();
        loop {
            // The queries for expanded records may not fit a new schema.
            if !own.is_empty() && subscription.cover(&covered).await.is_err() {
                covered.clone_from(&own);
                subscription.cover(&covered).await?;
            }
            let began = cx.node_context().now();
            let page = Box::pin(reads::read_text(&cx, self.user.as_ref(), self.read.clone())).await?;
            let wanted = [own.clone(), self.expanded(&table, &page).await?].concat();
            let took = Duration::from_nanos(cx.node_context().now().0.abs_diff(began.0));
            if !self.send(page).await? || !self.pause(took.clamp(PAUSE_MIN, PAUSE_MAX)).await {
                return Ok(false);
            }
            if wanted != covered {
                subscription.cover(&wanted).await?;
                covered = wanted;
                continue;
            }
            let has_links = !self.read.links.is_empty();
            let Ok(wake) = self.out.unless_closed(wake(&cx, &target, &table, &subscription, has_links)).await else {
                return Ok(false);
            };
            if wake? == Wake::OtherTable {
                return Ok(true);
            }
        }
    }

    fn bindings(&self) -> Bindings {
        Bindings::default().reader(self.user.as_ref().map(access::reader))
    }

    fn own_query(&self, table: &str) -> Result<InterestsRequest> {
        let ReadRequest { id, query, params, order_by, order, .. } = &self.read;
        let filter = Filter::default().query(query.clone()).bindings(self.bindings().params(params.clone()));
        Ok(InterestsRequest::default()
            .table(table.into())
            .filter(filter)
            .id(id.clone())
            .order_by(order::requested(order_by, order)?.0))
    }

    async fn expanded(&mut self, table: &str, page: &bodies::Page) -> Result<Vec<InterestsRequest>> {
        if self.read.expand.is_empty() {
            return Ok(vec![]);
        }
        let request = ExpandedRequest::default().table(table.into()).ids(possible_ids(page));
        let request = request.bindings(self.bindings().expand(self.read.expand.clone()));
        Ok(call(&self.cx, request).await?.queries)
    }

    /// Sends the page unless the client has it.
    async fn send(&mut self, page: bodies::Page) -> Result<bool> {
        let digest = Sha256::digest(wire::endpoint::encode(&page)?).to_vec();
        let is_known = self.sent.replace(digest) == self.sent;
        Ok(is_known || self.out.send(page.into()).await.is_ok())
    }

    async fn pause(&mut self, time: Duration) -> bool {
        // tidy: sleep because a page of a busy table would otherwise be read without a break
        self.out.unless_closed(self.cx.sleep(time)).await.is_ok()
    }
}

/// A record shows its id in `id` or in `_id`, and the other of the two may be its own data.
fn possible_ids(page: &bodies::Page) -> Vec<String> {
    let fields = page.records.iter().flat_map(|record| outline::fields(record).unwrap_or_default());
    let shown = fields.filter(|(name, _)| ["id", "_id"].contains(name));
    shown.filter_map(|(_, id)| serde_json::from_str::<String>(id).ok()).filter(|id| id.len() <= ID_BYTES_MAX).collect()
}

#[derive(PartialEq)]
enum Wake {
    Changed,
    LinksDue,
    /// A standalone table has got or lost the page's name.
    OtherTable,
}

/// Waits until the page must be read again. `table` is empty while no table has its name.
async fn wake(cx: &Cx, target: &Target, table: &str, subscription: &Subscription, has_links: bool) -> Result<Wake> {
    let (name, known) = (AwaitRequest { table: target.name.clone() }, Found { table: table.into() });
    let (mut changed, mut renamed) = (pin!(subscription.changed()), pin!(cx.follow(name, &known)));
    // tidy: sleep because links expire without any change
    let mut links_due = pin!(cx.sleep(RENEW_LINKS));
    poll_fn(|task| {
        if !table.is_empty()
            && let Poll::Ready(result) = changed.as_mut().poll(task)
        {
            return Poll::Ready(result.map(|_| Wake::Changed));
        }
        match target.kind {
            Kind::Standalone => {
                renamed.as_mut().poll(task).map(|found| found.map(|_| Wake::OtherTable).map_err(as_own))
            }
            Kind::Database if has_links => links_due.as_mut().poll(task).map(|()| Ok(Wake::LinksDue)),
            Kind::Database => Poll::Pending,
        }
    })
    .await
}
