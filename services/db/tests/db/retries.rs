//! A retry finds its stored reply only if its command has the same name and bytes as the first attempt's.

use super::*;
use service_db::internals::unparsed::{bodies, recode};
use wire::endpoint::{decode, encode};

/// The fields of a write that `Apply` has in its transaction, and in its list of selections.
fn applied(writes: Value, lists_selections: bool) -> Vec<u8> {
    let request: TransactRequest = serde_json::from_value(json!({"database": "d", "writes": writes})).unwrap();
    encode(&bodies::Apply::new(recode(&request).unwrap(), lists_selections)).unwrap()
}

#[test]
fn the_commands_of_writes_keep_their_bytes() {
    // A struct of `api_types!` begins with its number of fields, and a text with its length.
    let write: &[u8] = &[3, 3, 1, b't', 1, b'a'];
    let transaction = [&[2, 1, b'd', 1], write].concat();
    let plain = json!([{"op": "delete", "table": "t", "id": "a"}]);
    assert_eq!(applied(plain.clone(), false), [&[1, 1], &transaction[..]].concat());
    assert_eq!(applied(plain, true), [&[1, 3], &transaction[..], &[0, 1, 0]].concat());
    let tested = json!([{"op": "delete", "table": "t", "id": "a", "where": "q"}]);
    assert_eq!(applied(tested, true), [&[1, 3], &transaction[..], &[0, 1, 1, 1, b'q']].concat());

    let entry = inner::CommitEntry { op: Op::Delete, id: "a".into(), record: "{}".into(), ..Default::default() };
    let commit = inner::CommitRequest { table: "t".into(), writes: vec![entry] };
    assert_eq!(encode(&commit).unwrap(), [1, 1, b't', 1, 3, 1, b'a', 2, b'{', b'}', 0, 0]);
    let reader = inner::Reader::default().user("u".into()).email("e".into());
    assert_eq!(encode(&reader).unwrap(), [1, 3, 1, b'u', 0, 1, b'e']);
}

#[test]
fn the_stored_replies_of_writes_can_be_decoded() {
    let (ids, versions) = (vec!["a".to_string()], vec![1]);
    let committed = inner::Committed { ids: ids.clone(), versions: versions.clone() };
    assert_eq!(decode::<inner::Committed>(&[1, 1, 1, b'a', 1, 2]).unwrap(), committed);
    let transacted = TransactResponse { ids, versions, records: None };
    assert_eq!(decode::<TransactResponse>(&[1, 2, 1, 1, b'a', 1, 2]).unwrap(), transacted);
}
