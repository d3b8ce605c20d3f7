//! The job that gets the vectors of waiting records from the model, outside the commits of their writes.
//!
//! A result is stored only if its record still has the text that was embedded, so an attempt can be repeated or come
//! late. A model server may answer a bad text with any status. If a batch fails, its texts are therefore sent one by
//! one, and a text counts as refused only if the model then accepts a trivial one. Any other failure is a *pause*.

use super::vector_records;
use crate::api::inner::*;
use crate::service::record::stored::{self, RECORDS, place};
use crate::service::record::upgrades;
use crate::service::vector::{self, BY_DUE, Pause, STATE, State, Stored, WAITING, Waiting, models, parts, values};
use sdk::prelude::*;
use sdk::{JobState, Retry};
use service_ai::{EmbedRequest, EmbedResponse, TOO_LONG};
use service_support_common::inner::call;
use std::time::Duration;
use wire::error::reasons::NOT_RUN;

pub const JOB: &str = "embed";

/// If the model refuses the usual parts of a text, it gets parts that are this many times smaller.
const SMALLER_PARTS_DIVISOR: usize = 3;
/// A job ends after this many batches, so that it does not keep its place on a node for hours.
const BATCHES_MAX: usize = 32;
/// The text that shows whether the model works. It costs one token.
pub const PROBE: &str = "ok";
/// A pause lasts as long as the failure has lasted so far, within these limits.
const PAUSE: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(60));
/// The waits before a refused text is sent again, because the refusal may have been a passing failure.
const RETRIES: [Duration; 3] = [Duration::from_mins(1), Duration::from_mins(16), Duration::from_mins(256)];
/// How long a text that is too large for what is left of a limit lets the others go first.
const DEFERRAL: Duration = Duration::from_mins(2);
/// How often the timer looks whether a running job has ended.
const RUNNING_CHECK: Duration = Duration::from_secs(1);
/// The same for a job that has not begun. It waits for as long as its account is suspended or full.
const WAITING_CHECK: Duration = Duration::from_secs(30);
/// How long the router may repeat a command.
const REPLY_KEPT: Duration = Duration::from_secs(60);

/// Starts the job of the table in this section if a text is due, and returns when the timer must look again.
pub fn start(tx: &mut Tx, state: &mut State) -> Result<Option<Time>> {
    let now = tx.now();
    match tx.job(JOB)? {
        Some(JobState::Running) => return Ok(Some(now.plus(RUNNING_CHECK))),
        Some(JobState::Waiting) => return Ok(Some(now.plus(WAITING_CHECK))),
        Some(JobState::Failed(why) | JobState::Unknown(why)) => {
            tx.cancel_job(JOB)?;
            pause(state, why, now);
        }
        None => {}
    }
    let Some(due) = tx.scan_by(&WAITING, &BY_DUE).first()?.and_then(|(_, waiting)| waiting.due) else {
        state.pause = None;
        return Ok(None);
    };
    let due = state.pause.as_ref().map_or(due, |pause| due.max(pause.until));
    if due > now {
        return Ok(Some(due));
    }
    tx.start(JOB, EmbedTextsRequest { table: stored::part_id(tx) }, Retry::never())?;
    Ok(Some(now.plus(RUNNING_CHECK)))
}

fn pause(state: &mut State, why: String, now: Time) {
    let since = state.pause.as_ref().map_or(now, |pause| pause.since);
    state.pause = Some(Pause { why, since, until: now.plus(since.until(now).clamp(PAUSE.0, PAUSE.1)) });
}

/// Returns the text of a record of the table in this section.
fn text_at(rows: &impl Read, state: &State, position: i64) -> Result<Option<String>> {
    let Some(record) = rows.get_at(&RECORDS, &place(position))? else { return Ok(None) };
    let data = stored::object(&record.upgraded(&upgrades::of(rows)?)?.json)?;
    Ok(vector_records::text(&data, &state.field).map(String::from))
}

/// Returns the next batch of the table in this section. A text that has been refused is a batch of its own.
pub fn read_texts(view: &View, _: ReadTextsRequest) -> Result<Texts> {
    let Some(state) = view.get(&STATE)?.filter(|state| state.is_embedded) else { return Ok(Texts::default()) };
    let mut batch = Texts::default().is_paused(state.pause.is_some());
    let mut count = 0;
    for (position, waiting) in view.scan_by(&WAITING, &BY_DUE).before(&(view.now().0 + 1)).take(TEXTS_MAX)? {
        let text = text_at(view, &state, position)?.unwrap_or_default();
        count += if waiting.is_refused() { PARTS_MAX } else { parts::split(&text, parts::WEIGHT_MAX).len() };
        if count > PARTS_MAX && !batch.texts.is_empty() {
            break;
        }
        batch.texts.push(WaitingText { position, text });
    }
    Ok(batch)
}

pub async fn embed(job: Job, EmbedTextsRequest { table }: EmbedTextsRequest) -> Result<()> {
    // Another attempt reads other texts, so it must not get the stored replies of this one.
    let cx = job.under(&format!(" embedding {}", sdk::hex(&job.node_context().random::<16>())));
    for _ in 0..BATCHES_MAX {
        let batch = call(&cx, ReadTextsRequest { table: table.clone() }).await?;
        if batch.texts.is_empty() {
            break;
        }
        if let Some(failure) = embed_batch(&cx, &table, batch).await? {
            let request = StoreVectorsRequest::default().table(table).pause(shortened(&failure));
            return call(&cx, request).await.map(drop);
        }
    }
    Ok(())
}

/// Stores what the model makes of a batch, and returns the failure that calls for a pause.
async fn embed_batch(cx: &Cx, table: &str, batch: Texts) -> Result<Option<Error>> {
    // A failed call counts against the allowance too, so real texts would use it up during an outage.
    if batch.is_paused
        && let Some(failure) = probe(cx).await
    {
        return Ok(Some(failure));
    }
    // The batch may be what has caused the pause, and a provider that limits it then refuses the single texts too.
    if batch.texts.len() > 1
        && !batch.is_paused
        && let Ok(request) = ask_model(cx, table, &batch.texts, parts::WEIGHT_MAX).await
    {
        return call(cx, request).await.map(|_| None);
    }
    for one in batch.texts.chunks(1) {
        let request = match ask_for_one(cx, table, one).await {
            Ok(request) => request,
            Err(failure) if failure.code == 503 => return Ok(Some(failure)),
            Err(failure) if failure.code == 429 => {
                // What is left of an allowance or a rate limit may be enough for a shorter text.
                let result = result_for(&one[0]).problem(shortened(&failure)).is_deferred(true);
                let request = StoreVectorsRequest::default().table(table.into()).results(vec![result]);
                return call(cx, request.pause(shortened(&failure))).await.map(|_| Some(failure));
            }
            Err(refusal) => {
                let is_too_long = refusal.is(&TOO_LONG);
                if !is_too_long && let Some(failure) = probe(cx).await {
                    return Ok(Some(failure));
                }
                let result = result_for(&one[0]).problem(shortened(&refusal)).is_final(is_too_long);
                StoreVectorsRequest::default().table(table.into()).results(vec![result])
            }
        };
        call(cx, request).await?;
    }
    Ok(None)
}

/// Tries smaller parts if the model finds one too long.
async fn ask_for_one(cx: &Cx, table: &str, one: &[WaitingText]) -> Result<StoreVectorsRequest> {
    let count = |weight_max| parts::split(&one[0].text, weight_max).len();
    let smaller = parts::WEIGHT_MAX / SMALLER_PARTS_DIVISOR;
    match ask_model(cx, table, one, parts::WEIGHT_MAX).await {
        Err(error) if error.is(&TOO_LONG) && count(smaller) > count(parts::WEIGHT_MAX) => {
            ask_model(cx, table, one, smaller).await
        }
        result => result,
    }
}

async fn ask_model(cx: &Cx, table: &str, texts: &[WaitingText], weight_max: usize) -> Result<StoreVectorsRequest> {
    let parts: Vec<Vec<&str>> = texts.iter().map(|waiting| parts::split(&waiting.text, weight_max)).collect();
    let reply = embed_passages(cx, &parts.concat()).await?;
    let mut request = StoreVectorsRequest::default().table(table.into());
    let mut vectors = reply.vectors.iter();
    for (waiting, parts) in texts.iter().zip(parts) {
        let own: Vec<_> =
            vectors.by_ref().take(parts.len()).map(|numbers| checked(&mut request, &reply, numbers)).collect();
        request.results.push(match own.into_iter().collect::<Result<Vec<_>, _>>() {
            Ok(vectors) if vectors.is_empty() => result_for(waiting).problem("the text has no vector".into()),
            Ok(vectors) => result_for(waiting).values(values::to_bytes(&vectors.concat())),
            Err(why) => result_for(waiting).problem(format!("the model's vector {why}")),
        });
    }
    Ok(request)
}

/// Some servers take no more than [`TEXTS_MAX`] inputs in a call.
async fn embed_passages(cx: &Cx, passages: &[&str]) -> Result<EmbedResponse> {
    let mut whole: Option<EmbedResponse> = None;
    for some in passages.chunks(TEXTS_MAX) {
        let request = EmbedRequest::default().texts(some.iter().copied().map(String::from).collect());
        let reply = call(cx, request.purpose("passage".into()).background(true)).await?;
        match &mut whole {
            None => whole = Some(reply),
            Some(whole) if model_of(whole, 0) == model_of(&reply, 0) => whole.vectors.extend(reply.vectors),
            Some(_) => return Err(NOT_RUN.refuse("the model has changed")),
        }
    }
    Ok(whole.unwrap_or_default())
}

/// The first usable vector gives the request its model.
fn checked(request: &mut StoreVectorsRequest, reply: &EmbedResponse, numbers: &[f64]) -> Result<Vec<f32>, String> {
    let vector = values::narrowed(numbers)?;
    let model = request.model.get_or_insert_with(|| model_of(reply, vector.len()));
    values::check_dimensions(vector.len(), model.dimensions as usize).map(|()| vector)
}

pub fn model_of(reply: &EmbedResponse, dimensions: usize) -> Model {
    let (query_prefix, passage_prefix) = (reply.query_prefix.clone(), reply.passage_prefix.clone());
    Model { name: reply.model.clone(), dimensions: dimensions as i32, query_prefix, passage_prefix }
}

async fn probe(cx: &Cx) -> Option<Error> {
    call(cx, EmbedRequest::default().texts(vec![PROBE.into()]).background(true)).await.err()
}

fn shortened(error: &Error) -> String {
    let text = format!("{}: {}", error.reason, error.detail);
    text[..text.floor_char_boundary(PROBLEM_BYTES_MAX)].into()
}

fn result_for(waiting: &WaitingText) -> Embedded {
    Embedded::default().position(waiting.position).digest(vector_records::digest(&waiting.text))
}

/// Runs in the table's section.
pub fn store_vectors(tx: &mut Tx, req: StoreVectorsRequest) -> Result<Done> {
    let now = tx.now();
    tx.keep_reply_until(now.plus(REPLY_KEPT));
    vector::change(tx, |tx, state| {
        if !state.is_embedded {
            return Ok(());
        }
        if let Some(model) = req.model
            && !models::adopt(tx, state, model)?
        {
            return Ok(());
        }
        if !req.pause.is_empty() {
            pause(state, req.pause, now);
        } else if !req.results.is_empty() {
            state.pause = None;
        }
        req.results.into_iter().try_for_each(|result| store_result(tx, state, result))
    })
    .map(|()| Done {})
}

fn store_result(tx: &mut Tx, state: &mut State, result: Embedded) -> Result<()> {
    let Embedded { position, digest, values, problem, is_final, is_deferred } = result;
    let text = text_at(tx, state, position)?;
    if text.as_deref().map(vector_records::digest).as_ref() != Some(&digest) {
        return vector_records::set_text(tx, state, position, text.as_deref());
    }
    if problem.is_empty() {
        models::store(tx, state, position, &Stored { digest, values })?;
        return state.set_waiting(tx, position, None);
    }
    // Another attempt may have got the vector meanwhile.
    let Some(earlier) = tx.get_at(&WAITING, &position)? else { return Ok(()) };
    if is_deferred {
        return state.set_waiting(tx, position, Some(&Waiting { due: Some(tx.now().plus(DEFERRAL)), ..earlier }));
    }
    let due = RETRIES.get(earlier.refusals as usize).filter(|_| !is_final).map(|wait| tx.now().plus(*wait));
    state.set_waiting(tx, position, Some(&Waiting { due, refusals: earlier.refusals.saturating_add(1), problem }))
}
