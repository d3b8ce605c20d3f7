//! The endpoints of the `stock` service.

use super::alpha_vantage::{last_price, odd, plan_required, trades};
use crate::api::*;
use sdk::{Cx, Result};
use service_support_common::day::{Day, INVALID_DATE};
use service_support_markets::{sourced, start_of};

fn parse_symbol(typed: &str) -> Result<String> {
    let symbol = typed.trim().to_ascii_uppercase();
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b".-".contains(&byte);
    let is_valid = (1..=12).contains(&symbol.len()) && symbol.bytes().all(is_allowed);
    if is_valid { Ok(symbol) } else { Err(INVALID_SYMBOL.because("invalid symbol")) }
}

pub async fn price(cx: Cx, request: PriceRequest) -> Result<PriceResponse> {
    let symbol = parse_symbol(&request.symbol)?;
    let reply = last_price(&cx, &symbol).await?;
    let (price, day) = reply.value;
    let response = PriceResponse::default().symbol(symbol).price(price.float()).price_text(price.text());
    Ok(sourced!(reply, response.date(day.to_string())))
}

pub async fn quote(cx: Cx, request: QuoteRequest) -> Result<QuoteResponse> {
    let symbol = parse_symbol(&request.symbol)?;
    let reply = last_price(&cx, &symbol).await?;
    let (price, day) = reply.value;
    let response = QuoteResponse::default().symbol(symbol).ask_price(price.float()).bid_price(price.float());
    Ok(sourced!(reply, response.timestamp(start_of(day).to_string()).delayed(true)))
}

pub async fn history(cx: Cx, request: HistoryRequest) -> Result<HistoryResponse> {
    let symbol = parse_symbol(if request.stock.trim().is_empty() { &request.symbol } else { &request.stock })?;
    let day = Day::parse("date", request.date.trim()).ok().filter(|day| *day <= Day::at(cx.node_context().now()));
    let day = day.ok_or_else(|| INVALID_DATE.because("invalid date: expected YYYY-MM-DD, not in the future"))?;
    let reply = trades(&cx, &symbol, day).await?;
    let trades = reply.value.as_ref().ok_or_else(plan_required)?;
    let volume = trades.volume.text().parse::<i64>().ok().filter(|volume| *volume >= 0).ok_or_else(odd)?;
    let response = HistoryResponse {
        symbol,
        open: trades.open.float(),
        close: trades.close.float(),
        high: trades.high.float(),
        low: trades.low.float(),
        volume: i32::try_from(volume).unwrap_or(i32::MAX),
        date: day.to_string(),
        volume_total: volume,
        ..Default::default()
    };
    Ok(sourced!(reply, response))
}
