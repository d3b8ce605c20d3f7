//! The layout of keys within a group. It must never change.
//!
//! | key | value |
//! |---|---|
//! | `1` account `service\0` `table\0` entity row-key | [`super::value`] |
//! | `2` `service\0` due(8, big endian, ns) then the row's key | empty; the expiry index |
//! | `3` … | idempotency records of client sessions, written by the runtime |
//! | `4` account id `service\0` `endpoint\0` entity | the idempotency record of a request id, found by the id alone |
//! | `5` … `9` | messages, written by the runtime |
//! | `10` `service\0` due(8, big endian, ns) then the timer's key | empty; the timer index |
//! | `11` account `service\0` `index\0` sort key, entity | only a row header; an entity index |
//!
//! The account and entity are escaped (`00` becomes `00 ff`) and end in `00 01`, so that keys sort by their parts and
//! no part can run into the next. The table comes before the entity, so that a gather reads one contiguous range.

use bytes::Bytes;

const ROW: u8 = 1;
const DUE: u8 = 2;
const ONCE: u8 = 4;
const TIMER: u8 = 10;
pub(super) const ORDERED: u8 = 11;

/// Most keys fit into this many bytes, even those that hold two ids or digests.
const USUAL_BYTES: usize = 144;

/// The terminator of an escaped part of a key.
const END: [u8; 2] = [0, 1];

/// The key of a row, or a prefix of such keys. Only the SDK and the runtime can create one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RowKey(Vec<u8>);

impl RowKey {
    /// Returns the key of one of the runtime's own rows.
    pub(crate) fn raw(key: &[u8]) -> RowKey {
        RowKey(key.to_vec())
    }

    /// Returns the prefix of an account's rows in a service.
    pub fn service(account: &str, service: &str) -> RowKey {
        let mut key = Vec::with_capacity(USUAL_BYTES + account.len());
        key.push(ROW);
        escape(account.as_bytes(), &mut key);
        name(service, &mut key);
        RowKey(key)
    }

    /// Returns the prefix of an account's rows in `table`, which a gather scans.
    pub fn table(account: &str, service: &str, table: &str) -> RowKey {
        let mut key = RowKey::service(account, service);
        name(table, &mut key.0);
        key
    }

    /// Returns the prefix of one entity's rows in `table`.
    pub fn entity(account: &str, service: &str, table: &str, entity: &str) -> RowKey {
        let mut key = RowKey::table(account, service, table);
        escape(entity.as_bytes(), &mut key.0);
        key
    }

    /// Returns the prefix of the rows in `table` whose entity id starts with `prefix`.
    pub fn entities(account: &str, service: &str, table: &str, prefix: &str) -> RowKey {
        RowKey::table(account, service, table).beginning(prefix)
    }

    /// Returns the prefix of an account's entries in the entity index `index`.
    pub fn ordered(account: &str, service: &str, index: &str) -> RowKey {
        let mut key = begin(ORDERED);
        escape(account.as_bytes(), &mut key);
        name(service, &mut key);
        name(index, &mut key);
        RowKey(key)
    }

    /// Appends the entity id, which follows the sort key in an entry of [`RowKey::ordered`].
    pub fn entity_at_end(mut self, entity: &str) -> RowKey {
        escape(entity.as_bytes(), &mut self.0);
        self
    }

    /// Narrows the prefix to keys whose next part, a string, starts with `part`.
    pub fn beginning(mut self, part: &str) -> RowKey {
        escape_open(part.as_bytes(), &mut self.0);
        self
    }

    /// Appends a row's own key.
    pub fn row(mut self, row_key: &[u8]) -> RowKey {
        self.0.extend_from_slice(row_key);
        self
    }

    /// Keeps only the first `bytes` of the key.
    pub(crate) fn truncated(mut self, bytes: usize) -> RowKey {
        self.0.truncate(bytes);
        self
    }

    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    pub fn into_bytes(self) -> Bytes {
        self.0.into()
    }

    /// Returns the first key after all keys with this prefix.
    pub fn end(&self) -> Vec<u8> {
        successor(&self.0)
    }
}

/// Returns the key of a row's entry in the expiry index.
pub fn due(service: &str, due_ns: i64, row: &[u8]) -> Bytes {
    at(DUE, service, due_ns, row)
}

/// Returns the key of a timer's entry in its service's timer index. `timer` is the key of the timer's row.
pub fn timer(service: &str, due_ns: i64, timer: &[u8]) -> Bytes {
    at(TIMER, service, due_ns, timer)
}

fn at(tag: u8, service: &str, due_ns: i64, row: &[u8]) -> Bytes {
    let mut key = Vec::with_capacity(1 + service.len() + 1 + 8 + row.len());
    key.push(tag);
    name(service, &mut key);
    key.extend_from_slice(&(due_ns.max(0) as u64).to_be_bytes());
    key.extend_from_slice(row);
    key.into()
}

/// Returns the key of a call's idempotency record. With an empty endpoint and entity, it is the key of the request id's
/// tombstone in this service.
pub fn once(account: &str, id: &str, service: &str, endpoint: &str, entity: &str) -> Bytes {
    let mut key = once_prefix(account, id);
    name(service, &mut key);
    name(endpoint, &mut key);
    escape(entity.as_bytes(), &mut key);
    key.into()
}

/// Returns the prefix of all idempotency records of one request id.
pub fn once_prefix(account: &str, id: &str) -> Vec<u8> {
    let mut key = begin(ONCE);
    escape(account.as_bytes(), &mut key);
    escape(id.as_bytes(), &mut key);
    key
}

/// Returns the prefix of the idempotency records of a handler's inner calls. Their ids are the handler's id, a space
/// and a number.
pub fn once_inner(account: &str, id: &str) -> Vec<u8> {
    let mut key = once_prefix(account, &format!("{id} "));
    key.truncate(key.len() - END.len());
    key
}

/// Returns the request id in a key that [`once`] made.
pub fn once_id(key: &[u8]) -> Option<String> {
    let (_account, rest) = unescape(key.strip_prefix(&[ONCE])?)?;
    String::from_utf8(unescape(rest)?.0).ok()
}

/// Returns the service, endpoint and entity in a key that [`once`] made.
pub fn parse_once(key: &[u8]) -> Option<(String, String, String)> {
    let (_account, rest) = unescape(key.strip_prefix(&[ONCE])?)?;
    let (_id, rest) = unescape(rest)?;
    let mut parts = rest.splitn(3, |byte| *byte == 0);
    let (service, endpoint, entity) = (parts.next()?, parts.next()?, parts.next()?);
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).ok();
    Some((text(service)?, text(endpoint)?, text(&unescape(entity)?.0)?))
}

/// Returns the range of the expiry index of `service` that is due at `now_ns`.
pub fn due_until(service: &str, now_ns: i64) -> (Vec<u8>, Vec<u8>) {
    until(DUE, service, now_ns)
}

/// Returns the range of the timer index of `service` that is due at `now_ns`.
pub fn timers_until(service: &str, now_ns: i64) -> (Vec<u8>, Vec<u8>) {
    until(TIMER, service, now_ns)
}

fn until(tag: u8, service: &str, now_ns: i64) -> (Vec<u8>, Vec<u8>) {
    let (from, mut to) = (tagged(tag, service), tagged(tag, service));
    to.extend_from_slice(&(now_ns.max(0) as u64).saturating_add(1).to_be_bytes());
    (from, to)
}

/// Returns the expiry time and the row key in an entry of the expiry index.
pub fn parse_due<'a>(service: &str, key: &'a [u8]) -> Option<(i64, &'a [u8])> {
    parse_at(DUE, service, key)
}

/// Returns the due time and the row key in an entry of the timer index.
pub fn parse_timer<'a>(service: &str, key: &'a [u8]) -> Option<(i64, &'a [u8])> {
    parse_at(TIMER, service, key)
}

fn parse_at<'a>(tag: u8, service: &str, key: &'a [u8]) -> Option<(i64, &'a [u8])> {
    let rest = key.strip_prefix(&[tag])?.strip_prefix(service.as_bytes())?.strip_prefix(&[0])?;
    let (due, row) = rest.split_first_chunk::<8>()?;
    Some((i64::try_from(u64::from_be_bytes(*due)).ok()?, row))
}

/// Splits the key of a row in `table` into the account, the entity and the row's own key.
pub fn parse_row(service: &str, table: &str, key: &[u8]) -> Option<(String, String, Vec<u8>)> {
    let (account, rest) = unescape(key.strip_prefix(&[ROW])?)?;
    let mut names = vec![];
    name(service, &mut names);
    name(table, &mut names);
    let (entity, row) = unescape(rest.strip_prefix(names.as_slice())?)?;
    Some((String::from_utf8(account).ok()?, String::from_utf8(entity).ok()?, row.to_vec()))
}

/// Returns the key that identifies an entity within a group, for callers that wait for its rows to change.
pub fn watch_key(account: &str, service: &str, entity: &str) -> Vec<u8> {
    let mut place = Vec::with_capacity(account.len() + service.len() + entity.len() + 8);
    escape(account.as_bytes(), &mut place);
    name(service, &mut place);
    escape(entity.as_bytes(), &mut place);
    place
}

/// Returns the [`watch_key`] of the entity that a row belongs to, or `None` if `key` is not an entity's row.
pub fn watch_key_of(key: &[u8]) -> Option<Vec<u8>> {
    let rest = key.strip_prefix(&[ROW])?;
    let service = escaped_end(rest)?;
    let table = service + rest[service..].iter().position(|byte| *byte == 0)? + 1;
    let entity = table + rest[table..].iter().position(|byte| *byte == 0)? + 1;
    let end = entity + escaped_end(&rest[entity..])?;
    Some([&rest[..table], &rest[entity..end]].concat())
}

/// Returns the prefix of an account's rows, or of all accounts' rows for `None`.
pub fn rows_within(account: Option<&str>) -> Vec<u8> {
    let mut prefix = vec![ROW];
    if let Some(account) = account {
        escape(account.as_bytes(), &mut prefix);
    }
    prefix
}

/// Returns the account and service in a row's key, and the prefix that all their rows share.
pub fn parse_service(key: &[u8]) -> Option<(String, String, &[u8])> {
    let (account, rest) = unescape(key.strip_prefix(&[ROW])?)?;
    let service = &rest[..rest.iter().position(|byte| *byte == 0)?];
    let prefix = &key[..key.len() - rest.len() + service.len() + 1];
    Some((String::from_utf8(account).ok()?, String::from_utf8(service.to_vec()).ok()?, prefix))
}

/// Returns the prefixes of everything that an account stores: its rows and its entity indexes.
pub fn stored_by(account: &str) -> [Vec<u8>; 2] {
    [of_account(ROW, account), of_account(ORDERED, account)]
}

/// Returns the prefix of all idempotency records of an account.
pub fn once_of(account: &str) -> Vec<u8> {
    of_account(ONCE, account)
}

fn of_account(tag: u8, account: &str) -> Vec<u8> {
    let mut key = begin(tag);
    escape(account.as_bytes(), &mut key);
    key
}

/// Returns the service whose shard writes `key`. It accepts every kind of key, such as that of a row or an index entry.
pub fn service_of(key: &[u8]) -> Option<String> {
    let rest = match key.split_first()? {
        (&ROW | &ORDERED, rest) => &rest[escaped_end(rest)?..],
        (&ONCE, rest) => unescape(unescape(rest)?.1)?.1,
        (_, rest) => rest,
    };
    String::from_utf8(rest.split(|byte| *byte == 0).next()?.to_vec()).ok()
}

/// The parts of a row's key, other than the service.
pub struct Parsed {
    pub account: String,
    pub table: String,
    pub entity: String,
    pub row: Vec<u8>,
}

/// Splits a row's key into its parts. Returns `None` if it is not an entity's row.
pub fn parse(key: &[u8]) -> Option<Parsed> {
    let (account, rest) = unescape(key.strip_prefix(&[ROW])?)?;
    let mut parts = rest.splitn(3, |byte| *byte == 0).skip(1);
    let (table, (entity, row)) = (parts.next()?, unescape(parts.next()?)?);
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).ok();
    Some(Parsed { account: text(account)?, table: text(table.to_vec())?, entity: text(entity)?, row: row.to_vec() })
}

/// Returns the offset at which the escaped part at the front of `bytes` ends.
fn escaped_end(bytes: &[u8]) -> Option<usize> {
    let mut at = 0;
    loop {
        at += bytes[at..].iter().position(|byte| *byte == 0)?;
        match bytes.get(at + 1)? {
            0xff => at += 2,
            1 => return Some(at + 2),
            _ => return None,
        }
    }
}

/// Returns the entity in a row key that starts with the prefix `table`.
pub fn entity_of(table: &RowKey, key: &[u8]) -> Option<String> {
    String::from_utf8(unescape(key.strip_prefix(table.as_bytes())?)?.0).ok()
}

fn tagged(tag: u8, service: &str) -> Vec<u8> {
    let mut key = begin(tag);
    name(service, &mut key);
    key
}

fn name(name: &str, out: &mut Vec<u8>) {
    assert!(!name.contains('\0'));
    out.extend_from_slice(name.as_bytes());
    out.push(0);
}

/// Appends `part` in an order-preserving, self-delimiting encoding.
pub fn escape(part: &[u8], out: &mut Vec<u8>) {
    escape_open(part, out);
    out.extend_from_slice(&END);
}

/// Like [`escape`], but without the terminator. The result is a prefix of the encoding of everything that starts with
/// `part`.
fn escape_open(part: &[u8], out: &mut Vec<u8>) {
    for piece in part.split_inclusive(|byte| *byte == 0) {
        out.extend_from_slice(piece);
        if piece.ends_with(&[0]) {
            out.push(0xff);
        }
    }
}

/// Decodes the escaped part at the front of `bytes`, and returns it with the remaining bytes.
pub fn unescape(bytes: &[u8]) -> Option<(Vec<u8>, &[u8])> {
    let mut part = Vec::new();
    let mut rest = bytes;
    loop {
        match rest {
            [0, 0xff, tail @ ..] => {
                part.push(0);
                rest = tail;
            }
            [0, 1, tail @ ..] => return Some((part, tail)),
            [0, ..] | [] => return None,
            [byte, tail @ ..] => {
                part.push(*byte);
                rest = tail;
            }
        }
    }
}

/// Returns the smallest key after all keys that start with `prefix`. The prefix must not consist only of `ff` bytes.
pub fn successor(prefix: &[u8]) -> Vec<u8> {
    let mut end = prefix.to_vec();
    while let Some(last) = end.pop() {
        if last < 0xff {
            end.push(last + 1);
            return end;
        }
    }
    unreachable!("a key begins with a tag byte, which is below 0xff")
}

/// Starts a key with its tag, and reserves enough capacity for most keys.
fn begin(tag: u8) -> Vec<u8> {
    let mut key = Vec::with_capacity(USUAL_BYTES);
    key.push(tag);
    key
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encoded_parts_keep_their_order_and_their_ranges_never_overlap() {
        let mut parts = ["", "\0", "\0\0", "\0a", "a", "a\0", "a\0b", "aa", "b", "ÿ"];
        parts.sort_unstable();
        let keys: Vec<_> = parts.iter().map(|p| RowKey::entity("acct", "s", "t", p)).collect();
        assert!(keys.is_sorted());
        for (i, key) in keys.iter().enumerate() {
            for (j, other) in keys.iter().enumerate() {
                let inside = other.clone().row(b"x");
                let found = inside.as_bytes() >= key.as_bytes() && inside.as_bytes() < key.end().as_slice();
                assert_eq!(found, i == j, "{:?} in {:?}", parts[j], parts[i]);
            }
        }
    }

    #[test]
    fn an_entity_prefix_matches_exactly_the_ids_that_start_with_it() {
        let names = ["", "\0", "\0\0", "\0a", "a", "a\0", "a\0b", "aa", "b", "ÿ"];
        for prefix in names {
            let within = RowKey::entities("acct", "s", "t", prefix);
            for name in names {
                let key = RowKey::entity("acct", "s", "t", name);
                let found = key.as_bytes() >= within.as_bytes() && key.as_bytes() < within.end().as_slice();
                assert_eq!(found, name.starts_with(prefix), "{name:?} by {prefix:?}");
            }
        }
    }

    #[test]
    fn accounts_whose_names_share_a_prefix_have_disjoint_keys() {
        let (a, ab) = (RowKey::table("a", "cache", "values"), RowKey::table("ab", "cache", "values"));
        assert!(!ab.as_bytes().starts_with(a.as_bytes()));
        assert!(
            !RowKey::table("a\0\u{1}cache", "x", "t")
                .as_bytes()
                .starts_with(RowKey::table("a", "cache", "t").as_bytes())
        );
    }

    #[test]
    fn idempotency_keys_are_found_by_request_id_and_parse_into_their_parts() {
        let key = once("a", "order 17", "cache", "Set", "k\0\u{1}ÿ");
        let parts =
            |service: &str, endpoint: &str, entity: &str| Some((service.into(), endpoint.into(), entity.into()));
        assert_eq!(parse_once(&key), parts("cache", "Set", "k\0\u{1}ÿ"));
        assert_eq!(parse_once(&once("a", "order 17", "cache", "", "")), parts("cache", "", ""));
        assert!(key.starts_with(&once_prefix("a", "order 17")) && key.starts_with(&once_inner("a", "order")));
        assert!(!key.starts_with(&once_inner("a", "order 17")) && !key.starts_with(&once_inner("a", "orde")));
        for (account, id) in [("a", "order"), ("a", "order 171"), ("b", "order 17"), ("", "aorder 17")] {
            assert!(!key.starts_with(&once_prefix(account, id)), "{account} {id}");
        }
    }

    #[test]
    fn a_row_key_yields_the_watch_key_of_its_entity() {
        for account in ["", "a", "a\0\u{1}b", "\0"] {
            for entity in ["", "e", "e\0\0", "\u{1}", "ÿ\0x"] {
                let want = Some(watch_key(account, "cache", entity));
                for row in [&b""[..], b"\0\x01", b"row"] {
                    let key = RowKey::entity(account, "cache", "entry", entity).row(row);
                    assert_eq!(watch_key_of(key.as_bytes()), want, "{account:?} {entity:?} {row:?}");
                }
            }
        }
        assert_eq!(watch_key_of(&due("cache", 1, RowKey::entity("a", "cache", "entry", "e").as_bytes())), None);
        assert_eq!(watch_key_of(&[ROW, b'a']), None);
    }

    #[test]
    fn an_expiry_index_key_yields_its_time_and_row_key() {
        let row = RowKey::entity("a", "cache", "values", "k").into_bytes();
        let key = due("cache", 77, &row);
        assert_eq!(parse_due("cache", &key), Some((77, row.as_ref())));
        let (from, to) = due_until("cache", 77);
        assert!(from.as_slice() <= key.as_ref() && key.as_ref() < to.as_slice());
        assert!(due_until("cache", 76).1.as_slice() <= key.as_ref());
    }
}
