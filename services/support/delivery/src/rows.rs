//! The rows of a message, and the commands and queries that use them.

use crate::record::{Receipt, Record, State};
use crate::requests::{Abandon, Deliver, Enqueue, KeepPiece, Load, LoadPiece, Lookup, Of, Report, Reserve};
use crate::{Channel, job};
use sdk::prelude::*;

const JOB: &str = "deliver";
const SEAL_LABEL: &str = "content";

/// The messages in the order of their creation.
pub static BY_TIME: Index<Record, i64> = Index::new("by_time", |record| Some(record.created.0));
/// What is known about a message.
pub static RECORD: Row<Record> = Row::new("record").expiring().index(&BY_TIME);
/// The encrypted message. It exists only while the message is queued.
static CONTENT: Row<Bytes> = Row::new("content").large().expiring();
/// The rest of a large message, from the number 1.
static PIECES: Table<u32, Bytes> = Table::new("content_pieces").large().expiring();

pub fn add<C: Channel>(service: Service) -> Service {
    service
        .row(&RECORD)
        .row(&CONTENT)
        .table(&PIECES)
        .command(|tx, _: Of<C, Reserve>| Ok(tx.new_id()))
        .query(|view, _: Of<C, Lookup>| view.get(&RECORD))
        .command(enqueue::<C>)
        .query(|view, _: Of<C, Load>| opened(view, view.get(&CONTENT)?))
        .command(keep_piece::<C>)
        .query(|view, load: Of<C, LoadPiece>| opened(view, view.get_at(&PIECES, &load.request.number)?))
        .command(|tx, report: Of<C, Report>| record::<C>(tx, report.request.receipt))
        .command(abandon::<C>)
        // A late retry may come after the message's record has expired.
        .on_retain(|_, retained| Ok(retained.reply_of::<Of<C, Reserve>>()?.iter().map(|id| enqueue_id(id)).collect()))
}

/// Returns the request id under which a message is enqueued.
pub fn enqueue_id(id: &str) -> String {
    format!(" enqueue {id}")
}

fn opened(view: &View, sealed: Option<Bytes>) -> Result<Option<Bytes>> {
    sealed.map(|sealed| view.open(SEAL_LABEL, &sealed).map(Bytes)).transpose()
}

fn keep_piece<C: Channel>(tx: &mut Tx, request: Of<C, KeepPiece>) -> Result<()> {
    if tx.get(&RECORD)?.is_some() {
        return Ok(());
    }
    let sealed = tx.seal(SEAL_LABEL, &request.request.content.0);
    tx.put_at_until(&PIECES, &request.request.number, &sealed, tx.now().plus(C::KEPT))
}

fn enqueue<C: Channel>(tx: &mut Tx, request: Of<C, Enqueue>) -> Result<Record> {
    if let Some(record) = tx.get(&RECORD)? {
        return Ok(record);
    }
    let Enqueue { id, to, content, attempts } = request.request;
    let record = Record::default().to(to).created(tx.now()).updated(tx.now());
    let (sealed, expires) = (tx.seal(SEAL_LABEL, &content.0), tx.now().plus(C::KEPT));
    tx.put_until(&RECORD, &record, expires)?;
    tx.put_until(&CONTENT, &sealed, expires)?;
    tx.start(JOB, Of::<C, _>::new(Deliver { id: id.clone(), attempts }), job::retry(attempts))?
        .if_failed(Of::<C, _>::new(Abandon { id, why: String::new() }))?;
    Ok(record)
}

/// Cancels the job and marks the message's state as unknown. The job reports every definite failure itself, so if it
/// could not report, the provider may have been called.
fn abandon<C: Channel>(tx: &mut Tx, request: Of<C, Abandon>) -> Result<()> {
    tx.cancel_job(JOB)?;
    record::<C>(tx, Receipt::default().state(State::Unknown).detail(request.request.why))
}

fn record<C: Channel>(tx: &mut Tx, receipt: Receipt) -> Result<()> {
    let Some(record) = tx.get(&RECORD)?.filter(|record| record.state == State::Queued) else { return Ok(()) };
    // The receipt may come late, or from a job that has stopped.
    let addresses: Vec<String> = record.recipients.iter().map(|recipient| recipient.address.clone()).collect();
    let Receipt { state, detail, provider_id, recipients } = receipt.completed(&addresses, &record.recipients);
    if state != State::Queued {
        tx.delete(&CONTENT)?;
        let mut number = 1;
        while tx.get_at(&PIECES, &number)?.is_some() {
            tx.delete_at(&PIECES, &number)?;
            number += 1;
        }
    }
    let provider_id = if provider_id.is_empty() { record.provider_id.clone() } else { provider_id };
    let record = Record { state, detail, provider_id, recipients, updated: tx.now(), ..record };
    tx.put_until(&RECORD, &record, record.created.plus(C::KEPT))
}
