//! The entries of a journal. They are stored, so variants may only be added at the end.

use crate::engine::StreamReply;
use crate::http::HttpResponse;
use sdk::records::Summary;
use sdk::{Bytes, Result, Time, hex};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use std::collections::BTreeSet;

/// How much of a write's name an error quotes.
const NAME_CHARS_MAX: usize = 128;

pub type Digest = [u8; 32];
/// The digest of a request, and its number among equal requests.
pub type RequestKey = (Digest, u32);

pub fn digest(value: &impl Serialize) -> Digest {
    Sha256::digest(wire::codec::encode(value).expect("a request can always be encoded")).into()
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Entry {
    /// The first entry of every journal.
    Caller(Caller),
    /// A piece of the engine's recording of the time, random values and the order of replies.
    Tape(Bytes),
    /// A reply. It replaces an earlier entry for the same request.
    Reply(Observed),
    /// A write that may have been sent.
    Write(Write),
    /// How often the write with this [`Write::short_id`] has been refused and given a new request id.
    Renewed(String, u32),
    /// The code has observed something that is not stored.
    Incomplete,
    /// An attempt may have run before format 6, and so without a journal.
    Inherited,
    /// The response of the attempt that succeeded. Nothing follows it.
    Response(HttpResponse),
    /// A visitor's attempt has succeeded, but its response was streamed or found no room.
    Finished,
    /// What a successful attempt has changed. It precedes the response if the attempt may have written to `db`.
    Wrote(Changed),
    /// A restore has undone some of a successful attempt's writes. It takes the place of the response.
    PartlyUndone,
    /// The guest's label, from which the request ids of the writes are derived.
    Label(String),
    /// Two digests of a fetch: one with the names of its secrets, and the one with their values that its reply has.
    Secrets { by_name: Digest, by_value: Digest },
    /// When the write with this [`Write::body`], which asks `db` for its records, was first sent.
    Returning(Digest, Time),
    /// Stored journals of format 7 can have this entry. It means nothing.
    Reserved(i32),
    /// A retry has taken another path, on which the numbers of writes are used again.
    Branch,
    /// A later path has overwritten the record of this write. If the code makes it again, it is a new write.
    Superseded(Write),
    /// A fetch had no complete response when the next payment began.
    Unanswered { request: RequestKey, is_given_up: bool },
    /// The `if_version` that was added to each part of a write, or 0.
    Guard(Write, Vec<i64>),
    /// Before a write without a guard, the record with this digest had this version, which the code had not seen.
    Edited(Digest, i64),
    /// The journal has been emptied. The number is that of an operator's last request to do so, or 0.
    Emptied(u32),
    /// A write from before the journal was emptied, whose request id stays in use.
    Kept(Write),
    /// An attempt has failed, and a payment has kept its journal from being emptied.
    Halted,
    /// The digest of the code whose observations follow.
    Code(String),
    /// A worker may have got the call. Its writes are not in the journal.
    Delegated,
}

/// What an attempt has changed, as far as the restore of one table or database needs to know.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Changed {
    /// The names of standalone tables, and those of databases with a slash at the end.
    pub parts: BTreeSet<String>,
    pub has_other_effects: bool,
    /// Whether it has called a function or a package's endpoint, which may have written to any part.
    pub has_called_code: bool,
}

impl Changed {
    /// Adds a write to `service`, which has a summary if that stores records. A part in `host.db` or `NAME.db` keeps
    /// that prefix.
    pub fn add(&mut self, service: &str, write: Option<&Summary>) {
        let prefix = service[..service.rfind('.').map_or(0, |dot| dot + 1)].to_ascii_lowercase();
        match write {
            Some(write) => _ = self.parts.insert(format!("{prefix}{}", write.part)),
            None => self.has_other_effects = true,
        }
    }
}

impl Entry {
    pub fn is_observation(&self) -> bool {
        matches!(
            self,
            Entry::Tape(_) | Entry::Reply(_) | Entry::Secrets { .. } | Entry::Unanswered { .. } | Entry::Incomplete
        )
    }

    pub fn is_tape(&self) -> bool {
        matches!(self, Entry::Tape(_))
    }

    pub fn label(&self) -> Option<&str> {
        if let Entry::Label(label) = self { Some(label) } else { None }
    }

    pub fn write(&self) -> Option<&Write> {
        if let Entry::Write(write) = self { Some(write) } else { None }
    }

    pub fn kept(&self) -> Option<&Write> {
        if let Entry::Kept(write) = self { Some(write) } else { None }
    }

    /// Returns the write of any entry that shows that a request id may have been sent.
    pub fn used_id(&self) -> Option<&Write> {
        if let Entry::Write(write) | Entry::Superseded(write) | Entry::Kept(write) = self { Some(write) } else { None }
    }

    pub fn reply(&self) -> Option<&Observed> {
        if let Entry::Reply(reply) = self { Some(reply) } else { None }
    }

    /// Returns the approximate size of an observation.
    pub fn observed_bytes(&self) -> usize {
        match self {
            Entry::Tape(piece) => 4 + piece.0.len(),
            Entry::Reply(observed) => 40 + observed.pieces.iter().map(reply_bytes).sum::<usize>(),
            _ => 0,
        }
    }
}

pub fn reply_bytes(reply: &Result<StreamReply>) -> usize {
    match reply {
        Ok(StreamReply { response, redirected_to, .. }) => {
            let headers: usize = response.headers.iter().map(|header| 8 + header.name.len() + header.value.len()).sum();
            16 + headers + response.body.0.len() + redirected_to.as_ref().map_or(0, String::len)
        }
        Err(error) => 96 + error.detail.len(),
    }
}

/// Who made an attempt.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Caller {
    /// The request id from which those of the writes are derived.
    pub id: String,
    /// The digest of what a retry should repeat, but what is no part of the invocation's identity.
    pub fingerprint: Bytes,
}

impl Caller {
    /// The fingerprint that every request matches, which is shorter than a digest.
    pub const ANY_REQUEST: &[u8] = b"any";

    pub fn admits(&self, retry: &Caller) -> bool {
        self.fingerprint == retry.fingerprint || self.fingerprint.0 == Caller::ANY_REQUEST
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Source {
    Read,
    Write,
    /// A fetch whose method only reads.
    SafeFetch,
    /// A fetch that may have had an effect on its server.
    UnsafeFetch,
}

/// The whole reply to a request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Observed {
    pub request: RequestKey,
    pub source: Source,
    pub sent: Time,
    /// The reply, followed by the further pieces of a fetch's body.
    pub pieces: Vec<Result<StreamReply>>,
}

impl Observed {
    pub fn is_fetch(&self) -> bool {
        matches!(self.source, Source::SafeFetch | Source::UnsafeFetch)
    }

    /// Returns whether a server has accepted a fetch such as a `POST`.
    pub fn is_accepted(&self) -> bool {
        self.source == Source::UnsafeFetch && !self.has_failed()
    }

    /// Returns whether the request is worth repeating. A refused read, such as that of a missing key, is an answer.
    pub fn has_failed(&self) -> bool {
        self.pieces.iter().any(|piece| match piece {
            Ok(reply) => reply.response.status >= 400,
            Err(error) => self.source != Source::Read || !error.is_refusal() || error.code >= 429,
        })
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Write {
    /// The service and the endpoint as the code spells them, such as `wallet.Debit`.
    pub endpoint: String,
    /// The key that the code gave the call. If it is empty, `number` identifies the call.
    pub key: String,
    /// The call's number among the calls of this endpoint that have no key.
    pub number: u32,
    /// The digest of the endpoint and the body.
    pub body: Digest,
    /// How many earlier request ids its name has had, because of refusals, branches and emptied journals.
    pub renewals: u32,
    /// Unused. Stored journals can have a digest here.
    pub reserved: Option<Digest>,
}

impl Write {
    pub fn name(&self) -> String {
        format!("{} #{}", self.endpoint, self.key_or_number()).chars().take(NAME_CHARS_MAX).collect()
    }

    /// Returns the write's request id in the invocation `id` of the guest `label`. Every release derives it alike.
    pub fn request_id(&self, id: &str, label: &str) -> String {
        let named = json!([id, label, self.endpoint.to_lowercase(), self.key_or_number()]);
        let digest = hex(&Sha256::digest(named.to_string()));
        if self.renewals == 0 { digest } else { format!("{digest}-{}", self.renewals) }
    }

    /// Returns the name under which the write's refusals are counted.
    pub fn short_id(&self, id: &str, label: &str) -> String {
        self.request_id(id, label)[..16].into()
    }

    pub fn has_endpoint_and_key_of(&self, other: &Write) -> bool {
        self.endpoint.eq_ignore_ascii_case(&other.endpoint) && self.key == other.key
    }

    fn key_or_number(&self) -> Value {
        if self.key.is_empty() { json!(self.number) } else { json!(self.key) }
    }
}
