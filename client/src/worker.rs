//! A worker for a queue of the `event` service.

use crate::{Client, Error};
use serde_json::{Value, json};
use std::convert::Infallible;
use std::fmt::Display;
use std::time::Duration;
use wire::Source;

pub(crate) const REOPEN_PAUSE: Duration = Duration::from_millis(500);
/// The longest failure reason. A longer one could exceed the limit of `event.Nack`.
const REASON_CHARS_MAX: usize = 256;

/// Takes the events of a consumer group one at a time, so that no event waits here while another worker is idle.
///
/// ```no_run
/// # async fn example(client: client::Client) -> Result<(), client::Error> {
/// let resize = async |job: client::Job| {
///     println!("resizing {}", job.message["picture"]);
///     Ok::<(), String>(())
/// };
/// let Err(error) = client.worker("jobs", "workers").run(resize).await;
/// # Err(error) }
/// ```
#[derive(Clone)]
pub struct Worker {
    client: Client,
    topic: String,
    group: String,
    ack_wait_secs: u64,
}

/// An event that a [`Worker`] has taken.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Job {
    /// The event's id.
    pub id: String,
    /// The request id for the job's writes, each of which may append a text of its own. A write under it takes effect
    /// once, even if the job is replayed weeks later.
    pub request_id: String,
    /// The key under which the event was published, if any.
    pub key: String,
    /// The JSON object that was published.
    pub message: Value,
    /// One more than the number of failed attempts.
    pub attempt: u64,
}

impl Client {
    /// Returns a worker for a consumer group. A new group receives only the events that are published after its
    /// creation, so create it with `event.ConfigureGroup` before you publish.
    pub fn worker(&self, topic: impl Into<String>, group: impl Into<String>) -> Worker {
        Worker { client: self.clone(), topic: topic.into(), group: group.into(), ack_wait_secs: 30 }
    }
}

impl Worker {
    /// Sets how long the job of a dead worker waits before it is delivered again, in whole seconds. The default is 30.
    pub fn ack_wait(self, time: Duration) -> Worker {
        Worker { ack_wait_secs: time.as_secs().max(1), ..self }
    }

    /// Runs `handle` for each job, and extends the job's deadline meanwhile, so `handle` must not block its thread.
    /// `Ok` acknowledges the job, and `Err` fails the attempt with its text.
    ///
    /// The worker keeps reconnecting without a time limit, and returns only if the cluster rejects its requests. To
    /// stop it, drop the future.
    pub async fn run<F, E>(&self, mut handle: impl FnMut(Job) -> F) -> Result<Infallible, Error>
    where
        F: Future<Output = Result<(), E>>,
        E: Display,
    {
        loop {
            match self.consume(&mut handle).await {
                Err(error) if !is_temporary(&error) => return Err(error),
                Err(error) => tracing::debug!(%error, "the worker reconnects"),
                Ok(()) => {}
            }
            // tidy: sleep because the cluster needs time to recover
            tokio::time::sleep(REOPEN_PAUSE).await;
        }
    }

    async fn consume<F, E>(&self, handle: &mut impl FnMut(Job) -> F) -> Result<(), Error>
    where
        F: Future<Output = Result<(), E>>,
        E: Display,
    {
        let request = self.request(json!({"manual_ack": true, "prefetch": 1, "ack_wait": self.ack_wait_secs}));
        let mut events = self.client.stream_json("event", "Consume", &request).await?;
        while let Some(event) = events.next().await {
            let mut event = event?;
            let text = |field: &str| event[field].as_str().unwrap_or_default().to_string();
            let (id, key, attempt) = (text("id"), text("key"), event["attempt"].as_u64().unwrap_or(0));
            let job =
                Job { id: id.clone(), request_id: text("request_id"), key, message: event["message"].take(), attempt };
            let running = handle(job);
            let result = tokio::select! {
                biased;
                result = async { running.await.map_err(|why| why.to_string()) } => result,
                never = self.keep(&id, attempt) => match never {},
            };
            let (endpoint, fields) = match result {
                Ok(()) => ("Ack", json!({"ids": [id]})),
                Err(why) => {
                    tracing::warn!(job = id, attempt, why, "a job failed");
                    let reason: String = why.chars().take(REASON_CHARS_MAX).collect();
                    ("Nack", json!({"ids": [id], "attempt": attempt, "reason": reason}))
                }
            };
            self.client.call_json("event", endpoint, &self.request(fields)).await?;
        }
        Ok(())
    }

    /// Extends a job's deadline again and again. If that fails for too long, another worker gets the job too.
    async fn keep(&self, id: &str, attempt: u64) -> Infallible {
        let interval = Duration::from_secs(self.ack_wait_secs) / 3;
        let (client, request) =
            (self.client.with_deadline(interval), self.request(json!({"ids": [id], "attempt": attempt})));
        loop {
            // tidy: sleep because the deadline is extended periodically
            tokio::time::sleep(interval).await;
            if let Err(error) = client.call_json("event", "Extend", &request).await {
                tracing::debug!(%error, job = id, "cannot extend a job's deadline");
            }
        }
    }

    fn request(&self, mut fields: Value) -> Value {
        (fields["topic"], fields["group"]) = (self.topic.as_str().into(), self.group.as_str().into());
        fields
    }
}

pub(crate) fn is_temporary(error: &Error) -> bool {
    match error {
        Error::Answered(error) => error.source == Source::Cluster && matches!(error.code, 429 | 503 | 504),
        Error::Unreachable { .. } | Error::Lost { .. } | Error::TimedOut { .. } => true,
        Error::Untrusted { .. } | Error::Unreadable(_) | Error::Unsendable(_) => false,
    }
}
