//! Starts, signals and awaits the runs of workflows.
//!
//! ```no_run
//! # async fn example(client: client::Client) -> Result<(), client::Error> {
//! let run = client.workflow("checkout", "order-17");
//! run.start(serde_json::json!({ "user": "ada", "total": 300 })).await?;
//! run.signal("approval", true).await?;
//! let receipt: serde_json::Value = run.result().await?;
//! # Ok(()) }
//! ```

use crate::{Client, Error};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;
use wire::Reason;

/// [`Run::result`] found that the run has failed. The detail is the run's error.
pub const RUN_FAILED: Reason = Reason::conflict("run_failed");
/// [`Run::result`] found that the run was cancelled.
pub const RUN_CANCELLED: Reason = Reason::conflict("run_cancelled");

const FIRST_PAUSE: Duration = Duration::from_millis(25);
const LONGEST_PAUSE: Duration = Duration::from_secs(2);

/// One run of a workflow. Its calls use the request id and the deadline of the client that made it.
#[derive(Clone)]
pub struct Run {
    client: Client,
    name: String,
    id: String,
}

/// The state of a run.
#[derive(Clone, Debug, Deserialize)]
#[non_exhaustive]
pub struct Status {
    /// `running`, `completed`, `failed` or `cancelled`.
    pub status: String,
    /// What the workflow returned, once it has completed.
    pub result: Value,
    /// Why the run failed.
    pub error: String,
    /// The steps, sleeps and waits, in the order in which the code reached them.
    pub steps: Vec<Step>,
}

/// The state of a step, a sleep or a wait for a signal.
#[derive(Clone, Debug, Deserialize)]
#[non_exhaustive]
pub struct Step {
    /// The name that the code gave it.
    pub name: String,
    /// A word such as `running`, `retrying`, `waiting`, `completed`, `failed` or `unknown`.
    pub status: String,
    /// The number of attempts that have begun.
    pub attempts: u32,
    /// What it returned, once it has completed.
    pub result: Value,
    /// The error of its last failed attempt.
    pub error: String,
}

impl Client {
    /// Returns the run of a workflow with this id. The run does not have to exist yet.
    pub fn workflow(&self, name: impl Into<String>, id: impl Into<String>) -> Run {
        Run { client: self.clone(), name: name.into(), id: id.into() }
    }
}

impl Run {
    /// Starts the run. Returns `false`, and ignores the input, if a run with this id exists.
    pub async fn start(&self, input: impl Serialize) -> Result<bool, Error> {
        let request = self.request(json!({ "input": to_json(input)? }))?;
        Ok(self.client.call_json("workflow", "Start", &request).await?["started"] == true)
    }

    /// Stores a signal for the run. It is kept until the code waits for it.
    pub async fn signal(&self, signal: &str, value: impl Serialize) -> Result<(), Error> {
        let request = self.request(json!({ "signal": signal, "value": to_json(value)? }))?;
        self.client.call_json("workflow", "Signal", &request).await.map(drop)
    }

    /// Ends the run. No further step starts, and nothing is undone.
    pub async fn cancel(&self) -> Result<(), Error> {
        self.client.call_json("workflow", "Cancel", &self.request(json!({}))?).await.map(drop)
    }

    /// Throws an error into the run's code, so that `catch` and `finally` can undo its steps before it ends.
    pub async fn cancel_and_undo(&self) -> Result<(), Error> {
        self.client.call_json("workflow", "Cancel", &self.request(json!({ "undo": true }))?).await.map(drop)
    }

    /// Returns the current state of the run.
    pub async fn status(&self) -> Result<Status, Error> {
        from_json(self.client.read_json("workflow", "Status", &self.request(json!({}))?).await?)
    }

    /// Polls until the run has ended, and returns its result, or [`RUN_FAILED`] or [`RUN_CANCELLED`].
    ///
    /// The client's deadline applies to each poll. To stop waiting, drop the future, which does not affect the run.
    pub async fn result<T: DeserializeOwned>(&self) -> Result<T, Error> {
        let mut pause = FIRST_PAUSE;
        loop {
            let Status { status, result, error, .. } = self.status().await?;
            match status.as_str() {
                "completed" => return from_json(result),
                "failed" => return Err(ended(RUN_FAILED, &error)),
                "cancelled" => return Err(ended(RUN_CANCELLED, "the run was cancelled")),
                // tidy: sleep because a run can last for months, and no connection is held open for it
                _ => tokio::time::sleep(pause).await,
            }
            pause = (pause * 3 / 2).min(LONGEST_PAUSE);
        }
    }

    fn request(&self, mut fields: Value) -> Result<Value, Error> {
        // For an empty id, `workflow.Start` would generate one, which the other methods of this `Run` would not know.
        if self.id.is_empty() {
            return Err(Error::Unsendable("the id of a run must not be empty".into()));
        }
        // `call_json` does not refresh the topology, and a retry needs the addresses of other nodes.
        self.client.inner.refresh_topology();
        (fields["name"], fields["id"]) = (self.name.as_str().into(), self.id.as_str().into());
        Ok(fields)
    }
}

fn ended(reason: Reason, detail: &str) -> Error {
    Error::Answered(reason.because(detail).at("workflow.status"))
}

fn to_json(value: impl Serialize) -> Result<Value, Error> {
    serde_json::to_value(value).map_err(|why| Error::Unsendable(format!("the value is not JSON: {why}")))
}

fn from_json<T: DeserializeOwned>(value: Value) -> Result<T, Error> {
    serde_json::from_value(value).map_err(|why| Error::Unreadable(why.to_string()))
}
