//! Several accounts use the same key concurrently. None may read, overwrite or list another's row.

use super::{must_succeed, violation};
use crate::run::Run;
use futures::future::try_join_all;
use services::cache::{GetRequest, ListKeysRequest, SetRequest};

/// One name is a prefix of the other, to detect row keys that overlap in the same way.
const ACCOUNTS: [&str; 2] = ["acme", "acme2"];
const KEY: &str = "same";

pub async fn run(run: Run) -> Result<(), String> {
    try_join_all(ACCOUNTS.map(|account| work(&run, account))).await.map(drop)
}

async fn work(run: &Run, account: &str) -> Result<(), String> {
    let client = run.client(account);
    let set = |key: &str, value: &str| SetRequest { key: key.into(), value: value.into(), ..Default::default() };
    must_succeed("a write", client.call(set(account, "mine")).await)?;
    for n in (0..u64::MAX).take_while(|n| *n == 0 || run.goes_on()) {
        let value = format!("{account}/{n}");
        must_succeed("a write", client.call(set(KEY, &value)).await)?;
        run.pause(600).await;
        let found = must_succeed("a read", client.call(GetRequest { key: KEY.into() }).await)?.value;
        let keys = must_succeed("a list", client.call(ListKeysRequest::default()).await)?.keys;
        if found != value || keys != [account, KEY] {
            return violation(format!("{account} wrote {value:?}, reads {found:?} and lists {keys:?}"));
        }
    }
    Ok(())
}
