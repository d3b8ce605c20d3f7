//! Requests to Alpha Vantage, which reports every error with status 200.

use crate::api::{PLAN_REQUIRED, SYMBOL_NOT_FOUND};
use sdk::provider::{Allowance, Auth, PROVIDER_LIMITED, PROVIDER_UNAUTHORIZED, Provider, ProviderRequest, Reply};
use sdk::settings::Setting;
use sdk::{Cx, Error, Result};
use serde::Deserialize;
use service_support_common::day::Day;
use service_support_markets::amount::Exact;
use service_support_markets::{DAY, bad_reply};
use std::collections::BTreeMap;
use std::time::Duration;

static API: Setting =
    Setting::url("stock.api", "The base URL of Alpha Vantage's API.").default("https://www.alphavantage.co");
static KEY: Setting = Setting::text("stock.key", "The key for Alpha Vantage.").secret();
static MAX_PER_DAY: Setting =
    Setting::number("stock.max_per_day", "The most calls to Alpha Vantage that one account may cause in a UTC day.")
        .default("25");
/// The provider updates prices once a trading day, and a free key has only 25 calls a day.
pub static CACHE_TIME: Setting =
    Setting::duration("stock.cache_time", "How long a price is reused before Alpha Vantage is asked again.")
        .default("4h");
/// A series has one entry a day, so asking for it more often would only use up the key's calls.
const SERIES_CACHE_TIME_MIN: Duration = Duration::from_secs(15 * 60);
/// A free key allows one call a second. The extra 100 ms allow for requests that arrive closer together than they were
/// sent.
pub static ALPHA_VANTAGE: Provider =
    Provider::new("alphavantage", &API).auth(Auth::Query("apikey", &KEY)).public_rate(1, Duration::from_millis(1100));
pub static CALLS: Allowance = Allowance::daily("stock", &MAX_PER_DAY);

/// Alpha Vantage's `compact` series has the last 100 trading days, which span at least this many calendar days.
const SHORT_SERIES_DAYS: i64 = 137;

#[derive(Deserialize)]
struct Body {
    #[serde(rename = "Global Quote")]
    quote: Option<Quote>,
    #[serde(rename = "Time Series (Daily)")]
    days: Option<BTreeMap<String, Trades>>,
    #[serde(rename = "Error Message")]
    error: Option<String>,
    #[serde(rename = "Information", alias = "Note")]
    notice: Option<String>,
}

/// This is an empty object for an unknown symbol.
#[derive(Deserialize)]
struct Quote {
    #[serde(rename = "01. symbol")]
    symbol: Option<String>,
    #[serde(rename = "05. price")]
    price: Option<Exact>,
    #[serde(rename = "07. latest trading day")]
    day: Option<String>,
}

#[derive(Deserialize)]
pub struct Trades {
    #[serde(rename = "1. open")]
    pub open: Exact,
    #[serde(rename = "2. high")]
    pub high: Exact,
    #[serde(rename = "3. low")]
    pub low: Exact,
    #[serde(rename = "4. close")]
    pub close: Exact,
    #[serde(rename = "5. volume")]
    pub volume: Exact,
}

impl Body {
    /// Returns the error that the body reports. Its text is not passed on, because it can repeat the key.
    fn check(&self) -> Result<()> {
        let rejected = || PROVIDER_UNAUTHORIZED.refuse("alphavantage rejected the key in stock.key");
        match (&self.error, self.notice.as_ref().map(|notice| notice.to_lowercase())) {
            // tidy: text because the message is the provider's
            (Some(error), _) if error.contains("apikey") => Err(rejected()),
            (Some(_), _) => Err(not_found()),
            (_, Some(notice)) if ["rate limit", "frequency", "per day"].iter().any(|part| notice.contains(part)) => {
                let wait_ms = if notice.contains("per second") { 1000 } else { 60_000 };
                Err(PROVIDER_LIMITED.refuse("the quota at alphavantage is used up").retry_after_ms(wait_ms))
            }
            (_, Some(notice)) if notice.contains("api key") => Err(rejected()),
            (_, Some(_)) if self.quote.is_none() && self.days.is_none() => Err(odd()),
            _ => Ok(()),
        }
    }

    fn asks_for_plan(&self) -> bool {
        self.notice.as_ref().is_some_and(|notice| notice.contains("is a premium"))
    }
}

fn not_found() -> Error {
    SYMBOL_NOT_FOUND.because("not found")
}

pub fn odd() -> Error {
    bad_reply(ALPHA_VANTAGE.name(), "has an unexpected shape")
}

fn request(function: &str, symbol: &str) -> ProviderRequest {
    ALPHA_VANTAGE.get("/query").query("function", function).query("symbol", symbol)
}

fn read_quote(body: Body) -> Result<(Exact, Day)> {
    body.check()?;
    match body.quote {
        Some(Quote { price: Some(price), day: Some(day), .. }) => {
            Ok((price, Day::parse("day", &day).map_err(|_| odd())?))
        }
        Some(Quote { symbol: None, price: None, day: None }) => Err(not_found()),
        _ => Err(odd()),
    }
}

/// Returns the last price and its trading day.
pub async fn last_price(cx: &Cx, symbol: &str) -> Result<Reply<(Exact, Day)>> {
    let request = request("GLOBAL_QUOTE", symbol).cache(cx.settings().duration(&CACHE_TIME)?, DAY).costs(&CALLS, 1);
    request.json_with(cx, read_quote).await
}

/// Returns the trades of one day. The provider only returns a whole time series, so one cached reply serves many days.
pub async fn trades(cx: &Cx, symbol: &str, day: Day) -> Result<Reply<Option<Trades>>> {
    let (size, fresh) = match day.plus(SHORT_SERIES_DAYS) < Day::at(cx.node_context().now()) {
        true => ("full", DAY),
        false => ("compact", cx.settings().duration(&CACHE_TIME)?.max(SERIES_CACHE_TIME_MIN)),
    };
    let request =
        request("TIME_SERIES_DAILY", symbol).query("outputsize", size).cache(fresh, 30 * DAY).costs(&CALLS, 1);
    // If the provider requires a paid plan for this request, return `None` instead of an error, so that the result is
    // cached and repeated calls do not use up the quota.
    let find = |body: Body| {
        if body.asks_for_plan() {
            return Ok(None);
        }
        body.check()?;
        let trades = body.days.ok_or_else(odd)?.remove(&day.to_string());
        trades.map(Some).ok_or_else(|| SYMBOL_NOT_FOUND.because(format!("not found: no trades on {day}")))
    };
    request.json_with(cx, find).await
}

pub fn plan_required() -> Error {
    PLAN_REQUIRED.refuse("prices older than 100 trading days need a premium key for Alpha Vantage in stock.key")
}

pub async fn check(cx: Cx) -> Result<String> {
    let (price, day) = request("GLOBAL_QUOTE", "IBM").json_with(&cx, read_quote).await?.value;
    Ok(format!("alphavantage returned an IBM price of {} for {day}", price.text()))
}
