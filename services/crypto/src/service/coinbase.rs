//! Prices, quotes, history and symbols from Coinbase Exchange.

use crate::api::*;
use sdk::provider::{Provider, ProviderRequest, Reply, from_json};
use sdk::settings::Setting;
use sdk::{Cx, Fetched, Result, Time};
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use service_support_common::day::Day;
use service_support_markets::amount::Exact;
use service_support_markets::{DAY, MINUTE, sourced, start_of};
use std::collections::BTreeMap;
use std::time::Duration;

static API: Setting = Setting::url("crypto.api", "The base URL of Coinbase Exchange's public API.")
    .default("https://api.exchange.coinbase.com");
pub static COINBASE: Provider = Provider::new("coinbase", &API).public_rate(10, Duration::from_secs(1));

/// The quote currencies, with which a pair's symbol can end, longest first.
const QUOTES: &[&str] =
    &["USDT", "USDC", "AUD", "BRL", "BTC", "CAD", "CHF", "DAI", "ETH", "EUR", "GBP", "INR", "JPY", "SGD", "USD"];

/// A symbol as the caller typed it, in two normalised forms.
pub struct Typed {
    /// The caller's spelling in upper case.
    pub shown: String,
    /// The symbol without separators.
    pub plain: String,
}

impl Typed {
    pub fn parse(typed: &str) -> Result<Typed> {
        let shown = typed.trim().to_ascii_uppercase();
        let plain = shown.replace(['-', '/', '_'], "");
        let is_valid = (2..=20).contains(&plain.len()) && plain.bytes().all(|byte| byte.is_ascii_alphanumeric());
        if is_valid { Ok(Typed { shown, plain }) } else { Err(INVALID_SYMBOL.because("invalid symbol")) }
    }

    /// Returns the two currencies, if the symbol is a pair.
    pub fn pair(&self) -> Option<(&str, &str)> {
        QUOTES.iter().find_map(|quote| Some((self.plain.strip_suffix(quote).filter(|base| !base.is_empty())?, *quote)))
    }

    /// Starts a request about the pair. A cached reply is fresh for `fresh`, and may be used as a stale reply for ten
    /// times as long.
    fn request(&self, resource: &str, fresh: Duration) -> Result<ProviderRequest> {
        let (base, quote) =
            self.pair().ok_or_else(|| INVALID_SYMBOL.because("invalid symbol: expected a pair such as BTCUSD"))?;
        let request = COINBASE.get("/products").segment(format!("{base}-{quote}")).segment(resource);
        Ok(request.accept(&[400, 404]).cache(fresh, 10 * fresh))
    }
}

fn not_found() -> sdk::Error {
    SYMBOL_NOT_FOUND.because("symbol not found")
}

/// Coinbase responds with status 404 for an unknown pair, and with 400 for a delisted pair.
fn product<T: DeserializeOwned>(response: &Fetched) -> Result<T> {
    if response.is_success() { from_json(COINBASE.name(), &response.body) } else { Err(not_found()) }
}

#[derive(Deserialize)]
struct Ticker {
    price: Exact,
}

pub async fn price(cx: Cx, request: PriceRequest) -> Result<PriceResponse> {
    let symbol = Typed::parse(&request.symbol)?;
    let reply = symbol.request("ticker", MINUTE / 2)?.decode(&cx, product::<Ticker>).await?;
    let price = reply.value.price;
    Ok(sourced!(reply, PriceResponse::default().symbol(symbol.shown).price(price.float()).price_text(price.text())))
}

/// Each level is a price, a size and a number of orders.
#[derive(Deserialize)]
struct Book {
    bids: Vec<(Exact, Exact, IgnoredAny)>,
    asks: Vec<(Exact, Exact, IgnoredAny)>,
    time: Option<Time>,
}

pub async fn quote(cx: Cx, request: QuoteRequest) -> Result<QuoteResponse> {
    let symbol = Typed::parse(&request.symbol)?;
    let reply = symbol.request("book", Duration::from_secs(5))?.query("level", 1).decode(&cx, product::<Book>).await?;
    let best = reply.value.bids.first().zip(reply.value.asks.first());
    let (bid, ask) = best.ok_or_else(|| SYMBOL_NOT_FOUND.because("the pair has no bids or no asks"))?;
    let time = reply.value.time.unwrap_or(reply.updated);
    let response = QuoteResponse {
        symbol: symbol.shown,
        ask_price: ask.0.float(),
        bid_price: bid.0.float(),
        ask_size: ask.1.float(),
        bid_size: bid.1.float(),
        timestamp: Time(time.0 - time.0 % 1_000_000).to_string(),
        ..Default::default()
    };
    Ok(sourced!(reply, response))
}

/// The start in Unix seconds, then low, high, open, close and volume.
type Candle = (u32, Exact, Exact, Exact, Exact, Exact);

pub async fn history(cx: Cx, request: HistoryRequest) -> Result<HistoryResponse> {
    let symbol = Typed::parse(&request.symbol)?;
    // The date range is part of the cache key. It advances five minutes after midnight, when the previous day's data is
    // final.
    let end = Day::at(Time(cx.node_context().now().0 - 300_000_000_000));
    let request = symbol.request("candles", DAY)?.query("granularity", 86_400);
    let request = request.query("start", start_of(end.plus(-30))).query("end", start_of(end));
    let reply = request.decode(&cx, product::<Vec<Candle>>).await?;
    // A day without trades has no candle.
    let day_of = |candle: &Candle| Day(i64::from(candle.0) / 86_400);
    let candle = reply.value.iter().filter(|candle| day_of(candle) < end).max_by_key(|candle| candle.0);
    let candle = candle.ok_or_else(|| SYMBOL_NOT_FOUND.because("the pair has had no trades for 30 days"))?;
    let response = HistoryResponse {
        symbol: symbol.shown,
        low: candle.1.float(),
        high: candle.2.float(),
        open: candle.3.float(),
        close: candle.4.float(),
        volume: candle.5.float(),
        date: day_of(candle).to_string(),
        ..Default::default()
    };
    Ok(sourced!(reply, response))
}

#[derive(Deserialize)]
struct Product {
    base_currency: String,
    quote_currency: String,
    status: String,
}

#[derive(Deserialize)]
struct Currency {
    id: String,
    name: String,
}

/// Returns the name of each currency, by its symbol.
pub async fn names(cx: &Cx) -> Result<Reply<BTreeMap<String, String>>> {
    let by_id = |all: Vec<Currency>| Ok(all.into_iter().map(|currency| (currency.id, currency.name)).collect());
    COINBASE.get("/currencies").cache(DAY, 10 * DAY).json_with(cx, by_id).await
}

pub async fn symbols(cx: Cx, _: SymbolsRequest) -> Result<SymbolsResponse> {
    let reply = COINBASE.get("/products").cache(DAY, 10 * DAY).json::<Vec<Product>>(&cx).await?;
    let names = names(&cx).await?.value;
    let name = |id: &String| names.get(id).unwrap_or(id).clone();
    let symbol = |Product { base_currency: base, quote_currency: quote, .. }: &Product| Symbol {
        symbol: format!("{base}{quote}"),
        name: format!("{} - {}", name(base), name(quote)),
    };
    let mut symbols: Vec<Symbol> =
        reply.value.iter().filter(|product| product.status == "online").map(symbol).collect();
    symbols.sort_by(|a, b| a.symbol.cmp(&b.symbol));
    Ok(sourced!(reply, SymbolsResponse::default().symbols(symbols)))
}

pub async fn check(cx: Cx) -> Result<String> {
    let ticker = COINBASE.get("/products/BTC-USD/ticker").json::<Ticker>(&cx).await?.value;
    Ok(format!("coinbase prices a bitcoin at {} USD", ticker.price.text()))
}
