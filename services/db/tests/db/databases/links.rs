//! Tests of `links` and `total` in reads, and of `expand` in a search.

use super::files::App;
use super::*;
use database::files::links::PERIOD;

fn tables() -> Value {
    json!({
        "customers": {"files": {"logo": {}}, "rules": {"read": "org == $user"}},
        "jobs": {
            "files": {"photos": {"max": 2}},
            "references": {"customer": "customers"},
            "search": ["title"],
            "vector": {"field": "v", "dimensions": 2},
            "rules": {"read": "org == $user", "update": "org == $user"},
        },
    })
}

/// Ann has the jobs 1 and 2, of which the second refers to a customer that she cannot read. Bob has job 3.
fn firm() -> App {
    let app = App::new(tables());
    for org in ["ann", "bob"] {
        let request =
            json!({"table": "app/customers", "field": "logo", "name": "l", "content": sdk::Bytes(org.into())});
        let logo = app.db.ask::<StoreFileRequest>(request).unwrap().file;
        write(&app.db, [create("customers", org, json!({"org": org, "logo": logo}))]);
    }
    for (id, org, customer) in [("1", "ann", "ann"), ("2", "ann", "bob"), ("3", "bob", "bob")] {
        let photo = app.store(None, "photos", "p", id.as_bytes()).unwrap();
        let job = json!({"org": org, "customer": customer, "title": "leak", "v": [1, 0], "photos": [photo]});
        write(&app.db, [create("jobs", id, job)]);
    }
    app
}

/// Returns the sorted contents of the links at `pointer`, with `-` for each record that has none.
fn served(app: &App, records: &[sdk::JsonObject], pointer: &str) -> String {
    let content = |record: &sdk::JsonObject| match json!(record).pointer(pointer).and_then(Value::as_str) {
        Some(url) => String::from_utf8(app.space.public_get(url).unwrap().content.0).unwrap(),
        None => "-".into(),
    };
    let mut all: Vec<String> = records.iter().map(content).collect();
    all.sort();
    all.join(" ")
}

fn with(mut request: Value, more: Value) -> Value {
    request.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    request
}

#[test]
fn reads_and_searches_link_the_files_of_readable_records() {
    let app = firm();
    let request = json!({"table": "app/jobs", "expand": ["customer"], "links": ["photos", "customer.logo"]});
    let read = |more| call::<ReadRequest>(&app.db, Some("ann"), with(request.clone(), more)).unwrap().records;
    let search = |more| call::<SearchRequest>(&app.db, Some("ann"), with(request.clone(), more)).unwrap().records;
    let pages = [
        read(json!({})),
        read(json!({"fields": ["photos.name"]})),
        search(json!({"text": "leak"})),
        search(json!({"near": [1, 0], "fields": ["photos.id"]})),
    ];
    for records in pages {
        assert_eq!(served(&app, &records, "/photos/0/url"), "1 2");
        assert_eq!(served(&app, &records, "/_expand/customer/logo/url"), "- ann");
    }
    assert_eq!(served(&app, &read(json!({"expand": [], "links": ["photos"]})), "/photos/0/url"), "1 2");
    assert_eq!(served(&app, &read(json!({"links": ["customer.logo"]})), "/photos/0/url"), "- -");

    let request = json!({"table": "app/customers", "expand": ["jobs.customer"], "links": ["jobs.customer.photos"]});
    let customers = call::<ReadRequest>(&app.db, Some("bob"), request).unwrap().records;
    assert_eq!(served(&app, &customers, "/_expand/jobs.customer/0/photos/0/url"), "3");
}

#[test]
fn a_name_that_is_no_file_field_is_refused() {
    let s = with_tables(tables());
    for (request, why) in [
        (json!({"links": ["title"]}), "links: title: this is not a file field of jobs"),
        (json!({"links": ["customer.logo"]}), "or of a record that `expand` adds"),
        (json!({"links": ["customer.org"], "expand": ["customer"]}), "not a file field of customers"),
        (json!({"links": ["photos"], "table": "alone"}), "links: photos is not a file field"),
    ] {
        let request = with(json!({"table": "app/jobs"}), request);
        refused(s.ask::<ReadRequest>(request.clone()), BAD_PATH, why);
        refused(s.ask::<GetRequest>(with(request.clone(), json!({"id": "1"}))), BAD_PATH, why);
        refused(s.ask::<SearchRequest>(with(request, json!({"text": "leak"}))), BAD_PATH, why);
    }
}

#[test]
fn a_renamed_field_with_links_can_be_saved_as_it_was_read() {
    let (app, mut renamed) = (firm(), tables());
    renamed["jobs"]["renamed"] = json!({"photos": "pictures"});
    set_schema(&app.db, json!({"tables": renamed})).unwrap();
    let stored = || records(&app.db, None, "jobs")[0]["pictures"].clone();
    let before = stored();
    let request = json!({"table": "app/jobs", "id": "1", "links": ["photos"]});
    let mut record = json!(call::<GetRequest>(&app.db, Some("ann"), request).unwrap().record);
    assert!(record["photos"][0]["url"].is_string());
    assert_eq!(record["photos"], record["pictures"]);
    let request = json!({"table": "app/jobs", "id": "1", "links": ["pictures"], "fields": ["photos.name"]});
    assert_eq!(app.db.ask::<GetRequest>(request).unwrap().record.0["photos"], record["photos"]);

    transact(&app.db, Some("ann"), &[update("jobs", "1", record.clone())]).unwrap();
    assert_eq!(stored(), before);
    record["photos"] = json!([]);
    transact(&app.db, Some("ann"), &[update("jobs", "1", record)]).unwrap();
    assert_eq!(stored(), json!([]));
}

#[test]
fn a_live_page_gets_new_links_before_they_expire() {
    let app = firm();
    let now = || app.db.view("app/", |view| sdk::Read::now(view));
    let expiry = database::files::links::expiry(now());
    // Nothing is written. Each of these lets the page's timer run out once.
    (0..12).for_each(|_| app.db.meanwhile(|_| {}));
    let request = WatchPageRequest::default().table("app/jobs".into()).links(vec!["photos".into()]);
    let pages = app.db.first_items(request, 2).unwrap();
    assert_ne!(pages[0].records[0].0["photos"][0]["url"], pages[1].records[0].0["photos"][0]["url"]);
    assert!(now() < expiry && now().plus(PERIOD) >= expiry);
}

#[test]
fn a_total_counts_the_readable_matches_of_all_pages() {
    let s = with_tables(tables());
    let job = |id: u8, org: &str| create("jobs", id, json!({"org": org}));
    write(&s, [job(1, "ann"), job(2, "bob")]);
    let request = json!({"table": "app/jobs", "limit": 1, "total": true});
    s.meanwhile(move |s| write(s, [job(3, "ann"), job(4, "ann")]));
    s.meanwhile(move |s| write(s, [job(5, "bob")]));
    s.meanwhile(|s| write(s, [update("jobs", "4", json!({"org": "bob"}))]));
    let watch: WatchPageRequest = serde_json::from_value(request.clone()).unwrap();
    let pages = s.items_as_user(&person("ann"), watch).unwrap();
    assert_eq!(Vec::from_iter(pages.iter().map(|page| page.total)), [Some(1), Some(3), Some(2)]);

    let total = |more| s.ask::<ReadRequest>(with(request.clone(), more)).unwrap().total;
    assert_eq!(total(json!({"offset": 4})), Some(5));
    assert_eq!(total(json!({"offset": 1, "id": "2"})), Some(1));
    assert_eq!(total(json!({"query": "org == $org", "params": {"org": "bob"}})), Some(3));
    assert_eq!(total(json!({"total": false})), None);
}
