//! Retention checks for the data that services store, and for the links that they sign.

use super::{CHOSEN_SECS, Probe, call, read, sandbox};
use sdk::{EndUser, Sandbox};
use serde_json::{Value, json};
use std::time::Duration;

/// A text to store and to look for.
const MARK: &str = "marker";
const GIF: &str = "data:image/gif;base64,R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs=";
const EMAIL: &str = "ann@example.com";
const PHONE: &str = "+447700900123";
const PASSWORD: &str = "a long password";
const FEED: &str = "A change in the `Events` feed";

pub const PROBES: &[Probe] = &[
    ("analytics", "A minute's count, after the minute ends", |on, age| has_count(on, "minute", 60, age)),
    ("analytics", "An hour's count, after the hour ends", |on, age| has_count(on, "hour", 3600, age)),
    ("app", "A reserved name", |on, age| {
        call(on, "Reserve", json!({"name": "shop"}));
        !succeeds(&on.account("other"), age, "Reserve", json!({"name": "shop"}))
    }),
    ("app", "An upload that is not deployed", |on, age| {
        let rows = on.row_count();
        call(on, "Upload", json!({"name": "shop", "upload": "u", "content": "AAAA"}));
        on.advance(age);
        on.row_count() > rows
    }),
    ("chat", "The `client` id of a message", |on, age| {
        let group = call(on, "Create", json!({"name": "g", "user_ids": ["ann"]}))["group"]["id"].take();
        let message = |text| json!({"client": "c", "group_id": group, "user_id": "ann", "text": text});
        call(on, "Send", message(MARK));
        shows(on, age, "Send", message("another text"), MARK)
    }),
    ("comments", FEED, |on, age| feed_resumes(on, json!({"text": "Nice"}), age)),
    ("db", "An entry of a history, with the files that only it holds", |on, age| {
        call(
            on,
            "SetSchema",
            json!({"database": "a", "tables": {"t": {"history": {"keep": format!("{CHOSEN_SECS}s")}}}}),
        );
        call(on, "Create", json!({"table": "a/t", "record": {"text": MARK}}));
        shows(on, age, "History", json!({"table": "a/t"}), MARK)
    }),
    ("db", "The id and the owners of a deleted record that has events, for an erasure", |on, age| {
        let owned = json!({"topic": "news", "references": {"owner": "owners cascade"}});
        call(on, "SetSchema", json!({"database": "a", "tables": {"owners": {}, "t": owned}}));
        call(on, "Create", json!({"table": "a/owners", "record": {"id": "o"}}));
        call(on, "Create", json!({"table": "a/t", "record": {"id": "r", "owner": "o"}}));
        call(on, "Delete", json!({"table": "a/t", "id": "r"}));
        on.advance(age);
        // The call fails if it has to wait for a timer, because a sandbox fires timers only when its clock is advanced.
        let _ = on.call_json("Erase", json!({"table": "a/owners", "id": "o"}));
        on.advance(Duration::from_millis(100));
        on.sent().iter().any(|message| message.request["records"][0]["id"] == "r")
    }),
    ("db", "The link of `BeginUpload`", |on, age| {
        let space = with_file_field(on);
        let begun = call(on, "BeginUpload", json!({"table": "a/t", "field": "f", "name": "a"}));
        space.advance(age);
        space.upload(begun["url"].as_str().unwrap(), b"text").is_ok()
    }),
    ("db", "A file that no record has taken, from the start of its upload", |on, age| {
        with_file_field(on);
        let file = call(on, "StoreFile", json!({"table": "a/t", "field": "f", "name": "a"}))["file"].take();
        succeeds(on, age, "Create", json!({"table": "a/t", "record": {"f": file}}))
    }),
    ("cron", "A replaced signing secret", |on, age| {
        call(on, "Schedule", json!({"id": "a", "name": "a", "interval": "@yearly", "callback": "https://a.test"}));
        call(on, "RotateSecret", json!({"id": "a", "overlap_seconds": CHOSEN_SECS}));
        on.advance(age);
        call(on, "Trigger", json!({"id": "a"}));
        on.fetches()[0].headers.iter().any(|(name, _)| name.eq_ignore_ascii_case("x-commons-previous-signature"))
    }),
    ("db", "The copy of a replaced or deleted record, for watchers", |on, age| {
        call(on, "SetSchema", json!({"database": "app", "tables": {"t": {"rules": {"read": "owner == $user"}}}}));
        call(on, "Create", json!({"table": "app/t", "record": {"id": "a", "owner": "bob"}}));
        call(on, "Delete", json!({"table": "app/t", "id": "a"}));
        on.advance(age);
        knows_deleted_record(on, "app/t")
    }),
    ("db", "A table's setting to make such copies, after a watcher last needed them", |on, age| {
        call(on, "Create", json!({"record": {"id": "a", "owner": "bob"}}));
        call(on, "Watch", json!({"records": true}));
        on.advance(age);
        call(on, "Delete", json!({"id": "a"}));
        knows_deleted_record(on, "default")
    }),
    ("email", "The record of a mail", |on, age| has_record(on, age, send_mail)),
    ("email", "A mail in the development outbox", |on, age| {
        send_mail(on);
        shows(on, age, "Outbox", json!({}), MARK)
    }),
    ("event", "An event, at least", |on, age| {
        // A topic is trimmed an hour after its oldest event expires. Publishing this event an hour before the tested
        // one makes the trim happen exactly when the tested event expires.
        call(on, "Publish", json!({"topic": "t", "message": {}}));
        on.advance(Duration::from_hours(1));
        keeps_event(on, age)
    }),
    ("event", "An event, at most", keeps_event),
    ("file", "The name of a finished upload", |on, age| {
        let upload = json!({"project": "p", "path": "/a", "upload": "u", "content": "AAAA", "last": true});
        let version = call(on, "Upload", upload)["version"].take();
        on.advance(age);
        call(on, "Upload", json!({"project": "p", "path": "/a", "upload": "u"}))["version"] == version
    }),
    ("file", "A public file in HTTP caches, under the URL of its version", |on, age| {
        let file = json!({"file": {"project": "p", "path": "/a", "content": "a"}, "public": true});
        may_be_cached(on, age, &call(on, "Save", file))
    }),
    ("image", "A picture", |on, age| {
        opens(on, age, &call(on, "Upload", json!({"name": "a.gif", "base64": GIF, "ttl": CHOSEN_SECS})))
    }),
    ("image", "A public picture in HTTP caches, under the URL of its version", |on, age| {
        may_be_cached(on, age, &call(on, "Upload", json!({"name": "a.gif", "base64": GIF})))
    }),
    ("image", "A signed link", |on, age| {
        call(on, "Upload", json!({"name": "a.gif", "base64": GIF, "private": true}));
        opens(on, age, &call(on, "Link", json!({"name": "a.gif", "ttl": CHOSEN_SECS})))
    }),
    ("image", "The URL of a private picture", |on, age| {
        opens(on, age, &call(on, "Upload", json!({"name": "a.gif", "base64": GIF, "private": true})))
    }),
    ("lists", FEED, |on, age| feed_resumes(on, json!({"name": "Shop"}), age)),
    ("location", "An entity, after its last report", |on, age| {
        report_position(on, CHOSEN_SECS);
        succeeds(on, age, "Read", json!({"id": "a"}))
    }),
    ("location", "A position in a track", |on, age| {
        report_position(on, 0);
        shows(on, age, "Track", json!({"id": "a"}), "latitude")
    }),
    ("memegen", "A picture, after it was last generated", |on, age| {
        generate_meme(on);
        on.advance(Duration::from_hours(30));
        opens(on, age, &generate_meme(on))
    }),
    ("memegen", "A picture in HTTP caches", |on, age| may_be_cached(on, age, &generate_meme(on))),
    ("otp", "A code", |on, age| {
        validates(on, age, &call(on, "Generate", json!({"id": EMAIL, "expiry": CHOSEN_SECS}))["code"])
    }),
    ("otp", "A code from `Generate`, by default", |on, age| {
        validates(on, age, &call(on, "Generate", json!({"id": EMAIL}))["code"])
    }),
    ("otp", "A code from `Send`, by default", |on, age| {
        let email = sandbox("email");
        call(&on.clone().beside(&email), "Send", json!({"id": EMAIL, "text": "$code"}));
        validates(on, age, &call(&email, "Outbox", json!({}))["mails"][0]["text_body"])
    }),
    ("price", "A value in the history", |on, age| {
        call(on, "Add", json!({"name": MARK, "symbol": "TEA", "price": 3, "currency": "USD"}));
        shows(on, age, "History", json!({"symbol": "TEA"}), MARK)
    }),
    ("price", "A report", |on, age| {
        call(on, "Report", json!({"name": "Tea", "symbol": "TEA", "comment": MARK}));
        shows(on, age, "Reports", json!({}), MARK)
    }),
    ("rss", "An entry, after it was first seen", |on, age| {
        on.replay(&read("services/rss/fixtures/examples.json"));
        call(on, "Add", json!({"name": "blog", "url": "https://example.com/feed.xml"}));
        on.advance(Duration::ZERO);
        shows(on, age, "Feed", json!({"name": "blog"}), "title")
    }),
    ("sms", "The record of a message", |on, age| has_record(on, age, send_sms)),
    ("sms", "A message in the development outbox", |on, age| {
        send_sms(on);
        shows(on, age, "Outbox", json!({}), MARK)
    }),
    ("space", "An object", |on, age| {
        call(on, "Create", json!({"name": "a", "object": "AAAA", "ttl": CHOSEN_SECS}));
        succeeds(on, age, "Read", json!({"name": "a"}))
    }),
    ("space", "A signed link", |on, age| opens(on, age, &download_link(on, CHOSEN_SECS))),
    ("space", "An upload link, by default", |on, age| {
        let link = call(on, "Upload", json!({"name": "a"}));
        on.advance(age);
        on.upload(url(&link), b"content").is_ok()
    }),
    ("space", "The longest link that an end user can get", |on, age| {
        call(on, "Create", json!({"name": "a", "object": "AAAA"}));
        call(on, "SetRules", json!({"rules": [{"prefix": "", "read": "anybody"}]}));
        let request = json!({"name": "a", "expires_in": age.as_secs()});
        let request: services::space::DownloadRequest = serde_json::from_value(request).unwrap();
        on.call_as_user(&EndUser::default(), request).is_ok()
    }),
    ("space", "A download link, after its object is replaced", |on, age| {
        let link = download_link(on, CHOSEN_SECS);
        call(on, "Update", json!({"name": "a", "object": "BBBB"}));
        opens(on, age, &link)
    }),
    ("stream", "A message", |on, age| {
        // The later message keeps the channel alive.
        call(on, "SendMessage", json!({"channel": "c", "text": MARK}));
        on.advance(age / 2);
        call(on, "SendMessage", json!({"channel": "c", "text": "later"}));
        shows(on, age / 2, "ListMessages", json!({"channel": "c"}), MARK)
    }),
    ("stream", "A channel, after its last message", |on, age| {
        call(on, "CreateChannel", json!({"name": MARK}));
        on.advance(Duration::from_hours(1));
        call(on, "SendMessage", json!({"channel": MARK, "text": "a"}));
        shows(on, age, "ListChannels", json!({}), MARK)
    }),
    ("user", "A password reset code", |on, age| resets_password(on, age, CHOSEN_SECS)),
    ("user", "A password reset code, by default", |on, age| resets_password(on, age, 0)),
    ("user", "A session's right to change the second factor", |on, age| {
        let signed_up = call(on, "SignUp", json!({"email": EMAIL, "password": PASSWORD}));
        let (_, credential) = sdk::end_user::parse_access_token(signed_up["access_token"].as_str().unwrap()).unwrap();
        let user = on.call(sdk::end_user::AuthenticateRequest::default().credential(credential.into())).unwrap();
        call(on, "SetMailTemplate", json!({"kind": "verification", "text_content": "$verification_token"}));
        call(on, "SendVerificationEmail", json!({"email": EMAIL}));
        let token = call(on, "Outbox", json!({}))["mails"][0]["text"].as_str().unwrap().into();
        on.call_as_user(&user, services::user::VerifyEmailRequest { token }).unwrap();
        on.advance(age);
        let request = services::user::EnrollTotpRequest { user_id: user.id.clone(), issuer: "Shop".into() };
        on.call_as_user(&user, request).is_ok()
    }),
    ("user", "The lockout after five failed logins without growing waits, from the first of them", |on, age| {
        call(on, "Create", new_user());
        call(on, "SetSignInOptions", json!({"options": {"growing_waits": false}}));
        (0..5).for_each(|_| assert!(on.call_json("Login", json!({"email": EMAIL, "password": "wrong one"})).is_err()));
        !succeeds(on, age, "Login", json!({"email": EMAIL, "password": PASSWORD}))
    }),
    ("user", "A mail in the development outbox", |on, age| {
        mail_reset_code(on, 0);
        shows(on, age, "Outbox", json!({}), MARK)
    }),
    ("user", FEED, |on, age| feed_resumes(on, new_user(), age)),
    ("wallet", "A hold, by default", |on, age| {
        call(on, "Credit", json!({"amount": 5, "reference": "start"}));
        call(on, "Authorize", json!({"amount": 5, "reference": MARK}));
        shows(on, age, "Holds", json!({}), MARK)
    }),
    ("wordle", "A board, after its last guess", |on, age| {
        let guess = |word| call(on, "Guess", json!({"player": "ann", "word": word}));
        guess("noise");
        on.advance(Duration::from_hours(1));
        guess("crane");
        shows(on, age, "State", json!({"player": "ann", "date": "1970-01-01"}), "crane")
    }),
];

/// Advances the clock and returns whether the call succeeds.
fn succeeds(on: &Sandbox, age: Duration, endpoint: &str, request: Value) -> bool {
    on.advance(age);
    on.call_json(endpoint, request).is_ok()
}

/// Advances the clock and returns whether the reply contains `text`.
fn shows(on: &Sandbox, age: Duration, endpoint: &str, request: Value, text: &str) -> bool {
    on.advance(age);
    on.call_json(endpoint, request).is_ok_and(|reply| reply.to_string().contains(text))
}

fn url(reply: &Value) -> &str {
    reply["url"].as_str().expect("the reply has a URL")
}

/// Advances the clock and returns whether the URL in `reply` works.
fn opens(on: &Sandbox, age: Duration, reply: &Value) -> bool {
    on.advance(age);
    on.public_get(url(reply)).is_ok()
}

/// Returns whether an HTTP cache may serve a response of this age from the URL in `reply`.
fn may_be_cached(on: &Sandbox, age: Duration, reply: &Value) -> bool {
    age.as_secs() < on.public_get(url(reply)).unwrap().max_age.into()
}

fn has_count(on: &Sandbox, step: &str, step_secs: u64, age: Duration) -> bool {
    call(on, "Track", json!({"name": "click"}));
    on.advance(Duration::from_secs(step_secs) + age);
    call(on, "Query", json!({"name": "click", "step": step}))["points"] != json!([])
}

fn feed_resumes(on: &Sandbox, record: Value, age: Duration) -> bool {
    call(on, "Create", record);
    succeeds(on, age, "Events", json!({"after": "0"}))
}

/// Returns whether `db` still has its copy of Bob's deleted record. Without that copy it cannot tell whose record was
/// deleted, so it also sends the deletion to a watcher of Ann's records.
fn knows_deleted_record(on: &Sandbox, table: &str) -> bool {
    let changes = call(on, "Watch", json!({"table": table, "after": 1, "query": "owner == 'ann'"}));
    changes.as_array().unwrap().iter().all(|change| change["op"] != "delete")
}

/// Sends a message and returns whether its delivery record still exists at the given age. The record is created at the
/// start of `Send`, so the time that `Send` waits for the delivery counts towards the age.
fn has_record(on: &Sandbox, age: Duration, send: fn(&Sandbox) -> Value) -> bool {
    let (start, id) = (on.cx().node_context().now(), send(on));
    let waited = Duration::from_nanos(on.cx().node_context().now().0.abs_diff(start.0));
    succeeds(on, age - waited, "Status", json!({ "id": id }))
}

fn send_mail(on: &Sandbox) -> Value {
    let on = &on.clone().beside(&sandbox("spam"));
    call(on, "Send", json!({"from": "Shop", "to": EMAIL, "subject": MARK, "text_body": "Hello"}))["id"].take()
}

fn send_sms(on: &Sandbox) -> Value {
    call(on, "Send", json!({"from": "Shop", "to": PHONE, "message": MARK}))["id"].take()
}

fn keeps_event(on: &Sandbox, age: Duration) -> bool {
    call(on, "Publish", json!({"topic": "t", "message": {"text": MARK}}));
    shows(on, age, "Read", json!({"topic": "t"}), MARK)
}

fn report_position(on: &Sandbox, ttl: u64) {
    let entity = json!({"id": "a", "type": "bike", "location": {"latitude": 51.5, "longitude": -0.1}});
    call(on, "Save", json!({"entity": entity, "ttl": ttl}));
}

fn generate_meme(on: &Sandbox) -> Value {
    call(on, "Generate", json!({"id": "local-plain", "top_text": "a"}))
}

fn validates(on: &Sandbox, age: Duration, code: &Value) -> bool {
    on.advance(age);
    call(on, "Validate", json!({"id": EMAIL, "code": code}))["success"] == true
}

fn download_link(on: &Sandbox, expires_in: u64) -> Value {
    call(on, "Create", json!({"name": "a", "object": "AAAA"}));
    call(on, "Download", json!({"name": "a", "expires_in": expires_in}))
}

fn new_user() -> Value {
    json!({"username": "ann", "email": EMAIL, "password": PASSWORD})
}

fn mail_reset_code(on: &Sandbox, expiration: u64) {
    call(on, "Create", new_user());
    let mail = json!({"email": EMAIL, "subject": MARK, "text_content": "$code", "expiration": expiration});
    call(on, "SendPasswordResetEmail", mail);
}

fn resets_password(on: &Sandbox, age: Duration, expiration: u64) -> bool {
    mail_reset_code(on, expiration);
    let code = call(on, "Outbox", json!({}))["mails"][0]["text"].take();
    let reset = json!({"email": EMAIL, "code": code, "new_password": PASSWORD, "confirm_password": PASSWORD});
    succeeds(on, age, "ResetPassword", reset)
}

/// Gives the table `a/t` the file field `f`, and returns the `space` that stores its files.
fn with_file_field(db: &Sandbox) -> Sandbox {
    let space = sandbox("space");
    call(&db.clone().beside(&space), "SetSchema", json!({"database": "a", "tables": {"t": {"files": {"f": {}}}}}));
    space
}
