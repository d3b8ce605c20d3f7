//! Runs a closure as a transaction of a database.
//!
//! The closure reads normally, and its writes are collected. One `db.Transact` then makes the writes, provided that
//! every read still gives the same result. Requests are JSON, so that this crate needs no service's types.

use crate::{Client, Error, budget};
use serde_json::{Value, json};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::time::{Instant, sleep_until};
use wire::Reason;

const CONFLICT: Reason = Reason::conflict("conflict");
const ATTEMPTS: u32 = 20;
/// The fields of `db.Read` that `db.Transact` accepts when it checks that a read still gives the same result.
const PAGE_FIELDS: [&str; 7] = ["query", "params", "orderBy", "order", "limit", "offset", "cursor"];

/// One attempt of [`Client::transaction`]. All reads must come before the first write.
pub struct Transaction {
    client: Client,
    database: String,
    /// The reads and writes so far. They are shared because the closure must own its `Transaction`: a future that
    /// borrows its argument cannot be shown to be `Send`.
    steps: Arc<Mutex<Steps>>,
}

#[derive(Default)]
struct Steps {
    checks: Vec<Value>,
    writes: Vec<Value>,
    is_over: bool,
}

impl Client {
    /// Runs `body` as one transaction of a database, and returns its result. If it returns an error, nothing is written.
    ///
    /// If what it read has changed, `body` runs again, so it must have no other effects. After 20 attempts the error is
    /// `conflict`. With [`Client::with_request_id`], a repeated transaction never commits twice: it fails with
    /// `request_id_reused` if it now reads something else.
    ///
    /// ```no_run
    /// # async fn buy(client: client::Client) -> Result<bool, client::Error> {
    /// use serde_json::json;
    ///
    /// client
    ///     .transaction("shop", |tx| async move {
    ///         let is_left = tx.get("stock", "jam").await?.is_some_and(|jam| jam["left"] != 0);
    ///         if is_left {
    ///             tx.write(json!({"op": "update", "table": "stock", "id": "jam", "increment": {"left": -1}}));
    ///             tx.create("orders", json!({"item": "jam"}));
    ///         }
    ///         Ok(is_left)
    ///     })
    ///     .await
    /// # }
    /// ```
    pub async fn transaction<T, E: From<Error>, F: Future<Output = Result<T, E>>>(
        &self,
        database: &str,
        mut body: impl FnMut(Transaction) -> F,
    ) -> Result<T, E> {
        let mut attempt = 0;
        loop {
            attempt += 1;
            let (client, steps) = (self.with_id_suffix(attempt), Arc::<Mutex<Steps>>::default());
            let handle = || Transaction { client: client.clone(), database: database.into(), steps: steps.clone() };
            let (given, kept) = (handle(), handle());
            let result = body(given).await;
            // The closure may have failed because its reads were inconsistent, so they are checked even after an error.
            let keeps_writes = result.is_ok();
            match kept.commit(keeps_writes).await {
                Ok(()) => return result,
                Err(error) if error.is(&CONFLICT) && attempt < ATTEMPTS => {}
                Err(error) => return Err(error.into()),
            }
            sleep_until(Instant::now() + budget::wait(attempt - 1, Duration::ZERO) / 2).await;
        }
    }
}

impl Transaction {
    /// Returns the record, or `None` if there is none.
    pub async fn get(&self, table: &str, id: &str) -> Result<Option<Value>, Error> {
        if id.is_empty() {
            return Err(Error::Unsendable("id: must not be empty".into()));
        }
        let (mut check, reply) = self.ask("Read", table, json!({"id": id}), &["id"]).await?;
        check["version"] = reply["versions"].get(0).cloned().unwrap_or(json!(0));
        self.steps().checks.push(check);
        Ok(reply["records"].get(0).cloned())
    }

    /// Returns the reply of `db.Read` for `page`, which is an object with fields such as `query`, `params` and `limit`.
    /// If another record enters that page before the commit, the transaction conflicts too.
    pub async fn read(&self, table: &str, page: Value) -> Result<Value, Error> {
        let (mut check, reply) = self.ask("Read", table, page, &PAGE_FIELDS).await?;
        (check["versions"], check["more"]) = (reply["versions"].clone(), json!(reply["cursor"] != ""));
        self.steps().checks.push(check);
        Ok(reply)
    }

    /// Counts the records that match `filter`, which is an object with `query` and `params`.
    pub async fn count(&self, table: &str, filter: Value) -> Result<u64, Error> {
        let (mut check, reply) = self.ask("Count", table, filter, &["query", "params"]).await?;
        let count = reply["count"].as_u64().ok_or_else(|| Error::Unreadable("it has no count".into()))?;
        check["count"] = count.into();
        self.steps().checks.push(check);
        Ok(count)
    }

    /// Creates a record. Give it an `id` if other writes must refer to it.
    pub fn create(&self, table: &str, record: Value) {
        self.write(json!({"op": "create", "table": table, "record": record}));
    }

    /// Sets these fields of a record that exists.
    pub fn update(&self, table: &str, id: &str, fields: Value) {
        self.write(json!({"op": "update", "table": table, "id": id, "record": fields}));
    }

    /// Deletes a record.
    pub fn delete(&self, table: &str, id: &str) {
        self.write(json!({"op": "delete", "table": table, "id": id}));
    }

    /// Adds any write of `db.Transact`, such as an upsert, an increment or one with a condition.
    pub fn write(&self, write: Value) {
        let mut steps = self.steps();
        assert!(!steps.is_over, "the transaction is over, so this write would be lost");
        steps.writes.push(write);
    }

    /// Makes a read, and returns the request and the reply.
    async fn ask(
        &self,
        endpoint: &str,
        table: &str,
        mut request: Value,
        known: &[&str],
    ) -> Result<(Value, Value), Error> {
        if !self.steps().writes.is_empty() {
            return Err(Error::Unsendable("a transaction must make all its reads before its writes".into()));
        }
        if !request.as_object().is_some_and(|fields| fields.keys().all(|name| known.contains(&name.as_str()))) {
            return Err(Error::Unsendable(format!("this read takes an object with only {}", known.join(", "))));
        }
        request["table"] = if table.contains('/') { table.into() } else { format!("{}/{table}", self.database).into() };
        let reply = self.client.read_json("db", endpoint, &request).await?;
        Ok((request, reply))
    }

    async fn commit(self, keeps_writes: bool) -> Result<(), Error> {
        let Steps { checks, writes, .. } =
            std::mem::replace(&mut *self.steps(), Steps { is_over: true, ..Steps::default() });
        let writes = if keeps_writes { writes } else { vec![] };
        if checks.is_empty() && writes.is_empty() {
            return Ok(());
        }
        let request = json!({"database": self.database, "checks": checks, "writes": writes});
        self.client.call_json("db", "Transact", &request).await.map(drop)
    }

    fn steps(&self) -> MutexGuard<'_, Steps> {
        self.steps.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
