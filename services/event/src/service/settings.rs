//! The stored settings of a group: its retry policy and its webhook.

use crate::api::*;
use crate::trigger::SubscribeRequest;
use sdk::Backoff;
use sdk::prelude::*;
use std::time::Duration;

/// Each group's retry policy, webhook and failure counts.
pub static QUEUES: Table<String, Queue> = Table::new("queues");

/// With the default back-off of a trigger, this many attempts take a little more than a day.
const TRIGGER_ATTEMPTS: u32 = 31;
/// The same for a webhook, whose back-off grows more slowly.
const WEBHOOK_ATTEMPTS: u32 = 36;

/// How often and how soon a group tries an event again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policy {
    /// It is 0 if nobody has chosen it. [`Queue::policy`] then gives the default.
    pub max_attempts: u32,
    pub backoff_ms: u32,
    pub max_backoff_ms: u32,
}

impl Default for Policy {
    fn default() -> Policy {
        Policy { max_attempts: 0, backoff_ms: 1000, max_backoff_ms: 3_600_000 }
    }
}

impl Policy {
    /// Completes the settings of a trigger. A workflow fails only on an event that can start no run, so by default it
    /// does not try again.
    pub fn of_trigger(member: &SubscribeRequest) -> Policy {
        let settings = &member.settings;
        let or = |value: i32, default: u32| if value == 0 { default } else { value.unsigned_abs() };
        let usual = Policy::default();
        let attempts = if member.outlasts_outages() { TRIGGER_ATTEMPTS } else { 1 };
        let backoff_ms = or(settings.backoff_ms, usual.backoff_ms);
        let max_backoff_ms = or(settings.max_backoff_ms, usual.max_backoff_ms.max(backoff_ms));
        Policy { max_attempts: or(settings.max_attempts, attempts), backoff_ms, max_backoff_ms }
    }

    /// Returns its waits, which each failure multiplies by `factor`.
    pub fn backoff(&self, factor: u32) -> Backoff {
        let [first, longest] = [self.backoff_ms, self.max_backoff_ms].map(|ms| Duration::from_millis(ms.into()));
        Backoff::new(first, factor, longest)
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Webhook {
    pub url: String,
    pub concurrency: u32,
    /// The encrypted signing key.
    pub key: Bytes,
    /// The previous signing key, encrypted, and the time until which requests are also signed with it.
    pub previous: Option<(Bytes, Time)>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Queue {
    /// The retry policy, which is `None` until the group is configured.
    pub policy: Option<Policy>,
    pub webhook: Option<Webhook>,
    /// Whether `ConfigureGroup` created the group and nothing has read from it yet.
    pub is_unread: bool,
    /// Whether an event has ever failed or expired. Only then can the group have rows in [`COPIES`].
    pub has_failed: bool,
    /// The number of the group's rows in [`WAITING`](groups::WAITING).
    pub waiting: u64,
    /// The number of the group's rows in [`DEAD`].
    pub dead: u64,
}

impl Queue {
    /// Returns the policy that applies, with the defaults for what has not been configured.
    pub fn policy(&self) -> Policy {
        let mut policy = self.policy.unwrap_or_default();
        if policy.max_attempts == 0 {
            policy.max_attempts = if self.webhook.is_some() { WEBHOOK_ATTEMPTS } else { TRIES_MAX };
        }
        policy
    }
}
