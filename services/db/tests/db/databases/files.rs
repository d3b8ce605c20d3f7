//! Tests of file fields, with the real `space` and `image` beside the database.

use super::history::{erase, undelete};
use super::*;
use service_db::record_files::{RemoveRecordFileRequest, RemoveRecordFolderRequest};
use std::cell::Cell;
use std::collections::BTreeSet;
use std::time::Duration;

pub const DAY: Duration = Duration::from_secs(86_400);
const PHOTO: &[u8] = include_bytes!("../../../../support/picture/src/processing/tests/files/gps.jpeg");
const PDF: &[u8] = b"%PDF-1.7 a report";

pub struct App {
    pub db: Sandbox,
    pub space: Sandbox,
    forwarded: Cell<usize>,
}

impl App {
    pub fn new(tables: Value) -> App {
        let space = Sandbox::new(service_space::service());
        let image = Sandbox::new(service_image::service()).beside(&space);
        let db = with_tables(tables).beside(&space.clone().beside(&image)).beside(&image);
        App { db, space, forwarded: Cell::new(0) }
    }

    pub fn store(&self, user: Option<&str>, field: &str, name: &str, content: &[u8]) -> Result<Value> {
        let request = json!({"table": "app/jobs", "field": field, "name": name, "content": sdk::Bytes(content.into())});
        Ok(json!(call::<StoreFileRequest>(&self.db, user, request)?.file))
    }

    fn report(&self, user: Option<&str>) -> Value {
        self.store(user, "report", "report.pdf", PDF).unwrap()
    }

    /// Returns a field of a job with its links, or null if the caller cannot read the job.
    pub fn linked(&self, user: Option<&str>, id: &str, field: &str) -> Value {
        let request = json!({"table": "app/jobs", "id": id, "links": [field]});
        call::<GetRequest>(&self.db, user, request).map_or(Value::Null, |reply| json!(reply.record)[field].take())
    }

    /// Lets the background work finish, and returns the ids of the files that `space` then has.
    pub fn stored(&self) -> BTreeSet<String> {
        (0..30).for_each(|_| self.db.advance(database::deletion::STEP_PAUSE));
        let sent = self.db.sent();
        for message in sent[self.forwarded.replace(sent.len())..].iter().cloned() {
            match message.request.get("folder") {
                Some(_) => drop(self.space.ask::<RemoveRecordFolderRequest>(message.request).unwrap()),
                None => drop(self.space.ask::<RemoveRecordFileRequest>(message.request).unwrap()),
            }
        }
        self.space.advance(Duration::ZERO);
        let names = self.space.ask::<service_space::RecordFileNamesRequest>(json!({"limit": 1000})).unwrap().names;
        names.iter().map(|name| name.split('/').nth(3).unwrap().into()).collect()
    }
}

fn tables() -> Value {
    let own = "org == $user";
    let files = json!({"photos": {"max": 2, "max_bytes": 5000, "types": ["image/*"]}, "report": {"types": ["application/pdf"]}});
    json!({"jobs": {"files": files, "rules": {"read": own, "create": own, "update": own}}})
}

fn job(id: &str, org: &str, report: &Value) -> Value {
    create("jobs", id, json!({"org": org, "report": report}))
}

#[test]
fn an_upload_is_served_without_its_position_and_as_a_thumbnail() {
    let app = App::new(tables());
    let request = json!({"table": "app/jobs", "field": "photos", "name": "../a b?.jpg"});
    let begun = call::<BeginUploadRequest>(&app.db, Some("a"), request).unwrap();
    let finish = |user| call::<FinishUploadRequest>(&app.db, user, json!({"table": "app/jobs", "id": begun.id}));
    refused(finish(Some("a")), UPLOAD_INCOMPLETE, "");
    app.space.upload(&begun.url, PHOTO).unwrap();
    let early = create("jobs", "1", json!({"org": "a", "photos": [{"id": begun.id}]}));
    refused(transact(&app.db, Some("a"), std::slice::from_ref(&early)), INVALID_RECORD, "db.FinishUpload");
    refused(finish(Some("b")), NOT_FOUND, "");
    let file = json!(finish(Some("a")).unwrap().file);
    assert!(app.space.upload(&begun.url, PHOTO).is_err(), "a confirmed file never changes");
    transact(&app.db, Some("a"), &[early]).unwrap();

    assert_eq!(records(&app.db, None, "jobs")[0]["photos"], json!([file]));
    let url = app.linked(Some("a"), "1", "photos")[0]["url"].as_str().unwrap().to_string();
    let served = app.space.public_get(&url).unwrap();
    assert_eq!(json!([file["name"], file["type"], file["size"]]), json!(["../a b?.jpg", "image/jpeg", served.size]));
    assert!(served.content.0.len() < PHOTO.len());
    assert_eq!(app.space.public_get(&format!("{url}&w=2&format=png")).unwrap().content_type, "image/png");
    assert_eq!(app.store(None, "photos", "a.jpg", PHOTO).unwrap()["size"], PHOTO.len(), "a server's picture is kept");
}

#[test]
fn no_public_endpoint_of_space_reaches_the_file_of_a_record() {
    let app = App::new(tables());
    app.report(None);
    let name = app.space.ask::<service_space::RecordFileNamesRequest>(json!({})).unwrap().names.remove(0);
    let requests = [
        ("Create", json!({"name": name})),
        ("Update", json!({"name": name})),
        ("Upload", json!({"name": name})),
        ("Head", json!({"name": name})),
        ("Read", json!({"name": name})),
        ("Download", json!({"name": name})),
        ("Delete", json!({"name": name})),
        ("DeleteMany", json!({"names": [name]})),
        ("Copy", json!({"name": name, "to": "a"})),
        ("Copy", json!({"name": "a", "to": name})),
    ];
    app.space.call_json("Create", json!({"name": "a"})).unwrap();
    for (endpoint, request) in requests {
        refused(app.space.call_json(endpoint, request), service_space::BAD_NAME, "");
    }
    assert_eq!(app.space.ask::<service_space::ListRequest>(json!({})).unwrap().objects.len(), 1);
}

#[test]
fn a_wrong_file_is_refused_by_name() {
    let app = App::new(tables());
    refused(app.store(Some("a"), "photos", "fake.jpg", PDF), BAD_FILE, "photos: fake.jpg has the type application/pdf");
    refused(app.store(Some("a"), "photos", "big.jpg", &[0; 5001]), FILE_TOO_LARGE, "photos: big.jpg has 5001 bytes");
    refused(app.store(Some("a"), "photos", "cut.jpg", &PHOTO[..20]), BAD_FILE, "cut.jpg cannot be read");
    refused(
        app.store(Some("a"), "photos", "a.svg", b"<svg/>"),
        BAD_FILE,
        "image/svg+xml, but the field takes image/jpeg",
    );
    refused(app.store(Some("a"), "title", "a.pdf", PDF), BAD_FILE, "title: is not a file field");
    refused(app.store(Some(""), "report", "a.pdf", PDF), NOT_ALLOWED, "");

    let (report, photo) = (app.report(None), app.store(None, "photos", "a.jpg", PHOTO).unwrap());
    let cases = [
        (json!({"photos": [report]}), "photos: report.pdf has the type"),
        (json!({"photos": photo}), "photos: must be a list"),
        (json!({"photos": [photo, photo, photo]}), "photos: holds at most 2"),
        (json!({"report": [report]}), "report: holds one file"),
        (json!({"report": "report.pdf"}), "report: must be a file"),
        (json!({"report": {}}), "report: must be a file"),
    ];
    for (record, words) in cases {
        refused(transact(&app.db, None, &[create("jobs", "1", record)]), INVALID_RECORD, words);
    }
}

#[test]
fn a_user_can_use_only_their_own_uploads_and_the_files_that_they_may_read() {
    let app = App::new(tables());
    let report = app.report(Some("a"));
    let foreign = || refused(transact(&app.db, Some("b"), &[job("2", "b", &report)]), INVALID_RECORD, "somebody else");
    foreign();
    let through_endpoint = json!({"database": "app", "writes": [job("2", "b", &report)], "on_behalf_of": "b"});
    refused(app.db.ask::<TransactRequest>(through_endpoint.clone()), INVALID_RECORD, "somebody else");
    transact(&app.db, Some("a"), &[job("1", "a", &report), job("copy", "a", &report)]).unwrap();
    foreign();
    refused(app.db.ask::<TransactRequest>(through_endpoint), INVALID_RECORD, "somebody else");

    // A value that was stored before its field was declared opens nothing.
    transact(&app.db, Some("b"), &[create("jobs", "2", json!({"org": "b", "later": report}))]).unwrap();
    let mut declared = tables();
    declared["jobs"]["files"]["later"] = json!({});
    set_schema(&app.db, json!({"tables": declared})).unwrap();
    assert_eq!(app.linked(Some("b"), "2", "later"), report);
    let read = |user, id: &str| {
        call::<ReadFileRequest>(&app.db, user, json!({"table": "app/jobs", "id": id, "file": report["id"]}))
    };
    refused(read(Some("b"), "2"), NOT_FOUND, "");
    refused(read(Some("b"), "1"), NOT_FOUND, "");
    assert_eq!(read(Some("a"), "copy").unwrap().content.0, PDF);
}

#[test]
fn one_upload_goes_into_several_records_that_their_writer_cannot_read() {
    let app = App::new(json!({"jobs": {"files": {"report": {}}, "rules": {"create": "true"}}}));
    let report = app.report(Some("a"));
    transact(&app.db, Some("a"), &[job("1", "a", &report), job("2", "a", &report)]).unwrap();
    refused(transact(&app.db, Some("a"), &[job("3", "a", &report)]), INVALID_RECORD, "somebody else");
}

#[test]
fn a_file_that_was_read_with_its_link_can_be_saved_added_and_removed() {
    let app = App::new(tables());
    let photos = [(); 2].map(|()| app.store(Some("a"), "photos", "image.jpg", PHOTO).unwrap());
    transact(&app.db, Some("a"), &[create("jobs", "1", json!({"org": "a", "photos": [photos[0]]}))]).unwrap();
    let linked = app.linked(Some("a"), "1", "photos");
    let change = |key: &str, files: Value| {
        transact(&app.db, Some("a"), &[json!({"op": "update", "table": "jobs", "id": "1", key: {"photos": files}})])
            .unwrap();
        records(&app.db, None, "jobs")[0]["photos"].clone()
    };
    assert_eq!(change("record", linked.clone()), json!([photos[0]]));
    assert_eq!(change("add", json!([linked[0], photos[1]])), json!(photos));
    assert_eq!(change("remove", linked.clone()), json!([photos[1]]));
    assert_eq!(app.stored().len(), 1);
    assert!(app.space.public_get(linked[0]["url"].as_str().unwrap()).is_err());
}

#[test]
fn a_large_file_is_read_in_parts() {
    let app = App::new(tables());
    let content = [PDF, &vec![7; READ_BYTES_MAX]].concat();
    let report = app.store(None, "report", "long.pdf", &content).unwrap();
    write(&app.db, [job("1", "a", &report)]);
    let read = |offset: usize| {
        app.db
            .ask::<ReadFileRequest>(json!({"table": "app/jobs", "id": "1", "file": report["id"], "offset": offset}))
            .unwrap()
    };
    let (first, second) = (read(0), read(READ_BYTES_MAX));
    assert!(first.more && !second.more && [first.content.0, second.content.0].concat() == content);
}

#[test]
fn files_go_with_changes_that_visit_no_record() {
    let changes: [fn(&Sandbox); 5] = [
        |s| _ = s.ask::<TruncateRequest>(json!({"table": "app/jobs"})).unwrap(),
        |s| _ = s.ask::<DropTableRequest>(json!({"table": "app/jobs"})).unwrap(),
        |s| _ = s.ask::<DropDatabaseRequest>(json!({"database": "app"})).unwrap(),
        |s| _ = s.ask::<BeginDatabaseRestoreRequest>(json!({"database": "app", "replace": true})).unwrap(),
        |s| _ = set_schema(s, json!({"tables": {"jobs": {"dropped": ["report"]}}})).unwrap(),
    ];
    for (number, change) in changes.into_iter().enumerate() {
        let app = App::new(tables());
        write(&app.db, (0..10).map(|n| job(&n.to_string(), "a", &app.report(None))));
        assert_eq!(app.stored().len(), 10);
        change(&app.db);
        assert_eq!(app.stored().len(), 0, "change {number}");
    }
}

#[test]
fn an_upload_that_ends_after_its_database_has_been_dropped_is_removed() {
    let app = App::new(tables());
    let url =
        app.db.ask::<BeginUploadRequest>(json!({"table": "app/jobs", "field": "report", "name": "a.pdf"})).unwrap().url;
    app.db.ask::<DropDatabaseRequest>(json!({"database": "app"})).unwrap();
    app.stored();
    app.space.upload(&url, PDF).unwrap();
    app.space.advance(2 * DAY);
    assert_eq!(app.stored().len(), 0);
}

#[test]
fn a_history_keeps_a_file_until_its_entry_expires_or_is_erased() {
    let mut with_history = tables();
    with_history["jobs"]["history"] = json!({"keep": "30d"});
    let app = App::new(with_history);
    write(&app.db, ["1", "2", "3"].map(|id| job(id, "a", &app.report(None))));
    write(&app.db, ["1", "2", "3"].map(|id| delete("jobs", id)));
    app.db.advance(29 * DAY);
    undelete(&app.db, None, "jobs", "1").unwrap();
    assert_eq!(app.stored().len(), 3);
    erase(&app.db, "jobs", "2");
    assert_eq!(app.stored().len(), 2);
    app.db.advance(DAY);
    assert_eq!(app.stored(), [app.linked(None, "1", "report")["id"].as_str().unwrap().to_string()].into());
}

#[test]
fn a_file_comes_back_from_the_history_even_without_its_declaration() {
    let mut declared = tables();
    declared["jobs"]["history"] = json!({"keep": "1d", "read": "org == $user"});
    let app = App::new(declared.clone());
    let (first, second) = (app.report(Some("a")), app.report(Some("a")));
    let replace = |file: &Value| transact(&app.db, Some("a"), &[update("jobs", "1", json!({"report": file}))]);
    transact(&app.db, Some("a"), &[job("1", "a", &first)]).unwrap();
    replace(&second).unwrap();
    refused(transact(&app.db, Some("b"), &[job("2", "b", &first)]), INVALID_RECORD, "somebody else");
    replace(&first).unwrap();

    set_schema(&app.db, json!({"tables": {"jobs": {"history": {"keep": "1d"}}}})).unwrap();
    write(&app.db, [delete("jobs", "1")]);
    undelete(&app.db, None, "jobs", "1").unwrap();
    set_schema(&app.db, json!({"tables": declared})).unwrap();
    app.db.advance(2 * DAY);
    assert_eq!(app.stored(), [first["id"].as_str().unwrap().to_string()].into());
    assert!(app.linked(Some("a"), "1", "report")["url"].is_string());
}
