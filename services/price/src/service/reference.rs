//! Reference prices: currencies from the daily exchange rates, and coins and metals from CoinGecko.

use crate::api::{VALUE_NOT_FOUND, Value};
use sdk::provider::{Auth, Provider, ProviderRequest, Reply};
use sdk::settings::Setting;
use sdk::{Cx, Error, Result};
use serde::Deserialize;
use service_support_markets::amount::{self, Decimal, Exact};
use service_support_markets::rates::{self, NO_RATES, Table};
use service_support_markets::{DAY, MINUTE, start_of};
use std::collections::BTreeMap;
use std::time::Duration;

static API: Setting = Setting::url("price.api", "The base URL of CoinGecko's API, for the prices of coins and metals.")
    .default("https://api.coingecko.com/api/v3");
static KEY: Setting = Setting::text("price.key", "An optional key of CoinGecko's Demo plan.").secret();
pub static COINGECKO: Provider = Provider::new("coingecko", &API)
    .optional_auth(Auth::Header("x-cg-demo-api-key", &KEY))
    .timeout(Duration::from_secs(4));

/// The author name of reference prices. It is reserved, so callers cannot use it.
pub const AUTHOR: &str = "Micro";

/// The coins and metals whose prices come from CoinGecko. Their symbols are reserved. The list is fixed, so that a
/// symbol which an account already uses cannot become reserved later.
const COINS: &[(&str, &str)] = &[
    ("BCH", "Bitcoin Cash"),
    ("BNB", "Binance Coin"),
    ("BTC", "Bitcoin"),
    ("DOT", "Polkadot"),
    ("EOS", "EOS"),
    ("ETH", "Ethereum"),
    ("LINK", "Chainlink"),
    ("LTC", "Litecoin"),
    ("SOL", "Solana"),
    ("XAG", "Silver (Troy Ounce)"),
    ("XAU", "Gold (Troy Ounce)"),
    ("XLM", "Stellar"),
    ("XRP", "XRP"),
    ("YFI", "Yearn.finance"),
];

fn coin(symbol: &str) -> Option<String> {
    COINS.iter().find(|(known, _)| *known == symbol).map(|(_, name)| name.to_string())
}

/// Returns the name of a reference symbol.
pub fn name(symbol: &str) -> Option<String> {
    coin(symbol).or_else(|| rates::name(symbol))
}

/// Returns the reference symbols and their names.
pub fn all() -> BTreeMap<String, String> {
    let coins = COINS.iter().map(|(symbol, name)| (symbol.to_string(), name.to_string()));
    rates::currencies().into_iter().chain(coins).collect()
}

/// How much of each currency and coin one bitcoin buys, by lower-case symbol.
#[derive(Deserialize)]
pub struct PerBitcoin {
    rates: BTreeMap<String, Units>,
}

#[derive(Deserialize)]
struct Units {
    value: Option<Exact>,
}

fn request() -> ProviderRequest {
    COINGECKO.get("/exchange_rates")
}

pub async fn check(cx: Cx) -> Result<String> {
    Ok(format!("coingecko returned {} rates", request().json::<PerBitcoin>(&cx).await?.value.rates.len()))
}

/// The tables from which reference prices are calculated.
pub struct Sources {
    currencies: Table,
    coins: Result<Reply<PerBitcoin>>,
}

impl Sources {
    /// Loads the tables. CoinGecko is called only if one of `symbols` needs it.
    pub async fn load(cx: &Cx, symbols: &[&str]) -> Result<Sources> {
        let coins = match symbols.iter().any(|symbol| coin(symbol).is_some()) {
            true => request().cache(10 * MINUTE, DAY).json(cx).await,
            false => Err(not_found()),
        };
        Ok(Sources { currencies: rates::latest(cx).await?, coins })
    }

    /// Returns the names of the providers that could not be reached.
    pub fn unavailable(&self) -> Vec<String> {
        let providers = [(COINGECKO.name(), self.coins.is_err()), ("frankfurter", self.currencies.failure.is_some())];
        providers.into_iter().filter(|(_, has_failed)| *has_failed).map(|(name, _)| name.into()).collect()
    }

    /// Returns the price of a reference symbol in a reference currency.
    pub fn value(&self, symbol: &str, currency: &str) -> Result<Value> {
        let (price, time, source, stale) = if coin(symbol).or(coin(currency)).is_some() {
            let coins = self.coins.as_ref().map_err(Error::clone)?;
            let price =
                amount::ratio(self.per_bitcoin(&coins.value, currency)?, self.per_bitcoin(&coins.value, symbol)?);
            let is_converted = [symbol, currency].iter().any(|code| coins.value.get(code).is_none());
            let stale = coins.stale || is_converted && self.currencies.stale;
            (price.ok_or_else(not_found)?, coins.updated, coins.source, stale)
        } else {
            let rate = self.rate(symbol, currency)?;
            (rate.value, start_of(rate.day), self.currencies.source, self.currencies.stale)
        };
        Ok(Value {
            name: name(symbol).unwrap_or_default(),
            price: amount::float(price),
            symbol: symbol.into(),
            currency: currency.into(),
            timestamp: time.to_string(),
            source: source.into(),
            author: AUTHOR.into(),
            price_text: amount::text(price),
            stale,
        })
    }

    /// If CoinGecko has no price in this currency, the price is converted from US dollars.
    fn per_bitcoin(&self, coins: &PerBitcoin, code: &str) -> Result<Decimal> {
        if let Some(units) = coins.get(code) {
            return Ok(units);
        }
        let dollars = coins.get("USD").filter(|_| coin(code).is_none()).ok_or_else(not_found)?;
        dollars.checked_mul(self.rate("USD", code)?.value).ok_or_else(not_found)
    }

    fn rate(&self, from: &str, to: &str) -> Result<rates::Rate> {
        self.currencies.rate(from, to).map_err(|error| if error.is(&NO_RATES) { not_found() } else { error })
    }
}

impl PerBitcoin {
    fn get(&self, code: &str) -> Option<Decimal> {
        Some(self.rates.get(&code.to_ascii_lowercase())?.value?.0).filter(|units| *units > Decimal::ZERO)
    }
}

pub fn not_found() -> Error {
    VALUE_NOT_FOUND.because("value not found")
}
