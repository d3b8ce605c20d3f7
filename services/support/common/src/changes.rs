//! The change feed of a service: one ordered log of the changes to an account's records in the last ten minutes.
//!
//! A command sends its change to the feed in its own commit, so no change is lost, duplicated or forged, and the
//! changes of one record stay in order. The feed numbers the changes, and a reader's *position* is such a number. The
//! command does not wait for the feed, so a stream that starts now first waits for the changes that are on their way.

use sdk::prelude::*;
use sdk::{Key, Request, Stored};
use std::marker::PhantomData;
use std::time::Duration;
use wire::endpoint::{decode, encode, kind};
use wire::limits::Bound;

/// `after` is not a position that this feed has returned.
pub const BAD_POSITION: Reason = Reason::bad_request("bad_position");
/// The changes after this position have expired. The caller must list the records and start a new stream.
pub const POSITION_EXPIRED: Reason = Reason { code: 410, word: "position_expired" };
pub const POSITION: Bound = Bound::bytes(0, 20);

const KEPT: Duration = Duration::from_secs(600);
/// The key of the feed's entity. A caller can pass this key as a record's id, so a service must check that the record
/// exists before it calls `delete_all`, which would otherwise delete the feed.
const FEED: &str = "~changes";
const REPLY_BYTES: usize = 1 << 20;
const REPLY_CHANGES: usize = 100;

/// The number of the newest change.
static HEAD: Row<u64> = Row::new("changes_head");
/// The positions just before and just after the latest gap in the numbering. After a restore, the feed skips ahead so
/// that it does not reuse the positions of lost changes.
static JUMP: Row<(u64, u64)> = Row::new("changes_jump");
static CHANGES: Table<u64, Change> = Table::new("changes").large().expiring();

/// A record whose changes can be followed.
pub trait Followed: Stored + Clone + Default + Send + Sync + 'static {
    const SERVICE: &'static str;
    /// An item of the service's stream.
    type Frame: Serialize + Send;

    fn id(&self) -> &str;
    fn frame(self, event: String, position: String) -> Self::Frame;
}

/// What happened to a record.
#[derive(Clone, Copy)]
pub enum Event {
    Create,
    Update,
    Delete,
}

#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
struct Change {
    event: String,
    id: String,
    /// The record in the binary encoding, because JSON escapes can make a string six times as long.
    record: Bytes,
}

#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, bound = "")]
#[schemars(bound = "", rename = "AppendRequest")]
struct AppendRequest<F: Followed> {
    change: Change,
    #[serde(skip)]
    of: PhantomData<F>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
struct Appended {}

#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, bound = "")]
#[schemars(bound = "", rename = "NewsRequest")]
struct NewsRequest<F: Followed> {
    id: String,
    /// The position to read after. With `None`, reading starts after the newest change.
    after: Option<u64>,
    #[serde(skip)]
    of: PhantomData<F>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
struct News {
    changes: Vec<(u64, Change)>,
    /// The last position that was read, including the changes of other records.
    read_to: u64,
}

impl<F: Followed> Request for AppendRequest<F> {
    type Response = Appended;
    type Kind = kind::Command;
    const SERVICE: &'static str = F::SERVICE;
    const ENDPOINT: &'static str = "~Changed";
    const INTERNAL: bool = true;
    const BODY_BYTES_MAX: usize = 2 << 20;
    fn key(&self) -> Key {
        Key::of(FEED)
    }
}

impl<F: Followed> Request for NewsRequest<F> {
    type Response = News;
    type Kind = kind::Query;
    const SERVICE: &'static str = F::SERVICE;
    const ENDPOINT: &'static str = "~Changes";
    const INTERNAL: bool = true;
    fn key(&self) -> Key {
        Key::of(FEED)
    }
}

/// Gives a service the feed's rows and its two internal endpoints.
pub fn add<F: Followed>(service: Service) -> Service {
    service
        .row(&HEAD)
        .row(&JUMP)
        .table(&CHANGES)
        .command(|tx, req: AppendRequest<F>| append(tx, &req.change))
        .query(|view, req: NewsRequest<F>| news(view, &req.id, req.after))
}

/// Adds a change to the feed. Call it in the command that changes `record`.
pub fn publish<F: Followed>(tx: &mut Tx, event: Event, record: &F) -> Result<()> {
    let event = match event {
        Event::Create => "create",
        Event::Update => "update",
        Event::Delete => "delete",
    };
    let change = Change { event: event.into(), id: record.id().into(), record: Bytes(encode(record)?) };
    tx.send(AppendRequest::<F> { change, of: PhantomData })?.or_parked();
    Ok(())
}

/// Streams the changes of record `id` after the position `after`. An empty `id` means all records, and an empty `after`
/// means from now.
pub async fn follow<F: Followed>(cx: Cx, id: String, after: String, mut out: Sink<F::Frame>) -> Result<()> {
    let request_after = |after| NewsRequest::<F> { id: id.clone(), after, of: PhantomData };
    let after = (!after.is_empty()).then(|| after.parse().map_err(|_| bad_position())).transpose()?;
    if after.is_none() {
        cx.wait_for_messages().await;
    }
    let mut news = cx.call(request_after(after)).await.map_err(crate::inner::as_own)?;
    out.live();
    loop {
        for (position, Change { event, record, .. }) in std::mem::take(&mut news.changes) {
            let frame = decode::<F>(&record.0)?.frame(event, position.to_string());
            if out.send(frame).await.is_err() {
                return Ok(());
            }
        }
        let Ok(next) = out.unless_closed(cx.follow(request_after(Some(news.read_to)), &news)).await else {
            return Ok(());
        };
        news = next.map_err(crate::inner::as_own)?;
    }
}

fn append(tx: &mut Tx, change: &Change) -> Result<Appended> {
    let head = tx.get_or_default(&HEAD)?;
    let number = head.max(tx.history()?.unsigned_abs()) + 1;
    if number > head + 1 {
        tx.put(&JUMP, &(head, number))?;
    }
    tx.put_at_until(&CHANGES, &number, change, tx.now().plus(KEPT))?;
    tx.put(&HEAD, &number)?;
    Ok(Appended {})
}

fn news(view: &View, id: &str, after: Option<u64>) -> Result<News> {
    let head = view.get_or_default(&HEAD)?;
    let after = after.unwrap_or(head);
    if after > head {
        return Err(bad_position());
    }
    let next = view.get(&JUMP)?.filter(|(from, _)| *from == after).map_or(after + 1, |(_, to)| to);
    if after < head && view.due_at(&CHANGES, &next)?.is_none() {
        return Err(POSITION_EXPIRED
            .because("after: the changes after this position have expired; changes are kept for 10 minutes"));
    }
    let mut changes = view.scan(&CHANGES).after(&after).within(REPLY_BYTES).take(REPLY_CHANGES)?;
    let read_to = changes.last().map_or(after, |(number, _)| *number);
    changes.retain(|(_, change)| id.is_empty() || change.id == id);
    Ok(News { changes, read_to })
}

fn bad_position() -> Error {
    BAD_POSITION.because("after: must be the position of an event of this feed")
}
