//! The loop of a worker: it fetches *turns* from the cluster, runs them and commits them. A turn is a batch of the
//! waiting messages of one actor.

use super::rows::Reader;
use super::turn::{self, Turn};
use super::{Actor, Methods};
use crate::{Client, Error};
use serde_json::{Value, json};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};
use wire::Reason;

/// The most turns that one `actor.Take` returns.
const TAKE_MAX: usize = 8;
/// How long `actor.Take` waits for a message, which is also how long a worker may need to stop.
const TAKE_WAIT: Duration = Duration::from_secs(3);
const CALL_DEADLINE: Duration = Duration::from_secs(10);
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// The error that means that another copy of the program is registering the class at the same moment.
const BUSY: Reason = Reason::conflict("busy");

/// A worker for the class `A`. Await it to run it.
///
/// It keeps reconnecting without a time limit, and fails only if the cluster rejects its requests. If it is dropped or
/// its process is killed, its unfinished messages go to other workers after the [timeout](Server::timeout).
#[must_use = "a worker runs only when it is awaited"]
pub struct Server<A> {
    runner: Runner<A>,
    concurrency: usize,
    stop: Pin<Box<dyn Future<Output = ()> + Send>>,
}

struct Runner<A> {
    client: Client,
    methods: Methods<A>,
    timeout: Duration,
    is_stopping: AtomicBool,
}

impl Client {
    /// Returns a worker that runs the class `A` in this process. Copies of the program share the work.
    ///
    /// When it starts, it deploys the class, and so replaces a script with the same name.
    pub fn serve<A: Actor>(&self) -> Server<A> {
        let (client, timeout) = (self.with_deadline(CALL_DEADLINE), Duration::from_secs(10));
        let runner = Runner { client, methods: A::methods(), timeout, is_stopping: AtomicBool::new(false) };
        Server { runner, concurrency: 32, stop: Box::pin(std::future::pending()) }
    }
}

impl<A: Actor> Server<A> {
    /// Sets how many actors this worker runs at once. The default is 32. If the methods are CPU-bound, use about the
    /// number of cores, so that no message waits here while another worker is idle.
    pub fn concurrency(self, actors: usize) -> Server<A> {
        Server { concurrency: actors.max(1), ..self }
    }

    /// Sets the time limit of a turn (one batch of an actor's messages), in whole seconds from 1 to 30.
    /// The default is 10. It is also how long an actor waits after its worker has died.
    pub fn timeout(mut self, time: Duration) -> Server<A> {
        self.runner.timeout = Duration::from_secs(time.as_secs().max(1));
        self
    }

    /// Makes the worker finish its turns and return once `stop` has completed.
    pub fn until(self, stop: impl Future<Output = ()> + Send + 'static) -> Server<A> {
        Server { stop: Box::pin(stop), ..self }
    }

    async fn run(self) -> Result<(), Error> {
        let (runner, mut stop) = (Arc::new(self.runner), self.stop);
        tokio::select! {
            biased;
            () = &mut stop => return Ok(()),
            registered = runner.register() => registered?,
        }
        let mut takers = JoinSet::new();
        for first in (0..self.concurrency).step_by(TAKE_MAX) {
            takers.spawn(runner.clone().take_turns(TAKE_MAX.min(self.concurrency - first)));
        }
        loop {
            tokio::select! {
                biased;
                () = &mut stop, if !runner.is_stopping.load(Ordering::Relaxed) => {
                    runner.is_stopping.store(true, Ordering::Relaxed);
                }
                ended = takers.join_next() => match ended {
                    Some(Ok(result)) => result?,
                    Some(Err(error)) => return Err(Error::Unsendable(format!("the worker's task ended: {error}"))),
                    None => return Ok(()),
                },
            }
        }
    }
}

impl<A: Actor> IntoFuture for Server<A> {
    type Output = Result<(), Error>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send>>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.run())
    }
}

impl<A: Actor> Runner<A> {
    async fn register(&self) -> Result<(), Error> {
        let (open, timeout) = (&self.methods.open, self.timeout.as_secs());
        let request = json!({"runtime": "worker", "class": A::NAME, "open": open, "timeout": timeout});
        call_until(&self.client, "Deploy", &request, None).await.map(drop)
    }

    /// Fetches turns (batches of one actor's messages) and runs up to `slots` of them at a time.
    async fn take_turns(self: Arc<Self>, slots: usize) -> Result<(), Error> {
        let mut running = JoinSet::new();
        while !self.is_stopping.load(Ordering::Relaxed) {
            if running.len() == slots {
                running.join_next().await;
                continue;
            }
            while running.try_join_next().is_some() {}
            let (limit, wait) = (slots - running.len(), TAKE_WAIT.as_secs());
            let request = json!({"class": A::NAME, "limit": limit, "wait": wait, "state_version": A::STATE_VERSION});
            let mut reply = match call_until(&self.client, "Take", &request, Some(Instant::now())).await {
                Err(error) if may_pass(&error) => continue,
                reply => reply?,
            };
            let turns = serde_json::from_value::<Vec<Turn>>(reply["turns"].take());
            for turn in turns.map_err(|why| Error::Unreadable(why.to_string()))? {
                running.spawn(self.clone().run_turn(turn));
            }
        }
        while running.join_next().await.is_some() {}
        Ok(())
    }

    async fn run_turn(self: Arc<Self>, turn: Turn) {
        let (key, revision, client) = (turn.key.clone(), turn.revision.clone(), self.client.clone());
        let deadline = Instant::now() + self.timeout;
        let reader: Reader = Arc::new(move |request| {
            let client = client.clone();
            Box::pin(async move { call_until(&client, "Rows", &request, Some(deadline)).await })
        });
        let ran = timeout_at(deadline, turn::run(&self.methods, turn, reader)).await;
        let fields = ran.unwrap_or_else(|_| turn::crash(format_args!("the turn took more than {:?}", self.timeout)));
        let message = turn::only_message(&fields);
        let committed = match self.commit(&key, &revision, fields, deadline).await {
            // The commit was rejected because the state or an effect is invalid or too large.
            Err(error) if !may_pass(&error) => {
                self.commit(&key, &revision, turn::after_refusal(message, &error), deadline).await
            }
            committed => committed,
        };
        if let Err(error) = committed {
            tracing::warn!(class = A::NAME, key, %error, "cannot commit a batch of messages; it will run again");
        }
    }

    async fn commit(&self, key: &str, revision: &str, mut fields: Value, deadline: Instant) -> Result<(), Error> {
        if let Some(why) = fields["crash"].as_str() {
            tracing::warn!(class = A::NAME, key, why, "a turn failed");
        }
        (fields["class"], fields["key"], fields["revision"]) = (A::NAME.into(), key.into(), revision.into());
        call_until(&self.client, "Commit", &fields, Some(deadline)).await.map(drop)
    }
}

/// Calls an endpoint of `actor` that is safe to repeat without a request id. After a temporary error it pauses, and
/// tries again unless the deadline has passed.
async fn call_until(
    client: &Client,
    endpoint: &str,
    request: &Value,
    deadline: Option<Instant>,
) -> Result<Value, Error> {
    loop {
        // `read_json` does not refresh the topology, and the worker must learn of other nodes before its current node
        // fails.
        client.inner.refresh_topology();
        let error = match client.read_json("actor", endpoint, request).await {
            Err(error) if may_pass(&error) => error,
            result => return result,
        };
        tracing::debug!(endpoint, %error, "a worker's call failed");
        // tidy: sleep because the cluster needs time to recover
        tokio::time::sleep(RETRY_PAUSE).await;
        if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            return Err(error);
        }
    }
}

fn may_pass(error: &Error) -> bool {
    let is_node_fault = |answer: &wire::Error| answer.code == 429 || answer.code >= 500;
    crate::worker::is_temporary(error) || error.is(&BUSY) || error.answer().is_some_and(is_node_fault)
}
