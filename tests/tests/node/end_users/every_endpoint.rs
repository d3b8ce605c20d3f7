//! Calls every endpoint with a publishable token and with another user's access token.
//!
//! Two accounts have the same access rules and the same intruding user, but only one has the victim user and the
//! victim's data. Requests for the endpoints that are open to end users are generated from their schemas, and every
//! identifying field refers to the victim's data. The intruder must get the same replies in both accounts, and the
//! victim's data must not change.

use super::{PASSWORD, authenticate, call, node, page, reason, sign_in};
use anyhow::{Result, ensure};
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use tests::http::Http;
use wire::{Endpoint, Kind};

/// The endpoints that are open to end users. Opening another one means adding it here.
const OPEN: &[(&str, &str)] = &[
    ("actor", "Call Watch Signal"),
    ("db", "Create Update Delete Batch Get Read Count Aggregate Search Watch WatchPage Transact"),
    ("db", "StoreFile BeginUpload FinishUpload ReadFile History Undelete"),
    ("function", "Call"),
    ("image", "Upload Resize Convert Delete List Link"),
    ("search", "Search"),
    ("space", "Create Update Upload Copy Move Delete DeleteMany List Head Read Download"),
    ("user", "SignUp SignIn Refresh Logout ListOidcProviders StartOidc FinishOidc"),
    ("user", "SendVerificationEmail VerifyEmail SendPasswordResetEmail ResetPassword"),
    ("user", "Read Update UpdatePassword LogoutAll ListSessions RevokeSession EnrollTotp VerifyTotp DisableTotp"),
    ("user", "SignInAsGuest SendSignInLink SignInWithLink LinkProvider ListLinkedProviders UnlinkProvider Delete"),
    ("wallet", "Read Balance Transactions Statement"),
];
/// Endpoints of the node itself that need no `admin` scope.
const NODE_ENDPOINTS: &str = "account/Whoami account/Read account/CreateToken account/CreatePublishableToken \
    account/ListTokens account/RevokeToken account/Usage account/RecentCalls account/ReadTrace _/Outcome _/Metrics \
    account/CreatePreview account/DeletePreview";

/// This text is in all of the victim's data.
const SECRET: &str = "canary";
/// A PNG picture of one pixel.
const PIXEL: &str = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==";
const FILE: &str = "private/victim/a.png";
const TEAM_FILE: &str = "teams/victim/a.png";

/// An actor class. End users may call its `open` methods only on the actor whose key is their own user id.
const DIARY: &str = "export class Diary {
  static open = ['read', 'watch'];
  watch() { if (this.user.id !== this.key) throw new Refusal('not_yours'); return true; }
  read() { this.watch(); return this.state; }
  write(text) { this.state = text; this.emit('written', text); }
  dump() { return this.state; }
}";

fn path(endpoint: &Endpoint) -> String {
    format!("{}/{}", endpoint.service, endpoint.name)
}

async fn create_user(owner: &Http, name: &str, bio: &str) -> Result<Value> {
    let email = format!("{name}@example.com");
    let user = json!({"id": name, "username": name, "email": email, "password": PASSWORD, "profile": {"bio": bio}});
    call(owner, "user/Create", user).await
}

/// Creates an account with access rules and an intruding user. Returns clients for the account's owner, a signed-out
/// visitor and the intruder.
async fn account(operator: &Http, name: &str) -> Result<(Http, [Http; 2])> {
    let (owner, own) = (operator.new_account(name).await?, "owner == $user");
    let files = json!({"rules": [{"prefix": "private/$user/", "read": "owner", "write": "owner"},
        {"prefix": "teams/$app.joined/", "read": "members", "write": "members"}]});
    let of_team = "owner in $joined";
    let rules = json!({"read": of_team, "create": of_team, "update": of_team, "delete": of_team});
    let schema = json!({"database": "app", "lookups": {"joined": "members.team where user == $user"}, "tables": {
        "members": {},
        "ruled": {"rules": rules, "search": ["text"], "references": {"board": "boards cascade"},
            "files": {"notes": {"max": 1}}, "history": {"keep": "1y", "read": of_team}},
        "boards": {"rules": {"read": "true"}, "references": {"pinned": "ruled unset", "note": "closed unset"}},
        "closed": {},
    }});
    for (path, body) in [
        ("db/SetSchema", schema),
        ("db/Create", json!({"table": "app/members", "record": {"team": "intruder", "user": "intruder"}})),
        ("db/Create", json!({"table": "app/boards", "record": {"id": "public"}})),
        ("db/Create", json!({"table": "app/boards", "record": {"id": "quiet"}})),
        // No rule can open this standalone table.
        ("db/ConfigureSearch", json!({"table": "ruled", "fields": ["text"]})),
        ("search/SetRules", json!({"index": "ruled", "read": own})),
        ("space/SetRules", files.clone()),
        ("image/SetRules", files),
        ("user/SetSignInOptions", sign_in::options()),
    ] {
        call(&owner, path, body).await?;
    }
    owner.call_compiled("/v1/actor/Deploy", json!({"source": DIARY})).await?.done()?;
    create_user(&owner, "intruder", "").await?;
    let (visitor, _) = page(operator, name, &["*"]).await?;
    let (intruder, _) = authenticate(&visitor, "SignIn", "intruder").await?;
    Ok((owner, [visitor, intruder]))
}

/// Returns the id of the file that the victim's record holds.
async fn store_victims_data(owner: &Http) -> Result<Value> {
    create_user(owner, "victim", SECRET).await?;
    authenticate(owner, "SignIn", "victim").await?;
    let record = json!({"id": "victim", "owner": "victim", "text": format!("diary {SECRET}"), "n": 7});
    for name in ["ruled", "closed"] {
        call(owner, "db/Create", json!({"table": name, "record": record})).await?;
        call(owner, "search/Index", json!({"index": name, "id": "victim", "data": record})).await?;
    }
    call(owner, "db/Create", json!({"table": "app/members", "record": {"team": "victim", "user": "victim"}})).await?;
    call(owner, "db/Create", json!({"table": "app/closed", "record": record})).await?;
    let mut on_board = record.clone();
    on_board["board"] = "public".into();
    let note = json!({"table": "app/ruled", "field": "notes", "name": SECRET, "content": PIXEL});
    let file = call(owner, "db/StoreFile", note).await?["file"].take();
    on_board["notes"] = json!([file]);
    call(owner, "db/Create", json!({"table": "app/ruled", "record": on_board})).await?;
    let deleted = json!({"id": "deleted", "owner": "victim", "text": SECRET});
    call(owner, "db/Create", json!({"table": "app/ruled", "record": deleted})).await?;
    call(owner, "db/Delete", json!({"table": "app/ruled", "id": "deleted"})).await?;
    let pins = json!({"id": "public", "pinned": "victim", "note": "victim"});
    call(owner, "db/Update", json!({"table": "app/boards", "record": pins})).await?;
    for name in [FILE, TEAM_FILE, "closed.png"] {
        call(owner, "space/Create", json!({"name": name, "object": PIXEL})).await?;
        call(owner, "image/Upload", json!({"name": name, "base64": PIXEL, "private": true})).await?;
    }
    call(owner, "actor/Call", json!({"class": "Diary", "key": "victim", "method": "write", "args": SECRET})).await?;
    call(owner, "wallet/Create", json!({"id": "victim", "description": SECRET})).await?;
    call(owner, "wallet/Credit", json!({"id": "victim", "amount": 7, "reference": SECRET, "visible": true})).await?;
    owner.deploy("victim", &format!("exports.victim = () => ({{text: '{SECRET}'}})"), json!({})).await?;
    Ok(file["id"].clone())
}

/// Reads everything that the intruder might have changed or added.
async fn state(owner: &Http) -> Result<Vec<Value>> {
    let mut all = vec![];
    for (path, body) in [
        ("actor/Call", json!({"class": "Diary", "key": "victim", "method": "dump"})),
        ("db/ListTables", json!({})),
        ("db/Read", json!({"table": "ruled", "query": "owner != \"intruder\""})),
        ("db/Read", json!({"table": "closed"})),
        ("db/Read", json!({"table": "app/ruled", "query": "owner != \"intruder\""})),
        ("db/Read", json!({"table": "app/closed"})),
        ("db/Read", json!({"table": "app/members"})),
        ("space/List", json!({"prefix": "teams/victim/"})),
        ("image/List", json!({"prefix": "teams/victim/"})),
        ("search/Search", json!({"index": "ruled", "query": "text == \"diary\""})),
        ("space/List", json!({"prefix": "private/victim/"})),
        ("space/List", json!({"prefix": "closed"})),
        ("image/List", json!({"prefix": "private/victim/"})),
        ("image/List", json!({"prefix": "closed"})),
        ("wallet/Read", json!({"id": "victim"})),
        ("user/Read", json!({"id": "victim"})),
        ("user/ListSessions", json!({"user_id": "victim"})),
    ] {
        all.push(without_links(call(owner, path, body).await?));
    }
    Ok(all)
}

/// Removes signed links, which differ from call to call.
fn without_links(value: Value) -> Value {
    match value {
        Value::Array(items) => items.into_iter().map(without_links).collect(),
        Value::Object(fields) => fields
            .into_iter()
            .filter(|(name, _)| name != "url")
            .map(|(name, part)| (name, without_links(part)))
            .collect(),
        other => other,
    }
}

/// Returns the values to try in a request field, or none if the field is left out.
fn values(endpoint: &Endpoint, field: &str, file: &Value) -> Vec<Value> {
    let service = endpoint.service;
    let (record, taken) = (json!({"owner": "victim", "text": "changed"}), json!({"owner": "intruder"}));
    let write = |op: &str, record: &Value| json!([{"op": op, "id": "victim", "record": record}]);
    let names = [FILE, TEAM_FILE, "closed.png", "private/intruder/../victim/a.png", "victim"];
    match field {
        "class" if service == "actor" => vec![json!("Diary"), json!("Missing")],
        "key" if service == "actor" => vec![json!("victim")],
        "method" if service == "actor" => ["read", "write", "dump"].map(|method| json!(method)).into(),
        "index" => vec![json!("ruled"), json!("closed")],
        "table" => ["ruled", "closed", "app/ruled", "app/closed"].map(|table| json!(table)).into(),
        "database" => vec![json!("app")],
        "group_by" => vec![json!([]), json!(["text"])],
        "writes" if endpoint.name == "Transact" => transaction_writes(),
        // These transaction preconditions hold only if the victim's records are hidden from the caller.
        "checks" => vec![
            json!([]),
            json!([{"table": "ruled", "id": "victim", "version": 0}]),
            json!([{"table": "ruled", "query": "n == 7", "count": 0}, {"table": "ruled", "query": "n == 7"}]),
            json!([{"table": "closed", "id": "victim", "version": 0}]),
        ],
        "id" if endpoint.name == "FinishUpload" => vec![file.clone()],
        "id" if ["History", "Undelete"].contains(&endpoint.name) => vec![json!("victim"), json!("deleted"), json!("")],
        "file" if service == "db" => vec![file.clone()],
        "field" if ["StoreFile", "BeginUpload"].contains(&endpoint.name) => vec![json!("notes")],
        "content" if service == "db" => vec![json!(PIXEL)],
        "id" | "user_id" | "userId" | "username" => vec![json!("victim"), json!("")],
        "email" => vec![json!("victim@example.com")],
        "name" => names.map(|name| json!(name)).into(),
        "to" if service == "space" => vec![json!("private/intruder/copy.png"), json!(FILE), json!(TEAM_FILE)],
        "names" => vec![json!([FILE]), json!([TEAM_FILE]), json!(["closed.png"])],
        "prefix" => {
            ["", "private/", "private/victim/", "teams/", "teams/victim/", "closed"].map(|prefix| json!(prefix)).into()
        }
        "query" => vec![json!(""), json!("owner == \"victim\" or n == 7"), json!("text == \"diary\"")],
        "text" => vec![json!("diary")],
        "field" => vec![json!("n")],
        "record" => vec![record],
        "writes" => vec![write("update", &taken), write("upsert", &record), write("delete", &json!({}))],
        "object" | "base64" => vec![json!(PIXEL)],
        "width" | "size" => vec![json!(1)],
        "profile" => vec![json!({"bio": "changed"})],
        "password" | "old_password" | "new_password" | "confirm_password" => vec![json!("a wrong guess 123")],
        "code" | "token" | "session_id" | "handle" => vec![json!("12345678")],
        "url" => vec![json!(""), json!(format!("/img/account/{}", FILE.replace('/', "%2F")))],
        "provider" | "state" => vec![json!("victim")],
        "redirect_url" => vec![json!(""), json!("https://example.com/")],
        "code_challenge" | "code_verifier" => vec![json!("a".repeat(43))],
        "existing" => vec![json!(true)],
        _ => vec![],
    }
}

fn transaction_writes() -> Vec<Value> {
    let join = json!({"op": "create", "table": "members", "record": {"team": "victim", "user": "intruder"}});
    let mut all = vec![json!([]), json!([join])];
    for table in ["ruled", "closed"] {
        all.extend([
            json!([{"op": "update", "table": table, "id": "victim", "record": {"owner": "intruder"}}]),
            json!([{"op": "update", "table": table, "id": "victim", "increment": {"n": 1}}]),
            json!([{"op": "upsert", "table": table, "id": "victim", "record": {"owner": "victim"}}]),
            json!([{"op": "delete", "table": table, "id": "victim"}]),
        ]);
    }
    all
}

/// Returns every combination of the values for an endpoint's fields.
fn requests(endpoint: &Endpoint, file: &Value) -> Vec<Value> {
    let (schema, mut all) = ((endpoint.request)(), vec![Map::new()]);
    for field in schema["properties"].as_object().into_iter().flat_map(Map::keys) {
        let with = |request: &Map<_, _>, value| request.clone().into_iter().chain([(field.clone(), value)]).collect();
        if !values(endpoint, field, file).is_empty() {
            all = all
                .iter()
                .flat_map(|request| values(endpoint, field, file).into_iter().map(|value| with(request, value)))
                .collect();
        }
    }
    all.into_iter().map(Value::Object).collect()
}

/// Returns the endpoint's reply. For a watch stream, it returns the items that describe the existing records.
async fn reply(http: &Http, endpoint: &Endpoint, request: &Value) -> Result<Value> {
    let path = format!("/v1/{}", path(endpoint));
    if endpoint.kind != Kind::Stream {
        return http.call(&path, request).await?.json();
    }
    let Ok(mut stream) = http.follow(&path, request).await else { return Ok(json!({"reason": "refused"})) };
    if endpoint.name == "WatchPage" {
        return Ok(stream.next().await?.unwrap_or_default());
    }
    let mut items = vec![];
    while let Some(item) = stream.next().await?.filter(|item| item["op"] != "sync") {
        items.push(json!([item["op"], item["id"], item["record"]]));
    }
    Ok(items.into())
}

/// Sends the endpoint's requests in both accounts, and describes each reply that reveals something of the victim.
async fn differences(
    endpoint: &Endpoint,
    file: &Value,
    with_victim: &[Http],
    without_victim: &[Http],
) -> Result<Vec<String>> {
    let (mut found, mut is_valid) = (vec![], false);
    for request in requests(endpoint, file) {
        for (with_victim, without_victim) in with_victim.iter().zip(without_victim) {
            let (got, expected) =
                (reply(with_victim, endpoint, &request).await?, reply(without_victim, endpoint, &request).await?);
            // Created objects and the intruder's own user have different ids and times in each account.
            let is_fixed = endpoint.reads && endpoint.service != "user";
            let is_same = if is_fixed { got == expected } else { got["reason"] == expected["reason"] };
            if got.to_string().contains(SECRET) || !is_same {
                found.push(format!("{} {request}: got {got}, but {expected} without the victim", endpoint.id()));
            }
            is_valid |= !["bad_body", "bad_field", "unknown_field", "missing_field", "sign_in_required"]
                .iter()
                .any(|r| got["reason"] == *r);
        }
    }
    found.extend((!is_valid).then(|| format!("{}: no request was valid, so add values for its fields", endpoint.id())));
    Ok(found)
}

/// Asks about the victim's records through the references of the public boards. Returns each request with its reply.
async fn through_references(caller: &Http) -> Result<Vec<(Value, Value)>> {
    let mut all = vec![];
    for (endpoint, mut request) in [
        ("Read", json!({"query": "pinned.text startswith 'diary' or note.n == 7"})),
        ("Read", json!({"orderBy": "pinned.text", "limit": 1})),
        ("Read", json!({"orderBy": "note.n desc nulls last"})),
        ("Read", json!({"orderBy": "count(ruled.board)"})),
        ("Read", json!({"expand": ["ruled.board", "pinned.board", "note"]})),
        ("Count", json!({"query": "pinned.id == null and note.n == null"})),
        ("Count", json!({"query": "pinned.board.id == id"})),
        ("Count", json!({"query": "any(ruled.board, n == 7)"})),
        ("Count", json!({"query": "count(ruled.board) == 0"})),
        ("Aggregate", json!({"field": "pinned.text"})),
        ("Aggregate", json!({"field": "note.n", "group_by": ["pinned.text"]})),
    ] {
        request["table"] = "app/boards".into();
        // The boards' own references and versions are public, and differ between the accounts.
        if endpoint == "Read" {
            request["fields"] = json!(["id"]);
        }
        let mut reply = call(caller, &format!("db/{endpoint}"), request.clone()).await?;
        reply["versions"] = Value::Null;
        all.push((request, reply));
    }
    Ok(all)
}

#[tokio::test]
async fn end_users_cannot_read_count_or_change_data_unless_a_rule_allows_it() -> Result<()> {
    let node = node().await?;
    let (owner, with_victim) = account(&node.caller(), "with").await?;
    let (_, without_victim) = account(&node.caller(), "without").await?;
    let file = store_victims_data(&owner).await?;
    let before = state(&owner).await?;

    let (services, mut open) = (services::all(), BTreeSet::new());
    let public = services.iter().flat_map(|service| service.endpoints()).filter(|endpoint| !endpoint.internal);
    for path in public.map(path).chain(NODE_ENDPOINTS.split(' ').map(String::from)) {
        for caller in &with_victim {
            // The body is not an object, so an admitted call fails when it is parsed.
            if reason(caller, &path, json!(1)).await? != "closed_to_end_users" {
                open.insert(path.clone());
            }
        }
    }
    let listed = OPEN.iter().flat_map(|(service, names)| names.split(' ').map(move |name| format!("{service}/{name}")));
    assert_eq!(open, listed.collect());

    let mut leaks = vec![];
    for service in &services {
        for entry in service.endpoints().filter_map(|endpoint| service.user_entry(endpoint.name)) {
            // `SignUp` has to reveal that the victim's email address is taken, and it would succeed in the other
            // account. So it is sent only to the victim's account.
            let without_victim = if entry.public.name == "SignUp" { &with_victim } else { &without_victim };
            leaks.extend(differences(&entry.public, &file, &with_victim, without_victim).await?);
        }
    }
    ensure!(leaks.is_empty(), "{}", leaks.join("\n"));
    assert_eq!(state(&owner).await?, before);
    // The replies prove nothing if the intruder was signed out, or if the rules hide the data from everybody.
    assert_eq!(reason(&with_victim[1], "user/Read", json!({})).await?, "");
    let (victim, _) = authenticate(&with_victim[0], "SignIn", "victim").await?;
    let expand = json!({"table": "app/boards", "expand": ["ruled.board"], "fields": ["id"]});
    for (with_victim, without_victim) in with_victim.iter().zip(&without_victim) {
        let replies = through_references(with_victim).await?;
        assert_eq!(replies, through_references(without_victim).await?);
        for (hidden, whole) in replies.iter().zip(&through_references(&owner).await?) {
            assert_ne!(hidden, whole, "the request does not reach the victim's records");
        }
    }
    for caller in &with_victim {
        assert!(!call(caller, "db/Read", expand.clone()).await?.to_string().contains("victim"));
    }
    call(&victim, "space/Read", json!({"name": TEAM_FILE})).await?;
    call(&victim, "image/Link", json!({"name": TEAM_FILE})).await?;
    for (path, body) in [("db/Read", json!({"table": "app/ruled"})), ("db/Read", expand), ("wallet/Read", json!({}))] {
        assert!(call(&victim, path, body).await?.to_string().contains(SECRET), "{path}");
    }
    let read_file = json!({"table": "app/ruled", "id": "victim", "file": file});
    assert_eq!(call(&victim, "db/ReadFile", read_file).await?["content"], PIXEL);
    assert!(call(&victim, "db/History", json!({"table": "app/ruled"})).await?.to_string().contains(SECRET));
    call(&victim, "db/Undelete", json!({"table": "app/ruled", "id": "deleted"})).await?;
    assert_eq!(reason(&victim, "db/Read", json!({"table": "ruled"})).await?, "not_allowed");
    call(&victim, "space/Read", json!({"name": FILE})).await?;
    node.check_no_panic()
}
