//! Passes the items of an endpoint with `stream` from its code to its reader.
//!
//! The code uses the visitor's stream. It responds before its handler begins, and then writes one item at a time. A write
//! waits while the reader's buffer is full. A reader who leaves does not stop the code, which is only told so.

use crate::engine::{StreamCall, StreamReply};
use crate::streams::closed;
use futures::channel::{mpsc, oneshot};
use futures::future::{Either, Shared, join, select};
use futures::{FutureExt, SinkExt, StreamExt};
use sdk::{Closed, Cx, Result, Sink};
use serde::Serialize;
use std::pin::pin;
use std::time::Duration;

/// How long a stream without items waits before it opens. An earlier refusal is the call's own error, with its status.
const OPEN_AFTER: Duration = Duration::from_secs(1);

/// The caller of an endpoint with `stream`.
pub struct Reader {
    events: futures::lock::Mutex<mpsc::Sender<Event>>,
    /// Completes when the reader has left.
    departure: Shared<oneshot::Receiver<()>>,
}

enum Event {
    Begun,
    Item(String),
}

impl Reader {
    /// Runs code for the reader of `sink`, and returns once it has ended and all its items are in the sink.
    pub async fn serve<T: Serialize, F: Future>(
        cx: &Cx,
        sink: Sink<T>,
        item_of: fn(String) -> T,
        run: impl FnOnce(Reader) -> F,
    ) -> F::Output {
        let (mut events, unsent) = mpsc::channel(0);
        let (present, departure) = oneshot::channel();
        let reader = Reader { events: events.clone().into(), departure: departure.shared() };
        let running = run(reader).inspect(|_| events.close_channel());
        let forwarding = forward(cx, unsent, sink, item_of).map(|_| drop(present));
        join(running, forwarding).await.0
    }

    /// Runs one of the code's operations on the stream.
    pub(crate) async fn operate(&self, call: StreamCall) -> Result<StreamReply> {
        match call {
            StreamCall::Respond { .. } => self.send(Event::Begun).await?,
            StreamCall::Write(json) => self.send(Event::Item(String::from_utf8_lossy(&json.0).into())).await?,
            StreamCall::Watch => self.departure.clone().await.unwrap_or(()),
            _ => return Err(closed()),
        }
        Ok(StreamReply::default())
    }

    async fn send(&self, event: Event) -> Result<()> {
        self.events.lock().await.send(event).await.map_err(|_| closed())
    }
}

async fn forward<T: Serialize>(
    cx: &Cx,
    events: mpsc::Receiver<Event>,
    mut sink: Sink<T>,
    item_of: fn(String) -> T,
) -> Result<(), Closed> {
    let mut events = pin!(events.peekable());
    while let Some(event) = sink.unless_closed(events.next()).await? {
        match event {
            Event::Item(json) => sink.send(item_of(json)).await?,
            Event::Begun => {
                let late = pin!(cx.sleep(OPEN_AFTER));
                if let Either::Right(_) = sink.unless_closed(select(events.as_mut().peek(), late)).await? {
                    sink.live();
                }
            }
        }
    }
    Ok(())
}
