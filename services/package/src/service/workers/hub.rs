//! What a node keeps for the workers of one installation, and the task that serves other nodes from it.

use super::link::{ALL_NODES, Conversation, Link, Message, Note, Outbox};
use super::pool::{Pool, SLOT_WAIT, Slot, Work, within};
use super::ticket::Ticket;
use crate::api::*;
use crate::service::contract::compiled;
use futures::future::{Either, join, select};
use futures::stream::{self, BoxStream};
use futures::{FutureExt, StreamExt};
use sdk::prelude::*;
use sdk::{Bus, trace};
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

static NOTES: Bus<Message> = Bus::new("package-workers");

/// How often a hub checks whether anything still uses it.
const UNUSED_CHECK: Duration = Duration::from_secs(10);
/// The task ends with its hub, so it needs no deadline.
const NO_DEADLINE: Duration = Duration::from_secs(100 * 365 * 86_400);
/// How long an offered slot waits for its request.
const OFFER_KEPT: Duration = Duration::from_secs(1);
/// How long calls go straight to a node that has reported a free slot. It is short, because the node may die.
const ROOM_TRUSTED: Duration = Duration::from_millis(100);

/// A node's hubs, by account.
#[derive(Default)]
struct Hubs(Mutex<BTreeMap<Arc<str>, Arc<Hub>>>);

pub struct Hub {
    pub pool: Arc<Pool>,
    pub link: Arc<Link>,
    /// For each endpoint, another node that had a free slot, and until when that is trusted.
    room: Mutex<BTreeMap<String, (u64, Time)>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Hub {
    /// Returns the hub of the calling account, and starts it if necessary.
    pub fn of(cx: &Cx) -> Arc<Hub> {
        let (node, account) = (cx.node_context(), cx.account());
        let hubs = node.resources().get_or_default::<Hubs>();
        let mut all = lock(&hubs.0);
        if let Some(hub) = all.get(&account) {
            return hub.clone();
        }
        let (link, outbox) = Link::new(node.clone());
        let hub = Arc::new(Hub { pool: Pool::new(node.clone()), link, room: Mutex::default() });
        all.insert(account, hub.clone());
        drop(all);
        let of_task = hub.clone();
        // The task goes on without this future.
        drop(cx.spawn(NO_DEADLINE, move |cx: Cx| trace::within(trace::NONE, of_task.run(cx, outbox).boxed())));
        hub
    }

    pub fn node_with_room(&self, endpoint: &str, now: Time) -> Option<u64> {
        lock(&self.room).get(endpoint).filter(|(_, until)| now < *until).map(|(node, _)| *node)
    }

    pub fn set_node_with_room(&self, endpoint: &str, node: Option<u64>, now: Time) {
        match node {
            Some(node) => lock(&self.room).insert(endpoint.into(), (node, now.plus(ROOM_TRUSTED))),
            None => lock(&self.room).remove(endpoint),
        };
    }

    /// Carries the link's messages until the hub is no longer used.
    async fn run(self: Arc<Hub>, cx: Cx, outbox: Outbox) -> Result<()> {
        let (cx, hub) = (&cx, &*self);
        // Nothing is sent before the node listens for the answers.
        let own = listen(cx, cx.node_context().node().to_string()).await?;
        let messages = stream::select(own, listen(cx, ALL_NODES.into()).await?);
        let serving = messages.for_each_concurrent(None, |message| hub.receive(cx, message)).boxed();
        // Publishing waits for the slowest node, so no message waits for another.
        let sending = outbox
            .for_each_concurrent(None, |(topic, message)| async move {
                let _ = cx.publish(&NOTES, &topic, &message).await;
            })
            .boxed();
        select(pin!(join(serving, sending)), pin!(self.remove_when_unused(cx))).await;
        Ok(())
    }

    async fn remove_when_unused(self: &Arc<Hub>, cx: &Cx) {
        let hubs = cx.node_context().resources().get_or_default::<Hubs>();
        let mut was_unused = false;
        loop {
            // tidy: sleep because a hub outlasts the pauses between calls
            cx.sleep(UNUSED_CHECK).await;
            let mut all = lock(&hubs.0);
            // The map and the task hold one reference each. Checking twice gives the last messages time to leave.
            let is_unused = Arc::strong_count(self) == 2;
            if is_unused && was_unused {
                all.remove(&cx.account());
                return;
            }
            was_unused = is_unused;
        }
    }

    /// Passes a message to its conversation, or else serves the conversation that it begins.
    async fn receive(&self, cx: &Cx, message: Message) {
        let Some(Message { from, conversation, mut note }) = self.link.deliver(message) else { return };
        let mut conversation = self.link.join(conversation);
        let mut slot = None;
        if let Note::Find { endpoint } = &note {
            let Some(next) = self.offer(cx, &mut conversation, from, endpoint, &mut slot).await else { return };
            note = next;
        }
        let answer = match note {
            Note::Run { item, declaration } => self.run_for(cx, &mut conversation, slot, item, declaration).await,
            Note::Reply(request) => {
                Note::Replied(Ticket::parse(&request.ticket).and_then(|ticket| self.pool.reply(ticket, request)))
            }
            Note::List => Note::Listed(self.pool.list()),
            _ => return,
        };
        conversation.send(from, answer);
    }

    /// Reserves `slot` for another node's call, and returns that node's decision.
    async fn offer(
        &self,
        cx: &Cx,
        conversation: &mut Conversation,
        caller: u64,
        endpoint: &str,
        slot: &mut Option<Slot>,
    ) -> Option<Note> {
        if !self.pool.handles(endpoint) {
            return None;
        }
        match within(cx, SLOT_WAIT, select(pin!(decision(cx, conversation)), pin!(self.pool.reserve(endpoint)))).await?
        {
            Either::Left((note, _)) => return Some(note),
            Either::Right((reserved, _)) => *slot = Some(reserved),
        }
        conversation.send(caller, Note::Offer);
        within(cx, OFFER_KEPT, decision(cx, conversation)).await
    }

    /// Runs another node's call, and returns the note that ends the conversation.
    async fn run_for(
        &self,
        cx: &Cx,
        conversation: &mut Conversation,
        slot: Option<Slot>,
        item: ServeResponse,
        declaration: String,
    ) -> Note {
        let endpoint = item.endpoint.clone();
        let mut work = match compiled(cx, declaration) {
            Ok(declared) => Work { item, declared },
            Err(error) => return Note::Done { result: Err(error), has_room: false },
        };
        let slot = slot.or_else(|| self.pool.try_reserve(&endpoint));
        let Some(result) = slot.and_then(|slot| slot.hand_over(cx, &mut work)) else { return Note::Declined };
        let mut result = pin!(result);
        loop {
            let message = match select(&mut result, pin!(conversation.next())).await {
                Either::Left((result, _)) => return Note::Done { result, has_room: self.pool.has_room(&endpoint) },
                Either::Right((message, _)) => message,
            };
            if matches!(message.note, Note::Check) {
                conversation.send(message.from, Note::Running);
            }
        }
    }
}

/// Waits until the caller's node sends its request, or no longer needs this node.
async fn decision(cx: &Cx, conversation: &mut Conversation) -> Note {
    loop {
        match conversation.next().await.note {
            Note::Withdraw { except } if except == Some(cx.node_context().node()) => {}
            note @ (Note::Withdraw { .. } | Note::Run { .. }) => return note,
            _ => {}
        }
    }
}

/// Returns the messages of a topic. If the listener falls behind, it skips some and goes on.
async fn listen(cx: &Cx, topic: String) -> Result<BoxStream<'_, Message>> {
    let listener = cx.listen(&NOTES, &topic).await?;
    Ok(stream::unfold((listener, topic), move |(mut listener, topic)| async move {
        loop {
            match listener.next().await {
                Ok(message) => return Some((message, (listener, topic))),
                Err(_) => listener = cx.listen(&NOTES, &topic).await.ok()?,
            }
        }
    })
    .boxed())
}
