//! The commands and queries on an account's filter, which holds its lists of senders and the counts of its own model.

use super::markup::is_within;
use crate::api::*;
use sdk::prelude::*;

/// An account's model is used once it has seen this many messages of each kind.
const MESSAGES_MIN: i32 = 10;

pub static LISTS: Row<Lists> = Row::new("lists").large();
pub static TRAINED: Row<Counts> = Row::new("trained");
/// For each hashed word, the number of messages that contained it.
pub static SEEN: Table<u32, Counts> = Table::new("seen");

/// Addresses and domains, in lower case.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Lists {
    allow: Vec<String>,
    block: Vec<String>,
}

pub fn is_enough(trained: &Counts) -> bool {
    trained.spam.min(trained.ham) >= MESSAGES_MIN
}

pub fn learn(tx: &mut Tx, req: LearnRequest) -> Result<Counts> {
    for bucket in &req.buckets {
        let mut seen = tx.get_at(&SEEN, bucket)?.unwrap_or_default();
        seen.count(req.is_spam);
        tx.put_at(&SEEN, bucket, &seen)?;
    }
    let mut trained = tx.get_or_default(&TRAINED)?;
    trained.count(req.is_spam);
    tx.put(&TRAINED, &trained)?;
    Ok(trained)
}

pub fn recall(view: &View, req: RecallRequest) -> Result<RecallResponse> {
    let (lists, trained) = (view.get_or_default(&LISTS)?, view.get_or_default(&TRAINED)?);
    let domain = req.sender.rsplit_once('@').unwrap_or_default().1;
    let is_on = |list: &[String]| list.iter().any(|entry| *entry == req.sender || is_within(domain, entry));
    let asked = if is_enough(&trained) { req.buckets } else { vec![] };
    let seen = asked.iter().filter_map(|bucket| view.get_at(&SEEN, bucket).transpose()).collect::<Result<_>>()?;
    Ok(RecallResponse { allowed: is_on(&lists.allow), blocked: is_on(&lists.block), trained, seen })
}

pub fn forget(tx: &mut Tx, _: ForgetRequest) -> Result<DoneResponse> {
    tx.delete_table(&SEEN);
    tx.delete(&TRAINED)?;
    Ok(DoneResponse {})
}

pub fn set_lists(tx: &mut Tx, req: SetListsRequest) -> Result<DoneResponse> {
    tx.put(&LISTS, &Lists { allow: senders("allow", &req.allow)?, block: senders("block", &req.block)? })?;
    Ok(DoneResponse {})
}

fn senders(field: &str, entries: &[String]) -> Result<Vec<String>> {
    let is_part = |part: &str| !part.is_empty() && !part.contains([' ', '*', '<', '>', ',']);
    match entries.iter().find(|entry| !entry.split(['@', '.']).all(is_part)) {
        Some(entry) => Err(INVALID_SENDER.because(format!("{field}: {entry:?} is not an address or a domain"))),
        None => Ok(entries.iter().map(|entry| entry.to_ascii_lowercase()).collect()),
    }
}

pub fn read(view: &View, _: ReadRequest) -> Result<ReadResponse> {
    let Lists { allow, block } = view.get_or_default(&LISTS)?;
    Ok(ReadResponse { allow, block, trained: view.get_or_default(&TRAINED)? })
}
