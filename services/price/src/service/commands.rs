//! The stored rows of an account's own prices and reports, and the functions that read and change them.

use super::reference;
use crate::api::*;
use sdk::{Read, Result, Row, Table, Tx, View};
use serde::{Deserialize, Serialize};
use service_support_common::day::Day;
use service_support_markets::{DAY, amount, start_of};
use std::time::Duration;

/// The latest value of each price, by currency and symbol.
pub static PRICES: Table<(String, String), Latest> = Table::new("prices").index(&BY_NAME);
static BY_NAME: sdk::Index<Latest, (String, String)> =
    sdk::Index::new("by_name", |row: &Latest| Some((row.value.currency.clone(), row.value.name.to_lowercase())));
/// The values of each price, by `CURRENCY:SYMBOL` and version.
pub static HISTORY: Table<(String, u64), Value> = Table::new("history").expiring();
/// The number of rows in [`PRICES`].
pub static COUNT: Row<u64> = Row::new("count");
/// The reports, by day and position in that day.
pub static REPORTS: Table<(i64, u64), Report> = Table::new("reports").expiring();

/// How long earlier values and reports are kept.
const KEPT: Duration = Duration::from_secs(90 * DAY.as_secs());

#[derive(Clone, Serialize, Deserialize)]
pub struct Latest {
    value: Value,
    version: u64,
}

/// Checks a currency and converts it to upper case. The default is `USD`.
pub fn parse_currency(typed: &str) -> Result<String> {
    let currency = or(typed, "USD").to_ascii_uppercase();
    let is_valid = (3..=10).contains(&currency.len()) && currency.bytes().all(|byte| byte.is_ascii_uppercase());
    if is_valid { Ok(currency) } else { Err(INVALID_CURRENCY.because("the currency must be 3 to 10 letters")) }
}

fn parse_symbol(typed: &str) -> Result<String> {
    let symbol = typed.trim().to_uppercase();
    let is_valid = (1..=20).contains(&symbol.chars().count()) && symbol.chars().all(char::is_alphanumeric);
    if is_valid { Ok(symbol) } else { Err(INVALID_SYMBOL.because("give a symbol of 1 to 20 letters and digits")) }
}

fn or<'a>(typed: &'a str, default: &'a str) -> &'a str {
    if typed.trim().is_empty() { default } else { typed.trim() }
}

fn required<'a>(typed: &'a str, field: &str) -> Result<&'a str> {
    Some(typed.trim()).filter(|text| !text.is_empty()).ok_or_else(|| MISSING_FIELD.because(format!("missing {field}")))
}

fn series((currency, symbol): &(String, String)) -> String {
    format!("{currency}:{symbol}")
}

pub fn add(tx: &mut Tx, request: AddRequest) -> Result<AddResponse> {
    let name = required(&request.name, "name")?;
    let currency = parse_currency(required(&request.currency, "currency")?)?;
    let symbol = parse_symbol(or(&request.symbol, &name.replace(|c: char| !c.is_alphanumeric(), "")))?;
    if reference::name(&symbol).is_some() {
        return Err(ALREADY_INDEXED.because(format!("{symbol} is already indexed as a reference price: use another")));
    }
    let price = amount::from_request(request.price, &request.price_text).filter(|price| *price >= 0.into());
    let price = price.ok_or_else(|| INVALID_PRICE.because("give a single price: 0 or more, with at most 28 digits"))?;
    let author = or(&request.author, "User");
    let value = Value {
        name: name.into(),
        price: amount::float(price),
        symbol: symbol.clone(),
        currency: currency.clone(),
        timestamp: tx.now().to_string(),
        source: or(&request.source, "N/A").into(),
        author: if author.eq_ignore_ascii_case(reference::AUTHOR) { "User" } else { author }.into(),
        price_text: amount::text(price),
        stale: false,
    };
    let key = (currency, symbol);
    let version = tx.get_at(&PRICES, &key)?.map_or(0, |latest| latest.version + 1);
    if version == 0 {
        let count = tx.get_or_default(&COUNT)?;
        if count >= PRICES_MAX as u64 {
            return Err(
                TOO_MANY_PRICES.because(format!("an account can have at most {PRICES_MAX} prices: delete one first"))
            );
        }
        tx.put(&COUNT, &(count + 1))?;
    }
    tx.put_at(&PRICES, &key, &Latest { value: value.clone(), version })?;
    tx.put_at_until(&HISTORY, &(series(&key), version), &value, tx.now().plus(KEPT))?;
    if let Some(oldest) = version.checked_sub(HISTORY_MAX) {
        tx.delete_at(&HISTORY, &(series(&key), oldest))?;
    }
    Ok(AddResponse { value })
}

/// Returns the key of a price that exists.
fn existing(rows: &impl Read, currency: &str, symbol: &str) -> Result<(String, String)> {
    let key = (parse_currency(currency)?, parse_symbol(symbol)?);
    rows.get_at(&PRICES, &key)?.map(|_| key).ok_or_else(|| VALUE_NOT_FOUND.because("value not found"))
}

pub fn history(view: &View, request: HistoryRequest) -> Result<HistoryResponse> {
    let series = series(&existing(view, &request.currency, &request.symbol)?);
    let rows = view.scan(&HISTORY).only(&series).backwards().take(HISTORY_MAX as usize)?;
    Ok(HistoryResponse { values: rows.into_iter().map(|(_, value)| value).collect() })
}

pub fn delete(tx: &mut Tx, request: DeleteRequest) -> Result<DeleteResponse> {
    let key = existing(tx, &request.currency, &request.symbol)?;
    tx.delete_at(&PRICES, &key)?;
    tx.delete_range(&HISTORY, &(series(&key), 0), &(series(&key), u64::MAX));
    match tx.get_or_default(&COUNT)? {
        0 | 1 => tx.delete(&COUNT)?,
        count => tx.put(&COUNT, &(count - 1))?,
    }
    Ok(DeleteResponse {})
}

pub fn own(view: &View, request: OwnRequest) -> Result<OwnResponse> {
    let OwnRequest { currency, symbol, name } = request;
    let rows = if !name.is_empty() {
        view.scan_by(&PRICES, &BY_NAME).only(&(currency, name.to_lowercase())).take(1)?
    } else if !symbol.is_empty() {
        view.scan(&PRICES).only(&(currency, symbol)).take(1)?
    } else if !currency.is_empty() {
        view.scan(&PRICES).only(&currency).take(PRICES_MAX)?
    } else {
        view.scan(&PRICES).take(PRICES_MAX)?
    };
    Ok(OwnResponse { values: rows.into_iter().map(|(_, latest)| latest.value).collect() })
}

pub fn report(tx: &mut Tx, request: ReportRequest) -> Result<ReportResponse> {
    let report = Report {
        name: required(&request.name, "name")?.into(),
        symbol: required(&request.symbol, "symbol")?.to_uppercase(),
        comment: required(&request.comment, "comment")?.into(),
        timestamp: tx.now(),
    };
    let today = Day::at(tx.now());
    let filed = tx.scan(&REPORTS).only(&today.0).take(REPORTS_PER_DAY)?.len();
    if filed == REPORTS_PER_DAY {
        let error = TOO_MANY_REPORTS.because(format!("an account can file at most {REPORTS_PER_DAY} reports a day"));
        return Err(error.retry_after_ms(tx.now().until(start_of(today.plus(1))).as_millis() as u32));
    }
    tx.put_at_until(&REPORTS, &(today.0, filed as u64), &report, tx.now().plus(KEPT))?;
    Ok(ReportResponse {})
}

pub fn reports(view: &View, _: ReportsRequest) -> Result<ReportsResponse> {
    let rows = view.scan(&REPORTS).backwards().take(1000)?;
    Ok(ReportsResponse { reports: rows.into_iter().map(|(_, report)| report).collect() })
}
