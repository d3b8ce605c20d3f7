//! The `Watch` stream, which merges an actor's stored events with its presence and signals.

use super::presence::{ANNOUNCE_EVERY, DIRECT, Note, Presence, ROOM, peer_of};
use super::{classes, end_users};
use crate::api::*;
use futures::StreamExt;
use futures::stream::{BoxStream, SelectAll, unfold};
use sdk::prelude::*;
use sdk::{EndUser, Listener};
use service_support_common::inner::{self, as_own};
use std::time::Duration;

/// How long an end user's permission to watch is cached. After that, the class is asked again only when there is an
/// update to send or a signal to relay.
const PERMITTED_FOR: Duration = Duration::from_secs(10);

enum Input {
    Events(Events),
    Note(Note),
    Tick,
}

type Inputs = BoxStream<'static, Result<Input>>;

struct Watcher {
    cx: Cx,
    req: WatchRequest,
    user: Option<EndUser>,
    permitted_until: Time,
    /// The incarnation of the actor whose events the user was last allowed to see.
    incarnation: String,
    presence: Option<Presence>,
}

pub async fn watch(cx: Cx, req: WatchRequest, out: Sink<Update>) -> Result<()> {
    classes::load(&cx, &req.class).await?;
    start(cx, None, req, out).await
}

pub async fn watch_as_user(cx: Cx, user: EndUser, req: WatchRequest, out: Sink<Update>) -> Result<()> {
    start(cx, Some(user), req, out).await
}

async fn start(cx: Cx, user: Option<EndUser>, req: WatchRequest, mut out: Sink<Update>) -> Result<()> {
    let entity = actor_id(&req.class, &req.key);
    let current = inner::call(&cx, EventsRequest::default().entity(entity.clone())).await?;
    let after = req.after.unwrap_or(current.last);
    let mut watcher =
        Watcher { cx, req, user, permitted_until: Time::default(), incarnation: current.incarnation, presence: None };
    watcher.check_permission().await?;
    let mut inputs = SelectAll::new();
    inputs.push(events(watcher.cx.clone(), entity.clone(), after));
    let mut open = Update::default().r#type("open".into()).id(after);
    if watcher.req.presence {
        let (cx, connection) = (&watcher.cx, sdk::hex(&watcher.cx.node_context().random::<16>()));
        let (peer, user) = (peer_of(&connection), watcher.user.clone().unwrap_or_default().id);
        inputs.push(notes(cx.listen(&ROOM, &entity).await?));
        inputs.push(notes(cx.listen(&DIRECT, &peer).await?));
        inputs.push(ticks(cx.clone()));
        open = open.peer(peer.clone()).user(user.clone()).connection(connection);
        let presence = Presence::new(entity, peer, user, watcher.req.data.clone());
        presence.join(cx).await?;
        watcher.presence = Some(presence);
    }
    let ended = if out.send(open).await.is_ok() { watcher.forward(inputs, &mut out).await } else { Ok(()) };
    if let Some(presence) = &watcher.presence {
        // If this fails, the other watchers remove this one when its announcements stop.
        let _ = presence.leave(&watcher.cx).await;
    }
    ended
}

impl Watcher {
    async fn forward(&mut self, mut inputs: SelectAll<Inputs>, out: &mut Sink<Update>) -> Result<()> {
        while let Ok(Some(input)) = out.unless_closed(inputs.next()).await {
            for update in self.handle(input.map_err(as_own)?).await? {
                self.check_permission().await?;
                if out.send(update).await.is_err() {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    async fn handle(&mut self, input: Input) -> Result<Vec<Update>> {
        if matches!(input, Input::Note(Note::Relay(..))) {
            self.check_permission().await?;
        }
        match (input, &mut self.presence) {
            (Input::Events(Events { events, last, gap, incarnation }), _) => {
                if incarnation != self.incarnation {
                    (self.incarnation, self.permitted_until) = (incarnation, Time::default());
                }
                let ids = last + 1 - events.len() as i64..;
                let item =
                    |(id, Event { name, data })| Update::default().r#type("event".into()).id(id).name(name).data(data);
                let gap = gap.then(|| Update::default().r#type("gap".into()));
                Ok(gap.into_iter().chain(ids.zip(events).map(item)).collect())
            }
            (Input::Note(note), Some(presence)) => Ok(presence.hear(&self.cx, note).await?.into_iter().collect()),
            (Input::Tick, Some(presence)) => presence.tick(&self.cx).await,
            (_, None) => Ok(vec![]),
        }
    }

    async fn check_permission(&mut self) -> Result<()> {
        let now = self.cx.node_context().now();
        let Some(user) = self.user.as_ref().filter(|_| now >= self.permitted_until) else { return Ok(()) };
        end_users::check_watch(&self.cx, user, &self.req.class, &self.req.key).await?;
        self.permitted_until = self.cx.node_context().now().plus(PERMITTED_FOR);
        Ok(())
    }
}

fn events(cx: Cx, entity: String, after: i64) -> Inputs {
    let next = |(cx, request): (Cx, EventsRequest)| async move {
        let found = cx.follow(request.clone(), &Events::default()).await;
        let after = found.as_ref().map_or(request.after, |found| Some(found.last));
        Some((found.map(Input::Events), (cx, request.after(after))))
    };
    unfold((cx, EventsRequest { entity, after: Some(after) }), next).boxed()
}

fn notes(listener: Listener<Note>) -> Inputs {
    unfold(listener, |mut listener| async move { Some((listener.next().await.map(Input::Note), listener)) }).boxed()
}

fn ticks(cx: Cx) -> Inputs {
    let next = |cx: Cx| async move {
        cx.sleep(ANNOUNCE_EVERY).await;
        Some((Ok(Input::Tick), cx))
    };
    unfold(cx, next).boxed()
}
