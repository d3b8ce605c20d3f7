//! Tests that an encrypted value decrypts only in its own entity and cluster and under its own label.

use super::{run, scope, view};
use crate::runtime::Scope;
use crate::sandbox::Memory;
use crate::{Bytes, Read, Result, Row, Tx};
use wire::error::reasons::CANNOT_DECRYPT;

static KEPT: Row<Bytes> = Row::new("kept");
const TABLES: &[&str] = &["kept"];

fn open(change: impl FnOnce(&mut Scope), label: &str, sealed: &Bytes) -> Result<Vec<u8>> {
    let (rows, mut scope) = (Memory::default(), scope(TABLES, 0));
    change(&mut scope);
    view(&rows, scope).open(label, sealed)
}

#[test]
fn a_query_decrypts_what_a_command_encrypted() {
    let mut rows = Memory::default();
    run(&mut rows, scope(TABLES, 0), |tx| {
        let sealed = tx.seal("1", b"the plain text");
        assert_eq!(
            (tx.open("1", &sealed).unwrap(), sealed.0.len()),
            (b"the plain text".to_vec(), 14 + crate::SEAL_BYTES)
        );
        tx.put(&KEPT, &sealed).unwrap();
    });
    let view = view(&rows, scope(TABLES, 0));
    let sealed = view.get(&KEPT).unwrap().unwrap();
    assert_eq!(view.open("1", &sealed).unwrap(), b"the plain text");
    assert!(!rows.iter().any(|(_, value)| value.windows(5).any(|part| part == b"plain")));
}

#[test]
fn a_moved_or_damaged_value_does_not_decrypt() {
    let sealed = run(&mut Memory::default(), scope(TABLES, 0), |tx| tx.seal("1", b"plain"));
    assert_eq!(open(|_| {}, "1", &sealed).unwrap(), b"plain");
    let elsewhere: [fn(&mut Scope); 4] = [
        |scope| scope.account = "b".into(),
        |scope| scope.service = "other",
        |scope| scope.entity = "f".into(),
        // The same characters, split differently between the account and the entity.
        |scope| (scope.account, scope.entity) = ("ae".into(), "".into()),
    ];
    let mut all: Vec<_> = elsewhere.into_iter().map(|change| open(change, "1", &sealed)).collect();
    all.push(open(|_| {}, "2", &sealed));
    all.extend((0..sealed.0.len()).map(|end| open(|_| {}, "1", &Bytes(sealed.0[..end].to_vec()))));
    for broken in all {
        let error = broken.unwrap_err();
        assert!(
            error.is(&CANNOT_DECRYPT) && error.code == 500 && error.detail.starts_with("cannot decrypt: "),
            "{error}"
        );
    }
}

#[test]
fn decryption_errors_name_a_foreign_data_key_or_an_unknown_version() {
    let rows = Memory::default();
    let of = |key: [u8; 32]| Tx::new(Scope { key, ..scope(TABLES, 0) }, &rows, [0; 32]).seal("", b"plain");
    let key_id = |sealed: &Bytes| sealed.0[1..5].iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    let (mut sealed, other) = (of([0; 32]), of([1; 32]));
    let error = open(|scope| scope.key = [1; 32], "", &sealed).unwrap_err();
    let (theirs, ours) = (key_id(&sealed), key_id(&other));
    assert_eq!(error.detail, format!("cannot decrypt: it needs data key {theirs}, but this cluster's is {ours}"));
    sealed.0[0] = 2;
    let error = open(|_| {}, "", &sealed).unwrap_err();
    assert_eq!(error.detail, "cannot decrypt: it has version 2; this program reads 1");
}

/// The ciphertexts must not reveal that the plain texts are equal, even with the same key, entity and label.
#[test]
fn encrypting_the_same_text_twice_gives_different_ciphertexts() {
    run(&mut Memory::default(), scope(TABLES, 0), |tx| assert_ne!(tx.seal("", b"plain"), tx.seal("", b"plain")));
}

/// Stored rows use this layout, so values that an older release encrypted must always decrypt.
#[test]
fn the_layout_is_frozen() {
    let sealed = run(&mut Memory::default(), scope(TABLES, 0), |tx| tx.seal("1", b"plain"));
    let hex: String = sealed.0.iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(hex, "0155619f639bf49a6a0755f953811fce127ac060fb9aa56f945ea35263559b08f97197c93477");
}
