//! The limits on an account's messages, in total and to one number.

use crate::api::*;
use sdk::prelude::*;
use sdk::provider::Allowance;
use sdk::settings::Setting;
use service_support_common::inner;
use std::time::Duration;
use wire::Outcome;

const HOUR: Duration = Duration::from_secs(3600);

static PER_DAY: Setting = Setting::number(
    "sms.per_day",
    "The most text messages that one account may send in a UTC day. Each segment of a long one counts.",
)
.default("100");
pub static PER_NUMBER: Setting = Setting::number(
    "sms.per_number_per_hour",
    "The most text messages that one account may send to one number in an hour, from 1 to 3600.",
)
.default("10")
.validated(|most| matches!(most.parse(), Ok(1..=3600)).then_some(()).ok_or_else(|| "expected 1 to 3600".into()));
pub static INTERVAL: Setting =
    Setting::duration("sms.interval", "The least time between two messages of one account to one number, up to `1h`.")
        .default("10s");
pub static MESSAGES: Allowance = Allowance::daily("sms", &PER_DAY);

/// The times of the last hour's messages, by a keyed digest of the recipient's number.
pub static RECENT: Table<String, Vec<Time>> = Table::new("recent").expiring();

/// Counts the message `id` once against the limit for the recipient's number, and once per segment against the
/// account's daily limit.
pub async fn spend(cx: &Cx, id: &str, to: &str, segments: u64) -> Result<()> {
    let settings = cx.settings();
    let per_hour = settings.number(&PER_NUMBER)? as i64;
    let interval = settings.duration(&INTERVAL)?.min(HOUR).as_secs() as i64;
    // The request id includes the limits, because a retry after the operator has changed one has a different body.
    let counting = cx.under(&format!(" count {id} {per_hour} {interval}"));
    inner::call(&counting, CountRequest { to: to.into(), per_hour, interval }).await?;
    MESSAGES.spend(cx, segments).await.map_err(inner::as_own)
}

pub fn count(tx: &mut Tx, req: CountRequest) -> Result<CountResponse> {
    let (number, now) = (sdk::hex(&tx.keyed_digest(req.to.as_bytes())), tx.now());
    let mut times = tx.get_at(&RECENT, &number)?.unwrap_or_default();
    times.retain(|time| time.plus(HOUR) > now);
    let after_last = times.last().map(|last| last.plus(Duration::from_secs(req.interval.unsigned_abs())));
    let after_hour = times.iter().rev().nth((req.per_hour.max(1) - 1) as usize).map(|time| time.plus(HOUR));
    let wait = now.until(after_last.max(after_hour).unwrap_or(now));
    if !wait.is_zero() {
        let wait_ms = wait.as_nanos().div_ceil(1_000_000) as u32;
        let detail = format!("too many messages to this number: retry after {} s", wait_ms.div_ceil(1000));
        // The outcome `not_run` lets the caller retry under the same request id.
        return Err(TOO_MANY.because(detail).with_outcome(Outcome::NotRun).retry_after_ms(wait_ms));
    }
    times.push(now);
    tx.put_at_until(&RECENT, &number, &times, now.plus(HOUR))?;
    Ok(CountResponse {})
}
