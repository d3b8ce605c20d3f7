//! A channel as a short log: at most a thousand messages, none older than a day.

use super::api::*;
use super::preview::link;
use sdk::Retry;
use sdk::prelude::*;
use std::collections::BTreeMap;
use std::time::Duration;

/// Messages live so long, and channels so long behind their last one.
const DAY: Duration = Duration::from_secs(86_400);

pub static CHANNEL: Row<Room> = Row::new("channel").expiring().index(&BY_ACTIVE);
pub static BY_ACTIVE: Index<Room, i64> = Index::new("by_active", |room: &Room| Some(room.last_active.0));
pub static MESSAGES: Table<u64, Post> = Table::new("messages").expiring();

/// A channel. Its messages are numbered from 1 on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Room {
    description: String,
    last_active: Time,
    next: u64,
    /// A second, and how many messages were posted in it.
    pace: (i64, u32),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Post {
    id: String,
    text: String,
    at: Time,
    metadata: BTreeMap<String, String>,
}

fn keep(tx: &mut Tx, room: &Room) -> Result<()> {
    tx.put_until(&CHANNEL, room, tx.now().plus(DAY))
}

fn open(tx: &Tx) -> Result<Room> {
    // A new channel goes on behind the numbers of one that ended: whoever still reads that one misses nothing.
    let first = || u64::try_from(tx.now().0 / 1000).unwrap_or(0).max(1);
    Ok(tx.get(&CHANNEL)?.unwrap_or_else(|| Room { next: first(), ..Room::default() }))
}

pub fn create(tx: &mut Tx, req: CreateChannelRequest) -> Result<CreateChannelResponse> {
    let room = open(tx)?;
    let last_active = if room.last_active == Time::default() { tx.now() } else { room.last_active };
    keep(tx, &Room { description: req.description, last_active, ..room })?;
    Ok(CreateChannelResponse {})
}

pub fn send(tx: &mut Tx, req: SendMessageRequest) -> Result<SendMessageResponse> {
    let mut room = open(tx)?;
    let second = tx.now().0 / 1_000_000_000;
    room.pace = if room.pace.0 == second { (second, room.pace.1 + 1) } else { (second, 1) };
    if room.pace.1 > PER_SECOND_MAX {
        let left_ms = 1000 - (tx.now().0 / 1_000_000 % 1000) as u32;
        return Err(TOO_FAST
            .because(format!("a channel takes {PER_SECOND_MAX} messages a second"))
            .retry_after_ms(left_ms));
    }
    let (text, metadata) = cut(req.text);
    let (seq, at) = (room.next, tx.now().max(Time(room.last_active.0 + 1)));
    let post = Post { id: tx.new_id(), text, at, metadata };
    tx.put_at_until(&MESSAGES, &seq, &post, tx.now().plus(DAY))?;
    if let Some(oldest) = seq.checked_sub(MESSAGES_MAX) {
        tx.delete_at(&MESSAGES, &oldest)?;
    }
    (room.next, room.last_active) = (seq + 1, at);
    keep(tx, &room)?;
    if let Some(url) = link(&post.text) {
        let preview = PreviewRequest { channel: req.channel, seq, url };
        tx.start(&format!("preview/{seq}"), preview, Retry::never())?;
    }
    Ok(SendMessageResponse {})
}

/// The text as it is kept: characters are not split.
fn cut(mut text: String) -> (String, BTreeMap<String, String>) {
    let Some((end, _)) = text.char_indices().nth(TEXT_MAX) else { return (text, BTreeMap::new()) };
    text.truncate(end);
    (text, [("truncated".to_string(), "true".to_string())].into())
}

fn shown(channel: &str, post: Post) -> Message {
    let Post { id, text, at, metadata } = post;
    Message { id, text, timestamp: at, channel: channel.into(), metadata }
}

pub fn list(view: &View, req: ListMessagesRequest) -> Result<ListMessagesResponse> {
    let limit = if req.limit <= 0 { 25 } else { req.limit as usize };
    let newest = view.scan(&MESSAGES).backwards().take(limit)?;
    let messages = newest.into_iter().rev().map(|(_, post)| shown(&req.channel, post)).collect();
    Ok(ListMessagesResponse { channel: req.channel, messages })
}

/// Every channel, the last active one first.
pub fn channels() -> Listing<ListChannelsRequest, Room> {
    let item = |name: &str, room: Room, _: &ListChannelsRequest| {
        Some(Channel { name: name.into(), description: room.description, last_active: room.last_active })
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
        // It is no longer kept: all that is.
        (None, false) => 0,
        (None, true) => view.get(&CHANNEL)?.map_or(0, |room| room.next - 1),
    };
    Ok(PlaceResponse { after })
}

pub fn after(view: &View, req: AfterRequest) -> Result<AfterResponse> {
    let posts = view.scan(&MESSAGES).after(&req.after).take(100)?;
    let last = posts.last().map_or(0, |(seq, _)| *seq);
    Ok(AfterResponse { messages: posts.into_iter().map(|(_, post)| shown(&req.channel, post)).collect(), last })
}

/// Follows from a place on; messages are not sent again when their metadata comes.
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
