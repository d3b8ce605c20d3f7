//! Presence and signals, which travel on buses and are never stored.
//!
//! The watchers of an actor, also called *peers*, share a topic. Each watcher announces itself there when it joins and
//! then at intervals, and keeps its own list of the others. Each watcher also has a private topic. On it, the existing
//! watchers answer its first announcement, and its client's signals arrive. The watcher's stream relays these signals
//! to the shared topic, so only a user who may watch can signal.

use crate::api::*;
use guest::code::digest;
use sdk::Bus;
use sdk::prelude::*;
use std::collections::BTreeMap;
use std::time::Duration;

/// The bus with one topic for each actor, which all its watchers share.
pub static ROOM: Bus<Note> = Bus::new("actor-room");
/// The bus with one private topic for each watcher.
pub static DIRECT: Bus<Note> = Bus::new("actor-peer");

pub const ANNOUNCE_EVERY: Duration = Duration::from_secs(10);
/// A peer that has been silent for this long is treated as gone. Its node has probably failed.
const SILENT_MAX: Duration = Duration::from_secs(25);
const PEERS_MAX: usize = 1000;

/// A message on the buses. Add variants only at the end.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Note {
    /// A new peer has joined. Each of the other peers must answer with `Here`.
    Join(Update),
    Here(Update),
    Leave(String),
    Signal(Update),
    /// A client's signal for the given actor. The client's own `Watch` stream forwards it to the other watchers.
    Relay(String, Update),
}

/// Returns a watcher's public id. The secret `connection` cannot be derived from it.
pub fn peer_of(connection: &str) -> String {
    digest(connection.as_bytes())[..24].into()
}

pub async fn signal(cx: Cx, req: SignalRequest) -> Result<SignalResponse> {
    publish(&cx, String::new(), req).await
}

pub async fn signal_as_user(cx: Cx, user: sdk::EndUser, req: SignalRequest) -> Result<SignalResponse> {
    if req.connection.is_empty() {
        return Err(
            sdk::end_user::NOT_ALLOWED.because("connection: watch the actor with presence, and pass its connection")
        );
    }
    publish(&cx, user.id, req).await
}

async fn publish(cx: &Cx, user: String, req: SignalRequest) -> Result<SignalResponse> {
    let entity = actor_id(&req.class, &req.key);
    let update = Update::default().r#type("signal".into()).name(req.name).data(req.data).user(user);
    match req.connection.as_str() {
        "" => cx.publish(&ROOM, &entity, &Note::Signal(update)).await?,
        connection => cx.publish(&DIRECT, &peer_of(connection), &Note::Relay(entity, update)).await?,
    }
    Ok(SignalResponse {})
}

/// One watcher, and the other watchers that it knows of.
pub struct Presence {
    entity: String,
    /// The `join` update that the other watchers get for this watcher.
    own: Update,
    /// The user of each peer, and when the peer was last heard.
    peers: BTreeMap<String, (String, Time)>,
}

impl Presence {
    pub fn new(entity: String, peer: String, user: String, data: Json) -> Presence {
        let own = Update::default().r#type("join".into()).peer(peer).user(user).data(data);
        Presence { entity, own, peers: BTreeMap::new() }
    }

    pub async fn join(&self, cx: &Cx) -> Result<()> {
        cx.publish(&ROOM, &self.entity, &Note::Join(self.own.clone())).await
    }

    pub async fn leave(&self, cx: &Cx) -> Result<()> {
        cx.publish(&ROOM, &self.entity, &Note::Leave(self.own.peer.clone())).await
    }

    /// Handles a message from a bus, and returns the update to send to this watcher's client, if any.
    pub async fn hear(&mut self, cx: &Cx, note: Note) -> Result<Option<Update>> {
        let own = &self.own;
        Ok(match note {
            Note::Join(update) | Note::Here(update) | Note::Signal(update) if update.peer == own.peer => None,
            Note::Join(update) => {
                cx.publish(&DIRECT, &update.peer, &Note::Here(own.clone())).await?;
                self.meet(cx, update)
            }
            Note::Here(update) => self.meet(cx, update),
            Note::Leave(peer) => self.peers.remove(&peer).map(|(user, _)| left(peer, user)),
            Note::Signal(update) => Some(update),
            Note::Relay(entity, update) => {
                if entity == self.entity && update.user == own.user {
                    cx.publish(&ROOM, &entity, &Note::Signal(update.peer(own.peer.clone()))).await?;
                }
                None
            }
        })
    }

    fn meet(&mut self, cx: &Cx, update: Update) -> Option<Update> {
        let is_new = !self.peers.contains_key(&update.peer);
        if is_new && self.peers.len() >= PEERS_MAX {
            return None;
        }
        self.peers.insert(update.peer.clone(), (update.user.clone(), cx.node_context().now()));
        is_new.then_some(update)
    }

    /// Announces this watcher, and returns a `leave` update for each peer that has been silent for too long.
    pub async fn tick(&mut self, cx: &Cx) -> Result<Vec<Update>> {
        cx.publish(&ROOM, &self.entity, &Note::Here(self.own.clone())).await?;
        let now = cx.node_context().now();
        let silent = self.peers.extract_if(.., |_, (_, heard)| heard.plus(SILENT_MAX) <= now);
        Ok(silent.map(|(peer, (user, _))| left(peer, user)).collect())
    }
}

fn left(peer: String, user: String) -> Update {
    Update::default().r#type("leave".into()).peer(peer).user(user)
}
