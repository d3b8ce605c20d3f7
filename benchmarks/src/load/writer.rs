//! The [`Writer`] trait, through which a worker sends commands to a store.

use super::{Function, RecordCall};
use anyhow::{Result, bail};

/// One worker's connection to a store, with one command in flight. A write returns once the store reports that it is on
/// disk, and any other reply is an error. A store implements only the methods of the cases that it takes part in.
pub trait Writer {
    async fn set(&mut self, _key: &str, _value: &str) -> Result<()> {
        bail!("this store has no keys")
    }

    async fn get(&mut self, _key: &str) -> Result<String> {
        bail!("this store has no keys")
    }

    async fn open(&mut self, wallet: &str, funds: i64) -> Result<()> {
        self.set(wallet, &funds.to_string()).await
    }

    async fn balance(&mut self, wallet: &str) -> Result<i64> {
        Ok(self.get(wallet).await?.parse()?)
    }

    /// Transfers one unit from one wallet to another.
    async fn transfer(&mut self, _from: &str, _to: &str) -> Result<()> {
        bail!("this store has no transfers")
    }

    /// Puts an item into the stock of a shop. Each shop is a database.
    async fn stock(&mut self, _shop: usize, _item: &str, _count: i64) -> Result<()> {
        bail!("this store has no orders")
    }

    async fn left(&mut self, _shop: usize, _item: &str) -> Result<i64> {
        bail!("this store has no orders")
    }

    /// Takes one unit of an item from the stock and creates an order for it, in one transaction.
    async fn order(&mut self, _shop: usize, _item: &str) -> Result<()> {
        bail!("this store has no orders")
    }

    /// Makes one call to a table of records. The random number `chance` selects the record.
    async fn call_records(&mut self, _call: RecordCall, _chance: u64) -> Result<()> {
        bail!("this store has no records")
    }

    /// Adds `amount` to a counter actor, and returns its new count.
    async fn count(&mut self, _counter: &str, _amount: i64) -> Result<i64> {
        bail!("this store has no actors")
    }

    /// Makes an actor compute for some milliseconds.
    async fn compute(&mut self, _actor: u64) -> Result<()> {
        bail!("this store has no actors that compute")
    }

    /// Calls a function that does nothing.
    async fn invoke(&mut self) -> Result<()> {
        bail!("this store has no functions")
    }

    /// Calls an endpoint of a package that does nothing.
    async fn call_package(&mut self) -> Result<()> {
        bail!("this store has no packages")
    }

    /// Calls a function at its public URL.
    async fn visit(&mut self, _function: Function) -> Result<()> {
        bail!("this store has no functions")
    }

    /// Fetches the store's content, and compares it with what was stored.
    async fn download(&mut self) -> Result<()> {
        bail!("this store has no files")
    }

    /// Replaces this worker's file with new content.
    async fn upload(&mut self) -> Result<()> {
        bail!("this store has no files")
    }

    /// Reads the last upload back.
    async fn check_upload(&mut self) -> Result<()> {
        bail!("this store has no files")
    }

    /// Finds the nearest vectors. The random number `chance` selects the query.
    async fn search(&mut self, _chance: u64) -> Result<()> {
        bail!("this store has no vectors")
    }

    async fn resize(&mut self) -> Result<()> {
        bail!("this store has no pictures")
    }

    async fn subscribe(&mut self, _topic: &str) -> Result<()> {
        bail!("this store has no topics")
    }

    /// Publishes a message, receives that same message, and acknowledges it.
    async fn relay(&mut self, _topic: &str, _message: &str) -> Result<()> {
        bail!("this store has no topics")
    }
}
