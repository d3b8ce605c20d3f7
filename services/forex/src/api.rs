//! The endpoints, types, limits and errors of the `forex` service.

use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { forex [BuiltIn]:
    [Grantable] reads Handler Quote(QuoteRequest) -> QuoteResponse;
    [Grantable] reads Handler Price(PriceRequest) -> PriceResponse;
    [Grantable] reads Handler History(HistoryRequest) -> HistoryResponse;
}

/// The symbol is missing or malformed.
pub const INVALID_SYMBOL: Reason = Reason::bad_request("invalid_symbol");
/// There is no rate for the pair.
pub const SYMBOL_NOT_FOUND: Reason = Reason::not_found("symbol_not_found");

const SYMBOL: Bound = Bound::bytes(1, 32).refused(INVALID_SYMBOL, "invalid symbol");

api_types! {
    /// Get an indicative quote for a currency pair.
    pub struct QuoteRequest {
        /// Two currency codes, such as `GBPUSD` or `GBP/USD`.
        #[schemars(transform = SYMBOL.on())]
        pub symbol: String,
    }

    /// A quote whose bid and ask are both the reference rate.
    pub struct QuoteResponse {
        /// The pair as six upper-case letters.
        pub symbol: String,
        /// The reference rate.
        pub ask_price: f64,
        /// The reference rate.
        pub bid_price: f64,
        /// The start of the rate's day, in RFC 3339.
        pub timestamp: String,
        /// Whether this is a reference rate, at which nobody has offered to trade.
        pub indicative: bool,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// Get the latest price of a currency pair.
    pub struct PriceRequest {
        /// Two currency codes, such as `GBPUSD` or `GBP/USD`.
        #[schemars(transform = SYMBOL.on())]
        pub symbol: String,
    }

    /// The latest price.
    pub struct PriceResponse {
        /// The pair as six upper-case letters.
        pub symbol: String,
        /// How much of the second currency one unit of the first buys.
        pub price: f64,
        /// The day of the rate, as `YYYY-MM-DD`.
        pub effective_date: String,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// Get the change of a currency pair on the previous trading day.
    pub struct HistoryRequest {
        /// Two currency codes, such as `GBPUSD` or `GBP/USD`.
        #[schemars(transform = SYMBOL.on())]
        pub symbol: String,
    }

    /// Two consecutive daily rates.
    pub struct HistoryResponse {
        /// The pair as six upper-case letters.
        pub symbol: String,
        /// The rate of the trading day before `date`.
        pub open: f64,
        /// The rate of `date`.
        pub close: f64,
        /// The higher of `open` and `close`.
        pub high: f64,
        /// The lower of `open` and `close`.
        pub low: f64,
        /// Always 0, because reference rates have no volume.
        pub volume: f64,
        /// The day, as `YYYY-MM-DD`.
        pub date: String,
        /// Whether these are reference rates and not trades.
        pub indicative: bool,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }
}
