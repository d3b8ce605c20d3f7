//! The endpoints of the `bitcoin` service.

use super::address::Address;
use super::esplora::{self, ESPLORA, Outspend, Tx, Vin, Vout, odd};
use crate::api::*;
use sdk::provider::PROVIDER_NOT_FOUND;
use sdk::settings::NOT_CONFIGURED;
use sdk::{Cx, Error, Result};
use service_support_markets::amount::Exact;
use service_support_markets::{DAY, MINUTE, sourced};
use std::collections::BTreeMap;

const LIMIT_MAX: i32 = 50;

pub async fn price(cx: Cx, request: PriceRequest) -> Result<PriceResponse> {
    let typed = request.symbol.trim().to_ascii_uppercase();
    let symbol = match typed.strip_prefix("BTC").unwrap_or(&typed).trim_start_matches(['-', '/', '_']) {
        "" => "USD",
        symbol => symbol,
    };
    let reply = ESPLORA.get("/v1/prices").cache(MINUTE, 10 * MINUTE).json::<BTreeMap<String, Exact>>(&cx).await;
    let reply = reply.map_err(if_not_found(NOT_CONFIGURED.refuse("the server in bitcoin.api has no prices")))?;
    let price = reply.value.get(symbol).ok_or_else(|| UNSUPPORTED_SYMBOL.because("unsupported symbol"))?.float();
    if price <= 0.0 {
        return Err(odd("has no price yet"));
    }
    Ok(sourced!(reply, PriceResponse::default().symbol(symbol.into()).price(price)))
}

pub async fn balance(cx: Cx, request: BalanceRequest) -> Result<BalanceResponse> {
    let reply = esplora::totals(&cx, &Address::parse(&request.address)?.text, "balance").await?;
    let response = BalanceResponse::default().balance(reply.value.chain_stats.balance());
    Ok(sourced!(reply, response.unconfirmed(reply.value.mempool_stats.balance())))
}

pub async fn lookup(cx: Cx, request: LookupRequest) -> Result<LookupResponse> {
    let address = Address::parse(&request.address)?;
    let limit = if (1..=LIMIT_MAX).contains(&request.limit) { request.limit } else { LIMIT_MAX } as usize;
    let offset = request.offset.max(0) as usize;
    let reply = esplora::totals(&cx, &address.text, "lookup").await?;
    let (chain, mempool) = (&reply.value.chain_stats, &reply.value.mempool_stats);
    let (history, stale) = esplora::history(&cx, &address.text, offset + limit, chain.tx_count as usize).await?;

    // The server may list only some unconfirmed transactions, so the confirmed ones have their own running balance.
    let (mut confirmed, mut unconfirmed) = (chain.balance(), chain.balance() + mempool.balance());
    let mut transactions = vec![];
    for tx in history.into_iter().take(offset + limit) {
        let running = if tx.status.confirmed { &mut confirmed } else { &mut unconfirmed };
        let result = net_effect(&tx, &address.text).ok_or_else(overflow)?;
        transactions.push(convert(tx).result(result).balance(*running));
        *running = running.checked_sub(result).ok_or_else(overflow)?;
    }
    let response = LookupResponse {
        address: address.text,
        hash: address.hash,
        num_tx: i64::from(chain.tx_count) + i64::from(mempool.tx_count),
        num_unredeemed: i64::from(chain.funded_txo_count) - i64::from(chain.spent_txo_count),
        total_received: chain.funded_txo_sum.0,
        total_sent: chain.spent_txo_sum.0,
        final_balance: chain.balance(),
        transactions: transactions.into_iter().skip(offset).collect(),
        unconfirmed: mempool.balance(),
        ..Default::default()
    };
    Ok(sourced!(reply, response).stale(reply.stale || stale))
}

pub async fn transaction(cx: Cx, request: TransactionRequest) -> Result<TransactionResponse> {
    let hash = request.hash.trim().to_ascii_lowercase();
    if hash.len() != 64 || !hash.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Err(INVALID_HASH.because("invalid hash"));
    }
    // Even a confirmed transaction is cached only briefly, because its outputs may be spent later.
    let start = || ESPLORA.get("/tx").segment(&hash).cache(MINUTE / 2, DAY).per_account();
    let not_found = TRANSACTION_NOT_FOUND.because("transaction not found");
    let reply = start().json::<Tx>(&cx).await.map_err(if_not_found(not_found))?;
    let spends = start().segment("outspends").json::<Vec<Outspend>>(&cx).await?;
    let mut tx = convert(reply.value);
    for (output, spend) in tx.outputs.iter_mut().zip(spends.value) {
        output.spent = Some(spend.spent);
    }
    Ok(TransactionResponse {
        hash: tx.hash,
        version: tx.version,
        vin_sz: tx.vin_sz,
        vout_sz: tx.vout_sz,
        lock_time: tx.lock_time,
        size: tx.size,
        block_height: tx.block_height,
        block_index: tx.block_index,
        weight: tx.weight,
        fee: tx.fee,
        inputs: tx.inputs,
        outputs: tx.outputs,
        confirmed: tx.confirmed,
        source: reply.source.into(),
        updated: reply.updated,
        stale: reply.stale || spends.stale,
        ..Default::default()
    })
}

fn if_not_found(instead: Error) -> impl FnOnce(Error) -> Error {
    |error| if error.is(&PROVIDER_NOT_FOUND) { instead } else { error }
}

fn overflow() -> Error {
    odd("has amounts that are too large")
}

fn net_effect(tx: &Tx, address: &str) -> Option<i64> {
    let is_own = |output: &&Vout| output.scriptpubkey_address.as_deref() == Some(address);
    let received = tx.vout.iter().filter(is_own).map(|output| output.value.0);
    let sent = tx.vin.iter().flat_map(|input| &input.prevout).filter(is_own).map(|output| -output.value.0);
    received.chain(sent).try_fold(0, i64::checked_add)
}

fn convert(tx: Tx) -> Transaction {
    let output = |output: Vout| Output {
        hash: tx.txid.clone(),
        value: output.value.0,
        script: output.scriptpubkey,
        address: output.scriptpubkey_address.unwrap_or_default(),
        ..Default::default()
    };
    let height = tx.status.block_height.unwrap_or_default();
    Transaction {
        hash: tx.txid.clone(),
        version: tx.version,
        vin_sz: tx.vin.len() as i64,
        vout_sz: tx.vout.len() as i64,
        lock_time: tx.locktime,
        size: tx.size,
        block_height: height,
        block_index: height,
        weight: tx.weight,
        fee: tx.fee.0,
        inputs: tx.vin.into_iter().map(input).collect(),
        outputs: tx.vout.into_iter().map(output).collect(),
        confirmed: tx.status.confirmed,
        ..Default::default()
    }
}

fn input(input: Vin) -> Input {
    let previous = input.prevout.map(|output| Prev {
        value: output.value.0,
        address: output.scriptpubkey_address.unwrap_or_default(),
        tx_index: 0,
        n: input.vout,
        spent: true,
        script: output.scriptpubkey,
        hash: input.txid,
    });
    Input { prev_out: previous.unwrap_or_default(), script: input.scriptsig }
}
