//! A store in memory, for tests and simulations.

use super::{File, Store};
use crate::Error;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Files by path. All of them count as written at time 0.
#[derive(Debug, Default)]
pub struct Memory(Mutex<BTreeMap<String, Bytes>>);

impl Memory {
    pub fn files(&self) -> MutexGuard<'_, BTreeMap<String, Bytes>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[async_trait::async_trait]
impl Store for Memory {
    async fn put(&self, path: &str, data: Bytes) -> Result<(), Error> {
        self.files().insert(path.into(), data);
        Ok(())
    }

    async fn get(&self, path: &str) -> Result<Option<Bytes>, Error> {
        Ok(self.files().get(path).cloned())
    }

    async fn list(&self, folder: &str) -> Result<Vec<File>, Error> {
        let file =
            |(path, data): (&String, &Bytes)| File { path: path.clone(), bytes: data.len() as u64, modified_ns: 0 };
        Ok(self.files().range(format!("{folder}/")..format!("{folder}0")).map(file).collect())
    }

    async fn delete(&self, path: &str) -> Result<(), Error> {
        self.files().remove(path);
        Ok(())
    }
}

impl fmt::Display for Memory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("memory")
    }
}
