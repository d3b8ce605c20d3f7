use crate::error::reasons::{BAD_FIELD, UNKNOWN_FIELD, UPGRADE_PENDING};
use crate::{Endpoint, Error, JsonObject, Outcome, Reason};
use serde_json::{Value, json};

const BAD_PATH: Reason = Reason::bad_request("bad_path");

crate::endpoints! { wallet [Targets(&[("path", BAD_PATH)])]:
    [NeverEmpty("id")] Command Credit(Credit) -> Done, key id or "default";
    Command Create(Create) -> Done, key id or new;
    frees Command Delete(Delete) -> Done, key project;
    frees Command Unlink(Unlink) -> Done, key(|r: &Unlink| r.id.clone(), "id or shortURL");
    frees Handler Forget(Forget) -> Done;
    [IntegerIds] reads Handler Read(Read) -> Done;
    reads Handler List(List) -> Done;
    [IgnoresReadOnly(&["created_at"])] Handler Save(Save) -> Done;
    Handler Batch(Batch) -> Done;
}

crate::api_types! {
    pub struct Done {}
    pub struct Forget {}
    pub struct Credit { pub id: String, pub amount: i64, pub reference: String, pub idempotency_key: String }
    pub struct Create { pub id: String, pub description: String }
    pub struct Delete { pub project: String, pub path: String, pub if_version: i64, pub upload: String }
    pub struct Unlink { pub id: String, #[serde(rename = "shortURL")] pub short_url: String }
    pub struct Read { pub table: String, pub id: String, pub query: String, pub tag: String, pub limit: i64 }
    pub struct List { pub email_prefix: String, pub cursor: String }
    pub struct Save { pub file: File, pub files: Vec<File>, pub record: JsonObject }
    pub struct Batch {
        /// The default is `default`.
        pub table: String,
        pub id: String,
        pub if_version: i64,
        pub writes: Vec<Done>,
        #[serde(rename = "linkTo")]
        pub link_to: Option<Unlink>,
    }
    pub struct File { pub project: String, pub path: String, pub content: String }
}

fn endpoint(name: &str) -> Endpoint {
    endpoints().into_iter().find(|endpoint| endpoint.name == name).unwrap()
}

#[track_caller]
fn refusal(name: &str, request: &Value) -> Error {
    let error = endpoint(name).read_json(request.clone()).expect_err(&request.to_string());
    assert_eq!((error.code, error.outcome, &error.id), (400, Outcome::NotRun, &endpoint(name).id()));
    error
}

#[track_caller]
fn assert_refused(endpoint: &str, request: Value, unknown: &str, intended: &str) {
    let error = refusal(endpoint, &request);
    assert!(error.is(&UNKNOWN_FIELD), "{error:?}");
    assert_eq!(error.detail, format!("unknown field `{unknown}`: did you mean `{intended}`?"));
}

#[test]
fn the_refusal_of_an_unknown_field_names_the_missing_target_that_it_resembles() {
    for (endpoint, intended, unknown) in [
        ("Credit", "id", "wallet_id walletId WalletID walletid wallet account account_id user_id ID Id _id ids name"),
        ("Create", "id", "wallet_id uuid ID"),
        ("Read", "query", "filter filters where q search qeury querry Query query_string conditions"),
        ("Read", "table", "collection table_name tableName tablename tabel Table collection_name"),
        ("Read", "id", "record_id key ids"),
        ("Read", "tag", "tags label filter_by_tag"),
        ("List", "email_prefix", "email emails emailprefix filter q where"),
        ("Delete", "path", "name filename file_name filePath file key paths"),
        ("Delete", "upload", "upload_id"),
        ("Delete", "if_version", "version ifversion"),
    ] {
        for name in unknown.split(' ') {
            let mut request = if endpoint == "Delete" { json!({"project": "p"}) } else { json!({}) };
            request[name] = "x".into();
            assert_refused(endpoint, request, name, intended);
        }
    }
}

#[test]
fn nested_and_misplaced_targets_are_found() {
    assert_refused("Save", json!({"file": {"project": "p", "name": "a"}}), "file.name", "file.path");
    assert_refused("Save", json!({"file": r#"{"project": "p", "name": "a"}"#}), "file.name", "file.path");
    assert_refused("Save", json!({"files": [{"path": "a", "bucket": "p"}]}), "files[].bucket", "files[].project");
    assert_refused("Save", json!({"project": "p", "file": {"path": "a"}}), "project", "file.project");
    assert_refused("Read", json!({"options": {"query": "a == 1"}}), "options", "query");
}

#[test]
fn a_nested_field_cannot_override_a_target_of_the_request() {
    for (request, unknown) in [
        (json!({"table": "a", "writes": [{}, {"table": "b"}]}), "writes[].table"),
        (json!({"writes": [{"table": "b"}]}), "writes[].table"),
        (json!({"table": "a", "writes": [{"table": "default"}]}), "writes[].table"),
        (json!({"table": "a", "writes": r#"[{"tableName": "b"}]"#}), "writes[].tableName"),
        (json!({"link_to": {"ifVersion": 3}}), "linkTo.ifVersion"),
    ] {
        let error = refusal("Batch", &request);
        assert!(error.is(&UNKNOWN_FIELD) && error.detail.contains(&format!("`{unknown}`")), "{error}");
        assert!(error.detail.ends_with("set it at the top level only"), "{error}");
    }
}

#[test]
fn two_spellings_of_a_field_are_accepted_unless_their_values_differ() {
    let encoded = |request: Value| endpoint("Batch").read_json(request).unwrap();
    let declared = encoded(json!({"linkTo": {"shortURL": "u"}}));
    assert_eq!(encoded(json!({"link_to": {"short_url": "u"}})), declared);
    assert_eq!(encoded(json!({"link_to": {"shortUrl": "u"}})), declared);
    assert_eq!(encoded(json!({"linkTo": {"short_url": "u", "shortURL": "u"}})), declared);
    assert_eq!(encoded(json!({"linkTo": {"short_url": "u", "shortURL": null}})), declared);
    for link in [json!({"short_url": "other", "shortURL": "u"}), json!({"shortUrl": "u", "short_url": "other"})] {
        let error = refusal("Batch", &json!({ "linkTo": link }));
        assert!(error.is(&BAD_FIELD) && error.detail.contains("is ambiguous"), "{error}");
    }
}

#[test]
fn every_unknown_field_is_refused_with_advice() {
    for (endpoint, request, detail) in [
        ("Credit", json!({"idempotencykey": "k"}), "`idempotencykey`: did you mean `idempotency_key`?"),
        ("Read", json!({"limt": 1}), "`limt`: did you mean `limit`?"),
        ("Create", json!({"id": "a", "comment": null}), "`comment`: the fields are `id`, `description`"),
        ("Forget", json!({"sender": "a"}), "`sender`: no fields are expected here"),
        ("Save", json!({"files": [{}, {"mode": 2}]}), "`files[].mode`: the fields are `project`, `path`, `content`"),
        ("Forget", json!({"a,\r\né": 1}), "`a%2C%0D%0A%C3%A9`: no fields are expected here"),
    ] {
        let error = refusal(endpoint, &request);
        assert!(error.is(&UNKNOWN_FIELD), "{error}");
        assert_eq!(error.detail, format!("unknown field {detail}"));
    }
    assert!(refusal("Forget", &json!({"x".repeat(999): 1})).detail.len() < 128);
}

#[test]
fn free_form_json_and_declared_read_only_fields_are_accepted() {
    let encoded = |request: Value| endpoint("Save").read_json(request).unwrap();
    let plain = encoded(json!({"record": {"any": 1, "path": ""}}));
    assert_eq!(encoded(json!({"record": {"any": 1, "path": ""}, "created_at": "x", "createdAt": "x"})), plain);
    assert!(refusal("Save", &json!({"file": {"created_at": "x"}})).is(&UNKNOWN_FIELD));
}

#[test]
fn a_null_or_empty_target_is_refused_and_an_omitted_one_keeps_its_default() {
    for empty in [json!(null), json!("")] {
        assert!(refusal("Credit", &json!({"id": empty, "amount": 1})).is(&BAD_FIELD));
        let error = refusal("Save", &json!({"files": [{"path": empty}]}));
        assert!(error.is(&BAD_PATH) && error.detail.starts_with("files[].path: "), "{error}");
        endpoint("Credit").read_json(json!({"amount": 1, "reference": empty})).unwrap();
    }
}

#[test]
fn an_exact_integer_id_is_read_as_text_where_the_endpoint_declares_it() {
    let read = endpoint("Read");
    assert_eq!(read.read_json(json!({"id": 412})).unwrap(), read.read_json(json!({"id": "412"})).unwrap());
    refusal("Read", &json!({"id": 1_u64 << 53}));
    refusal("Credit", &json!({"id": 412}));
}

#[test]
fn a_peer_is_sent_only_the_fields_that_are_set_and_refuses_those_that_it_lacks() {
    let (save, request) = (endpoint("Save"), json!({"files": [{"path": "a"}, {}], "record": {"n": 0}}));
    let sent = save.request_without_defaults(&save.read_json(request.clone()).unwrap()).unwrap();
    assert_eq!(sent, request);
    save.check_peer_json(&json!({"files": [{"path": ""}], "context": {}})).unwrap();
    let error = save.check_peer_json(&json!({"files": [{"mode": 2}]})).unwrap_err();
    assert!(error.is(&UPGRADE_PENDING) && error.outcome == Outcome::NotRun, "{error}");
}
