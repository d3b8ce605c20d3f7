//! [`CallId`], a request id together with its origin, which decides how long its idempotency record is kept (P5).
//!
//! Calls carry an id as the text of [`RequestId::Caller`], and this module is the only one that reads or writes the
//! form of that text. The *key* is the part that is stored. It must never change, because it finds the records of
//! earlier releases and routes the calls that create entities (P12).
//!
//! | origin | key | retention |
//! |---|---|---|
//! | [`Origin::Caller`] | the caller's own text, which has no space | 24 hours |
//! | [`Origin::EndUser`] | ` user USER ID` or ` request BODY ID`, with digests, or a guest's key | 24 hours |
//! | [`Origin::Guest`] | ` guest DIGEST` | 24 hours |
//! | [`Origin::Service`] | any other text that starts with a space | 24 hours |
//! | [`Origin::Session`] | ` CLIENT N`, or a guest's key | 10 minutes |
//! | [`Origin::Job`] | ` job ID`, or a guest's key | 7 days |
//!
//! The id of a handler's inner call is the handler's id, a space and a number, so it has the same origin. A guest's key
//! does not show whether a session or a job started the guest (a function or an app). A tag does, and also shows
//! that the guest serves a visitor. [`sdk::retain`] extends the ids of failed work.

use hmac::{Hmac, Mac};
use sha2::{Digest, Sha256};
use std::borrow::Cow;
use std::time::Duration;
use wire::Endpoint;
use wire::rpc::RequestId;

/// The prefixes that tag an id with its origin. They start with a character that no key contains.
const TAGS: [(&str, Origin); 3] = [("\tsession", Origin::Session), ("\tjob", Origin::Job), ("\tuser", Origin::EndUser)];

/// Who created a request id, and therefore who may retry a call with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// A caller with an ordinary token chose the id.
    Caller,
    /// An end user chose the id, or a guest derived it from that of an end user or a visitor.
    EndUser,
    /// A function or an app derived the id from the id of its own invocation.
    Guest,
    /// A service passed the id to [`sdk::Cx::under`]. It may be derived from a caller's id, so it must be retained as
    /// long as a caller's id.
    Service,
    /// A client library or a node generated the id, and retries only until the call's deadline.
    Session,
    /// A job generated the id. This includes the jobs that run functions for events and schedules.
    Job,
}

impl Origin {
    /// Returns how long a call may be retried under an id of this origin.
    pub const fn retention(self) -> Duration {
        match self {
            Origin::Caller | Origin::EndUser | Origin::Guest | Origin::Service => Duration::from_secs(24 * 3600),
            Origin::Session => Duration::from_secs(600),
            Origin::Job => sdk::runtime::JOB_CALLS_KEPT,
        }
    }

    fn of_key(key: &str) -> Origin {
        let Some(derived) = key.strip_prefix(' ') else { return Origin::Caller };
        match derived.split(' ').next().unwrap_or_default() {
            "user" | "request" => Origin::EndUser,
            "guest" => Origin::Guest,
            "job" => Origin::Job,
            client if client.len() == 32 && client.bytes().all(|byte| byte.is_ascii_hexdigit()) => Origin::Session,
            _ => Origin::Service,
        }
    }
}

/// A request id whose idempotency record is stored under a key and expires by the clock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallId<'a> {
    origin: Origin,
    key: Cow<'a, str>,
}

impl<'a> CallId<'a> {
    /// Reads the text of a [`RequestId::Caller`], or a stored key.
    pub fn parse(text: &'a str) -> CallId<'a> {
        let tagged = TAGS.iter().find_map(|(tag, origin)| Some((*origin, text.strip_prefix(tag)?)));
        let (origin, key) = tagged.unwrap_or_else(|| (Origin::of_key(text), text));
        CallId { origin, key: key.into() }
    }

    /// Returns the id of the `n`th call that a handler makes under `outer`. A retried handler gets the same id (P12).
    pub fn inner(outer: &RequestId, n: u32) -> Option<CallId<'static>> {
        let (origin, key) = match outer {
            RequestId::None => return None,
            RequestId::Caller(text) => {
                let CallId { origin, key } = CallId::parse(text);
                (origin, format!("{key} {n}"))
            }
            RequestId::Session { client, n: outer, .. } => (Origin::Session, format!(" {client:032x} {outer} {n}")),
        };
        Some(CallId { origin, key: key.into() })
    }

    /// Returns the id of a call that has none of its own, so that the node can retry it. `random` must be unguessable.
    pub fn generated(random: u128) -> CallId<'static> {
        CallId { origin: Origin::Session, key: format!(" {random:032x}").into() }
    }

    /// Returns the id of a call that a guest (a function or an app) makes.
    pub fn guest(digest: &str, origin: Origin) -> CallId<'static> {
        CallId { origin, key: format!(" guest {digest}").into() }
    }

    /// Keeps the id for as long as those of jobs. A worker derives such ids from a call that a job has made.
    pub fn kept_for_job(self) -> CallId<'a> {
        CallId { origin: Origin::Job, ..self }
    }

    /// Moves `id` into the namespace of one end user, so that no user can read or block another user's reply. Callers
    /// who are not signed in cannot be distinguished, so for them only a call with the same `body` counts as a retry.
    pub fn end_user(user: &sdk::EndUser, body: &[u8], id: &RequestId) -> Option<CallId<'static>> {
        let digest = |bytes: &[u8]| sdk::hex(&Sha256::digest(bytes)[..20]);
        let id = digest(describe(id)?.as_bytes());
        let (kind, owner) = if user.is_signed_in() { ("user", user.id.as_bytes()) } else { ("request", body) };
        Some(CallId { origin: Origin::EndUser, key: format!(" {kind} {} {id}", digest(owner)).into() })
    }

    pub fn origin(&self) -> Origin {
        self.origin
    }

    /// Returns the text under which the id's records are stored.
    pub fn key(&self) -> &str {
        &self.key
    }

    /// Returns the id that a caller would fence to stop this call (P6): the call's own id, or that of the outermost
    /// handler.
    pub(crate) fn fenced_as(&self) -> Option<&str> {
        self.key.split(' ').next().filter(|_| self.origin == Origin::Caller)
    }

    /// Returns prefixes that cover the ids of all calls that the same handlers have made before this one.
    pub(crate) fn earlier_calls(&self) -> Vec<String> {
        let (mut id, mut prefixes) = (self.key(), vec![]);
        while let Some((outer, number)) = id.rsplit_once(' ')
            && let Ok(number) = number.parse::<u32>()
        {
            // The ten digits cover every number.
            prefixes.extend((0..number.min(10)).map(|earlier| format!("{outer} {earlier}")));
            id = outer;
        }
        prefixes
    }

    /// Returns whether the id needs a tag, because its key alone would imply a different origin.
    pub(crate) fn is_tagged(&self) -> bool {
        self.origin != Origin::of_key(&self.key)
    }
}

impl From<CallId<'_>> for RequestId {
    fn from(id: CallId<'_>) -> RequestId {
        match TAGS.iter().find(|(_, origin)| *origin == id.origin && id.is_tagged()) {
            Some((tag, _)) => RequestId::Caller(format!("{tag}{}", id.key)),
            None => RequestId::Caller(id.key.into_owned()),
        }
    }
}

/// Returns a text that is the same for every attempt of a call, from which other ids are derived.
pub fn describe(id: &RequestId) -> Option<String> {
    match id {
        RequestId::None => None,
        RequestId::Caller(text) => Some(format!("caller {}", CallId::parse(text).key)),
        RequestId::Session { client, n, .. } => Some(format!("session {client} {n}")),
    }
}

/// Returns the entity id by which a call that names no entity is routed, and under which its record is stored. It is the
/// same in every attempt (P12). A call without a request id has none.
pub(crate) fn routing_entity(
    account: &str,
    endpoint: &Endpoint,
    id: &RequestId,
    cluster_key: &[u8; 32],
) -> Option<String> {
    let id = match id {
        RequestId::None => return None,
        RequestId::Caller(id) => format!("c{}", CallId::parse(id).key()),
        RequestId::Session { client, n, .. } => format!("s{client:032x}{n}"),
    };
    let mut mac = Hmac::<Sha256>::new_from_slice(cluster_key).expect("HMAC takes keys of any length");
    for part in [account, endpoint.service, endpoint.name, &id] {
        mac.update(&(part.len() as u32).to_le_bytes());
        mac.update(part.as_bytes());
    }
    let bytes = mac.finalize().into_bytes();
    Some(sdk::runtime::uuid(bytes[..16].try_into().expect("SHA-256 has 32 bytes")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn caller(text: &str) -> RequestId {
        RequestId::Caller(text.into())
    }

    /// The expected keys are those that the release at commit `db3261c` stores.
    #[test]
    fn request_ids_keep_their_released_keys_and_their_origins() {
        let (ann, session) = (sdk::EndUser::default().id("ann".into()), RequestId::Session { client: 7, n: 3, low: 1 });
        let end_user = |user| CallId::end_user(user, b"body", &caller("k")).unwrap();
        let (anonymous, client) = (sdk::EndUser::default(), " 00000000000000000000000000000007");
        let id = "67b4591137569f5eee084661cfde146949fd44dc";
        let rows = [
            (CallId::parse("job"), "job".to_string(), Origin::Caller),
            (end_user(&ann), format!(" user 49915e0d7d4b402e3017d010bc1c0e83cac6c797 {id}"), Origin::EndUser),
            (end_user(&anonymous), format!(" request 230d8358dc8e8890b4c58deeb62912ee2f20357a {id}"), Origin::EndUser),
            (CallId::guest("ab", Origin::Guest), " guest ab".into(), Origin::Guest),
            (CallId::guest("ab", Origin::Job), " guest ab".into(), Origin::Job),
            (CallId::guest("ab", Origin::Session), " guest ab".into(), Origin::Session),
            (CallId::guest("ab", Origin::EndUser), " guest ab".into(), Origin::EndUser),
            (CallId::parse(" enqueue 1"), " enqueue 1".into(), Origin::Service),
            (CallId::parse(" job 5"), " job 5".into(), Origin::Job),
            (CallId::generated(7), client.into(), Origin::Session),
            (CallId::inner(&session, 0).unwrap(), format!("{client} 3 0"), Origin::Session),
        ];
        for (id, key, origin) in rows {
            assert_eq!((id.key(), id.origin()), (key.as_str(), origin));
            let needs_tag = key.starts_with(" guest") && origin != Origin::Guest;
            let sent = RequestId::from(id);
            assert_eq!(sent != caller(&key), needs_tag, "{sent:?}");
            assert_eq!(describe(&sent), Some(format!("caller {key}")));
            let RequestId::Caller(inner) = CallId::inner(&sent, 2).unwrap().into() else { panic!("not a text id") };
            assert_eq!(CallId::parse(&inner), CallId { origin, key: format!("{key} 2").into() });
        }
    }
}
