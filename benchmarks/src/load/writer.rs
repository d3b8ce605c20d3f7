//! The [`Writer`] trait, through which a worker sends commands to a store.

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
