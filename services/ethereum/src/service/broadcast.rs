//! Broadcasts. A request id is bound to one transaction, and the chain runs a transaction at most once however often it
//! is sent. A retry may therefore send it again, also after the loss of a node.

use crate::api::*;
use sdk::provider::PROVIDER_FAILED;
use sdk::{Cx, Error, Result, Tx};
use serde::de::IgnoredAny;
use serde_json::json;
use service_support_common::inner;
use service_support_markets::ethereum::{self, RPC_URL, answer, call, result};
use wire::Outcome;

/// Binds the request id to a transaction hash without writing a row. The runtime stores the call under the request id,
/// and so rejects a later call that has the same id but a different hash.
pub fn claim(_: &mut Tx, _: ClaimRequest) -> Result<ClaimResponse> {
    Ok(ClaimResponse {})
}

pub async fn broadcast(cx: Cx, request: BroadcastRequest) -> Result<BroadcastResponse> {
    let signed = ethereum::bytes(&request.hex).filter(|bytes| (1..=TRANSACTION_BYTES_MAX).contains(&bytes.len()));
    let signed =
        signed.ok_or_else(|| INVALID_HEX.because("invalid hex: expected 0x and up to 128 KiB in hex digits"))?;
    let hash = ethereum::hash(&signed);
    let url = cx.settings().require(&RPC_URL)?;
    inner::call(&cx, ClaimRequest { hash: hash.clone() }).await?;

    let sent = call("eth_sendRawTransaction", json!([ethereum::hex(&signed)])).decode(&cx, answer::<String>).await;
    let error = match sent.map(|reply| reply.value) {
        Ok(Ok(accepted)) if accepted.eq_ignore_ascii_case(&hash) => return Ok(BroadcastResponse { hash }),
        Ok(Ok(_)) => unknown(PROVIDER_FAILED.refuse("the Ethereum node returned a different hash"), &hash),
        Ok(Err(refusal)) => TRANSACTION_REJECTED.because(without_key(&refusal.message, &url)),
        Err(error) if error.outcome == Outcome::NotRun => return Err(error),
        Err(error) => unknown(error, &hash),
    };
    // Ethereum nodes also reject a transaction that they already have. Their error messages vary, so look the
    // transaction up to detect that case.
    let known = call("eth_getTransactionByHash", json!([hash])).safe().decode(&cx, result::<Option<IgnoredAny>>).await;
    match known.map(|reply| reply.value) {
        Ok(Some(_)) => Ok(BroadcastResponse { hash }),
        Err(failure) if error.is(&TRANSACTION_REJECTED) => Err(unknown(failure, &hash)),
        Ok(None) | Err(_) => Err(error),
    }
}

fn unknown(error: Error, hash: &str) -> Error {
    let detail = format!("transaction {hash} may have been broadcast, and sending it again is safe: {}", error.detail);
    Error { detail, ..error }.with_outcome(Outcome::Unknown)
}

/// Shortens the Ethereum node's message and hides the parts of the node's URL in it, because they may hold an API key.
fn without_key(message: &str, url: &str) -> String {
    let parts = url.split('/').skip(2).filter(|part| part.len() >= 8);
    parts.fold(message.to_string(), |message, part| message.replace(part, "…")).chars().take(300).collect()
}
