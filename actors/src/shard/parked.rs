//! Parked messages (dead letters): messages that were rejected and have neither a caller to notify nor an undo command
//! to run.
//!
//! They stay in the receiver's rows until an operator resends or drops them (P8).

use super::RunCommand;
use super::outbox::{decode, encode, prefix};
use crate::messaging::{Invocation, Message, MessageKind, ShardAddress};
use crate::stored_name;
use bytes::Bytes;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use sdk::runtime::portable::Portable;
use sdk::runtime::{self, Op, Order, Outgoing, Rows, Run, keys};
use sdk::{Error, Read, Service, Time};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;
use wire::error::reasons;
use wire::ids::GroupId;

/// The tag of a parked message's row.
const PARKED: u8 = 8;
/// The table of the exported rows that hold parked messages. No service can declare it.
pub(crate) const EXPORTED: &str = "~parked";
/// How many rows are read at a time.
const ROWS_AT_ONCE: usize = 32;
/// The characters of an account name that are escaped in an id. Operators type and paste ids, so common characters are
/// left unescaped.
const ACCOUNT: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'@').remove(b'.');

/// A parked message's row.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Parked {
    pub(crate) from: ShardAddress,
    pub(crate) message: Message,
    pub(crate) why: Error,
    pub(crate) at_ns: i64,
}

impl Parked {
    /// The command, and whether it is an undo.
    pub(crate) fn invocation(&self) -> Option<(&Invocation, bool)> {
        match &self.message.what {
            MessageKind::Letter { letter, .. } => Some((letter, false)),
            MessageKind::Undo(letter) => Some((letter, true)),
            MessageKind::Report { .. } => None,
        }
    }
}

/// The id of a parked message, from which its row's key is derived. Its text looks like
/// `wallet.3.local.1764087565000000000.wallet.5.17`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct ParkedId {
    /// Ids sort by service, account and time. The sender and the number in its channel make them unique.
    pub(crate) service: String,
    account: String,
    at_ns: i64,
    from: ShardAddress,
    n: u64,
    /// This field is last, so that ids sort by row key first, regardless of their group.
    pub(crate) group: GroupId,
}

impl ParkedId {
    /// The row's key in its group.
    pub(crate) fn key(&self) -> Vec<u8> {
        let mut key = within(&self.service, &self.account);
        key.extend_from_slice(&self.at_ns.to_be_bytes());
        key.extend_from_slice(self.from.service.as_bytes());
        key.push(0);
        key.extend_from_slice(&self.from.group.0.to_be_bytes());
        key.extend_from_slice(&self.n.to_be_bytes());
        key
    }

    fn of_key(group: GroupId, key: &[u8]) -> Option<ParkedId> {
        let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).ok();
        let rest = key.strip_prefix(&[PARKED])?;
        let at = rest.iter().position(|byte| *byte == 0)?;
        let (service, rest) = (text(&rest[..at])?, &rest[at + 1..]);
        let (account, rest) = keys::unescape(rest)?;
        let (at_ns, rest) = rest.split_first_chunk::<8>()?;
        let (channel, n) = rest.split_last_chunk::<8>()?;
        let (from, n) = (super::outbox::end_of(channel).ok()?, u64::from_be_bytes(*n));
        Some(ParkedId { service, account: text(&account)?, at_ns: i64::from_be_bytes(*at_ns), from, n, group })
    }

    pub(crate) fn account(&self) -> &str {
        &self.account
    }
}

impl fmt::Display for ParkedId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ParkedId { service, account, at_ns, from, n, group } = self;
        let account = utf8_percent_encode(account, ACCOUNT);
        write!(f, "{service}.{}.{account}.{at_ns}.{}.{}.{n}", group.0, from.service, from.group.0)
    }
}

impl FromStr for ParkedId {
    type Err = Error;

    fn from_str(text: &str) -> Result<ParkedId, Error> {
        let parsed = || {
            // An account's name may itself contain dots.
            let (service, rest) = text.split_once('.')?;
            let (group, rest) = rest.split_once('.')?;
            let mut last = rest.rsplitn(5, '.');
            let (n, from_group, from, at_ns) = (last.next()?, last.next()?, last.next()?, last.next()?);
            let from = ShardAddress { service: from.into(), group: GroupId(from_group.parse().ok()?) };
            let id = ParkedId {
                service: service.into(),
                account: percent_decode_str(last.next()?).decode_utf8().ok()?.into_owned(),
                at_ns: at_ns.parse().ok()?,
                from,
                n: n.parse().ok()?,
                group: GroupId(group.parse().ok()?),
            };
            // Only the printed form is accepted, so that one message has exactly one id.
            (id.to_string() == text).then_some(id)
        };
        parsed().ok_or_else(|| reasons::BAD_BODY.refuse(format!("{text:?} is not the name of a parked message")))
    }
}

/// The key prefix of a service's parked messages, optionally narrowed to one account.
pub(crate) fn within(service: &str, account: &str) -> Vec<u8> {
    let mut key = prefix(PARKED, service);
    if !account.is_empty() {
        keys::escape(account.as_bytes(), &mut key);
    }
    key
}

/// The effect that parks a message. `n` is its number in its channel.
pub(super) fn park(service: &str, group: GroupId, n: u64, parked: &Parked) -> Result<Op, Error> {
    let (account, at_ns) = (parked.message.account.clone(), parked.at_ns);
    let id = ParkedId { service: service.into(), account, at_ns, from: parked.from.clone(), n, group };
    Ok(Op::Put { key: id.key().into(), value: encode(parked)? })
}

pub(super) fn parked(from: &ShardAddress, message: Message, why: Error, now: Time) -> Parked {
    Parked { from: from.clone(), message, why, at_ns: now.0.max(0) }
}

/// Selects parked messages.
pub(crate) struct ParkedFilter<'a> {
    pub(crate) service: &'a str,
    /// An empty name matches all accounts. An account includes its installations.
    pub(crate) account: &'a str,
    /// Only messages after this one match.
    pub(crate) after: Option<&'a ParkedId>,
    pub(crate) limit: ScanLimit,
}

/// A scan stops once it has reached either limit.
#[derive(Clone, Copy)]
pub(crate) struct ScanLimit {
    pub(crate) rows: usize,
    pub(crate) bytes: usize,
}

/// The ids and rows of some of a group's parked messages, ordered by id, and whether there are more.
pub(crate) fn find(
    rows: &dyn Rows,
    group: GroupId,
    filter: &ParkedFilter<'_>,
) -> Result<(Vec<(ParkedId, Bytes)>, bool), Error> {
    let first = within(filter.service, filter.account);
    let installations = (!filter.account.is_empty()).then(|| crate::rows::of_installations(first.clone()));
    let mut from = first.clone();
    if let Some(after) = filter.after {
        let mut next = after.key();
        // The cursor's key may exist in several groups. Ties are ordered by group, so only later groups include it.
        if group <= after.group {
            next.push(0);
        }
        from = from.max(next);
    }
    let (mut found, mut bytes) = (Vec::new(), 0);
    for prefix in [first].into_iter().chain(installations) {
        let end = keys::successor(&prefix);
        from = from.max(prefix);
        while from < end {
            let some = rows.scan(&from, &end, Order::Ascending, ROWS_AT_ONCE)?;
            let were_last = some.len() < ROWS_AT_ONCE;
            for (key, value) in some {
                if found.len() >= filter.limit.rows || bytes >= filter.limit.bytes {
                    return Ok((found, true));
                }
                let broken = || reasons::STORAGE.refuse("a parked message's row has a malformed key");
                bytes += value.len();
                found.push((ParkedId::of_key(group, &key).ok_or_else(broken)?, value));
                from = [&key[..], &[0]].concat();
            }
            if were_last {
                break;
            }
        }
    }
    Ok((found, false))
}

/// Decodes a row.
pub(crate) fn read(row: &[u8]) -> Result<Parked, Error> {
    decode(row)
}

/// Returns the service and the exported form of the row at `key`, if that is a parked message.
pub(crate) fn export(group: GroupId, key: &[u8], row: &[u8]) -> Result<Option<(String, Portable)>, Error> {
    let Some(id) = ParkedId::of_key(group, key) else { return Ok(None) };
    let entity = read(row)?.invocation().map(|(letter, _)| letter.entity.clone()).unwrap_or_default();
    let (key, content) = (wire::Bytes(wire::endpoint::encode(&id.n)?), wire::Bytes(row.into()));
    Ok(Some((id.service, Portable { table: EXPORTED.into(), entity, key, content, ..Portable::default() })))
}

/// Returns the effect that parks an exported message for `account`.
pub(crate) fn import(service: &str, group: GroupId, account: &str, row: &Portable) -> Result<Op, Error> {
    let mut parked = read(&row.content.0).map_err(|_| reasons::BAD_BODY.refuse("rows: a parked message is damaged"))?;
    (parked.message.account, parked.message.link) = (account.into(), None);
    park(service, group, wire::endpoint::decode(&row.key.0)?, &parked)
}

/// What an operator does with a parked message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Unpark {
    /// The message is sent again, as a new message (P7).
    Retry,
    Drop,
}

/// The command that resends or drops a message, in the shard that holds it. Its reply says whether the row still
/// existed.
pub(crate) fn unpark(id: &ParkedId, action: Unpark, service: Arc<Service>) -> RunCommand {
    let key = Bytes::from(id.key());
    Arc::new(move |tx, _| {
        let end = [&key[..], &[0]].concat();
        let Some((_, row)) = tx.raw_scan(&key, &end, Order::Ascending, 1)?.pop() else {
            return wire::endpoint::encode(&false);
        };
        if action == Unpark::Retry {
            tx.post(Outgoing { letter: message_to_resend(&read(&row)?, &service)?, undo: None });
        }
        tx.stage(Op::Delete { key: key.clone() });
        wire::endpoint::encode(&true)
    })
}

/// Rebuilds the parked command. Fails if this binary lacks its endpoint.
fn message_to_resend(parked: &Parked, service: &Service) -> Result<runtime::Envelope, Error> {
    let (letter, _) = parked.invocation().ok_or_else(|| reasons::STORAGE.refuse("a saga report cannot be resent"))?;
    let Some((endpoint, Run::Command(_))) = stored_name::endpoint(service, &letter.endpoint) else {
        let id = format!("{}.{}", service.name(), letter.endpoint);
        return Err(reasons::NO_SUCH_ENDPOINT.refuse(format!("this node's binary has no command {id}")));
    };
    Ok(runtime::Envelope { endpoint: endpoint.clone(), entity: letter.entity.clone(), body: letter.body.0.clone() })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(account: &str, n: u64, group: u64) -> ParkedId {
        let from = ShardAddress { service: "user".into(), group: GroupId(5) };
        ParkedId { service: "wallet".into(), account: account.into(), at_ns: 17, from, n, group: GroupId(group) }
    }

    #[test]
    fn an_id_is_printable_and_can_be_recovered_from_its_text_and_its_row_key() {
        assert_eq!(id("local", 7, 3).to_string(), "wallet.3.local.17.user.5.7");
        for account in ["local", "a.b", "é@x.org", "a b/%2e", "\0\u{1}", ".", ""] {
            let id = id(account, 7, 3);
            assert!(id.to_string().bytes().all(|byte| byte.is_ascii_graphic()), "{id}");
            assert_eq!(id.to_string().parse::<ParkedId>().unwrap(), id);
            // No call has an account with an empty name.
            if !account.is_empty() {
                assert_eq!(ParkedId::of_key(GroupId(3), &id.key()), Some(id));
            }
        }
        let not_printed =
            ["wallet.3.local.17.user.5.07", "wallet.3.l%6Fcal.17.user.5.7", "wallet.+3.local.17.user.5.7"];
        for text in ["", "wallet", "wallet.3.local.17.user.5", "wallet.x.local.17.user.5.7"].iter().chain(&not_printed)
        {
            assert!(text.parse::<ParkedId>().unwrap_err().is(&reasons::BAD_BODY), "{text}");
        }
    }

    #[test]
    fn ids_sort_by_row_key_and_then_by_group() {
        let sorted = [id("a", 1, 2), id("a", 2, 1), id("a", 2, 3), id("ab", 1, 1)];
        assert!(sorted.is_sorted());
        assert!(sorted.map(|id| id.key()).is_sorted());
    }
}
