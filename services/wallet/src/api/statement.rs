//! The API types for statements, which summarise a wallet over a period.

use super::ID;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use wire::Rfc3339;

/// The most periods in a statement.
pub const PERIODS_MAX: usize = 100;

/// The length of a statement's periods. They begin at midnight UTC.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Period {
    #[default]
    Whole,
    Day,
    Week,
    Month,
}

/// Get a wallet's opening balance, credits, debits and closing balance for a time range.
///
/// Hidden transactions are included, so that the amounts add up.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct StatementRequest {
    /// The wallet's id. If it is empty, the wallet `default` is used.
    #[schemars(transform = ID.on())]
    pub id: String,
    /// The start of the range. The default is the time of the first transaction.
    pub from: Rfc3339,
    /// The end of the range, exclusive. The default is now.
    pub to: Rfc3339,
    /// Split the range by `day`, `week` (from Monday) or `month`, into at most 100 periods. By default it is not split.
    pub period: Period,
}

/// A statement.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatementResponse {
    /// The totals for the whole range.
    pub total: Totals,
    /// The totals for each period, oldest first, including periods without transactions.
    pub periods: Vec<Totals>,
}

/// A wallet's totals for a period. `opening` plus `credits` minus `debits` is `closing`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Totals {
    /// The start of the period.
    pub from: Rfc3339,
    /// The end of the period, exclusive.
    pub to: Rfc3339,
    /// The balance at the start.
    pub opening: i64,
    /// The sum of the credits.
    pub credits: i64,
    /// The sum of the debits, as a positive number.
    pub debits: i64,
    /// The balance at the end.
    pub closing: i64,
    /// The number of transactions.
    pub transactions: i64,
}
