//! The job that gets the vectors of waiting records from the model, outside the commits of their writes.
//!
//! A result is stored only if its record still has the text that was embedded, so an attempt can be repeated or come
//! late. A model server may answer a bad text with any status. If a batch fails, its texts are therefore sent one by
//! one, and a text counts as refused only if the model then accepts a trivial one. Any other failure is a *pause*.

use super::vector_records;
use crate::api::inner::*;
use crate::service::record::stored::{self, RECORDS, place};
use crate::service::record::upgrades;
use crate::service::table::head::TableState;
use crate::service::vector::{self, BY_DUE, Pause, STATE, State, Stored, WAITING, Waiting, values};
use sdk::prelude::*;
use sdk::{JobState, Retry};
use service_ai::{EmbedRequest, EmbedResponse, TOO_LONG};
use service_support_common::inner::call;
use std::time::Duration;

pub const JOB: &str = "embed";

const BATCH_BYTES: usize = 64 << 10;
/// A job ends after this many batches, so that it does not keep its place on a node for hours.
const BATCHES_MAX: usize = 32;
/// The text that shows whether the model works. It costs one token.
const PROBE: &str = "ok";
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
    let mut bytes = 0;
    for (position, waiting) in view.scan_by(&WAITING, &BY_DUE).before(&(view.now().0 + 1)).take(TEXTS_MAX)? {
        let text = text_at(view, &state, position)?.unwrap_or_default();
        bytes += if waiting.is_refused() { BATCH_BYTES } else { text.len() };
        if bytes > BATCH_BYTES && !batch.texts.is_empty() {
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
        && let Ok(reply) = ask_model(cx, &batch.texts).await
    {
        return call(cx, results(table, &batch.texts, reply)).await.map(|_| None);
    }
    for one in batch.texts.chunks(1) {
        let request = match ask_model(cx, one).await {
            Ok(reply) => results(table, one, reply),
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

async fn ask_model(cx: &Cx, texts: &[WaitingText]) -> Result<EmbedResponse> {
    call(cx, EmbedRequest::default().texts(texts.iter().map(|waiting| waiting.text.clone()).collect())).await
}

async fn probe(cx: &Cx) -> Option<Error> {
    call(cx, EmbedRequest::default().texts(vec![PROBE.into()])).await.err()
}

fn shortened(error: &Error) -> String {
    let text = format!("{}: {}", error.reason, error.detail);
    text[..text.floor_char_boundary(PROBLEM_BYTES_MAX)].into()
}

fn result_for(waiting: &WaitingText) -> Embedded {
    Embedded::default().position(waiting.position).digest(vector_records::digest(&waiting.text))
}

fn results(table: &str, texts: &[WaitingText], reply: EmbedResponse) -> StoreVectorsRequest {
    let mut request = StoreVectorsRequest::default().table(table.into());
    for (waiting, numbers) in texts.iter().zip(&reply.vectors) {
        let checked = values::narrowed(numbers).and_then(|vector| {
            if request.dimensions == 0 {
                request.dimensions = vector.len() as i32;
            }
            values::check_dimensions(vector.len(), request.dimensions as usize).map(|()| vector)
        });
        request.results.push(match checked {
            Ok(vector) => result_for(waiting).values(values::to_bytes(&vector)),
            Err(why) => result_for(waiting).problem(format!("the model's vector {why}")),
        });
    }
    request.model(reply.model)
}

/// Runs in the table's section.
pub fn store_vectors(tx: &mut Tx, req: StoreVectorsRequest) -> Result<Done> {
    let now = tx.now();
    tx.keep_reply_until(now.plus(REPLY_KEPT));
    vector::change(tx, |tx, state| {
        if !state.is_embedded {
            return Ok(());
        }
        if req.dimensions > 0 {
            adopt_model(tx, state, req.model, req.dimensions as usize)?;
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

/// The vectors of two models cannot be compared, so those of an earlier model are deleted and made again.
fn adopt_model(tx: &mut Tx, state: &mut State, model: String, dimensions: usize) -> Result<()> {
    if state.dimensions != 0 && (&state.model, state.dimensions) != (&model, dimensions) {
        state.clear(tx)?;
        let records = TableState::load(tx)?.head.count;
        state.begin_pass(tx, records)?;
    }
    state.model = model;
    state.dimensions = dimensions;
    Ok(())
}

fn store_result(tx: &mut Tx, state: &mut State, result: Embedded) -> Result<()> {
    let Embedded { position, digest, values, problem, is_final, is_deferred } = result;
    let text = text_at(tx, state, position)?;
    if text.as_deref().map(vector_records::digest).as_ref() != Some(&digest) {
        return vector_records::set_text(tx, state, position, text.as_deref());
    }
    if problem.is_empty() {
        state.set_vector(tx, position, Some(&Stored { digest, values }))?;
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
