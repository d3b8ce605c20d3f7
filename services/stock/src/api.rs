//! The endpoints, types, limits and errors of the `stock` service.

use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { stock [BuiltIn, SpendsMoney]:
    [Grantable] reads Handler Quote(QuoteRequest) -> QuoteResponse;
    [Grantable] reads Handler Price(PriceRequest) -> PriceResponse;
    [Grantable] reads Handler History(HistoryRequest) -> HistoryResponse;
}

/// The symbol is missing or malformed.
pub const INVALID_SYMBOL: Reason = Reason::bad_request("invalid_symbol");
/// The symbol is unknown, or was not traded on that day.
pub const SYMBOL_NOT_FOUND: Reason = Reason::not_found("symbol_not_found");
/// The provider's plan does not include this data.
pub const PLAN_REQUIRED: Reason = Reason::unavailable("plan_required");

const SYMBOL: Bound = Bound::bytes(1, 32).refused(INVALID_SYMBOL, "invalid symbol");

api_types! {
    /// Get a quote for a share.
    pub struct QuoteRequest {
        /// The ticker symbol, such as `AAPL` or `TSCO.LON`.
        #[schemars(transform = SYMBOL.on())]
        pub symbol: String,
    }

    /// A quote. The bid and the ask are both the last price, because the provider has no order book.
    pub struct QuoteResponse {
        /// The symbol, in upper case.
        pub symbol: String,
        /// The last price.
        pub ask_price: f64,
        /// The last price.
        pub bid_price: f64,
        /// Always 0.
        pub ask_size: i32,
        /// Always 0.
        pub bid_size: i32,
        /// The start of the last trading day, in RFC 3339.
        pub timestamp: String,
        /// Whether the price may be as old as the last close.
        pub delayed: bool,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// Get the last price of a share.
    pub struct PriceRequest {
        /// The ticker symbol, such as `AAPL` or `TSCO.LON`.
        #[schemars(transform = SYMBOL.on())]
        pub symbol: String,
    }

    /// The last price.
    pub struct PriceResponse {
        /// The symbol, in upper case.
        pub symbol: String,
        /// The price, in the currency of the listing.
        pub price: f64,
        /// The price as exact text.
        pub price_text: String,
        /// Its trading day, as `YYYY-MM-DD`.
        pub date: String,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// Get the prices of a share on one day.
    pub struct HistoryRequest {
        /// The ticker symbol, such as `AAPL`.
        #[schemars(transform = Bound::bytes(0, 32).on())]
        pub stock: String,
        /// The day, as `YYYY-MM-DD`.
        #[schemars(transform = Bound::bytes(0, 32).on())]
        pub date: String,
        /// Another name for `stock`.
        #[schemars(transform = Bound::bytes(0, 32).on())]
        pub symbol: String,
    }

    /// The trades of one day, not adjusted for splits or dividends.
    pub struct HistoryResponse {
        /// The symbol, in upper case.
        pub symbol: String,
        /// The first price of the day.
        pub open: f64,
        /// The last price of the day.
        pub close: f64,
        /// The highest price of the day.
        pub high: f64,
        /// The lowest price of the day.
        pub low: f64,
        /// The number of shares traded, or 2147483647 if it is larger.
        pub volume: i32,
        /// The day.
        pub date: String,
        /// The exact number of shares traded.
        pub volume_total: i64,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }
}
