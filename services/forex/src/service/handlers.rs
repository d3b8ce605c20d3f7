//! The endpoints of the `forex` service.

use crate::api::*;
use sdk::{Cx, Result};
use service_support_common::day::Day;
use service_support_markets::amount::float;
use service_support_markets::rates::{self, NO_RATES, Rate, Table};
use service_support_markets::{sourced, start_of};

/// A currency pair, written as six upper-case letters.
struct Pair(String);

impl Pair {
    fn parse(typed: &str) -> Result<Pair> {
        let symbol = typed.trim().replace(['/', '-', '_'], "").to_ascii_uppercase();
        let is_valid = symbol.len() == 6 && symbol.bytes().all(|byte| byte.is_ascii_uppercase());
        if is_valid { Ok(Pair(symbol)) } else { Err(INVALID_SYMBOL.because("invalid symbol")) }
    }

    fn rate(&self, table: &Table) -> Result<Rate> {
        let (base, quote) = self.0.split_at(3);
        if !table.knows(base) || !table.knows(quote) {
            return Err(INVALID_SYMBOL.because("invalid symbol"));
        }
        let rate = table.rate(base, quote);
        rate.map_err(|error| if error.is(&NO_RATES) { SYMBOL_NOT_FOUND.because("symbol not found") } else { error })
    }
}

pub async fn price(cx: Cx, request: PriceRequest) -> Result<PriceResponse> {
    let pair = Pair::parse(&request.symbol)?;
    let table = rates::latest(&cx).await?;
    let rate = pair.rate(&table)?;
    let response = PriceResponse::default().symbol(pair.0).price(float(rate.value));
    Ok(sourced!(table, response.effective_date(rate.day.to_string())))
}

pub async fn quote(cx: Cx, request: QuoteRequest) -> Result<QuoteResponse> {
    let pair = Pair::parse(&request.symbol)?;
    let table = rates::latest(&cx).await?;
    let rate = pair.rate(&table)?;
    let response = QuoteResponse::default().symbol(pair.0).ask_price(float(rate.value)).bid_price(float(rate.value));
    Ok(sourced!(table, response.timestamp(start_of(rate.day).to_string()).indicative(true)))
}

pub async fn history(cx: Cx, request: HistoryRequest) -> Result<HistoryResponse> {
    let pair = Pair::parse(&request.symbol)?;
    let mut table = rates::latest(&cx).await?;
    let last_close = weekday_before(Day::at(cx.node_context().now()));
    if pair.rate(&table)?.day > last_close {
        table = rates::on(&cx, last_close).await?;
    }
    let close = pair.rate(&table)?;
    let open = pair.rate(&rates::on(&cx, weekday_before(close.day)).await?)?;
    let response = HistoryResponse {
        symbol: pair.0,
        open: float(open.value),
        close: float(close.value),
        high: float(open.value.max(close.value)),
        low: float(open.value.min(close.value)),
        date: close.day.to_string(),
        indicative: true,
        ..Default::default()
    };
    Ok(sourced!(table, response))
}

fn weekday_before(day: Day) -> Day {
    day.plus(match day.weekday() {
        0 => -3,
        6 => -2,
        _ => -1,
    })
}
