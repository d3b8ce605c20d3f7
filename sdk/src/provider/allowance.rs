//! [`Allowance`], a limit on how much one account may use a service in a period, counted for the whole cluster.
//!
//! One [visitor](Cx::visitor) may spend only half of what is left, so that the account and other visitors keep the rest.

use super::errors::millis;
use crate::runtime::Run;
use crate::settings::Setting;
use crate::survey::{Measure, Observation};
use crate::{Cx, Endpoint, Key, Read, Reason, Request, Result, Row, Table, Time, Tx, View};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use wire::endpoint::{decode, encode, kind};

/// The account has used up its allowance for this period. The detail names the setting.
pub const ALLOWANCE_USED: Reason = Reason::too_many("allowance_used");

/// The amount spent in the current period. It expires when the period ends.
pub(crate) static COUNTER: Row<u64> = Row::new("_allowance").expiring();
/// What each visitor may still spend in this period, by their keyed digest. The key includes the limit, so that raising
/// it helps at once.
pub(crate) static SHARES: Table<(String, u64), u64> = Table::new("_allowance_shares").expiring();
/// The limit that the account has reached, and when it last did so. It is kept for the doctor.
pub(crate) static USED_UP: Row<(u64, Time)> = Row::new(USED_UP_NAME).expiring();
pub(crate) const USED_UP_NAME: &str = "_allowance_used";
/// A used-up allowance is reported until its period ends, but at least this long.
const REPORTED_MIN: Duration = Duration::from_secs(3600);

/// The declaration of an allowance. Register it with [`Service::allowance`](crate::Service::allowance).
#[derive(Clone, Copy, Debug)]
pub struct Allowance {
    pub(crate) service: &'static str,
    pub(crate) limit: &'static Setting,
    period: Duration,
    fallback: Option<&'static Setting>,
    /// The percentage of the limit that is left for other work.
    reserve: u64,
}

impl Allowance {
    /// Declares an allowance of `service` for each UTC day. `limit` is a number setting with a default.
    pub const fn daily(service: &'static str, limit: &'static Setting) -> Allowance {
        Allowance::per(Duration::from_secs(86_400), service, limit)
    }

    /// Declares an allowance for each period of this length, such as a minute or an hour.
    pub const fn per(period: Duration, service: &'static str, limit: &'static Setting) -> Allowance {
        assert!(period.as_secs() > 0, "the period must be at least one second");
        Allowance { service, limit, period, fallback: None, reserve: 0 }
    }

    /// Takes the limit from `fallback` while the allowance's own setting is not set. The counts stay separate.
    #[doc(hidden)]
    pub const fn or(self, fallback: &'static Setting) -> Allowance {
        Allowance { fallback: Some(fallback), ..self }
    }

    /// Returns the same allowance for work that nobody waits for, which leaves a percentage of the limit to other calls.
    pub const fn leaving(self, percent: u64) -> Allowance {
        Allowance { reserve: percent, ..self }
    }

    /// Returns the limit that applies now.
    #[doc(hidden)]
    pub fn limit(&self, cx: &Cx) -> Result<u64> {
        match self.fallback {
            Some(fallback) if cx.settings().configured(self.limit)?.is_none() => cx.settings().number(fallback),
            _ => cx.settings().number(self.limit),
        }
    }

    /// Returns the amount spent in this period, and the period's end. The command's key must be `~` and the setting's.
    #[doc(hidden)]
    pub fn spent(&self, tx: &Tx) -> Result<(u64, Time)> {
        assert!(tx.key().strip_prefix('~') == Some(self.limit.key), "the counter is in another entity");
        Ok((tx.get_or_default(&COUNTER)?, period_end(tx.now(), self.period.as_secs())))
    }

    /// Counts `amount` against the calling account, or fails with [`ALLOWANCE_USED`] and counts nothing. A retried
    /// handler counts again.
    pub async fn spend(&self, cx: &Cx, amount: u64) -> Result<()> {
        self.send(cx, SpendRequest { amount, ..SpendRequest::default() }).await
    }

    /// Counts `amount` even if that exceeds the limit. Use it for a cost that is known only after the call.
    pub async fn add(&self, cx: &Cx, amount: u64) -> Result<()> {
        self.send(cx, SpendRequest { amount, is_owed: true, ..SpendRequest::default() }).await
    }

    async fn send(&self, cx: &Cx, request: SpendRequest) -> Result<()> {
        let (limit, visitor) = (self.limit(cx)?, cx.visitor().as_deref().map(String::from));
        let (setting, seconds) = (self.limit.key, self.period.as_secs());
        let reserved = limit.saturating_mul(self.reserve) / 100;
        let request = SpendRequest { setting: setting.into(), seconds, limit: limit - reserved, visitor, ..request };
        // Use a separate request id. A handler's calls are identified by their order (P12), and this call is skipped on
        // a cache hit, which would change that order.
        let cx = cx.under(&format!(" allowance {}", crate::hex(&cx.node_context().random::<16>())));
        match cx.call_as(endpoint(self.service), request).await {
            Ok(SpendResponse::Counted) => Ok(()),
            Ok(SpendResponse::AboveLimit { wait_ms }) => {
                let detail = match reserved {
                    0 => format!("this account has reached its limit of {limit}, which {setting} sets"),
                    _ => format!("background work leaves the last {reserved} of the {limit} that {setting} sets"),
                };
                Err(ALLOWANCE_USED.refuse(detail).retry_after_ms(wait_ms))
            }
            Ok(SpendResponse::AboveShare { wait_ms }) => {
                let detail =
                    format!("one visitor may use only half of what is left of the {limit} that {setting} sets");
                Err(ALLOWANCE_USED.refuse(detail).retry_after_ms(wait_ms))
            }
            // Report `not_run` whether or not the usage was counted, because the work that it pays for has not started.
            Err(error) => Err(error.with_outcome(wire::Outcome::NotRun)),
        }
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct SpendRequest {
    setting: String,
    seconds: u64,
    amount: u64,
    limit: u64,
    visitor: Option<String>,
    /// Whether the amount has been used already, and so counts even beyond a limit.
    is_owed: bool,
}

/// `wait_ms` is the time until the next period.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
enum SpendResponse {
    #[default]
    Counted,
    AboveLimit {
        wait_ms: u32,
    },
    AboveShare {
        wait_ms: u32,
    },
}

impl Request for SpendRequest {
    type Response = SpendResponse;
    type Kind = kind::Command;
    const SERVICE: &'static str = "~";
    const ENDPOINT: &'static str = "~Spend";
    const KEY: &'static str = "setting";
    const INTERNAL: bool = true;

    fn key(&self) -> Key {
        Key::Entity(format!("~{}", self.setting))
    }
}

fn endpoint(service: &'static str) -> Endpoint {
    let mut endpoint = Endpoint::of::<SpendRequest>();
    endpoint.service = service;
    endpoint
}

/// Returns the internal command that counts usage. It is added to every service that has an allowance.
pub(crate) fn spend_endpoint(service: &'static str) -> (Endpoint, Run) {
    (endpoint(service), Run::Command(Arc::new(|tx, body| encode(&spend(tx, decode(body)?)?))))
}

fn period_end(now: Time, seconds: u64) -> Time {
    let (elapsed, period) = (Time::default().until(now).as_secs(), seconds.max(1));
    Time::default().plus(Duration::from_secs((elapsed / period + 1) * period))
}

fn spend(tx: &mut Tx, request: SpendRequest) -> Result<SpendResponse> {
    let ends = period_end(tx.now(), request.seconds);
    // The request id is never used again after the call, so its reply need not be stored for long.
    tx.keep_reply_until(tx.now().plus(Duration::from_secs(300)));
    let SpendRequest { amount, limit, is_owed, .. } = request;
    let (before, wait_ms) = (tx.get_or_default(&COUNTER)?, millis(tx.now().until(ends)));
    let spent = before.saturating_add(amount);
    if spent > limit && !is_owed {
        update_report(tx, spent, limit, ends)?;
        return Ok(SpendResponse::AboveLimit { wait_ms });
    }
    if let Some(visitor) = &request.visitor {
        let (key, half) = ((crate::hex(&tx.keyed_digest(visitor.as_bytes())), limit), limit.saturating_sub(before) / 2);
        // A new visitor gets at least one, so that the last of the allowance can be used too.
        let share = tx.get_at(&SHARES, &key)?.map_or(half.max(1), |share| share.min(half));
        if amount > share && !is_owed {
            return Ok(SpendResponse::AboveShare { wait_ms });
        }
        tx.put_at_until(&SHARES, &key, &share.saturating_sub(amount), ends)?;
    }
    update_report(tx, spent, limit, ends)?;
    tx.put_until(&COUNTER, &spent, ends)?;
    Ok(SpendResponse::Counted)
}

/// Records that the allowance is used up, or deletes that record once the operator has raised the limit.
fn update_report(tx: &mut Tx, spent: u64, limit: u64, ends: Time) -> Result<()> {
    let now = tx.now();
    if spent >= limit {
        tx.put_until(&USED_UP, &(limit, now), ends.max(now.plus(REPORTED_MIN)))?;
    } else if tx.get(&USED_UP)?.is_some_and(|(reached, _)| reached < limit) {
        tx.delete(&USED_UP)?;
    }
    Ok(())
}

/// Tells the survey of a used-up allowance.
pub(crate) fn observe_used_up(view: &View) -> Result<Option<Observation>> {
    let Some((limit, time)) = view.get(&USED_UP)? else { return Ok(None) };
    let subject = format!("{} ({limit})", view.key().trim_start_matches('~'));
    Ok(Some(Measure::UsedAllowances.counted(subject, 1, time)))
}
