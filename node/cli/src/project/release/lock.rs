//! The lock that lets one push or rollback at a time change an account.
//!
//! It is a secret with a short lifetime, so it needs no scope and no format that a push did not always need. Its holder
//! renews it, and makes no more calls once its [`Lease`] has run out.

use crate::failure::Failure;
use crate::function::text;
use crate::output;
use crate::project::Result;
use crate::project::api::{Api, Backend, Lease};
use client::{Client, Error};
use serde_json::json;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::task::JoinHandle;

const KEY: &str = "commons-project/lock";
const LIFETIME_SECS: u64 = 30;
/// The holder stops well before the secret expires, which leaves time for the calls that it has already sent.
const TRUSTED_FOR: Duration = Duration::from_secs(25);
const RENEW_EVERY: Duration = Duration::from_secs(2);
const ANSWER_WITHIN: Duration = Duration::from_secs(8);
const ASK_EVERY: Duration = Duration::from_millis(250);
/// A holder is alive if it renews the lock this often while another command waits. One renewal may be a late call.
const RENEWALS_OF_LIVE_HOLDER: usize = 2;

/// The lock is released when this is dropped.
pub struct Lock<'a> {
    api: &'a Api,
    holder: Holder,
    renewing: JoinHandle<()>,
    /// Whether another command had the lock at first.
    pub has_waited: bool,
}

#[derive(Clone)]
struct Holder {
    client: Client,
    id: String,
    lease: Arc<Lease>,
}

pub fn is_taken(api: &Api) -> Result<bool> {
    Ok(api.find("secret.Get", json!({ "key": KEY }))?.is_some())
}

impl<'a> Lock<'a> {
    /// Takes the lock. It waits for that of a killed command to expire, and fails if a running command keeps it.
    ///
    /// Returns `None` if no secret may be stored. A read-only token can still find that an account is up to date, and an
    /// account over its quota can still remove entries.
    pub fn take(api: &'a Api) -> Result<Option<Lock<'a>>> {
        let Backend::Cluster(client) = &api.backend else { return Ok(None) };
        let (id, mut versions) = (sdk::hex(&rand::random::<[u8; 16]>()), BTreeSet::new());
        let asked_at = loop {
            if let Some(held) = api.find("secret.Get", json!({ "key": KEY }))? {
                if versions.is_empty() {
                    output::remark(&format!(
                        "waiting for another push. If it was killed, its lock expires within {LIFETIME_SECS} s"
                    ));
                }
                versions.insert(text(&held, "version"));
                if versions.len() > RENEWALS_OF_LIVE_HOLDER {
                    let why = "another push is running in this account, so nothing was changed";
                    return Err(Failure::Run(format!("{why}. `commons releases` shows it")));
                }
                // tidy: sleep because nothing signals that a secret has expired.
                std::thread::sleep(ASK_EVERY);
                continue;
            }
            let now = SystemTime::now();
            match api.call("secret.Set", json!({ "key": KEY, "value": id, "ttl": LIFETIME_SECS, "if_absent": true })) {
                Err(Failure::Call(Error::Answered(error))) if error.code == 409 => {}
                Err(Failure::Call(Error::Answered(error))) if [403, 507].contains(&error.code) => return Ok(None),
                stored => break stored.map(|_| now)?,
            }
        };
        api.lease.set(Some(asked_at + TRUSTED_FOR));
        let holder = Holder { client: client.with_deadline(ANSWER_WITHIN), id, lease: api.lease.clone() };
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
    /// Returns the version of the secret. If the secret is no longer this holder's, it ends the lease instead.
    async fn version(&self) -> Result<Option<String>, Error> {
        match self.client.call_json("secret", "Get", &json!({ "key": KEY })).await {
            Ok(held) if held["value"] == self.id => return Ok(Some(text(&held, "version"))),
            Err(error) if error.answer().is_none_or(|error| error.code != 404) => return Err(error),
            _ => self.lease.set(Some(SystemTime::UNIX_EPOCH)),
        }
        Ok(None)
    }

    /// Sets the lifetime of the lock, and returns whether that has succeeded.
    async fn renew(&self, ttl: u64) -> bool {
        let Ok(Some(version)) = self.version().await else { return false };
        let request = json!({ "key": KEY, "value": self.id, "ttl": ttl, "if_version": version });
        self.client.call_json("secret", "Set", &request).await.is_ok()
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
            let request = json!({ "key": KEY });
            // A token that may not delete secrets lets the lock expire.
            if matches!(holder.version().await, Ok(Some(_)))
                && api.guarded(holder.client.call_json("secret", "Delete", &request)).await.is_err()
            {
                holder.renew(1).await;
            }
        });
        api.lease.set(None);
    }
}
