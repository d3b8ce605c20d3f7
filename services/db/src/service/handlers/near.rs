//! The handler of `Search` with `near`. A text is embedded only after the table has admitted the caller and the query.

use super::reads;
use crate::api::inner::*;
use crate::api::*;
use crate::service::access;
use crate::service::database::reads::near::rebuilding;
use crate::service::database::vectors::embedding::{PROBE, model_of};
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
use service_ai::{EmbedRequest, EmbedResponse, TOO_LONG, UNKNOWN_MODEL};
use service_support_common::inner::call;

/// Two replies of one model for one text have at least this cosine.
const SAME_COSINE: f64 = 0.9999;

/// Names this service for the command that counts end users' searches.
#[derive(Clone, Default)]
pub struct Db;

impl LimitedService for Db {
    const NAME: &'static str = "db";
}

pub async fn search(cx: &Cx, user: Option<&EndUser>, req: SearchRequest) -> Result<SearchPage> {
    let SearchRequest { table, text, query, params, limit, cursor, fields, near, expand, links } = req;
    if !cursor.is_empty() {
        return Err(BAD_CURSOR.because("cursor: a search with near has one page: raise limit instead"));
    }
    let want = page_size(0, limit)?;
    let fields = field::outermost_paths(&fields)?;
    let table = access::table(user, table)?;
    let bindings = reads::bind(user, &table, &query, params)?.text(text);
    let bindings = reads::with_additions(bindings, &table, expand, links)?;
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
    let question = EmbedRequest::default().texts(vec![text.clone()]).purpose("query".into());
    let find =
        |vector: &[f32], model: Model| call(cx, request.clone().vector(values::to_bytes(vector)).model(Some(model)));
    let (vectors, model) = match (embed(cx, question).await, admitted.other_model) {
        // The operator may have named a model that the server does not have yet.
        (Err(error), Some(old)) if error.is(&UNKNOWN_MODEL) => {
            let vector = embed_with_old(cx, &text, &old, None).await.ok_or_else(|| explained(cx, error, user))?;
            return complete(find(&vector, old).await?).ok_or_else(rebuilding);
        }
        (embedded, _) => embedded.map_err(|error| explained(cx, error, user))?,
    };
    let found = find(&vectors[0], model.clone()).await?;
    if found.is_new_model {
        // The caller's request id must not make a later change of the model look like a retry.
        let cx = cx.under(&format!(" model {}", sdk::hex(&cx.node_context().random::<16>())));
        call(&cx, StoreVectorsRequest::default().table(table).model(Some(model.clone()))).await?;
    }
    let Some(old) = found.other_model else { return Ok(found) };
    if let Some(vector) = embed_with_old(cx, &text, &old, Some(&model)).await
        && let Some(found) = complete(find(&vector, old).await?)
    {
        return Ok(found);
    }
    // The rebuild may have ended meanwhile.
    complete(find(&vectors[0], model).await?).ok_or_else(rebuilding)
}

fn complete(found: Nearest) -> Option<Nearest> {
    found.other_model.is_none().then_some(found)
}

/// Returns a vector for each text, and the model that has made them.
async fn embed(cx: &Cx, request: EmbedRequest) -> Result<(Vec<Vec<f32>>, Model)> {
    let count = request.texts.len();
    let reply: EmbedResponse = call(cx, request).await?;
    let vector = |at: usize| values::narrowed(reply.vectors.get(at).map_or(&[], Vec::as_slice));
    let vectors: Result<Vec<_>, _> = (0..count).map(vector).collect();
    let vectors = vectors.map_err(|why| PROVIDER_FAILED.refuse(format!("the model's vector {why}")))?;
    let model = model_of(&reply, vectors[0].len());
    Ok((vectors, model))
}

/// Embeds a question as the table's old model did, unless that model is gone. A server that ignores the names of models
/// answers for both with the new one, which a trivial text reveals.
async fn embed_with_old(cx: &Cx, text: &str, old: &Model, new: Option<&Model>) -> Option<Vec<f32>> {
    let ask = |model: &Model, texts| embed(cx, EmbedRequest::default().model(model.name.clone()).texts(texts));
    let (mut vectors, answering) = ask(old, vec![PROBE.into(), format!("{}{text}", old.query_prefix)]).await.ok()?;
    if (&answering.name, answering.dimensions) != (&old.name, old.dimensions) {
        return None;
    }
    if let Some(new) = new.filter(|new| old.name != new.name && old.dimensions == new.dimensions) {
        let (probes, _) = ask(new, vec![PROBE.into()]).await.ok()?;
        if values::cosine(&values::unit(&probes[0]), &values::to_bytes(&vectors[0])) >= SAME_COSINE {
            return None;
        }
    }
    vectors.pop()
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
