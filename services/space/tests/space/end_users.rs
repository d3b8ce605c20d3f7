//! Tests of every endpoint as two users and an anonymous caller see it.

use super::*;
use sdk::end_user::{EndUser, NOT_ALLOWED};

fn user(id: &str) -> EndUser {
    EndUser::default().id(id.into())
}

fn rule(prefix: &str, read: &str, write: &str) -> Rule {
    Rule::default().prefix(prefix.into()).read(read.into()).write(write.into())
}

fn with_rules() -> Sandbox {
    let rules = vec![
        rule("private/$user/", "owner", "owner"),
        rule("public/$user/", "anybody", "owner"),
        rule("team/", "users", "users").max_bytes(4),
        rule("inbox/", "", "anybody"),
        rule("source/", "anybody", "anybody"),
    ];
    let space = space();
    space.call(SetRulesRequest::default().rules(rules)).unwrap();
    space
}

type Attempt = fn(&Sandbox, &EndUser, String) -> Result<()>;

/// Calls that each read the object with the given name.
const READS: &[Attempt] = &[
    |on, user, name| on.call_as_user(user, HeadRequest { name }).map(drop),
    |on, user, name| on.call_as_user(user, ReadRequest { name }).map(drop),
    |on, user, name| on.call_as_user(user, DownloadRequest { name, expires_in: 0 }).map(drop),
    |on, user, prefix| on.call_as_user(user, ListRequest { prefix, ..Default::default() }).map(drop),
    |on, user, name| on.call_as_user(user, CopyRequest { name, to: "source/b".into(), ..Default::default() }).map(drop),
];

/// Calls that each write the object with the given name, or create an object with `2` appended to that name.
const WRITES: &[Attempt] = &[
    |on, user, name| on.call_as_user(user, CreateRequest { name: name + "2", ..Default::default() }).map(drop),
    |on, user, name| on.call_as_user(user, update(&name, b"new")).map(drop),
    |on, user, name| on.call_as_user(user, UploadRequest { name: name + "2", ..Default::default() }).map(drop),
    |on, user, name| on.call_as_user(user, DeleteRequest { name, ..Default::default() }).map(drop),
    |on, user, name| on.call_as_user(user, DeleteManyRequest { names: vec!["source/a".into(), name] }).map(drop),
    |on, user, to| {
        on.call_as_user(user, CopyRequest { name: "source/a".into(), to: to + "2", ..Default::default() }).map(drop)
    },
    |on, user, to| {
        on.call_as_user(user, MoveRequest { name: "source/a".into(), to: to + "2", ..Default::default() }).map(drop)
    },
];

/// Moving an object away both reads and deletes it.
const MOVE_AWAY: Attempt =
    |on, user, name| on.call_as_user(user, MoveRequest { name, to: "source/b".into(), ..Default::default() }).map(drop);

#[test]
fn each_endpoint_follows_the_rules_and_a_refusal_changes_and_reveals_nothing() {
    let rows: &[(&str, &[&str], &[&str])] = &[
        ("private/ann/a", &["ann"], &["ann"]),
        ("private/ann/bob/a", &["ann"], &["ann"]),
        ("private/anna/a", &[], &[]),
        ("private/ann", &[], &[]),
        ("public/ann/a", &["ann", "bob", "ann/bob", ""], &["ann"]),
        ("team/a", &["ann", "bob", "ann/bob"], &["ann", "bob", "ann/bob"]),
        ("inbox/a", &[], &["ann", "bob", "ann/bob", ""]),
        ("other/a", &[], &[]),
    ];
    for (name, readers, writers) in rows {
        for id in ["ann", "bob", "ann/bob", ""] {
            let (reads, writes) = (readers.contains(&id), writers.contains(&id));
            let attempts = READS.iter().map(|read| (read, reads)).chain(WRITES.iter().map(|write| (write, writes)));
            for (at, (attempt, is_allowed)) in attempts.chain([(&MOVE_AWAY, reads && writes)]).enumerate() {
                let space = with_rules();
                create(&space, "source/a", b"old", "").unwrap();
                let if_missing = (!is_allowed).then(|| attempt(&space, &user(id), name.to_string()));
                create(&space, name, b"old", "").unwrap();
                let before = space.dump();
                let result = attempt(&space, &user(id), name.to_string());
                assert_eq!(result.is_ok(), is_allowed, "attempt {at} of {id:?} on {name}: {result:?}");
                if let Err(error) = result {
                    assert!(error.is(&NOT_ALLOWED), "attempt {at} of {id:?} on {name}: {error}");
                    assert_eq!((if_missing, space.dump()), (Some(Err(error)), before));
                }
            }
        }
    }
}

#[test]
fn without_rules_end_users_have_no_access() {
    let space = with_rules();
    create(&space, "source/a", b"old", "public").unwrap();
    assert!(space.call(SetRulesRequest::default().rules(vec![rule("a", "", "")])).unwrap_err().is(&BAD_RULE));
    assert_eq!(space.call(ReadRulesRequest::default()).unwrap().rules.len(), 5);
    let other_account = space.account("other");
    assert!(READS[0](&other_account, &user("ann"), "source/a".into()).unwrap_err().is(&NOT_ALLOWED));
    space.call(SetRulesRequest::default()).unwrap();
    for attempt in READS.iter().chain(WRITES) {
        assert!(attempt(&space, &user("ann"), "source/a".into()).unwrap_err().is(&NOT_ALLOWED));
    }
    assert!(["SetRules", "ReadRules"].iter().all(|name| service().user_entry(name).is_none()));
}

#[test]
fn names_that_escape_their_folder_or_address_the_stored_rules_are_rejected() {
    let space = with_rules();
    create(&space, "private/bob/a", b"secret", "").unwrap();
    for name in ["private/ann/../bob/a", "private/ann/..\\bob\\a", "private/ann//a"] {
        assert!(space.call_as_user(&user("ann"), ReadRequest { name: name.into() }).unwrap_err().is(&BAD_NAME));
        assert!(space.call_as_user(&user("ann"), update(name, b"")).unwrap_err().is(&BAD_NAME));
    }
    assert!(delete(&space, service_support_rules::ENTITY).unwrap_err().is(&BAD_NAME));
}

#[test]
fn a_listing_returns_only_names_under_its_prefix_for_any_cursor() {
    let space = with_rules();
    for name in ["private/al/1", "private/al/2", "private/ann/1", "private/anna/1", "private/bob/1"] {
        create(&space, name, b"", "").unwrap();
    }
    let list = |prefix: &str, cursor: &str| ListRequest {
        prefix: prefix.into(),
        cursor: cursor.into(),
        limit: 1,
        ..Default::default()
    };
    let foreign_cursor = space.call(list("", "")).unwrap().cursor;
    for cursor in ["", &foreign_cursor] {
        let page = space.call_as_user(&user("ann"), list("private/ann/", cursor)).unwrap();
        assert_eq!((page.objects.len(), &*page.objects[0].name, &*page.cursor), (1, "private/ann/1", ""));
    }
    for prefix in ["", "private/", "private/ann"] {
        assert!(space.call_as_user(&user("ann"), list(prefix, "")).unwrap_err().is(&NOT_ALLOWED), "{prefix}");
    }
}

#[test]
fn end_users_can_make_an_object_public_only_in_a_folder_that_anybody_may_read() {
    let (space, ann) = (with_rules(), user("ann"));
    create(&space, "source/a", b"old", "").unwrap();
    let (source, visibility) = (|| "source/a".to_string(), || "public".to_string());
    for (folder, is_allowed) in [("private/ann", false), ("team", false), ("inbox", false), ("public/ann", true)] {
        let name = |file: &str| format!("{folder}/{file}");
        let create = CreateRequest { name: name("1"), visibility: visibility(), ..Default::default() };
        let upload = UploadRequest { name: name("2"), visibility: visibility(), ..Default::default() };
        for result in [
            space.call_as_user(&ann, create).map(drop),
            space.call_as_user(&ann, upload).map(drop),
            space.call_as_user(&ann, UpdateRequest { visibility: visibility(), ..update(&name("3"), b"") }).map(drop),
            space.call_as_user(&ann, CopyRequest { name: source(), to: name("4"), visibility: visibility() }).map(drop),
            space.call_as_user(&ann, MoveRequest { name: source(), to: name("5"), visibility: visibility() }).map(drop),
        ] {
            assert_eq!(result.map_err(|error| error.is(&NOT_ALLOWED)), if is_allowed { Ok(()) } else { Err(true) });
        }
    }
    let url = read(&space, "public/ann/5").unwrap().url;
    assert_eq!(space.public_get(&url).unwrap().content.0, b"old");
}

#[test]
fn every_kind_of_write_enforces_the_size_limit() {
    let (space, ann, name) = (with_rules(), user("ann"), || "team/a".to_string());
    create(&space, "source/a", b"12345", "").unwrap();
    let link = |max_bytes| space.call_as_user(&ann, UploadRequest { name: name(), max_bytes, ..Default::default() });
    let create = CreateRequest { name: name(), object: Bytes(b"12345".into()), ..Default::default() };
    for result in [
        space.call_as_user(&ann, create).map(drop),
        space.call_as_user(&ann, update("team/a", b"12345")).map(drop),
        space.call_as_user(&ann, CopyRequest { name: "source/a".into(), to: name(), ..Default::default() }).map(drop),
        space.call_as_user(&ann, MoveRequest { name: "source/a".into(), to: name(), ..Default::default() }).map(drop),
        space.upload(&link(0).unwrap().url, b"12345").map(drop),
        space.upload(&link(100).unwrap().url, b"12345").map(drop),
        space.upload(&link(2).unwrap().url, b"123").map(drop),
    ] {
        assert!(result.unwrap_err().is(&TOO_LARGE));
    }
    space.upload(&link(0).unwrap().url, b"1234").unwrap();
    assert_eq!(read(&space, "team/a").unwrap().data.0, b"1234");
}

#[test]
fn a_link_is_bound_to_its_name_and_lasts_an_hour_at_most() {
    let (space, ann, name) = (with_rules(), user("ann"), || "private/ann/a".to_string());
    let up = |expires_in| space.call_as_user(&ann, UploadRequest { name: name(), expires_in, ..Default::default() });
    let down = |expires_in| space.call_as_user(&ann, DownloadRequest { name: name(), expires_in });
    assert!(up(3601).unwrap_err().is(&NOT_ALLOWED) && down(3601).unwrap_err().is(&NOT_ALLOWED));
    let url = up(3600).unwrap().url;
    assert!(space.upload(&url.replace("/ann/", "/bob/"), b"x").unwrap_err().is(&LINK_EXPIRED));
    space.upload(&url, &large()).unwrap();
    let url = down(3600).unwrap().url;
    assert_eq!(space.public_get(&url).unwrap().content.0, large());
    space.advance(Duration::from_secs(3600));
    assert!(space.public_get(&url).unwrap_err().is(&LINK_EXPIRED));
}

#[test]
fn a_db_lookup_gives_team_members_access_to_a_folder_until_they_are_removed() {
    let db = Sandbox::new(service_db::service());
    let space = space().beside(&db);
    let rules = SetRulesRequest::default().rules(vec![
        rule("teams/$app.joined/", "members", "$app.owned"),
        rule("drafts/$app.joined/$user/", "members", "owner"),
        rule("source/", "anybody", "anybody"),
    ]);
    space.call(rules).unwrap();
    let expect = |id: &str, name: &str, reads: bool, writes: bool| {
        let attempts = READS.iter().map(|read| (read, reads)).chain(WRITES.iter().map(|write| (write, writes)));
        for (at, (attempt, is_allowed)) in attempts.enumerate() {
            for (present, absent) in [("source/a", "source/b".to_string()), (name, format!("{name}2"))] {
                drop(create(&space, present, b"old", ""));
                drop(delete(&space, &absent));
            }
            let result = attempt(&space, &user(id), name.into()).map_err(|error| error.reason);
            let expected = if is_allowed { Ok(()) } else { Err(NOT_ALLOWED.word.into()) };
            assert_eq!(result, expected, "attempt {at} of {id:?} on {name}");
        }
    };
    expect("ann", "teams/red/a", false, false);

    let lookups = serde_json::json!({
        "joined": "members.team where user == $user",
        "owned": "members.team where user == $user and role == 'owner'",
    });
    let call = |endpoint, request| db.call_json(endpoint, request).unwrap();
    call("SetSchema", serde_json::json!({"database": "app", "lookups": lookups, "tables": {"members": {}}}));
    for (id, team, role) in [("ann", "red", "owner"), ("bob", "red", "editor"), ("eve", "blue", "owner")] {
        let record = serde_json::json!({"id": id, "user": id, "team": team, "role": role});
        call("Create", serde_json::json!({"table": "app/members", "record": record}));
    }
    for (id, reads, writes) in [("ann", true, true), ("bob", true, false), ("eve", false, false), ("", false, false)] {
        expect(id, "teams/red/a", reads, writes);
        expect(id, "drafts/red/bob/a", reads, id == "bob");
    }
    call("Delete", serde_json::json!({"table": "app/members", "id": "bob"}));
    expect("bob", "teams/red/a", false, false);
    expect("bob", "drafts/red/bob/a", false, false);
}
