//! The lock that lets one push or rollback at a time change an account.
//!
//! It is a note with a short lifetime. Its holder
//! renews it, and makes no more calls once its [`Lease`] has run out.

use crate::api::calls::{Lease, Route, Target, Writer};
use crate::api::secret::{self, SetSecret};
use crate::error::{Error, Result};
use crate::model::history::LOCK_KEY;
use crate::report::Report;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::task::JoinHandle;

const LIFETIME_SECS: u64 = 30;
/// The holder stops well before the note expires, which leaves time for the calls that it has already sent.
const TRUSTED_FOR: Duration = Duration::from_secs(25);
const RENEW_EVERY: Duration = Duration::from_secs(2);
const ANSWER_WITHIN: Duration = Duration::from_secs(8);
const ASK_EVERY: Duration = Duration::from_millis(250);
/// A holder is alive if it renews the lock this often while another command waits. One renewal may be a late call.
const RENEWALS_OF_LIVE_HOLDER: usize = 2;

/// The lock is released when this is dropped.
pub struct Lock<'a> {
    api: &'a Writer,
    holder: Holder,
    renewing: JoinHandle<()>,
    /// Whether another command had the lock at first.
    pub has_waited: bool,
}

#[derive(Clone)]
struct Holder {
    route: Route,
    id: String,
    lease: Arc<Lease>,
}

impl<'a> Lock<'a> {
    /// Takes the lock. It waits for that of a killed command to expire, and fails if a running command keeps it.
    ///
    /// Returns `None` if no note may be stored. A read-only token can still find that an account is up to date, and an
    /// account over its quota can still remove entries.
    pub fn take(api: &'a Writer, report: &Report) -> Result<Option<Lock<'a>>> {
        if api.target != Target::Cluster {
            return Ok(None);
        }
        let (id, mut versions) = (sdk::hex(&rand::random::<[u8; 16]>()), BTreeSet::new());
        let asked_at = loop {
            if let Some(held) = api.find(secret::GET_NOTE, LOCK_KEY.into())? {
                if versions.is_empty() {
                    report.remark(&format!(
                        "waiting for another push. If it was killed, its lock expires within {LIFETIME_SECS} s"
                    ));
                }
                versions.insert(held.version);
                if versions.len() > RENEWALS_OF_LIVE_HOLDER {
                    let why = "another push is running in this account, so nothing was changed";
                    return Err(Error::Run(format!("{why}. `commons releases` shows it")));
                }
                // tidy: sleep because nothing signals that a note has expired.
                std::thread::sleep(ASK_EVERY);
                continue;
            }
            let now = SystemTime::now();
            let request = SetSecret { ttl: Some(LIFETIME_SECS), if_absent: true, ..SetSecret::new(LOCK_KEY, &id) };
            match api.write(secret::SET_NOTE, request) {
                Err(error) if error.has_code(409) => {}
                Err(error) if error.has_code(403) || error.has_code(507) => return Ok(None),
                stored => break stored.map(|_| now)?,
            }
        };
        api.lease.set(Some(asked_at + TRUSTED_FOR));
        let holder = Holder { route: api.route_within(ANSWER_WITHIN), id, lease: api.lease.clone() };
        Ok(Some(Lock {
            api,
            renewing: api.runtime.spawn(holder.clone().keep()),
            holder,
            has_waited: !versions.is_empty(),
        }))
    }

    /// Ends the lease at once if the lock has been lost since its last renewal.
    pub fn confirm(&self) {
        let _ = self.api.runtime.block_on(self.holder.version());
    }
}

impl Holder {
    /// Returns the version of the note. If the note is no longer this holder's, it ends the lease instead.
    async fn version(&self) -> Result<Option<String>> {
        match self.route.read(secret::GET_NOTE, LOCK_KEY.into()).await {
            Ok(held) if held.value == self.id => return Ok(Some(held.version)),
            Err(error) if !error.has_code(404) => return Err(error),
            _ => self.lease.set(Some(SystemTime::UNIX_EPOCH)),
        }
        Ok(None)
    }

    /// Sets the lifetime of the lock, and returns whether that has succeeded.
    async fn renew(&self, ttl: u64) -> bool {
        let Ok(Some(version)) = self.version().await else { return false };
        let request = SetSecret { ttl: Some(ttl), if_version: Some(version), ..SetSecret::new(LOCK_KEY, &self.id) };
        self.route.write(secret::SET_NOTE, request).await.is_ok()
    }

    async fn keep(self) {
        loop {
            // tidy: sleep because a lease is renewed periodically.
            tokio::time::sleep(RENEW_EVERY).await;
            let asked_at = SystemTime::now();
            if self.renew(LIFETIME_SECS).await {
                self.lease.set(Some(asked_at + TRUSTED_FOR));
            }
        }
    }
}

impl Drop for Lock<'_> {
    fn drop(&mut self) {
        let Lock { api, holder, renewing, .. } = self;
        renewing.abort();
        api.runtime.block_on(async {
            let _ = renewing.await;
            // A token that may not delete notes lets the lock expire.
            if matches!(holder.version().await, Ok(Some(_)))
                && api.guarded(holder.route.write(secret::DELETE_NOTE, LOCK_KEY.into())).await.is_err()
            {
                holder.renew(1).await;
            }
        });
        api.lease.set(None);
    }
}
