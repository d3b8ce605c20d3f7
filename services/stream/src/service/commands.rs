//! The endpoints of `stream`. A channel is a log of at most a thousand messages, none older than a day.

use super::preview::link;
use crate::api::*;
use sdk::Retry;
use sdk::prelude::*;
use std::collections::BTreeMap;
use std::time::Duration;

/// How long a message lives, and how long a channel lives after its last message.
const DAY: Duration = Duration::from_secs(86_400);

pub static CHANNEL: Row<StoredChannel> = Row::new("channel").expiring().index(&BY_ACTIVE);
pub static BY_ACTIVE: Index<StoredChannel, i64> =
    Index::new("by_active", |stored: &StoredChannel| Some(stored.last_active.0));
pub static MESSAGES: Table<u64, Post> = Table::new("messages").expiring();

/// A channel. Its messages have consecutive sequence numbers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredChannel {
    description: String,
    last_active: Time,
    next: u64,
    /// The current second, and how many messages were posted in it.
    pace: (i64, u32),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Post {
    id: String,
    text: String,
    at: Time,
    metadata: BTreeMap<String, String>,
}

fn save(tx: &mut Tx, stored: &StoredChannel) -> Result<()> {
    tx.put_until(&CHANNEL, stored, tx.now().plus(DAY))
}

fn load_or_new(tx: &Tx) -> Result<StoredChannel> {
    // Sequence numbers start at the current time in microseconds, which is above those of an expired channel with the
    // same name. A subscriber of the expired channel therefore misses no new message.
    let first = || u64::try_from(tx.now().0 / 1000).unwrap_or(0).max(1);
    Ok(tx.get(&CHANNEL)?.unwrap_or_else(|| StoredChannel { next: first(), ..StoredChannel::default() }))
}

pub fn create(tx: &mut Tx, req: CreateChannelRequest) -> Result<CreateChannelResponse> {
    let stored = load_or_new(tx)?;
    let last_active = if stored.last_active == Time::default() { tx.now() } else { stored.last_active };
    save(tx, &StoredChannel { description: req.description, last_active, ..stored })?;
    Ok(CreateChannelResponse {})
}

pub fn send(tx: &mut Tx, req: SendMessageRequest) -> Result<SendMessageResponse> {
    let mut stored = load_or_new(tx)?;
    let second = tx.now().0 / 1_000_000_000;
    stored.pace = if stored.pace.0 == second { (second, stored.pace.1 + 1) } else { (second, 1) };
    if stored.pace.1 > PER_SECOND_MAX {
        let left_ms = 1000 - (tx.now().0 / 1_000_000 % 1000) as u32;
        return Err(TOO_FAST
            .because(format!("a channel accepts at most {PER_SECOND_MAX} messages a second"))
            .retry_after_ms(left_ms));
    }
    let (text, metadata) = truncate(req.text);
    let (seq, at) = (stored.next, tx.now().max(Time(stored.last_active.0 + 1)));
    let post = Post { id: tx.new_id(), text, at, metadata };
    tx.put_at_until(&MESSAGES, &seq, &post, tx.now().plus(DAY))?;
    if let Some(oldest) = seq.checked_sub(MESSAGES_MAX) {
        tx.delete_at(&MESSAGES, &oldest)?;
    }
    (stored.next, stored.last_active) = (seq + 1, at);
    save(tx, &stored)?;
    if let Some(url) = link(&post.text) {
        let preview = PreviewRequest { channel: req.channel, seq, url };
        tx.start(&format!("preview/{seq}"), preview, Retry::never())?;
    }
    Ok(SendMessageResponse {})
}

/// Truncates the text between two characters, and returns it with its metadata.
fn truncate(mut text: String) -> (String, BTreeMap<String, String>) {
    let Some((end, _)) = text.char_indices().nth(TEXT_MAX) else { return (text, BTreeMap::new()) };
    text.truncate(end);
    (text, [("truncated".to_string(), "true".to_string())].into())
}

fn to_message(channel: &str, post: Post) -> Message {
    let Post { id, text, at, metadata } = post;
    Message { id, text, timestamp: at, channel: channel.into(), metadata }
}

pub fn list(view: &View, req: ListMessagesRequest) -> Result<ListMessagesResponse> {
    let limit = if req.limit <= 0 { 25 } else { req.limit as usize };
    let newest = view.scan(&MESSAGES).backwards().take(limit)?;
    let messages = newest.into_iter().rev().map(|(_, post)| to_message(&req.channel, post)).collect();
    Ok(ListMessagesResponse { channel: req.channel, messages })
}

/// Lists all channels, most recently active first.
pub fn channels() -> Listing<ListChannelsRequest, StoredChannel> {
    let item = |name: &str, stored: StoredChannel, _: &ListChannelsRequest| {
        Some(Channel { name: name.into(), description: stored.description, last_active: stored.last_active })
    };
    Listing::of(&CHANNEL, item).by(&BY_ACTIVE).backwards()
}

fn find(rows: &impl Read, id: &str) -> Result<Option<u64>> {
    let posts = rows.scan(&MESSAGES).take(MESSAGES_MAX as usize)?;
    Ok(posts.into_iter().find(|(_, post)| post.id == id).map(|(seq, _)| seq))
}

pub fn place(view: &View, req: PlaceRequest) -> Result<PlaceResponse> {
    let known = if req.after.is_empty() { None } else { find(view, &req.after)? };
    let after = match (known, req.after.is_empty()) {
        (Some(seq), _) => seq,
        // The message `req.after` no longer exists, so start with the oldest stored message.
        (None, false) => 0,
        (None, true) => view.get(&CHANNEL)?.map_or(0, |stored| stored.next - 1),
    };
    Ok(PlaceResponse { after })
}

pub fn after(view: &View, req: AfterRequest) -> Result<AfterResponse> {
    let posts = view.scan(&MESSAGES).after(&req.after).take(100)?;
    let last = posts.last().map_or(0, |(seq, _)| *seq);
    Ok(AfterResponse { messages: posts.into_iter().map(|(_, post)| to_message(&req.channel, post)).collect(), last })
}

/// Streams from a position. A message is not sent again when its preview arrives.
pub async fn subscribe(cx: Cx, req: SubscribeRequest, mut out: Sink<SubscribeResponse>) -> Result<()> {
    let SubscribeRequest { channel, after } = req;
    let PlaceResponse { mut after } = cx.call(PlaceRequest { channel: channel.clone(), after }).await?;
    out.live();
    let nothing = AfterResponse::default();
    loop {
        let news = cx.follow(AfterRequest { channel: channel.clone(), after }, &nothing);
        let Ok(news) = out.unless_closed(news).await else { return Ok(()) };
        let AfterResponse { messages, last } = news?;
        for message in messages {
            if out.send(SubscribeResponse { message }).await.is_err() {
                return Ok(());
            }
        }
        after = last;
    }
}

pub fn delete_message(tx: &mut Tx, req: DeleteMessageRequest) -> Result<DeleteMessageResponse> {
    if let Some(seq) = find(tx, &req.id)? {
        tx.delete_at(&MESSAGES, &seq)?;
    }
    Ok(DeleteMessageResponse {})
}

pub fn delete_channel(tx: &mut Tx, _: DeleteChannelRequest) -> Result<DeleteChannelResponse> {
    tx.delete_all()?;
    Ok(DeleteChannelResponse {})
}

pub fn describe(tx: &mut Tx, req: DescribeRequest) -> Result<PreviewResponse> {
    if let Some(mut post) = tx.get_at(&MESSAGES, &req.seq)? {
        let due = tx.due_at(&MESSAGES, &req.seq)?;
        post.metadata.extend(req.metadata);
        tx.put_at_until(&MESSAGES, &req.seq, &post, due)?;
    }
    Ok(PreviewResponse {})
}
