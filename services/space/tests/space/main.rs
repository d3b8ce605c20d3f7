//! Tests of the errors, links, listing and copying. `model` tests interleaved writes.

mod end_users;
mod model;

use sdk::blob::{PIECE_BYTES, WRONG_PLACE};
use sdk::public::LINK_EXPIRED;
use sdk::{Bytes, Reason, Result, Sandbox};
use service_space::*;
use std::time::Duration;

fn space() -> Sandbox {
    Sandbox::new(service())
}

fn create(space: &Sandbox, name: &str, content: &[u8], visibility: &str) -> Result<CreateResponse> {
    let (name, object, visibility) = (name.into(), Bytes(content.into()), visibility.into());
    space.call(CreateRequest { name, object, visibility, ..Default::default() })
}

fn update(name: &str, content: &[u8]) -> UpdateRequest {
    UpdateRequest { name: name.into(), object: Bytes(content.into()), ..Default::default() }
}

fn read(space: &Sandbox, name: &str) -> Result<SpaceObject> {
    Ok(space.call(ReadRequest { name: name.into() })?.object)
}

fn delete(space: &Sandbox, name: &str) -> Result<DeleteResponse> {
    space.call(DeleteRequest { name: name.into(), ..Default::default() })
}

fn download(space: &Sandbox, name: &str, expires_in: i64) -> Result<String> {
    Ok(space.call(DownloadRequest { name: name.into(), expires_in })?.url)
}

fn upload(space: &Sandbox, name: &str, max_bytes: i64) -> Result<String> {
    Ok(space.call(UploadRequest { name: name.into(), max_bytes, ..Default::default() })?.url)
}

fn large() -> Vec<u8> {
    (0..2 * PIECE_BYTES + 7).map(|n| (n % 251) as u8).collect()
}

#[track_caller]
fn refused<T>(what: Result<T>, endpoint: &str, reason: Reason) {
    let error = what.err().expect("a refusal");
    assert!(error.is(&reason) && error.id.trim_start_matches("space.") == endpoint, "{error:?}");
}

#[test]
fn every_endpoint_rejects_the_same_invalid_names() {
    let (space, long) = (space(), "x".repeat(513));
    create(&space, "fine", b"", "").unwrap();
    for name in ["", "/a", "a/", "a//b", ".", "a/../b", "..\\b", "a\0", "a\nb", "a\u{85}", &long] {
        let reason = if name.is_empty() { MISSING_NAME } else { BAD_NAME };
        refused(create(&space, name, b"", ""), "create", reason);
        refused(space.call(update(name, b"")), "update", reason);
        refused(delete(&space, name), "delete", reason);
        refused(space.call(HeadRequest { name: name.into() }), "head", reason);
        refused(read(&space, name), "read", reason);
        refused(download(&space, name, 0), "download", reason);
        refused(upload(&space, name, 0), "upload", reason);
        refused(space.call(MoveRequest { name: "fine".into(), to: name.into(), ..Default::default() }), "move", reason);
        refused(space.call(DeleteManyRequest { names: vec!["fine".into(), name.into()] }), "deletemany", reason);
    }
    read(&space, "fine").unwrap();
}

#[test]
fn each_refusal_names_its_reason() {
    let space = space();
    refused(create(&space, "a", b"", "Public"), "create", BAD_VISIBILITY);
    refused(create(&space, "a", &vec![0; WRITE_BYTES_MAX + 1], ""), "create", TOO_LARGE);
    refused(read(&space, "a"), "read", NOT_FOUND);
    refused(download(&space, "a", 0), "download", NOT_FOUND);
    assert_eq!(space.row_count(), 0);
    let if_match = create(&space, "a", &vec![0; READ_BYTES_MAX as usize + 1], "").unwrap().etag;
    refused(read(&space, "a"), "read", TOO_LARGE_TO_READ);
    refused(read(&space.account("other"), "a"), "read", NOT_FOUND);
    refused(create(&space, "a", b"", ""), "create", ALREADY_EXISTS);
    refused(upload(&space, "a", 0), "upload", ALREADY_EXISTS);
    let conditional = UpdateRequest { if_match: if_match.clone(), ..update("a", b"") };
    space.call(conditional.clone()).unwrap();
    refused(space.call(conditional), "update", CHANGED);
    refused(space.call(DeleteRequest { name: "a".into(), if_match }), "delete", CHANGED);
}

#[test]
fn a_replaced_object_keeps_its_creation_time_and_is_private_by_default() {
    let space = space();
    let made = create(&space, "a b/é?#%", &large(), "public").unwrap();
    assert!(space.public_get(&made.url).unwrap().content.0 == large());
    space.advance(Duration::from_nanos(5));
    space.call(update("a b/é?#%", b"secret")).unwrap();
    let object = read(&space, "a b/é?#%").unwrap();
    assert_eq!((object.created.0, object.modified.0, object.url.as_str()), (0, 5, ""));
    refused(space.public_get(&made.url), "serve", NOT_FOUND);
    refused(space.public_request(&made.url, |visit| visit.etag = made.etag.clone()), "serve", NOT_FOUND);
}

#[test]
fn a_signed_link_serves_only_the_content_it_was_signed_for() {
    let space = space();
    create(&space, "a", b"old", "").unwrap();
    let (short, long) = (download(&space, "a", 0).unwrap(), download(&space, "a", 3600).unwrap());
    space.call(update("a", b"new")).unwrap();
    space.advance(Duration::from_secs(299));
    assert_eq!(space.public_get(&short).unwrap().content.0, b"old");
    space.advance(Duration::from_secs(1));
    refused(space.public_get(&short), "", LINK_EXPIRED);
    space.advance(Duration::from_secs(600));
    refused(space.public_get(&long), "piece", NOT_FOUND);
    let link = download(&space, "a", 0).unwrap();
    delete(&space, "a").unwrap();
    create(&space, "a", b"new", "").unwrap();
    refused(space.public_get(&link), "piece", NOT_FOUND);
}

#[test]
fn an_upload_becomes_visible_atomically_and_only_once() {
    let space = space();
    let [link, rival, small] = [0, 0, 3].map(|max_bytes| upload(&space, "a", max_bytes).unwrap());
    space.public_request(&link, |visit| visit.content = large()[..PIECE_BYTES].into()).unwrap();
    refused(read(&space, "a"), "read", NOT_FOUND);
    refused(space.upload(&small, b"four"), "receive", TOO_LARGE);
    for other in [&large()[1..], b""] {
        refused(space.upload(&link, other), "receive", WRONG_PLACE);
    }
    space.upload(&link, &large()).unwrap();
    refused(space.upload(&link, b"again"), "receive", ALREADY_EXISTS);
    refused(space.upload(&rival, b"late"), "receive", ALREADY_EXISTS);
    assert!(read(&space, "a").unwrap().data.0 == large());
    delete(&space, "a").unwrap();
    refused(space.upload(&rival, b"later"), "receive", UPLOAD_ENDED);
}

#[test]
fn pages_of_any_size_list_each_object_and_folder_once() {
    let space = space();
    for name in ["c", "d/a", "d/b/1", "d/b/2", "d/b/3/4", "d/c", "d/é/1", "d/é/2", "e/1"] {
        create(&space, name, b"", "public").unwrap();
    }
    for limit in 1..9 {
        let (mut objects, mut folders, mut cursor) = (vec![], vec![], String::new());
        loop {
            let page = space.call(ListRequest { prefix: "d/".into(), delimiter: "/".into(), limit, cursor }).unwrap();
            assert!(page.objects.iter().all(|object| space.public_get(&object.url).is_ok()));
            objects.extend(page.objects.into_iter().map(|object| object.name));
            folders.extend(page.folders);
            cursor = page.cursor;
            if cursor.is_empty() {
                break;
            }
        }
        assert_eq!([objects, folders], [["d/a", "d/c"], ["d/b/", "d/é/"]], "{limit} a page");
    }
}

#[test]
fn large_folders_share_a_page_and_no_name_is_skipped_with_them() {
    let space = space();
    let highest = char::MAX;
    let mut names: Vec<_> = (0..90).map(|n| format!("{}/{n}", ["a", "b", "c"][n % 3])).collect();
    names.extend((0..4).map(|n| format!("b/{highest}{n}")));
    names.extend(["b0".into(), format!("b{highest}"), "d".into()]);
    for name in &names {
        create(&space, name, b"", "private").unwrap();
    }
    let list = |limit, cursor| space.call(ListRequest { delimiter: "/".into(), limit, cursor, ..Default::default() });
    let entries = |page: &ListResponse| {
        Vec::from_iter(page.objects.iter().map(|object| object.name.clone()).chain(page.folders.clone()))
    };
    let all = ["a/", "b/", "b0", &format!("b{highest}"), "c/", "d"].map(String::from);
    for limit in 1..9 {
        let mut page = list(limit, String::new()).unwrap();
        let mut listed = entries(&page);
        assert_eq!(listed.len(), all.len().min(limit as usize), "the first page of {limit} is full");
        while !page.cursor.is_empty() {
            page = list(limit, page.cursor).unwrap();
            assert!(entries(&page).len() <= limit as usize);
            listed.extend(entries(&page));
        }
        listed.sort();
        assert_eq!(listed, all, "{limit} a page");
    }
    (0..10).for_each(|n| _ = create(&space, &format!("e{n}"), b"", "private").unwrap());
    let page = space.call(ListRequest { limit: -1, ..Default::default() }).unwrap();
    assert_eq!(page.objects.len(), 100, "a negative limit means the default");
}

#[test]
fn a_move_keeps_content_metadata_and_ttl_and_never_overwrites() {
    let space = space();
    space.call(UpdateRequest { metadata: [("k".into(), "v".into())].into(), ttl: 9, ..update("a", &large()) }).unwrap();
    let to = |to: &str| space.call(MoveRequest { name: "a".into(), to: to.into(), ..Default::default() });
    refused(to("a"), "move", ALREADY_EXISTS);
    to("b").unwrap();
    refused(to("c"), "move", NOT_FOUND);
    let moved = read(&space, "b").unwrap();
    assert!(moved.data.0 == large() && moved.metadata["k"] == "v");
    space.advance(Duration::from_secs(9));
    refused(read(&space, "b"), "read", NOT_FOUND);
}
