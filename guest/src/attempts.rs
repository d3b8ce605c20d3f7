//! The internal requests of an invocation, and the reader of what format 5 has stored for one.
//!
//! That format has no journal. It has one encrypted value with the response, or with the names of the writes that
//! failed attempts have made.

use crate::http::HttpResponse;
use sdk::{Bytes, Error, Read, Result, Row};
use std::time::Duration;
use wire::api_types;
use wire::endpoint::decode;
use wire::endpoint::property::Property;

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
        /// Whether an attempt may still be running. It is stored in a row of its own.
        pub is_running: bool,
    }
}

macro_rules! requests {
    ($($(#[$doc:meta])* $visibility:vis $kind:ident $name:ident {$($field:ident: $type:ty),*} -> $response:ty, frees $frees:literal $(, $properties:ident)?;)*) => {$(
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
            const BODY_BYTES_MAX: usize = 3 << 20;
            $(const PROPERTIES: &'static [wire::endpoint::property::Property] = S::$properties;)?

            fn key(&self) -> sdk::Key {
                sdk::Key::of(&self.invocation)
            }
        }
    )*};
}

pub(crate) use requests;

requests! {
    /// Changes no data, and only causes its request id to be recorded. It is allowed on a full disk, because a function
    /// may have to run in order to delete data.
    pub Command Start {} -> (), frees true;
}

pub fn read(rows: &impl Read) -> Result<Attempts> {
    let Some(mut sealed) = rows.get(&ATTEMPTS)? else { return Ok(Attempts::default()) };
    if sealed.0.len() == ROW_BYTES {
        sealed.0.extend(rows.get_or_default(&OVERFLOW)?.0);
    }
    decode(&rows.open(SEAL_LABEL, &sealed)?)
}

/// Removes the name of an internal endpoint from an error, so that the error is reported under the calling endpoint.
pub fn without_id(error: Error) -> Error {
    Error { id: String::new(), ..error }
}
