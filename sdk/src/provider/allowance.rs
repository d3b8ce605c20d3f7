//! [`Allowance`], a limit on how much one account may use a service in a period, counted for the whole cluster.

use super::errors::millis;
use crate::runtime::Run;
use crate::settings::Setting;
use crate::{Cx, Endpoint, Format, Key, Read, Reason, Request, Result, Row, Time, Tx};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use wire::endpoint::{decode, encode, kind};

/// The account has used up its allowance for this period. The detail names the setting.
pub const ALLOWANCE_USED: Reason = Reason::too_many("allowance_used");

/// The amount spent in the current period. It expires when the period ends.
pub(crate) static COUNTER: Row<u64> = Row::new("_allowance").expiring();

/// The declaration of an allowance. Register it with [`Service::allowance`](crate::Service::allowance).
#[derive(Clone, Copy, Debug)]
pub struct Allowance {
    pub(crate) service: &'static str,
    pub(crate) limit: &'static Setting,
    period: Duration,
}

impl Allowance {
    /// Declares an allowance of `service` for each UTC day. `limit` is a number setting with a default.
    pub const fn daily(service: &'static str, limit: &'static Setting) -> Allowance {
        Allowance::per(Duration::from_secs(86_400), service, limit)
    }

    /// Declares an allowance for each period of this length, such as a minute or an hour.
    pub const fn per(period: Duration, service: &'static str, limit: &'static Setting) -> Allowance {
        assert!(period.as_secs() > 0, "the period must be at least one second");
        Allowance { service, limit, period }
    }

    /// Counts `amount` against the calling account, or fails with [`ALLOWANCE_USED`] and counts nothing. A retried
    /// handler counts again.
    pub async fn spend(&self, cx: &Cx, amount: u64) -> Result<()> {
        self.send(cx, amount, cx.settings().number(self.limit)?).await
    }

    /// Counts `amount` even if that exceeds the limit. Use it for a cost that is known only after the call.
    pub async fn add(&self, cx: &Cx, amount: u64) -> Result<()> {
        self.send(cx, amount, u64::MAX).await
    }

    async fn send(&self, cx: &Cx, amount: u64, limit: u64) -> Result<()> {
        let request = SpendRequest { setting: self.limit.key.into(), seconds: self.period.as_secs(), amount, limit };
        // Use a separate request id. A handler's calls are identified by their order (P12), and this call is skipped on
        // a cache hit, which would change that order.
        let cx = cx.under(&format!(" allowance {}", crate::hex(&cx.node_context().random::<16>())));
        match cx.call_as(endpoint(self.service), request).await {
            Ok(SpendResponse { wait_ms: None }) => Ok(()),
            Ok(SpendResponse { wait_ms: Some(wait_ms) }) => {
                let detail = format!("this account has reached its limit of {limit}, which {} sets", self.limit.key);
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
}

#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct SpendResponse {
    /// If the amount was not counted, the time until the next period.
    wait_ms: Option<u32>,
}

impl Request for SpendRequest {
    type Response = SpendResponse;
    type Kind = kind::Command;
    const SERVICE: &'static str = "~";
    const ENDPOINT: &'static str = "~Spend";
    const KEY: &'static str = "setting";
    const INTERNAL: bool = true;
    const SINCE: Format = Format::V4;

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

fn spend(tx: &mut Tx, request: SpendRequest) -> Result<SpendResponse> {
    let (elapsed, period) = (Time::default().until(tx.now()).as_secs(), request.seconds.max(1));
    let ends = Time::default().plus(Duration::from_secs((elapsed / period + 1) * period));
    // The request id is never used again after the call, so its reply need not be stored for long.
    tx.keep_reply_until(tx.now().plus(Duration::from_secs(300)));
    let spent = tx.get_or_default(&COUNTER)?.saturating_add(request.amount);
    if spent > request.limit {
        return Ok(SpendResponse { wait_ms: Some(millis(tx.now().until(ends))) });
    }
    tx.put_until(&COUNTER, &spent, ends)?;
    Ok(SpendResponse { wait_ms: None })
}
