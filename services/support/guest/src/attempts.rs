//! What format 5 stores for an invocation: one encrypted value with its response, or with the names of the writes that
//! its failed attempts have made. It is still read, and is written until format 6 is active.

use crate::http::HttpResponse;
use sdk::{Bytes, Error, Format, Read, Result, Row, Tx};
use std::time::Duration;
use wire::api_types;
use wire::endpoint::property::Property;
use wire::endpoint::{decode, encode};

/// The encrypted [`Attempts`] of an invocation.
pub static ATTEMPTS: Row<Bytes> = Row::new("attempts").large().expiring_with_grace();
/// The part of the encrypted value beyond the first [`ROW_BYTES`]. A response with the largest allowed body and its
/// headers does not fit into one row.
pub static OVERFLOW: Row<Bytes> = Row::new("attempts_overflow").large().expiring_with_grace();
/// The mark of an attempt that is [running](crate::running).
pub static RUNNING: Row<bool> = Row::new("running").expiring();
const ROW_BYTES: usize = 1 << 20;
const SEAL_LABEL: &str = "attempts";
/// How long the router may repeat a command that stores a part of an attempt.
pub const RECORD_RETRY_TIME: Duration = Duration::from_secs(60);

/// A service that runs guests.
pub trait GuestService: Clone + Default + Send + Sync + 'static {
    const NAME: &'static str;
    /// The properties of the service's endpoint `~UndoWrites`.
    #[doc(hidden)]
    const UNDO_PROPERTIES: &'static [Property] = &[];
}

api_types! {
    /// What the attempts of one invocation have done.
    pub struct Attempts {
        /// The digest of the request that succeeded.
        pub request: Bytes,
        /// The response of the first attempt that succeeded.
        pub response: Option<HttpResponse>,
        /// The writes that failed attempts have made.
        pub writes: Vec<String>,
        /// Whether an attempt may still be running. It is stored in a row of its own, since format 7.
        pub is_running: bool,
    }
}

macro_rules! requests {
    (since($format:expr); $($(#[$doc:meta])* $visibility:vis $kind:ident $name:ident {$($field:ident: $type:ty),*} -> $response:ty, frees $frees:literal $(, $properties:ident)?;)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Default, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
        #[serde(default, bound(deserialize = "S: Default", serialize = ""))]
        #[schemars(bound = "S: Default", rename = "GuestAttemptRequest")]
        $visibility struct $name<S> {
            pub invocation: String,
            $(pub $field: $type,)*
            #[serde(skip)]
            pub service: std::marker::PhantomData<S>,
        }

        impl<S: GuestService> sdk::Request for $name<S> {
            type Response = $response;
            type Kind = wire::endpoint::kind::$kind;
            const SERVICE: &'static str = S::NAME;
            const ENDPOINT: &'static str = concat!("~", stringify!($name));
            const KEY: &'static str = "invocation";
            const INTERNAL: bool = true;
            const SENSITIVE: bool = true;
            const FREES: bool = $frees;
            const SINCE: sdk::Format = $format;
            const BODY_BYTES_MAX: usize = 3 << 20;
            $(const PROPERTIES: &'static [wire::endpoint::property::Property] = S::$properties;)?

            fn key(&self) -> sdk::Key {
                sdk::Key::of(&self.invocation)
            }
        }
    )*};
}

pub(crate) use requests;

requests! { since(Format::V5);
    /// Changes no data, and only causes its request id to be recorded. It is allowed on a full disk, because a function
    /// may have to run in order to delete data.
    pub Command Start {} -> (), frees true;
    /// Reads the attempts.
    pub Query Recall {} -> Attempts, frees false;
    /// Stores an attempt, and returns whether it was stored. An earlier success is never replaced.
    pub Command Record { attempts: Attempts, seconds: u64 } -> bool, frees false;
}

pub fn read(rows: &impl Read) -> Result<Attempts> {
    let Some(mut sealed) = rows.get(&ATTEMPTS)? else { return Ok(Attempts::default()) };
    if sealed.0.len() == ROW_BYTES {
        sealed.0.extend(rows.get_or_default(&OVERFLOW)?.0);
    }
    decode(&rows.open(SEAL_LABEL, &sealed)?)
}

pub fn record<S>(tx: &mut Tx, req: Record<S>) -> Result<bool> {
    tx.keep_reply_until(tx.now().plus(RECORD_RETRY_TIME));
    if read(tx)?.response.is_some() {
        return Ok(false);
    }
    let (mut sealed, due) =
        (tx.seal(SEAL_LABEL, &encode(&req.attempts)?), tx.now().plus(Duration::from_secs(req.seconds)));
    if sealed.0.len() >= ROW_BYTES {
        tx.put_until(&OVERFLOW, &Bytes(sealed.0.split_off(ROW_BYTES)), due)?;
    }
    tx.put_until(&ATTEMPTS, &sealed, due).map(|()| true)
}

/// Removes the name of an internal endpoint from an error, so that the error is reported under the calling endpoint.
pub fn without_id(error: Error) -> Error {
    Error { id: String::new(), ..error }
}
