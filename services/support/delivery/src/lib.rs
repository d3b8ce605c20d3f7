//! At-most-once delivery of messages, which the `email` and `sms` services share.
//!
//! A message is one entity. A handler gets its id from [`reserve`], which returns the same id to a repeated request.
//! [`enqueue`] stores the encrypted content and starts a job. The job records that it is about to call the provider,
//! calls it, and records the result, which deletes the content. If the job is interrupted during that call, the message
//! ends as [`State::Unknown`] and is never sent again. If the provider delays some recipients, a later attempt is only for
//! those.

mod bulk;
mod job;
pub mod outbox;
mod record;
mod requests;
mod rows;

pub use record::{Receipt, Recipient, Record, State};
pub use rows::{BY_TIME, RECORD};

use futures::future::select;
use requests::{Enqueue, KeepPiece, Lookup, Of, Reserve};
use sdk::{Bytes, Cx, Result, Service};
use serde::Serialize;
use serde::de::DeserializeOwned;
use service_support_common::inner;
use sha2::{Digest, Sha256};
use std::fmt::Debug;
use std::pin::pin;
use std::time::Duration;
use wire::endpoint::encode;

/// The most bytes of an encoded message that one row holds. A larger message is stored in pieces.
pub const CONTENT_BYTES_MAX: usize = 1 << 20;

/// A service that delivers messages.
pub trait Channel: Clone + Debug + Default + Send + Sync + 'static {
    const SERVICE: &'static str;
    /// How long the record of a message is kept.
    const KEPT: Duration;
    /// What is sent. It is stored, so declare it with `api_types!`.
    type Message: Serialize + DeserializeOwned + Send + Sync;

    /// Returns whether the message is one of many, and must leave room for more urgent ones.
    fn is_bulk(_message: &Self::Message) -> bool {
        false
    }

    /// Returns the addresses of the recipients, if the provider can answer for each of them separately.
    fn recipients(_message: &Self::Message) -> Vec<String> {
        vec![]
    }
}

/// One attempt to hand a message to the provider.
pub struct Attempt<M> {
    pub id: String,
    pub message: M,
    pub attempts: Attempts,
    /// Those of [`Channel::recipients`] that have no final result yet. No other may get the message.
    pub recipients: Vec<String>,
}

/// What happens when the provider certainly did not accept a message, but may do so later.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, serde::Deserialize, schemars::JsonSchema)]
pub enum Attempts {
    /// The message fails.
    #[default]
    One,
    /// It is tried again after 1, 5 and 30 minutes, and after 2 and 12 hours.
    Several,
}

/// Adds the rows and internal endpoints to a service.
///
/// `transmit` hands the message to the provider. Its error must have the outcome
/// `not_run` only if the provider certainly did not accept the message, and must not quote the message.
pub fn add<C, F, Fut>(service: Service, transmit: F) -> Service
where
    C: Channel,
    F: Fn(Cx, Attempt<C::Message>) -> Fut + Copy + Send + Sync + 'static,
    Fut: Future<Output = Result<Receipt>> + Send + 'static,
{
    outbox::add::<C>(rows::add::<C>(service)).job(move |job, request| job::deliver::<C, F, Fut>(job, request, transmit))
}

/// Returns the id for the message in `request`, and the message's record if an earlier attempt has enqueued it.
///
/// This must be the handler's first call. A different request under the same request id is refused.
pub async fn reserve<C: Channel>(cx: &Cx, request: &impl Serialize) -> Result<(String, Option<Record>)> {
    let digest = Bytes(Sha256::digest(encode(request)?).to_vec());
    let id = inner::call(cx, Of::<C, _>::new(Reserve { digest })).await?;
    let record = inner::call(cx, Of::<C, _>::new(Lookup { id: id.clone() })).await?;
    Ok((id, record))
}

/// Stores the message and starts its delivery, unless that has happened already. `to` is shown in its record.
pub async fn enqueue<C: Channel>(
    cx: &Cx,
    id: &str,
    to: String,
    message: &C::Message,
    attempts: Attempts,
) -> Result<Record> {
    let encoded = encode(message)?;
    let (first, rest) = encoded.split_at(encoded.len().min(CONTENT_BYTES_MAX));
    let for_pieces = cx.under(&format!(" pieces {id}"));
    for (number, piece) in (1..).zip(rest.chunks(CONTENT_BYTES_MAX)) {
        inner::call(&for_pieces, Of::<C, _>::new(KeepPiece { id: id.into(), number, content: Bytes(piece.into()) }))
            .await?;
    }
    let request = Enqueue { id: id.into(), to, content: Bytes(first.into()), attempts };
    inner::call(&cx.under(&rows::enqueue_id(id)), Of::<C, _>::new(request)).await
}

/// Waits until the first attempt has ended or `time` has passed, and returns the latest record that could be read.
pub async fn first_result<C: Channel>(cx: &Cx, id: &str, record: Record, time: Duration) -> Record {
    if record.state != State::Queued || !record.detail.is_empty() {
        return record;
    }
    let (lookup, seen) = (Of::<C, _>::new(Lookup { id: id.into() }), Some(record.clone()));
    select(pin!(cx.sleep(time)), pin!(cx.follow(lookup.clone(), &seen))).await;
    // Ignore a failed lookup. The message is already enqueued, so the caller must not get an error that says that the
    // call did not run.
    cx.call(lookup).await.ok().flatten().unwrap_or(record)
}
