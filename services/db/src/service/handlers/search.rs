//! The handlers of full-text search. A search is a query whose steps also score each record's
//! [text](crate::service::record::text), and whose planner may use the table's
//! [search index](crate::service::index::postings).

use super::{formats, near};
use crate::api::{inner::*, *};
use crate::service::access::rules::{self, hide_table};
use crate::service::database::routing;
use crate::service::index::postings;
use crate::service::query::page::page_size;
use crate::service::record::field;
use crate::service::record::text::Wanted;
use crate::service::table::kind::{Kind, Target};
use crate::service::unparsed::{self, SearchPage, SearchPageV2, bodies};
use sdk::EndUser;
use sdk::prelude::*;
use service_support_common::inner::call;
use service_support_query::sort_key::{Direction, SortKey};

pub async fn configure_search(cx: Cx, req: ConfigureSearchRequest) -> Result<ConfigureSearchResponse> {
    let fields = req.fields.iter().map(|field| field::canonical_path(field)).collect::<Result<Vec<_>>>()?;
    let table = Target::resolve(&cx, req.table)?;
    if table.kind == Kind::Database {
        return call(&cx, routing::edit(table.name, "search", fields.into())).await.map(|_| ConfigureSearchResponse {});
    }
    let (index, table) = match fields.is_empty() {
        true => (String::new(), Kind::Standalone.if_there(table.pin(&cx).await)?),
        false => (postings::name(&fields)?, Some(table.open(&cx).await?)),
    };
    if let Some(table) = table {
        call(&cx, SetSearchRequest { table, index }).await?;
    }
    Ok(ConfigureSearchResponse {})
}

pub async fn search(cx: Cx, req: unparsed::Search) -> Result<SearchPage> {
    search_as(&cx, None, req.body).await.map(SearchPage::from)
}

pub async fn user_search(cx: Cx, user: EndUser, req: unparsed::Search) -> Result<SearchPage> {
    search_as(&cx, Some(&user), req.body).await.map(SearchPage::from).map_err(hide_table)
}

pub async fn search_v2(cx: Cx, req: unparsed::SearchV2) -> Result<SearchPageV2> {
    search_v2_as(&cx, None, req.body).await.map(SearchPageV2::from)
}

pub async fn user_search_v2(cx: Cx, user: EndUser, req: unparsed::SearchV2) -> Result<SearchPageV2> {
    search_v2_as(&cx, Some(&user), req.body).await.map(SearchPageV2::from).map_err(hide_table)
}

async fn search_v2_as(cx: &Cx, user: Option<&EndUser>, req: SearchV2Request) -> Result<bodies::SearchPageV2> {
    if !req.near.0.is_null() {
        return near::search(cx, user, req).await;
    }
    let SearchV2Request { table, text, query, params, limit, cursor, fields, .. } = req;
    let released = SearchRequest { table, text, query, params, limit, cursor, fields };
    if released.text.is_empty() {
        // Only the released request requires `text`, and its error must stay the same.
        sdk::Endpoint::of::<SearchRequest>().check(&wire::endpoint::encode(&released)?)?;
    }
    let bodies::SearchPage { records, versions, total, cursor, warnings } = search_as(cx, user, released).await?;
    Ok(bodies::SearchPageV2 { records, versions, total, cursor, warnings, ..Default::default() })
}

async fn search_as(cx: &Cx, user: Option<&EndUser>, req: SearchRequest) -> Result<bodies::SearchPage> {
    let SearchRequest { table, text, query, params, limit, cursor, fields } = req;
    let (limit, fields) = (page_size(0, limit)?, field::outermost_paths(&fields)?);
    rules::check_asked(cx, &table, "", &query, &params.0, user)?;
    let after = Bytes(SortKey::from_cursor(&cursor, &text, Direction::Descending)?.0);
    let table = Target::resolve(cx, table)?;
    let (kind, part) = (table.kind, table.find(cx).await?);
    let Inspected { rules, search, .. } = call(cx, InspectRequest { table: part.clone() }).await?;
    let mut reader = rules::reader(user, rules)?;
    if kind == Kind::Database {
        reader = user.map(rules::database_reader);
    }
    let bindings = Bindings { params, reader, text, ..Default::default() };
    if search.is_empty() {
        return Err(NO_SEARCH.because("the table has no search index: choose its fields with ConfigureSearch"));
    }
    if Wanted::parse(&bindings.text).terms().next().is_none() {
        return Ok(bodies::SearchPage::default());
    }
    let order = "desc".into();
    let first = StepRequest { part, query, order_by: search, order, fields, after, ..Default::default() };
    let found = formats::run(cx, first, &bindings, limit).await?;
    let total = found.totals.count;
    let bodies::Page { records, versions, cursor, warnings } = found.shown(&bindings.text, Direction::Descending);
    Ok(bodies::SearchPage { records, versions, total, cursor, warnings })
}
