//! The endpoints, types, limits and errors of the `currency` service.

use std::collections::BTreeMap;
use wire::limits::Bound;
use wire::{Reason, Rfc3339 as Time, api_types, endpoints};

endpoints! { currency [BuiltIn]:
    [Grantable] Local Codes(CodesRequest) -> CodesResponse;
    [Grantable] reads Handler Rates(RatesRequest) -> RatesResponse;
    [Grantable] reads Handler Convert(ConvertRequest) -> ConvertResponse;
    [Grantable] reads Handler History(HistoryRequest) -> HistoryResponse;
}

/// A currency code is missing or unknown.
pub const INVALID_CODE: Reason = Reason::bad_request("invalid_code");
/// The amount is not a decimal number, or is too large.
pub const INVALID_AMOUNT: Reason = Reason::bad_request("invalid_amount");
/// The date is missing.
pub const MISSING_DATE: Reason = Reason::bad_request("missing_date");

const CODE: Bound = Bound::bytes(1, 16).missing(INVALID_CODE, "missing code").refused(INVALID_CODE, "code is invalid");
const FROM: Bound = Bound::bytes(1, 16).refused(INVALID_CODE, "invalid from code");
const TO: Bound = Bound::bytes(1, 16).refused(INVALID_CODE, "invalid to code");
const DATE: Bound = Bound::bytes(1, 32).missing(MISSING_DATE, "missing date");
const AMOUNT: Bound = Bound::bytes(0, 40).refused(INVALID_AMOUNT, "invalid amount");
const PREFIX: Bound = Bound::bytes(0, 16);

api_types! {
    /// List the currencies of ISO 4217.
    pub struct CodesRequest {
        /// Lists only the codes that start with these letters.
        #[schemars(transform = PREFIX.on())]
        pub prefix: String,
    }

    /// The currencies.
    pub struct CodesResponse {
        /// The currencies, ordered by code.
        pub codes: Vec<Code>,
    }

    /// A currency.
    pub struct Code {
        /// The code, such as `USD`.
        pub name: String,
        /// The English name.
        pub currency: String,
    }

    /// Get the latest rates of a currency.
    pub struct RatesRequest {
        /// The currency, such as `USD`.
        #[schemars(transform = CODE.on())]
        pub code: String,
    }

    /// The latest rates.
    pub struct RatesResponse {
        /// The currency, in upper case.
        pub code: String,
        /// How much of each currency one unit of `code` buys.
        pub rates: BTreeMap<String, f64>,
        /// The day of the European Central Bank's rates, as `YYYY-MM-DD`. Rates from other banks can be from a day
        /// close to it.
        pub effective_date: String,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// Convert an amount to another currency.
    pub struct ConvertRequest {
        /// The currency of the amount, such as `USD`.
        #[schemars(transform = FROM.on())]
        pub from: String,
        /// The currency of the result.
        #[schemars(transform = TO.on())]
        pub to: String,
        /// The amount, which may be negative. Leave it out to get only the rate.
        #[schemars(range(min = -1e15, max = 1e15))]
        pub amount: f64,
        /// The amount as a decimal number in text, in place of `amount`. It keeps all of its digits.
        #[schemars(transform = AMOUNT.on())]
        pub amount_text: String,
        /// Uses the rate of this day, as `YYYY-MM-DD`, and not the latest one.
        #[schemars(transform = Bound::bytes(0, 32).on())]
        pub date: String,
    }

    /// The converted amount.
    pub struct ConvertResponse {
        /// The currency of the amount, in upper case.
        pub from: String,
        /// The currency of the result, in upper case.
        pub to: String,
        /// How much of `to` one unit of `from` buys.
        pub rate: f64,
        /// The amount times the rate, rounded half to even to four decimal places.
        pub amount: f64,
        /// The same amount as exact text.
        pub amount_text: String,
        /// The day of the rate, as `YYYY-MM-DD`.
        pub effective_date: String,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }

    /// Get the rates of a currency on a day since 1999-01-04.
    pub struct HistoryRequest {
        /// The currency, such as `USD`.
        #[schemars(transform = CODE.on())]
        pub code: String,
        /// The day, as `YYYY-MM-DD`.
        #[schemars(transform = DATE.on())]
        pub date: String,
    }

    /// The rates of one day.
    pub struct HistoryResponse {
        /// The currency, in upper case.
        pub code: String,
        /// The day that was asked for.
        pub date: String,
        /// How much of each currency one unit of `code` bought.
        pub rates: BTreeMap<String, f64>,
        /// The day of the rates. It is earlier than `date` after a weekend or a holiday.
        pub effective_date: String,
        /// The provider or data set that answered.
        pub source: String,
        /// When the provider answered, or the date of built-in data.
        pub updated: Time,
        /// Whether the answer is an old one, because the provider could not be reached.
        pub stale: bool,
    }
}
