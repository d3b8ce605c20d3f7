//! Tests of every endpoint as two users and an anonymous caller see it.

use super::*;
use sdk::end_user::{EndUser, NOT_ALLOWED};

fn user(id: &str) -> EndUser {
    EndUser::default().id(id.into())
}

fn with_rules() -> Sandbox {
    let rule = |prefix: &str, read: &str, write: &str| {
        Rule::default().prefix(prefix.into()).read(read.into()).write(write.into())
    };
    let rules = vec![
        rule("private/$user/", "owner", "owner"),
        rule("public/$user/", "anybody", "owner"),
        rule("team/", "users", "users"),
        rule("inbox/", "", "anybody"),
        rule("tiny/", "users", "users").max_bytes(10),
    ];
    let images = Sandbox::new(service());
    images.call(SetRulesRequest::default().rules(rules)).unwrap();
    images
}

fn picture(name: &str) -> UploadRequest {
    UploadRequest::default().name(name.into()).file(grid(Format::Png))
}

/// Stores a picture under a name, and returns its URL. The last argument is the source's `url`.
type Store = fn(&Sandbox, &EndUser, String, String) -> Result<String>;

const STORES: [Store; 3] = [
    |on, user, name, url| Ok(on.call_as_user(user, picture(&name).url(url))?.url),
    |on, user, name, url| {
        let file = grid(Format::Png);
        Ok(on
            .call_as_user(user, ResizeRequest { file, name, url, width: 4, output_url: true, ..Default::default() })?
            .url)
    },
    |on, user, name, url| {
        let file = grid(Format::Png);
        Ok(on.call_as_user(user, ConvertRequest { file, name, url, output_url: true, ..Default::default() })?.url)
    },
];

#[test]
fn each_endpoint_follows_the_rules_and_a_refusal_changes_nothing() {
    let rows: &[(&str, &[&str], &[&str])] = &[
        ("private/ann/a.png", &["ann"], &["ann"]),
        ("private/anna/a.png", &[], &[]),
        ("public/ann/a.png", &["ann", "bob", ""], &["ann"]),
        ("team/a.png", &["ann", "bob"], &["ann", "bob"]),
        ("inbox/a.png", &[], &["ann", "bob", ""]),
        ("a.png", &[], &[]),
    ];
    for (name, readers, writers) in rows {
        for id in ["ann", "bob", ""] {
            let (images, caller) = (with_rules(), user(id));
            let url = images.call(picture(name)).unwrap().url;
            let (reads, writes, before) = (readers.contains(&id), writers.contains(&id), images.dump());
            let check = |result: Result<()>, is_allowed: bool| {
                let expected = if is_allowed { Ok(()) } else { Err(true) };
                assert_eq!(result.map_err(|error| error.is(&NOT_ALLOWED)), expected, "{id:?} on {name}");
            };
            check(images.call_as_user(&caller, LinkRequest { name: name.to_string(), ttl: 0 }).map(drop), reads);
            check(images.call_as_user(&caller, ListRequest::default().prefix(name.to_string())).map(drop), reads);
            let inline = ConvertRequest { file: grid(Format::Png), name: name.to_string(), ..Default::default() };
            check(images.call_as_user(&caller, inline).map(drop), writes);
            for store in STORES {
                let stored = store(&images, &caller, name.to_string(), String::new());
                check(stored.map(|url| assert_eq!(!url.is_empty(), reads, "{id:?} on {name}")), writes);
            }
            check(images.call_as_user(&caller, DeleteRequest { url: url.clone() }).map(drop), writes);
            assert_eq!((images.dump() == before, images.public_get(&url).is_ok()), (!writes, !writes));
        }
    }
    assert!(["Detect", "SetRules", "ReadRules"].iter().all(|name| service().user_entry(name).is_none()));
}

#[test]
fn a_picture_is_public_only_where_anybody_may_read() {
    for (name, is_public) in [("private/ann/a.png", false), ("team/a.png", false), ("public/ann/a.png", true)] {
        for store in STORES {
            let images = with_rules();
            let other = images.call(picture("other.png")).unwrap().url;
            let permanent = other.replace("other.png", &name.replace('/', "%2F"));
            let url = store(&images, &user("ann"), name.into(), String::new()).unwrap();
            assert_eq!(images.public_get(&url).unwrap().content_type, "image/png");
            assert_eq!((images.public_get(&permanent).is_ok(), url == permanent), (is_public, is_public), "{name}");
        }
    }
}

#[test]
fn a_user_cannot_fetch_a_url_or_exceed_the_size_limit() {
    let (images, ann) = (with_rules(), user("ann"));
    let before = images.dump();
    let url = || "http://127.0.0.1/a.png".to_string();
    for store in STORES {
        assert!(store(&images, &ann, "team/a.png".into(), url()).unwrap_err().is(&NOT_ALLOWED));
        assert!(store(&images, &ann, "tiny/a.png".into(), String::new()).unwrap_err().is(&TOO_LARGE));
        assert!(store(&images, &ann, String::new(), String::new()).unwrap_err().is(&NOT_ALLOWED));
        assert!(store(&images, &ann, "private/ann/../bob/a.png".into(), String::new()).unwrap_err().is(&BAD_NAME));
    }
    let only_url = UploadRequest::default().name("team/a.png".into()).url(url());
    assert!(images.call_as_user(&ann, only_url).unwrap_err().is(&NOT_ALLOWED));
    assert_eq!((images.fetches().len(), images.dump()), (0, before));
}

#[test]
fn a_user_can_list_private_pictures_and_view_their_thumbnails_for_an_hour() {
    let (images, ann) = (with_rules(), user("ann"));
    images.call_as_user(&user("anna"), picture("private/anna/a.png")).unwrap();
    images.call_as_user(&ann, picture("private/ann/my trip/a.png").variants(true)).unwrap();
    let list = |prefix: &str| images.call_as_user(&ann, ListRequest::default().prefix(prefix.into()));
    assert!(["", "private/", "private/ann"].iter().all(|prefix| list(prefix).unwrap_err().is(&NOT_ALLOWED)));
    let [listed] = &list("private/ann/").unwrap().images[..] else { panic!("expected exactly one picture") };
    let thumbnail = images.public_get(&format!("{}&w=4", listed.url)).unwrap();
    assert_eq!(Picture::decode(&thumbnail.content.0).unwrap().0.width, 4);

    let link = |ttl| images.call_as_user(&ann, LinkRequest { name: listed.name.clone(), ttl });
    assert!(link(3601).unwrap_err().is(&NOT_ALLOWED));
    let url = link(3600).unwrap().url;
    assert!(images.public_get(&url).is_ok());
    images.advance(Duration::from_secs(3600));
    assert!(images.public_get(&url).is_err() && images.public_get(&listed.url).is_err());
    images.call_as_user(&ann, DeleteRequest { url }).unwrap();
    assert_eq!(list("private/ann/").unwrap().images, []);
}

#[test]
fn a_name_has_slashes_only_where_a_rule_covers_it() {
    let images = with_rules();
    for name in ["other/a.png", "private/a.png", "team//a.png", "team/", "/rules"] {
        assert!(images.call(picture(name)).unwrap_err().is(&BAD_NAME), "{name}");
    }
    let name = "private/ann@example.com/a".to_string();
    let request = ConvertRequest { file: grid(Format::Png), name, output_url: true, ..Default::default() };
    assert!(images.call(request).unwrap().url.contains("/private%2Fann%40example.com%2Fa?"));
}

#[test]
fn a_users_picture_always_loses_its_metadata() {
    let photo = include_bytes!("../../../support/picture/src/processing/tests/files/gps.jpeg");
    let has_secret = |file: &[u8]| file.windows(6).any(|bytes| bytes == b"SECRET");
    assert!(has_secret(photo));
    for (id, name) in [("ann", "private/ann/a"), ("ann", "public/ann/a"), ("", "inbox/a")] {
        let images = with_rules();
        images.call_as_user(&user(id), picture(name).file(Bytes(photo.into()))).unwrap();
        let link = images.call(LinkRequest { name: name.into(), ttl: 0 }).unwrap().url;
        let stored = images.public_get(&link).unwrap().content.0;
        assert!(!has_secret(&stored), "{name}");
        assert_eq!(Picture::decode(&stored).unwrap(), Picture::decode(photo).unwrap());
    }
}
