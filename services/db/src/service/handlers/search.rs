//! The handlers of full-text search. A search is a query whose steps also score each record's
//! [text](crate::service::record::text), and whose planner may use the table's
//! [search index](crate::service::index::postings).

use super::{near, reads};
use crate::api::{inner::*, *};
use crate::service::access::{self, hide_table};
use crate::service::database::reads::expand;
use crate::service::database::routing;
use crate::service::index::postings;
use crate::service::query::merge;
use crate::service::query::page::page_size;
use crate::service::record::field;
use crate::service::record::text::Wanted;
use crate::service::table::kind::{Kind, Target};
use crate::service::unparsed::{self, SearchPage, bodies};
use sdk::EndUser;
use sdk::prelude::*;
use service_support_common::inner::call;
use service_support_query::sort_key::{Direction, SortKey};
use service_support_text::stems::Language;
use wire::error::reasons::BAD_FIELD;

pub async fn configure_search(cx: Cx, req: ConfigureSearchRequest) -> Result<ConfigureSearchResponse> {
    let fields = req.fields.iter().map(|field| field::canonical_path(field)).collect::<Result<Vec<_>>>()?;
    let language = Language::parse(&req.language).map_err(|why| BAD_FIELD.refuse(format!("language: {why}")))?;
    if language.is_some() && fields.is_empty() {
        return Err(BAD_FIELD.refuse("language: it applies to `fields`, but there are none"));
    }
    let table = Target::resolve(req.table)?;
    if table.kind == Kind::Database {
        let mut edit = routing::edit(table.name, "search", fields.into());
        edit.parts.0.extend(language.map(|language| ("language".into(), language.name.into())));
        return call(&cx, edit).await.map(|_| ConfigureSearchResponse {});
    }
    let (index, table) = match fields.is_empty() {
        true => (String::new(), Kind::Standalone.if_there(table.pin(&cx).await)?),
        false => (postings::name(&fields, language)?, Some(table.open(&cx).await?)),
    };
    if let Some(table) = table {
        call(&cx, SetSearchRequest { table, index }).await?;
    }
    Ok(ConfigureSearchResponse {})
}

pub async fn search(cx: Cx, user: Option<EndUser>, req: unparsed::Search) -> Result<SearchPage> {
    let expands = !req.body.expand.is_empty();
    let found = match req.body.near.0.is_null() {
        true => by_words(&cx, user.as_ref(), req.body).await,
        false => near::search(&cx, user.as_ref(), req.body).await,
    };
    let mut page = found.map_err(|error| if user.is_some() { hide_table(error) } else { error })?;
    if expands {
        page.warnings.extend(expand::warnings(&page.records));
    }
    Ok(page.into())
}

async fn by_words(cx: &Cx, user: Option<&EndUser>, req: SearchRequest) -> Result<bodies::SearchPage> {
    let SearchRequest { table, text, query, params, limit, cursor, fields, expand, links, .. } = req;
    if text.is_empty() {
        return Err(BAD_FIELD.refuse("text: must not be empty, unless the search has `near`"));
    }
    let (limit, fields) = (page_size(0, limit)?, field::outermost_paths(&fields)?);
    let table = access::table(user, table)?;
    let bindings = reads::bind(user, &table, &query, params)?.text(text);
    let bindings = reads::with_additions(bindings, &table, expand, links)?;
    let after = Bytes(SortKey::from_cursor(&cursor, &bindings.text, Direction::Descending)?.0);
    let part = table.find(cx).await?;
    let Inspected { rules, search, .. } = call(cx, InspectRequest { table: part.clone() }).await?;
    if user.is_some() && rules.read.is_empty() {
        return Err(access::not_allowed());
    }
    if search.is_empty() {
        return Err(NO_SEARCH.because("the table has no search index: choose its fields with ConfigureSearch"));
    }
    if Wanted::parse(&bindings.text, None).terms().next().is_none() {
        return Ok(bodies::SearchPage::default());
    }
    let order = "desc".into();
    let first = StepRequest { part, query, order_by: search, order, fields, after, ..Default::default() };
    let found = merge::run(cx, first, &bindings, limit).await?;
    let total = found.totals.count;
    let bodies::Page { records, versions, cursor, warnings, .. } = found.shown(&bindings.text, Direction::Descending);
    Ok(bodies::SearchPage { records, versions, total, cursor, warnings, ..Default::default() })
}
