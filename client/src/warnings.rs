//! Logs the `warnings` in the JSON replies of `db`.

use serde_json::Value;
use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

/// A client logs at most this many different warnings.
const WARNINGS_MAX: usize = 100;

/// The warnings that a client has logged.
#[derive(Default)]
pub(crate) struct Warnings(Mutex<BTreeSet<String>>);

impl Warnings {
    pub fn log(&self, service: &str, endpoint: &str, reply: &Value) {
        let listed = reply["warnings"].as_array().filter(|_| service == "db");
        for warning in listed.into_iter().flatten().filter_map(Value::as_str) {
            let mut logged = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            if logged.len() < WARNINGS_MAX && logged.insert(warning.into()) {
                tracing::warn!("db.{endpoint}: {warning}");
            }
        }
    }
}
