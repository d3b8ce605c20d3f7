//! The handler of `Search` with `near`. A text is embedded only after the table has admitted the caller and the query.

use super::reads;
use crate::api::inner::*;
use crate::api::*;
use crate::service::access;
use crate::service::query::page::page_size;
use crate::service::record::field;
use crate::service::table::kind::Kind;
use crate::service::unparsed::bodies::SearchPage;
use crate::service::vector::values;
use guest::rates::{self, Client, LimitedService, Usage};
use sdk::EndUser;
use sdk::prelude::*;
use sdk::provider::PROVIDER_FAILED;
use sdk::trace::{self, Subject};
use serde_json::Value;
use service_ai::{EmbedRequest, TOO_LONG};
use service_support_common::inner::call;

/// Names this service for the command that counts end users' searches.
#[derive(Clone, Default)]
pub struct Db;

impl LimitedService for Db {
    const NAME: &'static str = "db";
}

pub async fn search(cx: &Cx, user: Option<&EndUser>, req: SearchRequest) -> Result<SearchPage> {
    let SearchRequest { table, text, query, params, limit, cursor, fields, near } = req;
    if !text.is_empty() {
        return Err(bad_near("cannot be combined with text: send one of them"));
    }
    if !cursor.is_empty() {
        return Err(BAD_CURSOR.because("cursor: a search with near has one page: raise limit instead"));
    }
    let want = page_size(0, limit)?;
    let fields = field::outermost_paths(&fields)?;
    let table = access::table(user, table)?;
    let bindings = reads::bind(user, &table, &query, params)?;
    if table.kind != Kind::Database {
        return Err(NO_SEARCH.because("near: only the tables of a database have vectors"));
    }
    let request = FindNearestRequest::default()
        .step(StepRequest { part: table.name, query, fields, want, ..Default::default() })
        .bindings(bindings);
    let found = match near.0 {
        Value::String(text) => near_text(cx, user, request, text).await?,
        list @ Value::Array(_) => {
            let vector = values::parse(&list).map_err(bad_near)?;
            call(cx, request.vector(values::to_bytes(&vector))).await?
        }
        _ => return Err(bad_near("must be a text or a list of numbers")),
    };
    let Nearest { records, versions, scores, warnings, waiting, examined, .. } = found;
    trace::note_rows(examined.unsigned_abs());
    Ok(SearchPage { total: records.len() as i32, records, versions, cursor, warnings, scores, waiting })
}

fn bad_near(why: impl std::fmt::Display) -> Error {
    BAD_VECTOR.because(format!("near: {why}"))
}

async fn near_text(cx: &Cx, user: Option<&EndUser>, request: FindNearestRequest, text: String) -> Result<Nearest> {
    if text.trim().is_empty() || text.len() > NEAR_BYTES_MAX {
        return Err(bad_near(format!("a text must not be blank, and has at most {NEAR_BYTES_MAX} bytes")));
    }
    let table = request.step.part.clone();
    let admitted = call(cx, request.clone()).await?;
    if !admitted.needs_vector {
        return Ok(admitted);
    }
    if let Some(user) = user {
        let usage = Usage::one(format!("search {table}"), &admitted.limits, Some(Client::from(user)));
        rates::count::<Db>(cx, usage).await?;
    }
    let (vector, model) = embed(cx, text).await.map_err(|error| explained(cx, error, user))?;
    let request = request.vector(values::to_bytes(&vector)).model(model.clone());
    let found = call(cx, request.clone()).await?;
    if !found.has_other_model {
        return Ok(found);
    }
    let change = StoreVectorsRequest::default().table(table).model(model).dimensions(vector.len() as i32);
    // The caller's request id must not make a later change of the model look like a retry.
    call(&cx.under(&format!(" model {}", sdk::hex(&cx.node_context().random::<16>()))), change).await?;
    call(cx, request).await
}

/// Returns the vector of a text, and the model that has made it.
async fn embed(cx: &Cx, text: String) -> Result<(Vec<f32>, String)> {
    let embedded = call(cx, EmbedRequest::default().texts(vec![text])).await?;
    let vector = values::narrowed(embedded.vectors.first().map_or(&[], Vec::as_slice))
        .map_err(|why| PROVIDER_FAILED.refuse(format!("the model's vector {why}")))?;
    Ok((vector, embedded.model))
}

/// End users learn nothing about the model's server or the account's allowance. The request log gets the cause.
fn explained(cx: &Cx, error: Error, user: Option<&EndUser>) -> Error {
    match user {
        _ if error.is(&TOO_LONG) => bad_near("the text is too long for the model"),
        Some(_) => {
            let shown = MODEL_UNAVAILABLE.because("near: texts cannot be searched at the moment");
            let subject = Subject { service: "db", target: "embedding", ..Subject::default() };
            let line = format!("hidden from the user: {}: {}", error.reason, error.detail);
            cx.span(trace::current(), subject).end(Err(&shown), &[("error".into(), line)]);
            shown
        }
        None => Error { detail: format!("near: {}", error.detail), ..error },
    }
}
