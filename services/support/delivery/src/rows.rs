//! The rows of a message, and the commands and queries that use them.

use crate::requests::{Abandon, Deliver, Enqueue, Load, Lookup, Of, Report, Reserve};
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

/// The state of a message. All but `Queued` are final.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum State {
    #[default]
    Queued,
    /// The provider has accepted it.
    Sent,
    /// It is in the development outbox.
    Stored,
    /// The provider has certainly not accepted it.
    Failed,
    /// The provider may have accepted it.
    Unknown,
}

impl State {
    /// Returns the name that callers see.
    pub fn name(self) -> &'static str {
        match self {
            State::Queued => "queued",
            State::Sent => "sent",
            State::Stored => "stored",
            State::Failed => "failed",
            State::Unknown => "unknown",
        }
    }
}

api_types! {
    /// The log entry of a message. It has nothing of the content.
    pub struct Record {
        pub to: String,
        pub state: State,
        /// The reason why the last attempt failed.
        pub detail: String,
        /// The provider's id of the message.
        pub provider_id: String,
        pub created: Time,
        pub updated: Time,
    }

    /// The result of one attempt.
    pub struct Receipt {
        pub state: State,
        pub detail: String,
        pub provider_id: String,
    }
}

impl Receipt {
    /// Says that the provider has accepted the message under this id, which may be empty.
    pub fn sent(provider_id: &str) -> Receipt {
        Receipt::default().state(State::Sent).provider_id(provider_id.chars().take(256).collect())
    }
}

pub fn add<C: Channel>(service: Service) -> Service {
    service
        .row(&RECORD)
        .row(&CONTENT)
        .command(|tx, _: Of<C, Reserve>| Ok(tx.new_id()))
        .query(|view, _: Of<C, Lookup>| view.get(&RECORD))
        .command(enqueue::<C>)
        .query(|view, _: Of<C, Load>| {
            view.get(&CONTENT)?.map(|sealed| view.open(SEAL_LABEL, &sealed).map(Bytes)).transpose()
        })
        .command(|tx, report: Of<C, Report>| record::<C>(tx, report.request.receipt))
        .command(abandon::<C>)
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

/// The job reports every certain failure itself. If it could not, the provider may have been called.
fn abandon<C: Channel>(tx: &mut Tx, request: Of<C, Abandon>) -> Result<()> {
    tx.cancel_job(JOB)?;
    record::<C>(tx, Receipt::default().state(State::Unknown).detail(request.request.why))
}

fn record<C: Channel>(tx: &mut Tx, Receipt { state, detail, provider_id }: Receipt) -> Result<()> {
    let Some(record) = tx.get(&RECORD)?.filter(|record| record.state == State::Queued) else { return Ok(()) };
    if state != State::Queued {
        tx.delete(&CONTENT)?;
    }
    let record = Record { state, detail, provider_id, updated: tx.now(), ..record };
    tx.put_until(&RECORD, &record, record.created.plus(C::KEPT))
}
