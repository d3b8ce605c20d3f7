//! Makes a single call to an address. The caller need not be a member of the cluster.

use super::calls::answer_in;
use super::dial;
use super::frame::{BODY_BYTES_MAX, Frame, Kind};
use super::hello::ConnectError;
use super::link::{Link, LinkError};
use super::shared::Dial;
use super::{CallError, Me, Rejection};
use crate::trust::Keyring;
use bytes::Bytes;
use std::time::Instant;
use tokio::time::timeout_at;

/// Calls the node at `address`, a `host:port` that is resolved on each call. If the connection is rejected, the error
/// is `NotSent` with the reason.
pub async fn ask(
    address: &str,
    keyring: &Keyring,
    me: Me,
    kind: u8,
    body: Bytes,
    deadline: Instant,
) -> Result<Bytes, CallError> {
    ask_over(&dial::over_tls(keyring.clone()), address, me, kind, body, deadline).await
}

/// Tries a handshake with `address`. Returns `None` if it succeeds, the rejection if there is one, and an error if no
/// node is reachable.
pub async fn knock(address: &str, keyring: &Keyring, me: Me) -> Result<Option<Rejection>, String> {
    match dial::to_address(&dial::over_tls(keyring.clone()), address, &me).await {
        Ok(_) => Ok(None),
        Err(ConnectError::Refused(rejection)) => Ok(Some(rejection)),
        Err(ConnectError::NotListening(why) | ConnectError::Failed(why)) => Err(why),
    }
}

pub(super) async fn ask_over(
    dial: &Dial,
    address: &str,
    me: Me,
    kind: u8,
    body: Bytes,
    deadline: Instant,
) -> Result<Bytes, CallError> {
    if body.len() > BODY_BYTES_MAX {
        return Err(CallError::NotSent(format!("the call has {} bytes; the limit is {BODY_BYTES_MAX}", body.len())));
    }
    let mut link = match timeout_at(deadline.into(), dial::to_address(dial, address, &me)).await {
        Ok(Ok((link, _))) => link,
        Ok(Err(why)) => return Err(CallError::NotSent(format!("{address}: {why}"))),
        Err(_) => return Err(CallError::NotSent(format!("{address}: no connection in time"))),
    };
    let left = deadline.saturating_duration_since(Instant::now()).as_millis();
    let time_left_ms = u32::try_from(left).unwrap_or(u32::MAX);
    let end = link.put(&Frame { kind: Kind::Call, what: kind, id: 1, time_left_ms, body });
    let answer = timeout_at(deadline.into(), answer(&mut link)).await;
    let sent = link.handed() >= end;
    match answer {
        Ok(Ok(frame)) => answer_in(frame),
        Ok(Err(broken)) if sent => Err(CallError::Lost(format!("{address}: {broken}"))),
        Ok(Err(broken)) => Err(CallError::NotSent(format!("{address}: {broken}"))),
        Err(_) if sent => Err(CallError::TimedOut),
        Err(_) => Err(CallError::NotSent(format!("{address}: the deadline passed before the call was sent"))),
    }
}

async fn answer(link: &mut Link) -> Result<Frame, LinkError> {
    loop {
        let frame = link.receive().await?;
        if matches!(frame.kind, Kind::Answer | Kind::Failed) {
            return Ok(frame);
        }
    }
}
