//! Tests exporting rows from one cluster and importing them into another.

use super::{run, scope};
use crate::migration::{MergedCommand, Migration, Step};
use crate::runtime::account_key::AccountKey;
use crate::runtime::portable::{AccountData, Portable};
use crate::runtime::{Run, Scope, TIMERS, Timer, keys};
use crate::sandbox::Memory;
use crate::{blob::Blobs, prelude::*};
use std::sync::Arc;
use wire::{Rfc3339, endpoint::encode};

static BY_SIZE: Index<i64, i64> = Index::new("by_size", |size| Some(*size));
static BY_VALUE: Index<i64, i64> = Index::new("by_value", |value| Some(*value));
static SIZE: Row<i64> = Row::new("size").expiring().index(&BY_SIZE);
static VALUES: Table<String, i64> = Table::new("values").expiring().index(&BY_VALUE);
static CONTENT: Blobs<u8> = Blobs::new("pieces", "uploads");

endpoints! { demo:
    internal Command Ring(Ring) -> Bytes, key(|_| "e".into(), "e");
}

#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
struct Ring {}

fn service() -> Service {
    let service = Service::new("demo", "").row(&SIZE).table(&VALUES).blobs(&CONTENT);
    service.command(|tx, _: Ring| Ok(tx.seal("", b"plain")))
}

/// Returns the scope and data of `account`. Each account gets its own data key, to simulate separate clusters.
fn of(account: &str) -> (Scope, AccountData) {
    let key = [account.as_bytes()[0]; 32];
    let scope = Scope { account: account.into(), key, tables: service().tables().into(), ..scope(&[], 0) };
    (scope, AccountData::new(Arc::new(service()), account, &key))
}

fn filled(account: &str) -> Memory {
    let mut rows = Memory::default();
    run(&mut rows, of(account).0, |tx| {
        tx.put_until(&SIZE, &7, Rfc3339(50)).unwrap();
        tx.put_at_until(&VALUES, &"k\0".into(), &-3, Rfc3339(60)).unwrap();
        tx.put_blob(&CONTENT, &1, b"content").unwrap();
        tx.set_timer("ring", Rfc3339(5), Ring {}).unwrap();
    });
    rows
}

fn exported(now_ns: i64) -> Vec<Portable> {
    let rows = filled("a");
    let own = rows.iter().filter(|(key, _)| keys::parse(key).is_some());
    own.filter_map(|(key, value)| of("a").1.export(key, value.clone(), now_ns).unwrap()).collect()
}

#[test]
fn imported_rows_equal_rows_written_directly_in_the_target_cluster() {
    let (mut rows, (scope, holding)) = (Memory::default(), of("b"));
    run(&mut rows, scope, |tx| exported(0).iter().for_each(|row| holding.prepare(row).unwrap().write(tx)));
    assert_eq!(rows, filled("b"));
}

#[test]
fn an_export_omits_expired_rows_but_includes_overdue_timers() {
    assert_eq!(exported(60).iter().map(|row| &row.table).collect::<Vec<_>>(), ["pieces", TIMERS]);
}

#[test]
fn rows_that_the_service_could_not_have_written_are_refused() {
    let good = exported(0).into_iter().find(|row| row.table == "size").unwrap();
    let timer = Bytes(encode(&Timer { endpoint: "Other".into(), body: Bytes::default() }).unwrap());
    for (row, why) in [
        (Portable { table: "~key".into(), ..good.clone() }, "no such table"),
        (Portable { table: "size\0".into(), ..good.clone() }, "no such table"),
        (Portable { shared: true, ..good.clone() }, "no account owns"),
        (Portable { version: 2, ..good.clone() }, "upgrade it"),
        (Portable { piece: true, ..good.clone() }, "tables of blobs"),
        (Portable { content: Bytes(vec![1]), ..good.clone() }, "does not decode"),
        (Portable { table: TIMERS.into(), content: timer, ..good }, "internal command"),
    ] {
        let error = of("b").1.prepare(&row).err().expect(why);
        assert!(error.code == 400 && error.detail.contains(why), "{error}");
    }
}

#[test]
fn rows_that_a_migration_converts_are_imported() {
    static MIGRATION: Migration = Migration {
        format: crate::Format::V8,
        steps: &[&[Step { name: "rules", service: "demo", table: "rules", run: |_, _| Ok(()) }]],
        merged: &[MergedCommand { service: "demo", stored_as: "Rang", name: "Ring" }],
        reviews: Vec::new,
    };
    let migrated = AccountData::new(Arc::new(service().migrated_by(&MIGRATION)), "b", &[1; 32]);
    let good = exported(0).into_iter().find(|row| row.table == "size").unwrap();
    let timer = Bytes(encode(&Timer { endpoint: "Rang".into(), body: Bytes::default() }).unwrap());
    let rule = Portable { table: "rules".into(), ..good.clone() };
    for row in [rule, Portable { table: TIMERS.into(), content: timer, ..good }] {
        assert!(of("b").1.prepare(&row).is_err() && migrated.prepare(&row).is_ok(), "{}", row.table);
    }
}

#[test]
fn secrets_decrypt_with_an_imported_key_and_an_unreadable_key_fails_the_command() {
    let (mut rows, (a, _), (b, _)) = (Memory::default(), of("a"), of("b"));
    let (sealed, digest) = run(&mut rows, a.clone(), |tx| (tx.seal("", b"plain"), tx.keyed_digest(b"code")));
    let holds = |tx: &mut Tx| (tx.open("", &sealed).is_ok(), tx.keyed_digest(b"code") == digest);
    assert_eq!(run(&mut rows, b.clone(), holds), (false, false));
    let key = AccountKey::read(&rows, &a.key, "a", "demo").unwrap();
    run(&mut rows, b.clone(), |tx| key.install(tx)).unwrap();
    assert_eq!(run(&mut rows, b.clone(), holds), (true, true));
    assert!(rows.iter().all(|(_, value)| value.windows(32).all(|part| part != key.key)));
    let Some((_, Run::Command(ring))) = service().run("Ring").cloned() else { panic!("a command") };
    let unreadable = run(&mut rows, Scope { key: [9; 32], ..b }, |tx| ring(tx, &encode(&Ring {})?));
    assert!(unreadable.unwrap_err().detail.contains("~key"));
}

#[test]
fn a_merged_key_decrypts_what_either_key_encrypted_and_a_single_key_keeps_its_encoding() {
    let (mut rows, (a, _), (b, _)) = (Memory::default(), of("a"), of("b"));
    let sealed = [&a, &b].map(|scope| run(&mut rows, scope.clone(), |tx| tx.seal("", b"plain")));
    let [imported, derived] = [&a, &b].map(|it| AccountKey::read(&rows, &it.key, &it.account, "demo").unwrap());
    assert_eq!(encode(&imported).unwrap(), encode(&(imported.key, imported.id, "a")).unwrap());
    let merged = imported.merge(derived.clone());
    assert!(merged.clone().merge(derived) == merged);
    run(&mut rows, b.clone(), |tx| merged.install(tx)).unwrap();
    assert!(run(&mut rows, b, |tx| sealed.iter().all(|value| tx.open("", value).is_ok())));
}
