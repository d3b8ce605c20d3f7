mod path;

use sdk::blob::{PIECE_BYTES, WRONG_PLACE};
use sdk::{Bytes, Error, Reason, Result, Sandbox, Time};
use service_file::*;
use std::time::Duration;

fn files() -> Sandbox {
    Sandbox::new(service())
}

fn save(files: &Sandbox, path: &str, content: &str) -> Result<SaveResponse> {
    let file = Record { path: path.into(), content: content.into(), ..Default::default() };
    files.call(SaveRequest { file, ..Default::default() })
}

fn read(files: &Sandbox, path: &str) -> Result<Record> {
    Ok(files.call(ReadRequest { path: path.into(), ..Default::default() })?.file)
}

fn list(files: &Sandbox, path: &str) -> String {
    let listed = files.call(ListRequest { path: path.into(), ..Default::default() }).unwrap();
    listed.files.into_iter().map(|file| file.path + " ").collect()
}

fn upload(files: &Sandbox, at: usize, content: &[u8], last: bool) -> Result<UploadResponse> {
    let (path, upload, content) = ("big".to_string(), "u".to_string(), Bytes(content.to_vec()));
    files.call(UploadRequest { path, upload, at: at as i64, content, last, ..Default::default() })
}

fn download(files: &Sandbox, from: usize, length: usize, if_version: i64) -> Result<Vec<DownloadResponse>> {
    let (from, length) = (from as i64, length as i64);
    files.items(DownloadRequest { path: "big".into(), from, length, if_version, ..Default::default() })
}

fn refused<T: std::fmt::Debug>(what: Result<T>, id: &str, reason: Reason) {
    let error: Error = what.unwrap_err();
    assert!(error.is(&reason) && error.id == id, "{error:?}");
}

#[test]
fn the_documented_examples_pass() {
    Sandbox::check_examples(service());
}

#[test]
fn reading_a_file_returns_its_latest_saved_content() {
    let files = files();
    files.advance(Duration::from_secs(1));
    save(&files, "a.txt", "one").unwrap();
    let first = read(&files, "/a.txt").unwrap();
    assert_eq!((first.path.as_str(), first.content.as_str(), first.size), ("/a.txt", "one", 3));
    files.advance(Duration::from_secs(1));
    save(&files, "//a.txt", "two!").unwrap();
    let second = read(&files, "a.txt").unwrap();
    assert_eq!((second.content.as_str(), second.created, second.updated), ("two!", first.created, Time(2_000_000_000)));
    assert!(second.version > first.version);
    let file = Record { path: "a.txt".into(), ..Default::default() };
    let stale = SaveRequest { file: file.clone(), if_version: first.version, ..Default::default() };
    refused(files.call(stale), "file.save", CHANGED);
    files.call(SaveRequest { file, if_version: second.version, ..Default::default() }).unwrap();
    assert!(files.account("other").call(ReadRequest { path: "a.txt".into(), ..Default::default() }).is_err());
    let project = ReadRequest { path: "a.txt".into(), project: "other".into() };
    refused(files.call(project), "file.read", NOT_FOUND);
}

#[test]
fn binary_content_is_transferred_as_base64() {
    let files = files();
    let file = Record { path: "a".into(), content: "AP8=".into(), encoding: Encoding::Base64, ..Default::default() };
    files.call(SaveRequest { file: file.clone(), ..Default::default() }).unwrap();
    let back = read(&files, "a").unwrap();
    assert_eq!((back.content.as_str(), back.encoding, back.size), ("AP8=", Encoding::Base64, 2));
    let broken = Record { content: "?".into(), ..file };
    refused(files.call(SaveRequest { file: broken, ..Default::default() }), "file.save", BAD_CONTENT);
}

#[test]
fn folders_are_listed_and_deleted_by_whole_segments() {
    let files = files();
    for path in ["doc/a", "doc/b/c", "documents/x", "doc", "z"] {
        save(&files, path, path).unwrap();
    }
    assert_eq!(list(&files, ""), "/doc /doc/a /doc/b/c /documents/x /z ");
    assert_eq!(
        (list(&files, "/doc"), list(&files, "doc/")),
        ("/doc /doc/a /doc/b/c ".into(), "/doc/a /doc/b/c ".into())
    );
    let page = |cursor| files.call(ListRequest { limit: 2, cursor, ..Default::default() }).unwrap();
    let first = page(String::new());
    assert_eq!((first.files.len(), page(first.cursor).files[0].path.as_str()), (2, "/doc/b/c"));
    let delete = |path: &str| files.call(DeleteRequest { path: path.into(), ..Default::default() });
    delete("doc/").unwrap();
    assert_eq!(list(&files, ""), "/doc /documents/x /z ");
    delete("doc").unwrap();
    delete("never").unwrap();
    delete("/").unwrap();
    assert_eq!(files.row_count(), 0);
    refused(delete(""), "file.delete", MISSING_BOTH);
}

#[test]
fn a_whole_project_is_deleted_only_by_the_path_slash() {
    let files = files();
    let save = r#"{"file": {"project": "site", "path": "a.txt", "content": "a"}}"#;
    files.call_json("Save", save.parse().unwrap()).unwrap();
    for request in
        [r#"{"project": "site"}"#, r#"{"project": "site", "path": ""}"#, r#"{"project": "site", "path": null}"#]
    {
        let error = files.call_json("Delete", request.parse().unwrap()).unwrap_err();
        assert!(error.is(&MISSING_PATH) && error.detail.contains("Use /"), "{error}");
    }
    files.call(DeleteRequest { project: "site".into(), path: "/".into(), ..Default::default() }).unwrap();
    assert_eq!(files.row_count(), 0);
}

#[test]
fn a_large_file_is_uploaded_in_parts_and_appears_only_when_complete() {
    let files = files();
    let content: Vec<u8> = (0..2 * PIECE_BYTES + 100).map(|n| (n / 7) as u8).collect();
    let part = |n: usize| &content[n * PIECE_BYTES..content.len().min((n + 1) * PIECE_BYTES)];
    save(&files, "big", "old").unwrap();
    assert_eq!(upload(&files, 0, part(0), false).unwrap().received, PIECE_BYTES as i64);
    refused(upload(&files, 2 * PIECE_BYTES, part(2), true), "file.upload", WRONG_PLACE);
    assert_eq!(
        upload(&files, 0, part(0), false).unwrap().received,
        PIECE_BYTES as i64,
        "a repeated part must count once"
    );
    assert_eq!(
        upload(&files, 0, b"", false).unwrap().received,
        PIECE_BYTES as i64,
        "an empty part must report the progress"
    );
    upload(&files, PIECE_BYTES, part(1), false).unwrap();
    assert_eq!(read(&files, "big").unwrap().content, "old");
    let done = upload(&files, 2 * PIECE_BYTES, part(2), true).unwrap();
    assert_eq!(done.received, content.len() as i64);

    let whole = download(&files, 0, 0, 0).unwrap();
    assert_eq!((whole.len(), whole[0].size, whole[0].version), (3, content.len() as i64, done.version));
    let joined =
        |pieces: Vec<DownloadResponse>| pieces.into_iter().flat_map(|piece| piece.content.0).collect::<Vec<_>>();
    assert_eq!(joined(whole), content);
    for (from, length) in
        [(0, 1), (5, PIECE_BYTES), (PIECE_BYTES - 1, 2), (PIECE_BYTES, PIECE_BYTES), (content.len(), 9)]
    {
        let want = &content[from..content.len().min(from + length)];
        assert_eq!(joined(download(&files, from, length, done.version).unwrap()), want, "{from} {length}");
    }
    save(&files, "big", "new").unwrap();
    refused(download(&files, 5, 0, done.version), "file.download", CHANGED);
    files.call(DeleteRequest { path: "big".into(), ..Default::default() }).unwrap();
    files.advance(Duration::from_secs(100_000));
    assert_eq!(files.row_count(), 0, "deleting a file must delete its old content too");
}

#[test]
fn the_same_content_has_the_same_digest() {
    let files = files();
    let digest = |content: &[u8]| upload(&files, 0, content, true).unwrap().digest;
    let (empty, a, b) = (digest(b""), digest(b"a"), digest(b"b"));
    assert!(a != b && a != empty && a == digest(b"a") && a.len() == 64);
}

#[test]
fn parts_of_different_uploads_with_the_same_name_are_never_mixed() {
    let files = files();
    let (ours, theirs) = ([1; PIECE_BYTES], [2; PIECE_BYTES]);
    upload(&files, 0, &ours, false).unwrap();
    refused(upload(&files, 0, &theirs, false), "file.upload", WRONG_PLACE);
    refused(upload(&files, 0, &ours[1..], false), "file.upload", WRONG_PLACE);
    refused(upload(&files, 5, &ours[5..], false), "file.upload", WRONG_PLACE);
    upload(&files, PIECE_BYTES, &theirs, false).unwrap();
    refused(upload(&files, 0, &ours, true), "file.upload", WRONG_PLACE);
    refused(upload(&files, 0, b"", true), "file.upload", WRONG_PLACE);
    let done = upload(&files, PIECE_BYTES, &theirs, true).unwrap();
    assert_eq!(done.received as usize, 2 * PIECE_BYTES, "resending the final part with `last` must finish the upload");
    refused(upload(&files, PIECE_BYTES, &theirs, true), "file.upload", WRONG_PLACE);
    refused(upload(&files, 0, b"", true), "file.upload", WRONG_PLACE);
    assert_eq!(upload(&files, 0, b"", false).unwrap(), done, "an empty part must return the finished upload's reply");
    assert_eq!(download(&files, 0, 0, 0).unwrap()[0].content.0, ours);
}

#[test]
fn an_upload_is_removed_when_it_is_cancelled_or_its_file_is_deleted() {
    let files = files();
    for name in ["u", ""] {
        upload(&files, 0, &[7; PIECE_BYTES], false).unwrap();
        files.call(DeleteRequest { path: "big".into(), upload: name.into(), ..Default::default() }).unwrap();
        assert_eq!(upload(&files, 0, b"", false).unwrap().received, 0);
    }
    files.advance(Duration::from_secs(100_000));
    assert_eq!(files.row_count(), 0);
}

#[test]
fn a_write_can_be_conditional_on_the_current_version() {
    let files = files();
    let path = || "big".to_string();
    let send = |if_version| {
        files.call(UploadRequest {
            path: path(),
            content: Bytes(vec![1]),
            last: true,
            if_version,
            ..Default::default()
        })
    };
    refused(send(7), "file.upload", CHANGED);
    let first = send(-1).unwrap().version;
    refused(send(-1), "file.upload", CHANGED);
    let second = send(first).unwrap().version;
    let delete = |if_version| files.call(DeleteRequest { path: path(), if_version, ..Default::default() });
    refused(delete(first), "file.delete", CHANGED);
    delete(second).unwrap();
    refused(read(&files, "big"), "file.read", NOT_FOUND);
}

#[test]
fn an_abandoned_upload_is_dropped() {
    let files = files();
    upload(&files, 0, &[7; PIECE_BYTES], false).unwrap();
    files.advance(Duration::from_secs(86_399));
    assert_eq!(upload(&files, 0, b"", false).unwrap().received, PIECE_BYTES as i64);
    files.advance(Duration::from_secs(2));
    assert_eq!(files.row_count(), 0);
}

#[test]
fn each_refusal_names_its_reason() {
    let files = files();
    refused(save(&files, "", ""), "file.save", MISSING_PATH);
    refused(save(&files, "a/../b", ""), "file.save", BAD_PATH);
    refused(read(&files, "a"), "file.read", NOT_FOUND);
    refused(read(&files, ""), "file.read", MISSING_PATH);
    let large = "x".repeat(CONTENT_BYTES_MAX + 1);
    refused(save(&files, "a", &large), "file.save", TOO_LARGE);
    save(&files, "a", &large[1..]).unwrap();
    assert_eq!(read(&files, "a").unwrap().content.len(), CONTENT_BYTES_MAX);
    refused(publish(&files, "a/./b"), "file.save", BAD_PATH);
}

fn publish(files: &Sandbox, path: &str) -> Result<String> {
    let file = Record { path: path.into(), content: "for all".into(), ..Default::default() };
    Ok(files.call(SaveRequest { file, public: true, ..Default::default() })?.url)
}

#[test]
fn a_file_that_replaces_a_public_file_is_private() {
    for deleted in ["other", "big", "/"] {
        for is_uploaded in [false, true] {
            let files = files();
            let url = publish(&files, "big").unwrap();
            let to_record = || files.call(ReadRequest { path: "big".into(), ..Default::default() }).unwrap();
            assert_eq!(
                (files.public_get(&url).unwrap().content.0, to_record().url),
                (b"for all".to_vec(), url.clone())
            );
            files.call(DeleteRequest { path: deleted.into(), ..Default::default() }).unwrap();
            assert_eq!(files.public_get(&url).is_ok(), deleted == "other");
            match is_uploaded {
                true => drop(upload(&files, 0, b"secret", true).unwrap()),
                false => drop(save(&files, "big", "secret").unwrap()),
            }
            refused(files.public_get(&url), "file.serve", NOT_FOUND);
            assert!(!to_record().public);
        }
    }
}

#[test]
fn caches_keep_a_public_file_only_under_the_url_of_its_current_version() {
    let files = files();
    let [old, new] = [(); 2].map(|()| publish(&files, "a").unwrap());
    let bare = new.split('?').next().unwrap();
    assert_eq!([&*new, &*old, bare].map(|url| files.public_get(url).unwrap().max_age), [3600, 0, 0]);
}
