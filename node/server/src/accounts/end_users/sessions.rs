//! A node's cache of the access tokens that are in use.
//!
//! As with accounts, nothing is pushed to nodes. A node asks the `user` service about a token, and trusts the answer
//! for two seconds from the moment at which it asked.

use crate::accounts::caller::unauthorized;
use crate::accounts::tenant::{LOOKUP_TIMEOUT, Tenant, unverified};
use crate::accounts::{ask_as, lock};
use sdk::EndUser;
use sdk::end_user::{ACCESS_EXPIRED, AuthenticateRequest};
use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use wire::Error;
use wire::error::reasons;
use wire::rpc::RequestId;

const TRUSTED: Duration = Duration::from_secs(2);
/// The most concurrent lookups of unknown tokens. They are limited because unauthenticated callers cause them.
const FIRST_LOOKUPS: usize = 64;
const CREDENTIAL_BYTES_MAX: usize = 1024;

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
    credential: String,
    /// The result of the latest lookup, and the time at which that lookup started.
    latest: Mutex<(Arc<EndUser>, Instant)>,
    /// Held during a lookup, so that concurrent calls share it.
    lookup: tokio::sync::Mutex<()>,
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
        let latest = Mutex::new(look_up(tenant, credential).await?);
        let session = Arc::new(Session { credential: credential.into(), latest, lookup: Default::default() });
        let mut known = lock(&self.known);
        if known.pruned.elapsed() > TRUSTED {
            known.sessions.retain(|_, session| session.is_trusted());
            known.pruned = Instant::now();
        }
        Ok(known.sessions.entry(key).or_insert(session).clone())
    }
}

impl Session {
    pub fn user(&self) -> Arc<EndUser> {
        lock(&self.latest).0.clone()
    }

    pub fn user_id(&self) -> String {
        lock(&self.latest).0.id.clone()
    }

    fn trusted_until(&self) -> Instant {
        lock(&self.latest).1 + TRUSTED
    }

    /// Returns whether the token can be accepted without another lookup.
    pub fn is_trusted(&self) -> bool {
        Instant::now() < self.trusted_until()
    }

    /// Checks that the token is still valid, and returns until when that can be assumed.
    pub async fn confirm(&self, tenant: &Tenant) -> Result<Instant, Error> {
        let (called, until) = (Instant::now(), self.trusted_until());
        if called < until { Ok(until) } else { Box::pin(self.renew(tenant, called)).await }
    }

    async fn renew(&self, tenant: &Tenant, called: Instant) -> Result<Instant, Error> {
        let _only = timeout(LOOKUP_TIMEOUT, self.lookup.lock()).await.map_err(|_| unverified())?;
        if self.trusted_until() <= called {
            let answer = look_up(tenant, &self.credential).await?;
            *lock(&self.latest) = answer;
        }
        Ok(self.trusted_until())
    }
}

async fn look_up(tenant: &Tenant, credential: &str) -> Result<(Arc<EndUser>, Instant), Error> {
    let (request, asked) = (AuthenticateRequest::default().credential(credential.into()), Instant::now());
    match ask_as(&*tenant.inside, tenant.name.clone(), RequestId::None, &request, asked + LOOKUP_TIMEOUT).await {
        Ok(user) if user.is_signed_in() => Ok((Arc::new(user), asked)),
        Err(error) if error.is(&ACCESS_EXPIRED) => Err(ACCESS_EXPIRED.refuse(error.detail).at("v1")),
        Err(error) if error.code >= 500 || error.is(&reasons::OVERLOADED) || error.code == 429 => Err(unverified()),
        _ => Err(unauthorized()),
    }
}
