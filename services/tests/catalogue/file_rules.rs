//! Every public route of a service with file rules meets every kind of rule, whichever endpoint has stored the file and
//! whether the rule was set before or after that. A new route or service fails here until it has been added.

use sdk::{EndUser, Result, Sandbox, Service};
use serde_json::{Value, json};
use wire::endpoint::property::Property::HasFileRules;

const GIF: &str = "R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs=";
/// A name that every prefix below covers.
const NAME: &str = "a/red/ann/dot.png";
const PREFIXES: &[&str] = &["", "a/", "a/red/$user/", "a/$app.joined/", "a/$app.joined/$user/"];
const READERS: &[&str] = &["anybody", "users", "owner", "members", "$app.owned", ""];

/// Stores a file under [`NAME`] and asks for it to be public. Returns the URL in the reply.
type Store = fn(&Sandbox) -> Result<Value>;

const IMAGE_STORES: &[Store] = &[
    |on| url(on, "Upload", json!({"name": NAME, "base64": GIF, "variants": true})),
    |on| url(on, "Resize", json!({"name": NAME, "base64": GIF, "width": 2, "outputURL": true})),
    |on| url(on, "Convert", json!({"name": NAME, "base64": GIF, "outputURL": true})),
];
const SPACE_STORES: &[Store] = &[
    |on| url(on, "Create", json!({"name": NAME, "object": GIF, "visibility": "public"})),
    |on| url(on, "Update", json!({"name": NAME, "object": GIF, "visibility": "public"})),
    |on| url(on, "Copy", json!({"name": "source", "to": NAME, "visibility": "public"})),
    |on| url(on, "Move", json!({"name": "source", "to": NAME, "visibility": "public"})),
    |on| {
        let link = url(on, "Upload", json!({"name": NAME, "visibility": "public"}))?;
        on.upload(text(&link), b"content").map(|_| Value::Null)
    },
];

fn url(on: &Sandbox, endpoint: &str, request: Value) -> Result<Value> {
    Ok(on.call_json(endpoint, request)?["url"].take())
}

fn text(value: &Value) -> &str {
    value.as_str().expect("the reply has a URL")
}

fn set_rule(on: &Sandbox, prefix: &str, read: &str) -> Result<Value> {
    on.call_json("SetRules", json!({"rules": [{"prefix": prefix, "read": read, "write": "users"}]}))
}

/// Returns a sandbox with the public file `source`, and the permanent URL that a stranger derives from that file's.
fn start(service: &Service) -> (Sandbox, String) {
    let on = Sandbox::new(service.clone());
    let source = match service.name() {
        "image" => url(&on, "Upload", json!({"name": "source", "base64": GIF})),
        _ => url(&on, "Create", json!({"name": "source", "object": GIF, "visibility": "public"})),
    };
    let guessed = text(&source.unwrap()).replace("/source", &format!("/{NAME}"));
    (on, guessed)
}

/// Checks every route of the service against the stored file.
fn check_routes(service: &Service, on: &Sandbox, guessed: &str, is_public: bool, case: &str) {
    let bare = guessed.split('?').next().unwrap();
    for routed in service.routes() {
        let link = match routed.route.name() {
            "images" | "space" => {
                let missing = on.public_get(&bare.replace("dot.png", "none.png")).unwrap_err();
                for url in [guessed.into(), bare.into(), bare.replace(NAME, &NAME.replace('/', "%2F"))] {
                    let served = on.public_get(&url).map(drop);
                    assert_eq!(served, if is_public { Ok(()) } else { Err(missing.clone()) }, "{case}: {url}");
                }
                match on.public_get(&format!("{bare}?w=1&format=png")) {
                    Ok(served) => assert!(is_public && served.max_age == 0, "{case}: a variant"),
                    Err(error) => assert_eq!(error == missing, !is_public, "{case}: a variant"),
                }
                continue;
            }
            "private-images" => url(on, "Link", json!({"name": NAME})).unwrap(),
            "download" => url(on, "Download", json!({"name": NAME})).unwrap(),
            "upload" => {
                let link = url(on, "Upload", json!({"name": "new"})).unwrap();
                assert!(on.public_get(&text(&link).replace("/new?", &format!("/{NAME}?"))).is_err(), "{case}");
                continue;
            }
            // These serve the files of records, whose names no object of a caller can have.
            "record-files" | "record-uploads" => {
                let link = url(on, "Download", json!({"name": NAME})).unwrap();
                let other = text(&link).replace("/download/", &format!("/{}/", routed.route.name()));
                assert!(on.public_get(&other).is_err(), "{case}");
                continue;
            }
            other => panic!("say here what the route /{other} serves under a rule"),
        };
        assert!(on.public_get(text(&link)).is_ok(), "{case}: {link}");
        assert!(on.public_get(text(&link).split('?').next().unwrap()).is_err(), "{case}: {link} without its signature");
    }
}

#[test]
fn every_public_route_meets_every_file_rule() {
    let mut cases = 0;
    for service in services::all().iter().filter(|service| service.endpoints().any(|one| one.has(HasFileRules))) {
        let stores = match service.name() {
            "image" => IMAGE_STORES,
            "space" => SPACE_STORES,
            other => panic!("list here how {other} stores files"),
        };
        let rules = PREFIXES.iter().flat_map(|prefix| READERS.iter().map(move |read| (*prefix, *read)));
        for (prefix, read) in rules.filter(|(prefix, read)| set_rule(&start(service).0, prefix, read).is_ok()) {
            for (at, store) in stores.iter().enumerate() {
                let (is_public, case) = (read == "anybody", format!("{} {at}, {prefix:?}, {read:?}", service.name()));
                cases += 1;

                let (on, guessed) = start(service);
                set_rule(&on, prefix, read).unwrap();
                match store(&on) {
                    Ok(reply) => {
                        assert!(reply.as_str().is_none_or(|url| on.public_get(url).is_ok()), "{case}: {reply}");
                        check_routes(service, &on, &guessed, is_public, &case);
                    }
                    Err(error) => assert!(!is_public && error.reason == "bad_visibility", "{case}: {error}"),
                }

                let (on, guessed) = start(service);
                set_rule(&on, prefix, "anybody").unwrap();
                store(&on).unwrap();
                set_rule(&on, prefix, read).unwrap();
                check_routes(service, &on, &guessed, is_public, &format!("{case}, set later"));
                set_rule(&on, prefix, "anybody").unwrap();
                check_routes(service, &on, &guessed, true, &format!("{case}, opened again"));
            }
        }
    }
    assert_eq!(cases, 21 * (IMAGE_STORES.len() + SPACE_STORES.len()), "21 of the rules are valid");
}

#[test]
fn a_private_folders_pictures_are_listed_with_links_and_stay_private_without_its_rule() {
    let service = services::image::service();
    let (on, guessed) = start(&service);
    set_rule(&on, "a/", "anybody").unwrap();
    IMAGE_STORES[0](&on).unwrap();
    set_rule(&on, "a/", "users").unwrap();
    let request = services::image::ListRequest::default().prefix("a/".into());
    let listed = on.call_as_user(&EndUser::default().id("ann".into()), request).unwrap().images.remove(0);
    assert!(listed.details.private && on.public_get(&listed.url).is_ok(), "{listed:?}");

    IMAGE_STORES[0](&on).unwrap();
    on.call_json("SetRules", json!({})).unwrap();
    check_routes(&service, &on, &guessed, false, "without rules");
}
