//! Many clients write the same values. Each write gets a version, each version has one value, and versions never
//! decrease.

use super::{must_succeed, violation};
use crate::run::{Client, Run};
use futures::future::try_join_all;
use services::cache::{GetRequest, SetRequest};
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

const CLIENTS: usize = 3;
const KEYS: u64 = 2;

/// The versions of a register that clients have seen, with their values.
#[derive(Default)]
struct Register(Mutex<BTreeMap<i64, String>>);

impl Register {
    fn newest(&self) -> i64 {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).last_key_value().map_or(0, |(version, _)| *version)
    }

    fn check_reply(&self, version: i64, value: &str, floor: i64) -> Result<(), String> {
        let mut versions = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let known = versions.entry(version).or_insert_with(|| value.to_string());
        if known != value {
            return violation(format!("version {version} is {value:?}, but an earlier reply gave {known:?}"));
        }
        if version < floor { violation(format!("the version fell from {floor} to {version}")) } else { Ok(()) }
    }
}

pub async fn run(run: Run) -> Result<(), String> {
    let registers: Vec<Register> = (0..KEYS).map(|_| Register::default()).collect();
    let clients: Vec<Client> = (0..CLIENTS).map(|_| run.client(run.account())).collect();
    let working = clients.iter().enumerate().map(|(name, client)| work(&run, name, client, &registers));
    try_join_all(working).await?;
    for (key, register) in registers.iter().enumerate() {
        let newest = register.newest();
        let found = must_succeed("a read", clients[0].call(GetRequest { key: format!("k{key}") }).await)?;
        register.check_reply(found.version, &found.value, newest)?;
        if found.version > newest {
            return violation(format!("k{key} has version {}, which nobody wrote", found.version));
        }
    }
    Ok(())
}

async fn work(run: &Run, name: usize, client: &Client, registers: &[Register]) -> Result<(), String> {
    let mut written = 0;
    while run.goes_on() {
        let at = run.between(0, KEYS - 1) as usize;
        let (key, register) = (format!("k{at}"), &registers[at]);
        let floor = register.newest();
        if run.between(0, 1) == 0 {
            written += 1;
            let value = format!("{name}/{written}");
            let set = client.call(SetRequest { key, value: value.clone(), ..SetRequest::default() }).await;
            register.check_reply(must_succeed("a write", set)?.version, &value, floor + 1)?;
        } else {
            let found = must_succeed("a read", client.call(GetRequest { key }).await)?;
            register.check_reply(found.version, &found.value, floor)?;
        }
        run.pause(80).await;
    }
    Ok(())
}
