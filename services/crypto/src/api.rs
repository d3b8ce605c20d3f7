//! The endpoints, types, limits and errors of the `crypto` service.

use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { crypto [BuiltIn]:
    [Grantable] reads Handler News(NewsRequest) -> NewsResponse;
    [Grantable] reads Handler Quote(QuoteRequest) -> QuoteResponse;
    [Grantable] reads Handler Price(PriceRequest) -> PriceResponse;
    [Grantable] reads Handler History(HistoryRequest) -> HistoryResponse;
    [Grantable] reads Handler Symbols(SymbolsRequest) -> SymbolsResponse;
}

/// The symbol is missing or malformed.
pub const INVALID_SYMBOL: Reason = Reason::bad_request("invalid_symbol");
/// The exchange does not trade the pair.
pub const SYMBOL_NOT_FOUND: Reason = Reason::not_found("symbol_not_found");

const SYMBOL: Bound = Bound::bytes(1, 32).refused(INVALID_SYMBOL, "invalid symbol");

api_types! {
    /// Get news about a coin.
    pub struct NewsRequest {
        /// A coin such as `BTC`, or a pair that starts with it.
        #[schemars(transform = SYMBOL.on())]
        pub symbol: String,
    }

    /// News about a coin.
    pub struct NewsResponse {
        /// The symbol as it was sent, in upper case.
        pub symbol: String,
        /// Up to 50 articles, newest first.
        pub articles: Vec<Article>,
        /// How many feeds could not be read.
        pub failed_feeds: i32,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// A news article.
    pub struct Article {
        /// The title, as plain text.
        pub title: String,
        /// The summary, as plain text of up to 2,048 characters.
        pub description: String,
        /// The address of the article.
        pub url: String,
        /// When it was published, in RFC 3339, or empty if the feed does not say.
        pub date: String,
        /// The title of the feed.
        pub source: String,
    }

    /// Get the best bid and ask for a pair.
    pub struct QuoteRequest {
        /// A pair, such as `BTCUSD` or `ETH-EUR`.
        #[schemars(transform = SYMBOL.on())]
        pub symbol: String,
    }

    /// The top of the order book.
    pub struct QuoteResponse {
        /// The symbol as it was sent, in upper case.
        pub symbol: String,
        /// The lowest price at which someone sells.
        pub ask_price: f64,
        /// The highest price at which someone buys.
        pub bid_price: f64,
        /// The amount for sale at that price, in the first currency.
        pub ask_size: f64,
        /// The amount wanted at that price, in the first currency.
        pub bid_size: f64,
        /// The time of the order book, in RFC 3339.
        pub timestamp: String,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// Get the price of the last trade of a pair.
    pub struct PriceRequest {
        /// A pair, such as `BTCUSD` or `ETH-EUR`.
        #[schemars(transform = SYMBOL.on())]
        pub symbol: String,
    }

    /// The last price.
    pub struct PriceResponse {
        /// The symbol as it was sent, in upper case.
        pub symbol: String,
        /// The price.
        pub price: f64,
        /// The price as exact text.
        pub price_text: String,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// Get the prices of a pair on the last complete UTC day with trades.
    pub struct HistoryRequest {
        /// A pair, such as `BTCUSD` or `ETH-EUR`.
        #[schemars(transform = SYMBOL.on())]
        pub symbol: String,
    }

    /// The trades of one day.
    pub struct HistoryResponse {
        /// The symbol as it was sent, in upper case.
        pub symbol: String,
        /// The first price of the day.
        pub open: f64,
        /// The last price of the day.
        pub close: f64,
        /// The highest price of the day.
        pub high: f64,
        /// The lowest price of the day.
        pub low: f64,
        /// The amount traded, in the first currency.
        pub volume: f64,
        /// The day, as `YYYY-MM-DD`.
        pub date: String,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// List the pairs that are traded.
    pub struct SymbolsRequest {}

    /// The pairs.
    pub struct SymbolsResponse {
        /// The pairs, ordered by symbol.
        pub symbols: Vec<Symbol>,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// A pair that is traded.
    pub struct Symbol {
        /// The symbol, such as `BTCUSD`.
        pub symbol: String,
        /// The names of its two currencies.
        pub name: String,
    }
}
