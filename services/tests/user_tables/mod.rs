//! Tests of tables whose ids are users. They carry the messages between a sandbox of `user` and one of `db`.

use sdk::{EndUser, Result, Sandbox};
use serde_json::{Value, json};
use service_db as db;
use service_support_common::records::testing::refused;
use service_support_common::user_tables::{
    EraseUserRequest, ErasedRequest, FollowDeletionsRequest, RecordCreatedRequest,
};
use service_user::*;
use std::cell::Cell;
use std::time::Duration;

/// Importing a hash is quicker than computing one.
const HASH: &str = "$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW";

struct Both {
    users: Sandbox,
    db: Sandbox,
    /// How many messages each of them has received.
    to_users: Cell<usize>,
    to_db: Cell<usize>,
}

fn ask<R: sdk::Request>(on: &Sandbox, request: Value) -> Result<R::Response> {
    on.call(serde_json::from_value::<R>(request).unwrap())
}

fn tables() -> Value {
    json!({
        "profiles": {"ids": "users", "rules": {"create": "exists(id)", "update": "id == $user"}},
        "drafts": {"ids": "users"},
        "posts": {"references": {"author": "profiles cascade"}},
        "orders": {"references": {"buyer": "profiles unset"}, "schema": {"dependentRequired": {"total": ["buyer"]}}},
    })
}

impl Both {
    /// Returns the database `app`, and the users `ann` and `bob` with their profiles.
    fn new() -> Both {
        let users = Sandbox::new(service());
        let db = Sandbox::new(db::service()).beside(&users);
        let both = Both { users, db, to_users: Cell::new(0), to_db: Cell::new(0) };
        both.set_schema("app", tables()).unwrap();
        for id in ["ann", "bob"] {
            both.sign_up(id).unwrap();
            both.create("app/profiles", json!({"id": id}));
        }
        both
    }

    fn deliver_to_db(&self) -> bool {
        let Some(message) = self.users.sent().into_iter().nth(self.to_db.get()) else { return false };
        self.to_db.set(self.to_db.get() + 1);
        ask::<EraseUserRequest>(&self.db, message.request).unwrap();
        true
    }

    fn deliver_to_users(&self) -> bool {
        let Some(message) = self.db.sent().into_iter().nth(self.to_users.get()) else { return false };
        self.to_users.set(self.to_users.get() + 1);
        let deliver = match message.endpoint.as_str() {
            "user.followdeletions" => ask::<FollowDeletionsRequest>,
            "user.recordcreated" => ask::<RecordCreatedRequest>,
            "user.erased" => ask::<ErasedRequest>,
            // A restore that is given up may have uploaded files.
            "space.removerecordfolder" => return true,
            other => panic!("an unexpected message to {other}"),
        };
        deliver(&self.users, message.request).unwrap();
        true
    }

    fn deliver(&self) {
        while self.deliver_to_users() || self.deliver_to_db() {}
    }

    fn wait(&self, seconds: u64) {
        (0..200).for_each(|_| self.db.advance(Duration::from_millis(5)));
        self.users.advance(Duration::from_secs(seconds));
        self.deliver();
    }

    fn set_schema(&self, database: &str, tables: Value) -> Result<()> {
        ask::<db::SetSchemaRequest>(&self.db, json!({"database": database, "tables": tables})).map(|_| self.deliver())
    }

    fn sign_up(&self, id: &str) -> Result<AccountResponse> {
        let user = json!({"id": id, "username": id, "email": format!("{id}@example.com"), "password_hash": HASH});
        ask::<CreateRequest>(&self.users, user)
    }

    fn delete(&self, id: &str) {
        self.users.call(DeleteRequest { id: id.into() }).unwrap();
        self.deliver();
    }

    fn create(&self, table: &str, record: Value) {
        ask::<db::CreateRequest>(&self.db, json!({"table": table, "record": record})).unwrap();
    }

    /// Writes a profile as an end user, and returns its id.
    fn write_as(&self, user: &str, op: &str, id: &str) -> Result<String> {
        let write = json!({"op": op, "table": "profiles", "id": id, "record": {"name": "A"}});
        let request: db::TransactRequest =
            serde_json::from_value(json!({"database": "app", "writes": [write]})).unwrap();
        Ok(self.db.call_as_user(&EndUser::default().id(user.into()), request)?.ids.remove(0))
    }

    fn ids(&self, table: &str) -> Vec<Value> {
        let records = ask::<db::ReadRequest>(&self.db, json!({"table": table})).unwrap().records;
        records.iter().map(|record| record.0["id"].clone()).collect()
    }
}

#[test]
fn a_deletion_reaches_every_table_and_neither_a_reference_nor_a_migration_blocks_it() {
    let both = Both::new();
    for id in ["ann", "bob"] {
        both.create("app/drafts", json!({"id": id}));
        both.create("app/posts", json!({"id": id, "author": id}));
        both.create("app/orders", json!({"id": id, "buyer": id, "total": 1}));
    }
    ask::<db::ConvertRequest>(&both.db, json!({"table": "app/profiles", "name": "p/1", "step": "begin"})).unwrap();
    refused(both.write_as("cat", "create", "cat"), db::MIGRATING);
    both.delete("ann");
    both.wait(1);
    for table in ["app/profiles", "app/drafts", "app/posts"] {
        assert_eq!(both.ids(table), ["bob"], "{table}");
    }
    assert_eq!(both.ids("app/orders"), ["ann", "bob"]);
    let misfits = ask::<db::ValidateRecordsRequest>(&both.db, json!({"table": "app/orders"})).unwrap().misfits;
    assert!(misfits.len() == 1 && misfits[0].id == "ann" && misfits[0].problem.contains("required"), "{misfits:?}");
    both.sign_up("ann").unwrap();
}

#[test]
fn a_deletion_reaches_more_databases_than_one_page_lists() {
    let both = Both::new();
    for n in 0..60 {
        both.set_schema(&format!("d{n}"), json!({"t": {"ids": "users"}})).unwrap();
        both.create(&format!("d{n}/t"), json!({"id": "ann"}));
    }
    both.delete("ann");
    assert!((0..60).all(|n| both.ids(&format!("d{n}/t")).is_empty()));
    both.sign_up("ann").unwrap();
}

#[test]
fn an_expired_guest_loses_their_record() {
    let both = Both::new();
    ask::<SetSignInOptionsRequest>(&both.users, json!({"options": {"guests": true}})).unwrap();
    let guest = both
        .users
        .call_as_user(&EndUser::default().token("page".into()), SignInAsGuestRequest::default())
        .unwrap()
        .user
        .id;
    both.write_as(&guest, "create", "").unwrap();
    both.wait(36 * 86_400);
    assert_eq!(both.ids("app/profiles").len(), 3);
    both.wait(2 * 86_400);
    assert_eq!(both.ids("app/profiles"), ["ann", "bob"]);
}

#[test]
fn the_id_is_reserved_until_a_large_cascade_has_ended() {
    let both = Both::new();
    (0..250).for_each(|_| both.create("app/posts", json!({"author": "ann"})));
    both.delete("ann");
    let error = both.sign_up("ann").unwrap_err();
    assert!(error.is(&IN_FLIGHT) && error.detail.contains("database app"), "{error}");
    both.wait(1);
    assert!(both.ids("app/posts").is_empty());
    both.sign_up("ann").unwrap();
}

#[test]
fn the_id_is_reserved_while_a_repeated_request_is_on_its_way() {
    let both = Both::new();
    both.users.call(DeleteRequest { id: "ann".into() }).unwrap();
    both.users.advance(Duration::from_secs(1));
    assert!(both.deliver_to_db() && both.deliver_to_users());
    assert_eq!(both.ids("app/profiles"), ["bob"]);
    refused(both.sign_up("ann"), IN_FLIGHT);
    both.deliver();
    both.sign_up("ann").unwrap();
    both.create("app/profiles", json!({"id": "ann"}));
    both.wait(3600);
    assert_eq!(both.ids("app/profiles"), ["bob", "ann"]);
}

#[test]
fn end_users_create_only_their_own_record_and_a_deleted_user_keeps_none() {
    let both = Both::new();
    both.sign_up("cat").unwrap();
    for (user, op, id) in [("cat", "create", "x"), ("cat", "upsert", "x"), ("cat", "create", "bob"), ("", "create", "")]
    {
        refused(both.write_as(user, op, id), sdk::end_user::NOT_ALLOWED);
    }
    assert_eq!(both.write_as("cat", "create", "").unwrap(), "cat");
    refused(both.write_as("cat", "create", ""), db::ALREADY_EXISTS);
    both.delete("ann");
    both.write_as("ann", "upsert", "ann").unwrap();
    both.create("app/profiles", json!({"id": "imported"}));
    both.deliver();
    assert_eq!(both.ids("app/profiles"), ["bob", "cat", "imported"]);
}

#[test]
fn a_deletion_waits_for_a_table_that_is_left_out() {
    let both = Both::new();
    both.create("app/posts", json!({"author": "ann"}));
    both.set_schema("app", json!({})).unwrap();
    both.delete("ann");
    both.wait(60 * 86_400);
    refused(both.sign_up("ann"), IN_FLIGHT);
    both.set_schema("app", tables()).unwrap();
    both.wait(600);
    both.wait(600);
    assert_eq!(both.ids("app/profiles"), ["bob"]);
    assert!(both.ids("app/posts").is_empty());
}

#[test]
fn a_deletion_waits_for_a_restore_and_ends_if_the_database_is_dropped() {
    let both = Both::new();
    ask::<db::BeginDatabaseRestoreRequest>(&both.db, json!({"database": "app", "replace": true})).unwrap();
    both.delete("ann");
    refused(both.sign_up("ann"), IN_FLIGHT);
    ask::<db::DropDatabaseRequest>(&both.db, json!({"database": "app"})).unwrap();
    both.wait(1);
    both.sign_up("ann").unwrap();
    let sent = both.users.sent();
    both.delete("bob");
    assert_eq!((both.users.sent(), both.db.row_count()), (sent, 0));
}

#[test]
fn a_table_that_is_no_longer_one_of_users_keeps_its_records() {
    let both = Both::new();
    both.set_schema("app", json!({"profiles": {}})).unwrap();
    both.delete("ann");
    assert_eq!(both.ids("app/profiles"), ["ann", "bob"]);
    both.sign_up("ann").unwrap();
}

#[test]
fn a_database_follows_deletions_again_after_a_loss_of_writes() {
    let both = Both::new();
    both.users.lose_entity("settings").unwrap();
    both.db.reconcile().unwrap();
    both.deliver();
    both.delete("ann");
    assert_eq!(both.ids("app/profiles"), ["bob"]);
}

#[test]
fn records_without_users_are_listed_page_by_page() {
    let both = Both::new();
    let expected: Vec<_> = (0..510).map(|n| format!("gone{n}")).chain([" ann".into()]).collect();
    expected.iter().for_each(|id| both.create("app/profiles", json!({"id": id})));
    // A sandbox's clock starts in 1970.
    both.wait(60);
    both.sign_up("cat").unwrap();
    both.create("app/profiles", json!({"id": "cat"}));
    let list = |table: &str| {
        let (mut ids, mut reused) = (vec![], vec![]);
        let mut request = json!({"database": "app", "table": table, "point": "1970-01-01T00:00:30Z"});
        while request["cursor"] != "" {
            let page = ask::<db::internals::inner::ListOrphansRequest>(&both.db, request.clone()).unwrap();
            ids.extend(page.ids);
            reused.extend(page.reused);
            request["cursor"] = page.cursor.into();
        }
        (ids, reused)
    };
    assert_eq!(list("profiles"), (expected, vec!["cat".into()]));
    assert_eq!(list("drafts"), (vec![], vec![]));
}

#[test]
fn a_schema_is_refused_if_it_could_keep_a_deleted_users_record() {
    let both = Both::new();
    for target in ["profiles", "posts restrict"] {
        let mut tables = tables();
        tables["likes"] = json!({"references": {"of": target}});
        let error = both.set_schema("app", tables).unwrap_err();
        assert!(error.is(&db::BAD_SCHEMA) && error.detail.starts_with("tables.likes.references.of"), "{error}");
    }
    refused(both.set_schema("other", json!({"t": {"ids": "people"}})), db::BAD_SCHEMA);
    let schema = json!({"database": "other", "tables": tables()});
    refused(ask::<db::SetSchemaRequest>(&both.db.account("shop.p1"), schema), db::BAD_SCHEMA);
}
