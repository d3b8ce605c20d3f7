//! The endpoints of the `currency` service.

use crate::api::*;
use sdk::{Cx, NodeContext, Result};
use service_support_common::day::{Day, INVALID_DATE};
use service_support_markets::rates::{self, Table};
use service_support_markets::{amount, sourced};
use std::collections::BTreeMap;

pub fn codes(_: &NodeContext, request: CodesRequest) -> Result<CodesResponse> {
    let prefix = request.prefix.trim().to_ascii_uppercase();
    let found = rates::currencies().into_iter().filter(|(code, _)| code.starts_with(&prefix));
    Ok(CodesResponse { codes: found.map(|(name, currency)| Code { name, currency }).collect() })
}

pub async fn latest(cx: Cx, request: RatesRequest) -> Result<RatesResponse> {
    let code = parse_code(&request.code, "code is invalid")?;
    let table = rates::latest(&cx).await?;
    let response = RatesResponse::default().rates(rates_of(&table, &code)?).code(code);
    Ok(sourced!(table, response.effective_date(table.day.to_string())))
}

pub async fn history(cx: Cx, request: HistoryRequest) -> Result<HistoryResponse> {
    let code = parse_code(&request.code, "code is invalid")?;
    let day = parse_day(&cx, &request.date)?;
    let table = rates::on(&cx, day).await?;
    let response = HistoryResponse::default().rates(rates_of(&table, &code)?).code(code).date(day.to_string());
    Ok(sourced!(table, response.effective_date(table.day.to_string())))
}

pub async fn convert(cx: Cx, request: ConvertRequest) -> Result<ConvertResponse> {
    let from = parse_code(&request.from, "invalid from code")?;
    let to = parse_code(&request.to, "invalid to code")?;
    let invalid_amount = || INVALID_AMOUNT.because("invalid amount");
    let given = amount::from_request(request.amount, &request.amount_text);
    let given = given.filter(|given| given.abs() <= 1_000_000_000_000_000_i64.into()).ok_or_else(invalid_amount)?;
    let table = match request.date.trim() {
        "" => rates::latest(&cx).await?,
        date => rates::on(&cx, parse_day(&cx, date)?).await?,
    };
    check_known(&table, &from, "invalid from code")?;
    check_known(&table, &to, "invalid to code")?;
    let rate = table.rate(&from, &to)?;
    // This rounds half to even.
    let converted = given.checked_mul(rate.value).ok_or_else(invalid_amount)?.round_dp(4);
    let response = ConvertResponse {
        from,
        to,
        rate: amount::float(rate.value),
        amount: amount::float(converted),
        amount_text: amount::text(converted),
        effective_date: rate.day.to_string(),
        ..Default::default()
    };
    Ok(sourced!(table, response))
}

fn parse_code(typed: &str, detail: &str) -> Result<String> {
    rates::code(typed).ok_or_else(|| INVALID_CODE.because(detail))
}

fn check_known(table: &Table, code: &str, detail: &str) -> Result<()> {
    if table.knows(code) { Ok(()) } else { Err(INVALID_CODE.because(detail)) }
}

fn parse_day(cx: &Cx, typed: &str) -> Result<Day> {
    let day =
        Day::parse("date", typed.trim()).map_err(|_| INVALID_DATE.because("invalid date: expected YYYY-MM-DD"))?;
    if day > Day::at(cx.node_context().now()) {
        return Err(INVALID_DATE.because("invalid date: it is in the future"));
    }
    Ok(day)
}

fn rates_of(table: &Table, base: &str) -> Result<BTreeMap<String, f64>> {
    check_known(table, base, "code is invalid")?;
    table.codes().map(|code| Ok((code.into(), amount::float(table.rate(base, code)?.value)))).collect()
}
