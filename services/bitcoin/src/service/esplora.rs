//! The requests and replies of Esplora's API. Amounts are whole numbers of satoshi.

use sdk::provider::{PROVIDER_NOT_FOUND, Provider, Reply};
use sdk::settings::Setting;
use sdk::{Cx, Error, Result};
use serde::Deserialize;
use service_support_markets::{MINUTE, bad_reply};
use std::time::Duration;

static API: Setting =
    Setting::url("bitcoin.api", "The base URL of an Esplora API. Only a mempool server also has prices.")
        .default("https://mempool.space/api");
pub static ESPLORA: Provider = Provider::new("esplora", &API).public_rate(5, Duration::from_secs(1));

/// An amount that is neither negative nor so large that sums of amounts could overflow.
#[derive(Clone, Copy, Default, Deserialize)]
#[serde(try_from = "u64")]
pub struct Satoshi(pub i64);

impl TryFrom<u64> for Satoshi {
    type Error = &'static str;

    fn try_from(amount: u64) -> Result<Satoshi, &'static str> {
        if amount < 1 << 62 { Ok(Satoshi(amount as i64)) } else { Err("the amount is too large") }
    }
}

#[derive(Deserialize)]
pub struct Totals {
    pub chain_stats: Stats,
    pub mempool_stats: Stats,
}

#[derive(Deserialize)]
pub struct Stats {
    pub tx_count: u32,
    pub funded_txo_count: u32,
    pub funded_txo_sum: Satoshi,
    pub spent_txo_count: u32,
    pub spent_txo_sum: Satoshi,
}

impl Stats {
    pub fn balance(&self) -> i64 {
        self.funded_txo_sum.0 - self.spent_txo_sum.0
    }
}

#[derive(Deserialize)]
pub struct Tx {
    pub txid: String,
    pub version: i64,
    pub locktime: i64,
    pub size: i64,
    pub weight: i64,
    pub fee: Satoshi,
    pub vin: Vec<Vin>,
    pub vout: Vec<Vout>,
    pub status: Status,
}

#[derive(Deserialize)]
pub struct Vin {
    pub txid: String,
    pub vout: i64,
    /// The output that this input spends. The input of a coinbase transaction has none.
    pub prevout: Option<Vout>,
    #[serde(default)]
    pub scriptsig: String,
}

#[derive(Deserialize)]
pub struct Vout {
    pub scriptpubkey: String,
    pub scriptpubkey_address: Option<String>,
    pub value: Satoshi,
}

#[derive(Deserialize)]
pub struct Status {
    pub confirmed: bool,
    pub block_height: Option<i64>,
}

#[derive(Deserialize)]
pub struct Outspend {
    pub spent: bool,
}

pub fn odd(fault: &str) -> Error {
    bad_reply(ESPLORA.name(), fault)
}

/// Returns the totals of an address. Each `purpose` has its own cache entry, because totals that are older than the
/// transactions they are combined with would give wrong running balances.
pub async fn totals(cx: &Cx, address: &str, purpose: &str) -> Result<Reply<Totals>> {
    let request = ESPLORA.get("/address").segment(address).header("x-purpose", purpose);
    request.cache(MINUTE, 10 * MINUTE).per_account().json(cx).await
}

/// Returns at least the first `wanted` transactions of an address, or all of them if it has fewer. Also returns whether
/// any page was stale.
pub async fn history(cx: &Cx, address: &str, wanted: usize, confirmed_total: usize) -> Result<(Vec<Tx>, bool)> {
    let start = || ESPLORA.get("/address").segment(address).segment("txs").cache(MINUTE, 10 * MINUTE).per_account();
    // The first page has unconfirmed transactions and then confirmed ones. Servers differ in the size of a page.
    let first = start().json::<Vec<Tx>>(cx).await?;
    let (mut all, mut stale) = (first.value, first.stale);
    let mut has_chain = true;
    while all.len() < wanted && all.iter().filter(|tx| tx.status.confirmed).count() < confirmed_total {
        let last = all.last().filter(|tx| tx.status.confirmed);
        let request = last.into_iter().fold(start().segment("chain"), |request, last| request.segment(&last.txid));
        let after = start().query_if("after_txid", all.last().map(|last| &last.txid));
        let request = if has_chain { request } else { after };
        let page = match request.json::<Vec<Tx>>(cx).await {
            // A mempool server with an Electrum backend has no `/txs/chain` path. It pages with the query parameter
            // `after_txid` instead.
            Err(error) if has_chain && error.is(&PROVIDER_NOT_FOUND) => {
                has_chain = false;
                continue;
            }
            page => page?,
        };
        let Some(next) = page.value.first() else { break };
        if all.iter().any(|seen| seen.txid == next.txid && (seen.status.confirmed || !has_chain)) {
            return Err(odd("repeats a page"));
        }
        // A transaction may have been confirmed since the first page was read.
        all.retain(|seen| page.value.iter().all(|tx| tx.txid != seen.txid));
        all.extend(page.value);
        stale |= page.stale;
    }
    Ok((all, stale))
}

pub async fn check(cx: Cx) -> Result<String> {
    let height = ESPLORA.get("/blocks/tip/height").json::<u64>(&cx).await?.value;
    Ok(format!("esplora's newest block is {height}"))
}
