//! The endpoints that combine an account's own prices with the reference prices.

use super::commands::parse_currency;
use super::reference::{self, Sources};
use crate::api::*;
use sdk::{Cx, Result};
use service_support_common::inner;

pub async fn get(cx: Cx, request: GetRequest) -> Result<GetResponse> {
    let (name, symbol) = (request.name.trim(), request.symbol.trim().to_uppercase());
    if name.is_empty() && symbol.is_empty() {
        return Err(MISSING_FIELD.because("missing name or symbol"));
    }
    let currency = parse_currency(&request.currency)?;
    let own = OwnRequest { currency: currency.clone(), symbol: symbol.clone(), name: name.into() };
    let values = inner::call(&cx, own).await?.values;
    if !values.is_empty() {
        return Ok(GetResponse { values });
    }
    let name = name.to_lowercase();
    let found = reference::all().into_iter().find(|(known_symbol, known_name)| match name.as_str() {
        "" => *known_symbol == symbol,
        name => known_name.to_lowercase().trim_end_matches(" (troy ounce)") == name.trim_end_matches(" (troy ounce)"),
    });
    let (symbol, _) = found.filter(|_| reference::name(&currency).is_some()).ok_or_else(reference::not_found)?;
    let sources = Sources::load(&cx, &[&symbol, &currency]).await?;
    Ok(GetResponse { values: vec![sources.value(&symbol, &currency)?] })
}

pub async fn list(cx: Cx, request: ListRequest) -> Result<ListResponse> {
    let currency = parse_currency(&request.currency)?;
    let mut values = inner::call(&cx, OwnRequest::default().currency(currency.clone())).await?.values;
    let mut unavailable = vec![];
    if reference::name(&currency).is_some() {
        let sources = Sources::load(&cx, &["BTC"]).await?;
        let others = reference::all().into_keys().filter(|symbol| *symbol != currency);
        values.extend(others.filter_map(|symbol| sources.value(&symbol, &currency).ok()));
        if values.is_empty() {
            // If a provider failed, return its error, which is more useful than an empty list.
            sources.value("USD", &currency)?;
        }
        unavailable = sources.unavailable();
    }
    if values.is_empty() {
        return Err(VALUE_NOT_FOUND.because("no values available"));
    }
    values.sort_by(|a, b| a.symbol.cmp(&b.symbol));
    let limit = if request.limit > 0 { request.limit as usize } else { 100 };
    let values = values.into_iter().skip(request.offset.max(0) as usize).take(limit).collect();
    Ok(ListResponse { values, unavailable })
}

pub async fn index(cx: Cx, request: IndexRequest) -> Result<IndexResponse> {
    let own = inner::call(&cx, OwnRequest::default()).await?.values;
    let mut index: Vec<Index> =
        own.into_iter().map(|Value { name, symbol, currency, .. }| Index { name, symbol, currency }).collect();
    if !request.own {
        index.extend(reference::all().into_iter().map(|(symbol, name)| Index { name, symbol, currency: "USD".into() }));
    }
    index.sort_by(|a, b| (&a.symbol, &a.currency).cmp(&(&b.symbol, &b.currency)));
    Ok(IndexResponse { index })
}
