//! Tests of attachments that are the files of records.

use super::*;
use mail_parser::{MessageParser, MimeHeaders};
use sdk::{Bytes, Time};
use serde_json::json;
use service_db::record_files::{DOWNLOAD, RemoveRecordFileRequest, UPLOAD, WriteRecordFileRequest};
use std::time::Duration;

const PATH: &str = "field/00ff/id/Report 7?.pdf";
const HOUR: Duration = Duration::from_hours(1);

/// Returns `email`, its mail server, and a `space` that has this file.
fn with_file(content: &[u8]) -> (Sandbox, FakeSmtp, Sandbox) {
    let ((on, smtp), space) = (with_smtp(), Sandbox::new(service_space::service()));
    space.call(WriteRecordFileRequest { name: format!("/{PATH}"), content: Bytes(content.into()) }).unwrap();
    (on.beside(&space), smtp, space)
}

fn after(on: &Sandbox, time: Duration) -> Time {
    on.cx().node_context().now().plus(time)
}

fn link(on: &Sandbox, valid: Duration) -> String {
    on.cx().links().signed(&DOWNLOAD, PATH, after(on, valid))
}

fn attaching(url: String) -> SendRequest {
    mail().attachments(vec![Attachment::default().url(url)])
}

#[test]
fn a_file_of_several_pieces_is_attached_as_a_record_has_it() {
    let content: Vec<u8> = b"%PDF-1.7\n".iter().copied().chain((0..600_000_u32).map(|n| (n % 251) as u8)).collect();
    let (on, smtp, _space) = with_file(&content);
    let file = json!({"id": "id", "name": "Job\n7.pdf", "type": "text/html", "size": 1, "url": link(&on, HOUR)});
    let request =
        json!({"from": "Shop", "to": "joe@example.com", "subject": "Hi", "text_body": "Hi", "attachments": [file]});
    on.call_json("Send", request).unwrap();

    let sent = smtp.last().message;
    let parsed = MessageParser::default().parse(&sent).unwrap();
    let attached = parsed.attachment(0).unwrap();
    assert_eq!(attached.attachment_name(), Some("Job_7.pdf"));
    assert_eq!(attached.content_type().unwrap().subtype(), Some("pdf"));
    assert!(attached.contents() == content);
    assert!(on.fetches().is_empty());
}

#[test]
fn only_a_current_link_of_the_calling_account_gives_access() {
    let (on, smtp, space) = with_file(b"secret");
    let (valid, foreign) = (link(&on, HOUR), "is not the link of a record's file in this account");
    let upload = on.cx().links().signed(&UPLOAD, PATH, after(&on, HOUR)).replace(UPLOAD.name(), DOWNLOAD.name());
    let with = |file: Attachment| mail().attachments(vec![file]);
    for (request, problem) in [
        (with(Attachment::default().id("id".into()).name("a.pdf".into())), "has no `url`. Read the record with"),
        (with(Attachment::default().url(valid.clone()).content(Bytes(vec![1]))), "with `content`"),
        (attaching(link(&on, Duration::ZERO)), "has expired. Read the record with"),
        (attaching(link(&on.account("other"), HOUR)), foreign),
        (attaching(upload), foreign),
        (attaching(valid.replace("/id/", "/other/")), foreign),
        (attaching(valid.replace("?expires=", "?expires=1")), foreign),
        (attaching(valid.replace("?expires=", "?expires=99999999999")), foreign),
        (attaching(valid[..valid.len() - 1].into()), foreign),
        (attaching(format!("{valid}&w=200")), foreign),
        (attaching("https://example.com/a.pdf".into()), foreign),
    ] {
        let error = on.call(request).unwrap_err();
        assert!(error.is(&BAD_ATTACHMENT) && error.detail.contains(problem), "{error:?}");
    }
    space.call(RemoveRecordFileRequest { name: format!("/{PATH}") }).unwrap();
    assert!(on.call(attaching(valid)).unwrap_err().detail.contains("has been deleted"));
    assert!(smtp.count() == 0 && on.fetches().is_empty());
}

#[test]
fn linked_files_count_towards_the_size_of_a_mail() {
    let (on, smtp, _space) = with_file(&vec![7; 1 << 20]);
    let linked = Attachment::default().url(link(&on, HOUR));
    let inline = Attachment::default().name("a".into()).content(Bytes(vec![7; 7 << 20]));
    for files in [vec![linked.clone(); 9], vec![linked, inline]] {
        assert!(on.call(mail().attachments(files)).unwrap_err().is(&TOO_LARGE));
    }
    assert_eq!(smtp.count(), 0);
}
