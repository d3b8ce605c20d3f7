//! Serves calls from other nodes. Each call runs as a task, so that none delays the reading of the next.

use crate::transport::connection_guard::ConnectionGuard;
use crate::transport::counters::count;
use crate::transport::frame::{BODY_BYTES_MAX, Frame, Kind};
use crate::transport::link::{Link, LinkEvent};
use crate::transport::shared::NetworkState;
use bytes::Bytes;
use futures::FutureExt;
use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::AbortHandle;
use tokio::time::timeout;
use wire::codec;
use wire::error::{Error, Outcome, reasons};
use wire::ids::NodeId;

/// Extra time beyond a call's deadline, so that the caller times out first.
const GRACE: Duration = Duration::from_millis(250);
/// No more calls are read while this many bytes of responses are unsent.
const UNSENT_BYTES_MAX: usize = 4 << 20;

type Answered = (u64, Result<Bytes, Error>);

/// Serves the calls of a connection until it ends or has been idle for `idle`. Calls that are still running are
/// aborted.
pub async fn serve(
    shared: &Arc<NetworkState>,
    from: NodeId,
    link: Link,
    guard: ConnectionGuard,
    idle: Option<Duration>,
) -> String {
    let (answers, answered) = unbounded_channel();
    let mut serving = CallServer { shared, from, link, running: Tasks::default(), answers };
    // A shutdown does not wait for one-shot connections.
    let _served = idle.is_none().then(|| Served::begin(shared));
    match serving.run(guard, answered, idle).await {
        Ok(why) => why.to_string(),
        Err(why) => why,
    }
}

/// Counts a connection for as long as its calls are served.
struct Served(Arc<NetworkState>);

impl Served {
    fn begin(shared: &Arc<NetworkState>) -> Served {
        shared.serving.send_modify(|connections| *connections += 1);
        Served(shared.clone())
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        self.0.serving.send_modify(|connections| *connections -= 1);
    }
}

#[derive(Default)]
struct Tasks(BTreeMap<u64, AbortHandle>);

impl Drop for Tasks {
    fn drop(&mut self) {
        self.0.values().for_each(AbortHandle::abort);
    }
}

struct CallServer<'a> {
    shared: &'a Arc<NetworkState>,
    from: NodeId,
    link: Link,
    running: Tasks,
    answers: UnboundedSender<Answered>,
}

impl CallServer<'_> {
    async fn run(
        &mut self,
        mut guard: ConnectionGuard,
        mut answered: UnboundedReceiver<Answered>,
        idle: Option<Duration>,
    ) -> Result<&'static str, String> {
        let (mut leaving, mut away_sent) = (self.shared.leaving.subscribe(), false);
        loop {
            while let Some(frame) = self.link.next().map_err(|why| why.to_string())? {
                self.take(frame)?;
            }
            let capacity = self.link.unsent() < UNSENT_BYTES_MAX;
            let idle = idle.filter(|_| self.running.0.is_empty() && self.link.unsent() == 0);
            tokio::select! {
                biased;
                why = guard.ended() => return Ok(why),
                _ = leaving.wait_for(|leaving| *leaving), if !away_sent => {
                    away_sent = true;
                    self.link.put(&Frame::new(Kind::Away, 0, Bytes::new()));
                }
                Some(answer) = answered.recv(), if capacity => {
                    self.put(answer);
                    // All ready responses go into one write.
                    while self.link.unsent() < UNSENT_BYTES_MAX && let Ok(answer) = answered.try_recv() {
                        self.put(answer);
                    }
                }
                turn = within(idle, self.link.turn(capacity)) => match turn {
                    Some(Ok(LinkEvent::Read | LinkEvent::Written)) => {}
                    Some(Err(broken)) => return Err(broken.to_string()),
                    None => return Ok("the connection was idle for too long"),
                }
            }
        }
    }

    fn put(&mut self, (id, answer): Answered) {
        // A call that was cancelled in the meantime gets no response.
        if self.running.0.remove(&id).is_some() {
            self.link.put(&frame_of(id, answer));
        }
    }

    fn take(&mut self, frame: Frame) -> Result<(), String> {
        match frame.kind {
            Kind::Call => self.call(frame),
            Kind::Cancel => {
                if let Some(task) = self.running.0.remove(&frame.id) {
                    task.abort();
                }
                Ok(())
            }
            Kind::KeepAlive => Ok(()),
            kind => Err(format!("{kind:?} is not allowed on a connection for calls")),
        }
    }

    fn call(&mut self, frame: Frame) -> Result<(), String> {
        let Frame { id, what, time_left_ms, body, .. } = frame;
        if self.running.0.contains_key(&id) {
            return Err(format!("call {id} is already in flight"));
        }
        let refused = if self.running.0.len() >= self.shared.limits.calls {
            count(&self.shared.counters.calls_refused);
            Some(reasons::OVERLOADED.refuse("too many calls are in flight from that node").retry_after_ms(100))
        } else if time_left_ms == 0 {
            Some(reasons::DEADLINE.refuse("the call's deadline had passed when it arrived"))
        } else {
            None
        };
        if let Some(error) = refused {
            self.link.put(&frame_of(id, Err(error)));
            return Ok(());
        }
        let (inbound, from, answers) = (self.shared.inbound.clone(), self.from, self.answers.clone());
        let time_left = Duration::from_millis(time_left_ms.into());
        let task = self.shared.runtime.spawn(async move {
            let running = AssertUnwindSafe(inbound.call(from, what, body, time_left)).catch_unwind();
            let answer = match timeout(time_left + GRACE, running).await {
                Ok(Ok(answer)) => answer,
                Ok(Err(_)) => Err(unknown(reasons::PANICKED.refuse("the node failed while handling the call"))),
                Err(_) => Err(unknown(reasons::DEADLINE.refuse("the deadline passed before the call finished"))),
            };
            let _ = answers.send((id, answer));
        });
        self.running.0.insert(id, task.abort_handle());
        Ok(())
    }
}

fn unknown(error: Error) -> Error {
    error.with_outcome(Outcome::Unknown)
}

fn frame_of(id: u64, answer: Result<Bytes, Error>) -> Frame {
    let answer = answer.and_then(|body| match body.len() {
        0..=BODY_BYTES_MAX => Ok(body),
        long => {
            let error = reasons::TOO_LARGE.refuse(format!("the reply has {long} bytes; the limit is {BODY_BYTES_MAX}"));
            Err(error.with_outcome(Outcome::Ran))
        }
    });
    match answer {
        Ok(body) => Frame::new(Kind::Answer, id, body),
        // An error that does not fit is sent as an empty body, which the caller reports as undecodable.
        Err(error) => {
            let body = codec::encode(&error).ok().filter(|body| body.len() <= BODY_BYTES_MAX);
            Frame::new(Kind::Failed, id, body.unwrap_or_default())
        }
    }
}

async fn within<T>(limit: Option<Duration>, what: impl Future<Output = T>) -> Option<T> {
    match limit {
        Some(limit) => timeout(limit, what).await.ok(),
        None => Some(what.await),
    }
}
