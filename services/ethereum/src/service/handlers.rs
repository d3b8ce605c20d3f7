//! The endpoints that read from the Ethereum node.

use crate::api::*;
use sdk::{Cx, Fetched, Result};
use serde::Deserialize;
use serde_json::json;
use service_support_markets::ethereum::{self, call, quantity, result};
use service_support_markets::{MINUTE, sourced};
use std::time::Duration;

pub async fn balance(cx: Cx, request: BalanceRequest) -> Result<BalanceResponse> {
    let address = ethereum::address(&request.address);
    let address = address.map_err(|why| INVALID_ADDRESS.because(format!("invalid address: {why}")))?;
    let request = call("eth_getBalance", json!([address, "latest"])).cache(MINUTE / 4, 10 * MINUTE).per_account();
    let reply = request.decode(&cx, |response| quantity(&result::<String>(response)?)).await?;
    let narrow = reply.value.parse::<i64>().ok();
    let response = BalanceResponse::default().balance(narrow.unwrap_or(i64::MAX)).saturated(narrow.is_none());
    Ok(sourced!(reply, response.ether(ether(&reply.value)).wei(reply.value)))
}

/// Converts wei to ether by moving the decimal point 18 places.
fn ether(wei: &str) -> String {
    let padded = format!("{wei:0>19}");
    let (whole, fraction) = padded.split_at(padded.len() - 18);
    format!("{whole}.{}", fraction.trim_end_matches('0')).trim_end_matches('.').into()
}

/// A pending transaction has no block, an old one has no type or fee limits, and one that creates a contract has no `to`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Found {
    hash: String,
    from: String,
    value: String,
    block_hash: Option<String>,
    block_number: Option<String>,
    gas: Option<String>,
    gas_price: Option<String>,
    max_fee_per_gas: Option<String>,
    max_priority_fee_per_gas: Option<String>,
    input: Option<String>,
    nonce: Option<String>,
    to: Option<String>,
    transaction_index: Option<String>,
    r#type: Option<String>,
    chain_id: Option<String>,
    v: Option<String>,
    r: Option<String>,
    s: Option<String>,
}

pub async fn transaction(cx: Cx, request: TransactionRequest) -> Result<TransactionResponse> {
    let hash = ethereum::bytes(&request.hash).filter(|hash| hash.len() == 32);
    let hash = ethereum::hex(&hash.ok_or_else(|| INVALID_HASH.because("invalid hash: expected 0x and 64 hex digits"))?);
    // A pending or unknown transaction can be mined at any moment.
    let request = call("eth_getTransactionByHash", json!([hash])).cache(Duration::from_secs(5), 10 * MINUTE);
    let reply = request.per_account().decode(&cx, read).await?;
    Ok(sourced!(reply, reply.value))
}

fn read(response: &Fetched) -> Result<TransactionResponse> {
    let found: Found =
        result::<Option<_>>(response)?.ok_or_else(|| TRANSACTION_NOT_FOUND.because("transaction not found"))?;
    Ok(TransactionResponse {
        hash: found.hash,
        block_hash: found.block_hash.unwrap_or_default(),
        block_number: found.block_number.unwrap_or_default(),
        from_address: found.from,
        gas: found.gas.unwrap_or_default(),
        gas_price: found.gas_price.unwrap_or_default(),
        max_fee_per_gas: found.max_fee_per_gas.unwrap_or_default(),
        max_priority_fee_per_gas: found.max_priority_fee_per_gas.unwrap_or_default(),
        input: found.input.unwrap_or_default(),
        nonce: found.nonce.unwrap_or_default(),
        to_address: found.to.unwrap_or_default(),
        tx_index: found.transaction_index.unwrap_or_default(),
        value: found.value,
        r#type: found.r#type.unwrap_or_default(),
        chain_id: found.chain_id.unwrap_or_default(),
        v: found.v.unwrap_or_default(),
        r: found.r.unwrap_or_default(),
        s: found.s.unwrap_or_default(),
        ..Default::default()
    })
}
