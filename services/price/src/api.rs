//! The endpoints, types, limits and errors of the `price` service.

use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { price [BuiltIn]:
    [Grantable] Command Add(AddRequest) -> AddResponse, key(book, "the account, which has only one");
    [Grantable, SpendsMoney] reads Handler Get(GetRequest) -> GetResponse;
    [Grantable, SpendsMoney] reads Handler List(ListRequest) -> ListResponse;
    [Grantable] reads Handler Index(IndexRequest) -> IndexResponse;
    [Grantable] Command Report(ReportRequest) -> ReportResponse, key(book, "the account, which has only one");
    [Grantable] Query History(HistoryRequest) -> HistoryResponse, key(book, "the account, which has only one");
    [Grantable] frees Command Delete(DeleteRequest) -> DeleteResponse, key(book, "the account, which has only one");
    [Grantable] Query Reports(ReportsRequest) -> ReportsResponse, key(book, "the account, which has only one");
    internal Query Own(OwnRequest) -> OwnResponse, key(book, "the account, which has only one");
}

/// An account's prices are one entity, so that they can be listed and found by name in one read.
fn book<R>(_: &R) -> String {
    "prices".into()
}

/// The most prices that an account can have.
pub const PRICES_MAX: usize = 10_000;
/// The most earlier values that are kept of one price.
pub const HISTORY_MAX: u64 = 1000;
/// The most reports that an account can file in a UTC day.
pub const REPORTS_PER_DAY: usize = 10;

/// A required field is empty.
pub const MISSING_FIELD: Reason = Reason::bad_request("missing_field");
/// The symbol is not 1 to 20 letters and digits.
pub const INVALID_SYMBOL: Reason = Reason::bad_request("invalid_symbol");
/// The currency is not 3 to 10 letters.
pub const INVALID_CURRENCY: Reason = Reason::bad_request("invalid_currency");
/// The price is not a decimal number of 0 or more.
pub const INVALID_PRICE: Reason = Reason::bad_request("invalid_price");
/// The symbol is reserved for a reference price, which is the price of a currency, coin or metal from a provider.
pub const ALREADY_INDEXED: Reason = Reason::bad_request("already_indexed");
/// The account has [`PRICES_MAX`] prices.
pub const TOO_MANY_PRICES: Reason = Reason::conflict("too_many_prices");
/// There is no such price.
pub const VALUE_NOT_FOUND: Reason = Reason::not_found("value_not_found");
/// The account has filed [`REPORTS_PER_DAY`] reports today.
pub const TOO_MANY_REPORTS: Reason = Reason::too_many("too_many_reports");

const NAME: Bound = Bound::bytes(1, 128).missing(MISSING_FIELD, "missing name");
const TEXT: Bound = Bound::bytes(0, 128);
const SYMBOL: Bound = Bound::bytes(1, 128).missing(MISSING_FIELD, "missing symbol");
const CURRENCY: Bound = Bound::bytes(0, 16);
const COMMENT: Bound = Bound::chars(1, 1024).missing(MISSING_FIELD, "missing comment");

api_types! {
    /// A price.
    pub struct Value {
        /// What the price is for.
        pub name: String,
        /// The price of one unit.
        pub price: f64,
        /// The short name, in upper case.
        pub symbol: String,
        /// The currency, in upper case.
        pub currency: String,
        /// When the price was added or published, in RFC 3339.
        pub timestamp: String,
        /// Where the price comes from.
        pub source: String,
        /// Who added it. This is `Micro` for a reference price.
        pub author: String,
        /// The price as exact text.
        pub price_text: String,
        /// Whether this is an old reference price, because its provider could not be reached.
        pub stale: bool,
    }

    /// Add or replace one of your own prices.
    pub struct AddRequest {
        /// What the price is for.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The price of one unit.
        #[schemars(range(min = 0.0, max = 1e15))]
        pub price: f64,
        /// Up to 20 letters and digits. The default is the letters and digits of the name.
        #[schemars(transform = TEXT.on())]
        pub symbol: String,
        /// 3 to 10 letters, such as `USD`.
        #[schemars(transform = Bound::bytes(1, 16).missing(MISSING_FIELD, "missing currency").on())]
        pub currency: String,
        /// Where the price comes from. The default is `N/A`.
        #[schemars(transform = TEXT.on())]
        pub source: String,
        /// Who adds it. The default is `User`.
        #[schemars(transform = TEXT.on())]
        pub author: String,
        /// The price as a decimal number in text, in place of `price`. It keeps all of its digits.
        #[schemars(transform = Bound::bytes(0, 40).on())]
        pub price_text: String,
    }

    /// The stored price.
    pub struct AddResponse {
        /// The price.
        pub value: Value,
    }

    /// Get a price by name or symbol. Your own prices come before reference prices.
    pub struct GetRequest {
        /// The full name, in any case. If it is given, the symbol is ignored.
        #[schemars(transform = TEXT.on())]
        pub name: String,
        /// The symbol, such as `BTC`.
        #[schemars(transform = TEXT.on())]
        pub symbol: String,
        /// The currency of the price. The default is `USD`.
        #[schemars(transform = CURRENCY.on())]
        pub currency: String,
    }

    /// The price.
    pub struct GetResponse {
        /// A list with the one price.
        pub values: Vec<Value>,
    }

    /// List your own prices and the reference prices in a currency.
    pub struct ListRequest {
        /// The currency of the price. The default is `USD`.
        #[schemars(transform = CURRENCY.on())]
        pub currency: String,
        /// The most prices to return. The default is 100.
        #[schemars(transform = Bound::up_to(1000).on())]
        pub limit: i32,
        /// How many prices to skip.
        #[schemars(transform = Bound::up_to(1_000_000).on())]
        pub offset: i32,
    }

    /// A page of prices.
    pub struct ListResponse {
        /// The prices, ordered by symbol.
        pub values: Vec<Value>,
        /// The providers whose prices are missing, because they could not be reached.
        pub unavailable: Vec<String>,
    }

    /// List the names and symbols that have a price.
    pub struct IndexRequest {
        /// Lists only your own prices.
        pub own: bool,
    }

    /// The names and symbols.
    pub struct IndexResponse {
        /// The entries, ordered by symbol and currency. Reference prices are listed in `USD`.
        pub index: Vec<Index>,
    }

    /// Something that has a price.
    pub struct Index {
        /// Its name.
        pub name: String,
        /// Its symbol.
        pub symbol: String,
        /// The currency of the price.
        pub currency: String,
    }

    /// Report a wrong price.
    pub struct ReportRequest {
        /// The name of the price.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// Its symbol.
        #[schemars(transform = SYMBOL.on())]
        pub symbol: String,
        /// What is wrong.
        #[schemars(transform = COMMENT.on())]
        pub comment: String,
    }

    /// The report is stored.
    pub struct ReportResponse {}

    /// List the values that one of your own prices had in the last 90 days.
    pub struct HistoryRequest {
        /// The symbol.
        #[schemars(transform = SYMBOL.on())]
        pub symbol: String,
        /// The currency of the price. The default is `USD`.
        #[schemars(transform = CURRENCY.on())]
        pub currency: String,
    }

    /// The values of a price.
    pub struct HistoryResponse {
        /// Up to 1,000 values, newest first.
        pub values: Vec<Value>,
    }

    /// Delete one of your own prices with its history.
    pub struct DeleteRequest {
        /// The symbol.
        #[schemars(transform = SYMBOL.on())]
        pub symbol: String,
        /// The currency of the price. The default is `USD`.
        #[schemars(transform = CURRENCY.on())]
        pub currency: String,
    }

    /// The price is deleted.
    pub struct DeleteResponse {}

    /// List your account's reports of the last 90 days.
    pub struct ReportsRequest {}

    /// The reports.
    pub struct ReportsResponse {
        /// The reports, newest first.
        pub reports: Vec<Report>,
    }

    /// A complaint about a price.
    pub struct Report {
        /// The name of the price.
        pub name: String,
        /// Its symbol.
        pub symbol: String,
        /// What is wrong.
        pub comment: String,
        /// When it was filed.
        pub timestamp: Time,
    }

    /// Read the account's own prices. An empty field matches every price.
    pub struct OwnRequest {
        /// The currency, in upper case.
        #[schemars(transform = CURRENCY.on())]
        pub currency: String,
        /// The symbol, in upper case.
        #[schemars(transform = Bound::bytes(0, 512).on())]
        pub symbol: String,
        /// The name, in any case.
        #[schemars(transform = TEXT.on())]
        pub name: String,
    }

    /// The account's own prices.
    pub struct OwnResponse {
        /// The prices.
        pub values: Vec<Value>,
    }
}
