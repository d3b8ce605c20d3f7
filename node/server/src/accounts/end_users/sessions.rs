//! A node's cache of the access tokens that are in use.
//!
//! As with accounts, nothing is pushed to nodes. A node asks the `user` service about a token, and trusts the answer
//! for two seconds from the moment at which it asked. An open stream would thus ask all the time. It instead watches the
//! user's entity, and [extends](Session::extend) the answer for as long as that is unchanged.
//!
//! The handler of an endpoint may outlast the access token with which it was called. Its stream and its calls as the user
//! therefore have [an entry for the session itself](Sessions::of_user).

use crate::accounts::refusals::{unauthorized, unverified};
use crate::accounts::tenant::Tenant;
use crate::accounts::trust::{self, LOOKUP_TIMEOUT};
use crate::accounts::{ask_as, lock, secret};
use actors::call::EntityWatch;
use sdk::EndUser;
use sdk::end_user::{ACCESS_EXPIRED, AuthenticateRequest};
use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use wire::Error;
use wire::Request;
use wire::error::reasons;
use wire::rpc::RequestId;

const TRUSTED: Duration = Duration::from_secs(2);
/// The most concurrent lookups of unknown tokens. They are limited because unauthenticated callers cause them.
const FIRST_LOOKUPS: usize = 64;
const CREDENTIAL_BYTES_MAX: usize = 1024;
/// How long the answer of one lookup can be extended.
const EXTENDED_MAX: Duration = Duration::from_secs(60);
/// How long a stream relies on lookups after it could not extend an answer.
const WATCH_PAUSE: Duration = Duration::from_secs(5);
/// No answer is extended this close to the token's expiry, which the `user` service judges by its own clock.
const EXPIRY_MARGIN_SECS: i64 = 5;

pub(in crate::accounts) struct Sessions {
    known: Mutex<Known>,
    first_lookups: Semaphore,
}

struct Known {
    /// The sessions by the digest of their access token, which includes its account.
    sessions: HashMap<[u8; 32], Arc<Session>>,
    pruned: Instant,
}

/// An access token that was valid when it was last looked up.
pub(in crate::accounts) struct Session {
    question: AuthenticateRequest,
    latest: Mutex<Answer>,
    /// Held during a lookup, so that concurrent calls share it.
    lookup: tokio::sync::Mutex<()>,
}

/// The result of the latest lookup.
#[derive(Clone)]
struct Answer {
    /// The user of the latest lookup that found the token valid.
    user: Arc<EndUser>,
    /// When the lookup started or, after a refusal, when it ended.
    at: Instant,
    is_refusal: bool,
}

/// What one stream keeps to extend the answer of a lookup.
#[derive(Default)]
pub(crate) struct SessionWatch {
    /// The answer, and a watch of the user's entity that began before the lookup.
    answer: Option<(Arc<EndUser>, Box<dyn EntityWatch>)>,
    /// When to begin a new watch.
    restart_at: Option<Instant>,
}

impl Default for Sessions {
    fn default() -> Sessions {
        let known = Known { sessions: HashMap::new(), pruned: Instant::now() };
        Sessions { known: Mutex::new(known), first_lookups: Semaphore::new(FIRST_LOOKUPS) }
    }
}

impl Sessions {
    /// Returns the session of an access token, or 401 if the token is not valid. `key` is the digest of the whole token.
    pub async fn find(&self, tenant: &Tenant, credential: &str, key: [u8; 32]) -> Result<Arc<Session>, Error> {
        if credential.len() > CREDENTIAL_BYTES_MAX {
            return Err(unauthorized());
        }
        let known = lock(&self.known).sessions.get(&key).cloned();
        if let Some(session) = known {
            session.confirm(tenant).await?;
            return Ok(session);
        }
        Box::pin(self.add(tenant, credential, key)).await
    }

    async fn add(&self, tenant: &Tenant, credential: &str, key: [u8; 32]) -> Result<Arc<Session>, Error> {
        let _turn = timeout(LOOKUP_TIMEOUT, self.first_lookups.acquire()).await.map_err(|_| unverified())?;
        let question = AuthenticateRequest::default().credential(credential.into());
        let (user, asked) = look_up(tenant, &question).await?;
        Ok(self.get_or_insert(key, || Session::new(question, user, asked)))
    }

    /// Returns the session of a user whom some node has authenticated. It must be confirmed before it is used.
    pub fn of_user(&self, tenant: &Tenant, user: &Arc<EndUser>) -> Arc<Session> {
        // No token begins with this word.
        let key = secret::digest(&["session", &tenant.name, &user.session, &user.token, &user.id].join(" "));
        self.get_or_insert(key, || {
            let question = AuthenticateRequest::default().known(Some(EndUser::clone(user)));
            Session::new(question, user.clone(), Instant::now() - TRUSTED)
        })
    }

    /// Like [`Sessions::of_user`], but saves a lookup by starting from what is known about an access token.
    pub fn behind(&self, tenant: &Tenant, token: &Session) -> Arc<Session> {
        let Answer { user, at, is_refusal } = lock(&token.latest).clone();
        let session = self.of_user(tenant, &user);
        if !is_refusal {
            session.note(&user, at);
        }
        session
    }

    fn get_or_insert(&self, key: [u8; 32], new: impl FnOnce() -> Session) -> Arc<Session> {
        let mut known = lock(&self.known);
        if known.pruned.elapsed() > TRUSTED {
            known.sessions.retain(|_, session| session.is_trusted() || Arc::strong_count(session) > 1);
            known.pruned = Instant::now();
        }
        known.sessions.entry(key).or_insert_with(|| Arc::new(new())).clone()
    }
}

impl Session {
    fn new(question: AuthenticateRequest, user: Arc<EndUser>, at: Instant) -> Session {
        let latest = Mutex::new(Answer { user, at, is_refusal: false });
        Session { question, latest, lookup: Default::default() }
    }

    pub fn user(&self) -> Arc<EndUser> {
        lock(&self.latest).user.clone()
    }

    fn trusted_until(&self) -> Instant {
        let latest = lock(&self.latest);
        if latest.is_refusal { latest.at } else { latest.at + TRUSTED }
    }

    /// Returns whether the token can be accepted without another lookup.
    pub fn is_trusted(&self) -> bool {
        self.trusted_until() > Instant::now()
    }

    /// Checks that the token is still valid, and returns until when that can be assumed.
    pub async fn confirm(&self, tenant: &Tenant) -> Result<Instant, Error> {
        // The clock is read last, so that it is never before the time of a refusal.
        let (until, called) = (self.trusted_until(), Instant::now());
        if called < until { Ok(until) } else { Box::pin(self.renew(tenant, called)).await }
    }

    /// Keeps the token trusted until its stream next checks the account, if that is possible without regular lookups.
    /// This method is cancel-safe.
    pub async fn extend(&self, tenant: &Tenant, watch: &mut SessionWatch) -> Result<(), Error> {
        let now = Instant::now();
        // The cluster's time can step past the token's expiry while the monotonic clock stands still.
        let is_expiring = watch.answer.is_some() && self.time_left(tenant).is_none();
        if is_expiring || watch.restart_at.is_none_or(|at| at <= now) {
            *watch = Box::pin(self.watch(tenant, now)).await?;
        }
        if let Some((user, entity)) = &mut watch.answer
            && self.trusted_until() < now + trust::TRUSTED
        {
            let unchanged_until = entity.unchanged_until().await;
            match unchanged_until {
                Some(at) => self.note(user, at),
                None => *watch = SessionWatch { answer: None, restart_at: Some(now + WATCH_PAUSE) },
            }
        }
        Ok(())
    }

    /// Returns how much longer an answer may be extended before the token is about to expire.
    fn time_left(&self, tenant: &Tenant) -> Option<Duration> {
        // A credential begins with the key of the user's entity, the session's handle and the expiry.
        let expires = self.question.credential.split('.').nth(2)?.parse::<i64>().ok()?;
        let left = expires - EXPIRY_MARGIN_SECS - tenant.latest().now().0 / 1_000_000_000;
        u64::try_from(left).ok().filter(|left| *left > 0).map(Duration::from_secs)
    }

    async fn watch(&self, tenant: &Tenant, now: Instant) -> Result<SessionWatch, Error> {
        let begin = || {
            let (entity, left) = (self.question.credential.split('.').next()?, self.time_left(tenant)?);
            Some((
                tenant.inside.watch_entity(&tenant.name, AuthenticateRequest::SERVICE, entity)?,
                left.min(EXTENDED_MAX),
            ))
        };
        let Some((entity, time)) = begin() else {
            return Ok(SessionWatch { answer: None, restart_at: Some(now + WATCH_PAUSE) });
        };
        let (user, asked) = self.look_up(tenant).await?;
        self.note(&user, asked);
        Ok(SessionWatch { answer: Some((user, entity)), restart_at: Some(now + time) })
    }

    async fn look_up(&self, tenant: &Tenant) -> Result<(Arc<EndUser>, Instant), Error> {
        look_up(tenant, &self.question).await.inspect_err(|error| self.note_refusal(error))
    }

    /// Stops trusting earlier answers, so that calls do not accept a token whose stream has ended with 401.
    fn note_refusal(&self, error: &Error) {
        let mut latest = lock(&self.latest);
        if error.code == 401 {
            (latest.at, latest.is_refusal) = (Instant::now(), true);
        }
    }

    /// Notes that the token was valid at this time, unless something later is known.
    fn note(&self, user: &Arc<EndUser>, at: Instant) {
        let mut latest = lock(&self.latest);
        if latest.at < at {
            *latest = Answer { user: user.clone(), at, is_refusal: false };
        }
    }

    async fn renew(&self, tenant: &Tenant, called: Instant) -> Result<Instant, Error> {
        let _only = timeout(LOOKUP_TIMEOUT, self.lookup.lock()).await.map_err(|_| unverified())?;
        let is_refused = lock(&self.latest).is_refusal;
        if is_refused || self.trusted_until() <= called {
            let (user, asked) = self.look_up(tenant).await?;
            self.note(&user, asked);
        }
        Ok(self.trusted_until())
    }
}

async fn look_up(tenant: &Tenant, question: &AuthenticateRequest) -> Result<(Arc<EndUser>, Instant), Error> {
    let asked = Instant::now();
    match ask_as(&*tenant.inside, tenant.name.clone(), RequestId::None, question, asked + LOOKUP_TIMEOUT).await {
        Ok(user) if user.is_signed_in() => Ok((Arc::new(user), asked)),
        Err(error) if error.is(&ACCESS_EXPIRED) => Err(ACCESS_EXPIRED.refuse(error.detail).at("v1")),
        Err(error) if error.code >= 500 || error.is(&reasons::OVERLOADED) || error.code == 429 => Err(unverified()),
        _ => Err(unauthorized()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_lookup_that_began_after_a_refusal_restores_trust() {
        let user = Arc::new(EndUser::default());
        let session = Session::new(AuthenticateRequest::default(), user.clone(), Instant::now());
        let (until, before) = (session.trusted_until(), Instant::now());
        session.note_refusal(&unverified());
        assert_eq!(session.trusted_until(), until);
        session.note_refusal(&unauthorized());
        session.note(&user, before);
        assert!(!session.is_trusted());
        let after = Instant::now() + Duration::from_millis(1);
        session.note(&user, after);
        assert_eq!(session.trusted_until(), after + TRUSTED);
    }
}
