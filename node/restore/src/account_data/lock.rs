//! The command's side of the lock that keeps two restores or imports from writing the same data.

use super::{calls, installations};
use client::Client;
use node_command::failure::Failure;
use node_command::stops;
use node_server::accounts::restores::api::{LOCKED_CALL, LockRestoreRequest};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;
use wire::Request;

const RENEW_EVERY: Duration = Duration::from_secs(1);
const ASK_EVERY: Duration = Duration::from_millis(250);
const RELEASE_WITHIN: Duration = Duration::from_secs(3);
/// A holder is alive if it renews its lock this often while another command waits. One renewal may be a late call.
const RENEWALS_OF_LIVE_HOLDER: usize = 3;

/// The right to write an account, or a part of one. The cluster refuses its calls once another command has taken it.
#[derive(Clone)]
pub struct Lock {
    /// The client for reading. Its calls are not made under the lock.
    pub(super) client: Client,
    pub account: String,
    holder: String,
}

impl Lock {
    /// Takes the lock. It waits for that of a killed command to end, and fails if a running command has it.
    pub async fn take(client: &Client, account: &str, part: &str) -> Result<Lock, Failure> {
        let holder = format!("{:016x}", rand::random::<u64>());
        let lock = Lock { client: client.clone(), account: account.into(), holder };
        let (request, mut leases) = (lock.renewal().account(account.into()).part(part.into()), BTreeSet::new());
        while let Some(until) = client.call(request.clone()).await?.busy_until {
            leases.insert(until);
            if leases.len() > RENEWALS_OF_LIVE_HOLDER {
                return Err(Failure::Run(format!(
                    "another restore or import is writing account {account}: wait for it, or stop it"
                )));
            }
            // tidy: sleep because nothing signals that a lease has ended
            tokio::time::sleep(ASK_EVERY).await;
        }
        Ok(lock)
    }

    /// Returns the same lock for writing the installation `id`, or its host if that is empty.
    pub fn inside(&self, id: &str) -> Lock {
        Lock { account: installations::account(wire::installation::host(&self.account), id), ..self.clone() }
    }

    /// Renews the lock until `work` has ended, and then releases it.
    pub async fn hold<T>(&self, work: impl Future<Output = T>) -> T {
        let (client, renewal) = (self.client.clone(), self.renewal());
        let renewing = tokio::spawn(async move {
            loop {
                // tidy: sleep because a lease is renewed periodically
                tokio::time::sleep(RENEW_EVERY).await;
                // If the lock is lost, the next write says so.
                let _ = client.call(renewal.clone()).await;
            }
        });
        let result = work.await;
        renewing.abort();
        // After a failure the lease ends by itself.
        let _ = self.client.with_deadline(RELEASE_WITHIN).call(self.renewal().release(true)).await;
        result
    }

    pub async fn call<R: Request>(&self, request: R) -> Result<R::Response, client::Error> {
        stops::after_request(&self.for_one_call(), request).await
    }

    /// Calls a service's endpoint as the locked account.
    pub async fn step(&self, endpoint: &str, request: Value) -> Result<Value, client::Error> {
        let (service, name) = endpoint.split_once('.').unwrap_or_default();
        stops::after_call(service, name, calls::step(&self.for_one_call(), &self.account, endpoint, request)).await
    }

    fn for_one_call(&self) -> Client {
        self.client.with_request_id(format!("{LOCKED_CALL}{}-{:x}", self.holder, rand::random::<u128>()))
    }

    fn renewal(&self) -> LockRestoreRequest {
        LockRestoreRequest::default().holder(self.holder.clone())
    }
}
