//! Sends typed messages to one actor, and follows its events.

use super::{Class, Message};
use crate::worker::{REOPEN_PAUSE, is_temporary};
use crate::{Client, Error, Items};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::marker::PhantomData;

/// One actor of the class `C`. Its calls use the request id and the deadline of the client that made it.
pub struct ActorRef<C> {
    client: Client,
    key: String,
    class: PhantomData<fn() -> C>,
}

/// What a watcher of an actor receives.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum Update {
    /// The actor emitted an event. Pass its `id` to [`ActorRef::watch`] to continue after it.
    #[non_exhaustive]
    Event { id: u64, name: String, data: Value },
    /// Events were missed, because they are no longer kept.
    Gap,
}

/// The events of an actor. If the stream breaks, it continues on any node.
pub struct Updates {
    client: Client,
    request: Value,
    items: Option<Items<Value>>,
}

impl Client {
    /// Returns the actor of the class `C` with this key. Its first message creates it.
    pub fn actor<C: Class>(&self, key: impl Into<String>) -> ActorRef<C> {
        ActorRef { client: self.clone(), key: key.into(), class: PhantomData }
    }
}

impl<C> Clone for ActorRef<C> {
    fn clone(&self) -> ActorRef<C> {
        ActorRef { client: self.client.clone(), key: self.key.clone(), class: PhantomData }
    }
}

impl<C: Class> ActorRef<C> {
    /// Returns the reply to a message, once the message's effects are committed.
    pub async fn call<M: Message<C, Reply: DeserializeOwned> + Serialize>(
        &self,
        message: M,
    ) -> Result<M::Reply, Error> {
        let result = self.post("Call", message).await?["result"].take();
        serde_json::from_value(result).map_err(|why| Error::Unreadable(why.to_string()))
    }

    /// Returns once the message is stored. If the actor then refuses it, it becomes a dead letter.
    pub async fn send<M: Message<C> + Serialize>(&self, message: M) -> Result<(), Error> {
        self.post("Send", message).await.map(drop)
    }

    /// Subscribes to the actor's events after the event id `after`. `Some(0)` delivers all retained events, and `None`
    /// only new ones.
    pub async fn watch(&self, after: Option<u64>) -> Result<Updates, Error> {
        let request = json!({"class": C::NAME, "key": self.key, "after": after});
        let items = Some(self.client.stream_json("actor", "Watch", &request).await?);
        Ok(Updates { client: self.client.clone(), request, items })
    }

    async fn post<M: Message<C> + Serialize>(&self, endpoint: &str, message: M) -> Result<Value, Error> {
        let args = serde_json::to_value(message)
            .map_err(|why| Error::Unsendable(format!("the message is not JSON: {why}")))?;
        let request = json!({"class": C::NAME, "key": self.key, "method": M::METHOD, "args": args});
        // `call_json` does not refresh the topology, and a retry needs the addresses of other nodes.
        self.client.inner.refresh_topology();
        self.client.call_json("actor", endpoint, &request).await
    }
}

impl Updates {
    /// Waits for the next update. It keeps reconnecting without a time limit, and fails only if the cluster rejects the
    /// request.
    pub async fn next(&mut self) -> Result<Update, Error> {
        loop {
            let Some(items) = &mut self.items else {
                // tidy: sleep because the cluster needs time to recover
                tokio::time::sleep(REOPEN_PAUSE).await;
                match self.client.stream_json("actor", "Watch", &self.request).await {
                    Err(error) if is_temporary(&error) => continue,
                    opened => self.items = Some(opened?),
                }
                // The previous stream broke before it reported an event id to resume from, so events may have been
                // missed.
                if self.request["after"].is_null() {
                    return Ok(Update::Gap);
                }
                continue;
            };
            let mut item = match items.next().await {
                Some(Ok(item)) => item,
                Some(Err(error)) if !is_temporary(&error) => return Err(error),
                _ => {
                    self.items = None;
                    continue;
                }
            };
            let id = item["id"].as_str().and_then(|id| id.parse().ok()).or(item["id"].as_u64()).unwrap_or(0);
            match item["type"].as_str() {
                Some("open") => self.request["after"] = id.into(),
                Some("event") => {
                    self.request["after"] = id.into();
                    let name = item["name"].as_str().unwrap_or_default().into();
                    return Ok(Update::Event { id, name, data: item["data"].take() });
                }
                Some("gap") => return Ok(Update::Gap),
                _ => {}
            }
        }
    }
}
