//! Keeps one visitor from using up an account's allowance of sign-in mail.
//!
//! The visitors of one network may ask for half of what is left in the hour. Their requests are counted, and not the
//! mails that result, so that a request for an unknown address costs as much as one for a user's address.

use super::class::Class;
use super::provider::{Route, has_sign_in_settings, route};
use crate::api::*;
use core::net::{IpAddr, Ipv6Addr};
use sdk::prelude::*;
use service_support_common::inner;
use std::time::Duration;

/// Providers give one subscriber up to a /48 network.
const IPV6_PREFIX_BITS: u32 = 48;
const REPLY_KEPT: Duration = Duration::from_secs(300);

/// How many more requests each network may make in this hour, by its keyed digest. The key includes the limit, so that
/// raising it helps at once.
pub static SHARES: Table<(String, u64), u64> = Table::new("visitor_shares").expiring();

/// Counts a request for sign-in mail from [`sdk::EndUser::ip`]. If it must be refused, this returns the milliseconds
/// until the next hour.
pub async fn count_visitor(cx: &Cx, ip: &str) -> Result<Option<u32>> {
    let Ok(ip) = ip.parse::<IpAddr>() else { return Ok(None) };
    let has_allowance = match route(cx).await? {
        Some(route) => route != Route::Outbox,
        None => has_sign_in_settings(cx)?,
    };
    if !has_allowance {
        return Ok(None);
    }
    let limit = Class::SignIn.allowance().limit(cx)?.min(ALLOWANCE_MAX.into());
    let request = CountVisitorRequest { network: network(ip).to_string(), limit };
    // The call has its own request id, because a retry may come from another address.
    let cx = cx.under(&format!(" count visitor {}", sdk::hex(&cx.node_context().random::<16>())));
    let counted = inner::call(&cx, request).await.map_err(|error| error.with_outcome(wire::Outcome::NotRun))?;
    Ok(counted.wait_ms)
}

fn network(ip: IpAddr) -> IpAddr {
    match ip.to_canonical() {
        IpAddr::V6(ip) => Ipv6Addr::from_bits(ip.to_bits() & !(u128::MAX >> IPV6_PREFIX_BITS)).into(),
        ip => ip,
    }
}

pub fn count(tx: &mut Tx, req: CountVisitorRequest) -> Result<CountVisitorResponse> {
    tx.keep_reply_until(tx.now().plus(REPLY_KEPT));
    let (spent, ends) = Class::SignIn.allowance().spent(tx)?;
    let half = req.limit.saturating_sub(spent) / 2;
    let key = (sdk::hex(&tx.keyed_digest(req.network.as_bytes())), req.limit);
    // A first request always passes, so that the last mail of the allowance can be sent too.
    let share = tx.get_at(&SHARES, &key)?.map_or(half.max(1), |share| share.min(half));
    if share == 0 {
        return Ok(CountVisitorResponse { wait_ms: Some(tx.now().until(ends).as_millis() as u32 + 1) });
    }
    tx.put_at_until(&SHARES, &key, &(share - 1), ends)?;
    Ok(CountVisitorResponse { wait_ms: None })
}
