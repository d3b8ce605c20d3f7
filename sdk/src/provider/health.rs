//! The circuit breaker and the rate limit of one provider's server, as one node sees them.

use super::errors::{PROVIDER_DOWN, PROVIDER_LIMITED, millis};
use crate::fetch::{OUTBOUND_BUSY, OUTBOUND_OFF};
use crate::settings::{Setting, parse_duration};
use crate::{Error, Result, Time};
use std::time::Duration;

/// The operator's rate limits, which replace those that the providers declare.
pub static RATE_LIMITS: Setting = Setting::text(
    "outbound.rate_limits",
    "The most calls that the whole cluster makes to a provider, such as `nominatim=5/1s, twilio=30/1m`. A provider's \
     name is the `source` of its replies. Public servers are limited to their published rates by default.",
)
.validated(|limits| match limits.split(',').find(|entry| Rate::parse(entry).is_none()) {
    Some(entry) => Err(format!("{:?} is not of the form NAME=CALLS/DURATION", entry.trim())),
    None => Ok(()),
});

/// After this many failures in a row the circuit opens.
const FAILURES_MAX: u32 = 5;
/// While the circuit is open, one probe request is allowed per this interval.
const OPEN_FOR: Duration = Duration::from_secs(15);
/// Bounds on how long a call waits for the rate limit. It may wait for the first duration or for one interval between
/// calls, whichever is longer, but never longer than the second duration.
const WAIT: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(6));

#[derive(Clone, Copy)]
pub(super) struct Rate {
    pub calls: u32,
    pub per: Duration,
}

impl Rate {
    /// Finds a provider's entry in the value of [`RATE_LIMITS`].
    pub fn find(limits: &str, provider: &str) -> Option<Rate> {
        let mut entries = limits.split(',').filter_map(Rate::parse);
        entries.find(|(name, _)| name.eq_ignore_ascii_case(provider)).map(|(_, rate)| rate)
    }

    fn parse(entry: &str) -> Option<(&str, Rate)> {
        let (name, rate) = entry.split_once('=')?;
        let (calls, per) = rate.split_once('/')?;
        let per = parse_duration(per.trim()).or_else(|| parse_duration(&format!("1{}", per.trim())))?;
        Some((name.trim(), Rate { calls: calls.trim().parse().ok().filter(|calls| *calls > 0)?, per }))
    }

    /// Returns one node's share of the rate.
    pub fn shared_by(self, nodes: usize) -> Rate {
        let nodes = u32::try_from(nodes).unwrap_or(u32::MAX).max(1);
        let calls = (self.calls / nodes).max(1);
        Rate { calls, per: (self.per / self.calls).saturating_mul(nodes).saturating_mul(calls) }
    }
}

#[derive(Default)]
pub(super) struct Health {
    failures: u32,
    /// While the circuit is open, the time of the next probe.
    probe_at: Time,
    /// The end of the wait that the provider has asked for.
    limited_until: Time,
    /// The time at which the rate limit's bucket is full again.
    refilled_at: Time,
    /// Whether the last call was refused because outbound connections are off on this node. No rate limit applies then.
    is_offline: bool,
}

fn limited(provider: &str, wait: Duration) -> Error {
    PROVIDER_LIMITED.refuse(format!("the rate limit for {provider} is used up")).retry_after_ms(millis(wait))
}

impl Health {
    /// Refuses a call while the provider has asked for a pause or the circuit is open.
    pub fn check(&mut self, provider: &str, now: Time) -> Result<()> {
        if now < self.limited_until {
            return Err(limited(provider, now.until(self.limited_until)));
        }
        if self.failures >= FAILURES_MAX {
            if now < self.probe_at {
                let detail = format!("{provider} failed {FAILURES_MAX} times in a row and is not being called");
                return Err(PROVIDER_DOWN.refuse(detail).retry_after_ms(millis(now.until(self.probe_at))));
            }
            self.probe_at = now.plus(OPEN_FOR);
        }
        Ok(())
    }

    /// Counts a call against the rate limit, and returns how long it must wait before it is sent.
    pub fn take_turn(&mut self, provider: &str, rate: Option<Rate>, now: Time) -> Result<Duration> {
        let Some(Rate { calls, per }) = rate.filter(|_| !self.is_offline) else { return Ok(Duration::ZERO) };
        let interval = per / calls;
        let refilled_at = self.refilled_at.max(now).plus(interval);
        let wait = now.until(refilled_at).saturating_sub(per);
        if wait > interval.clamp(WAIT.0, WAIT.1) {
            return Err(limited(provider, wait));
        }
        self.refilled_at = refilled_at;
        Ok(wait)
    }

    /// Records how a call ended.
    pub fn record(&mut self, error: Option<&Error>, now: Time) {
        self.is_offline = error.is_some_and(|error| error.is(&OUTBOUND_OFF));
        match error {
            // These errors arise on this node, and say nothing about the provider's health.
            Some(error) if error.is(&OUTBOUND_OFF) || error.is(&OUTBOUND_BUSY) => {}
            Some(error) if error.code == 429 => {
                self.limited_until = now.plus(Duration::from_millis(error.retry_after_ms.into()));
            }
            // Only 502 and 504 count as failures. Rejected credentials give a 503, which must not open the circuit and
            // delay the first call with a corrected key.
            Some(error) if matches!(error.code, 502 | 504) => {
                self.failures = self.failures.saturating_add(1);
                self.probe_at = now.plus(OPEN_FOR);
            }
            _ => self.failures = 0,
        }
    }
}
