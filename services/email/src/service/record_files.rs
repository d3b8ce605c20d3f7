//! Attachments that are the files of `db`'s records.
//!
//! A file's signed link proves that the caller may read it. The link is only verified, and never fetched: the content
//! comes from `space`.

use super::mime::breaks_line;
use crate::api::*;
use percent_encoding::percent_decode_str;
use sdk::prelude::*;
use sdk::public::{Links, Served};
use service_db::record_files::{DOWNLOAD, ReadRecordFileRequest};
use service_support_common::inner;
use subtle::ConstantTimeEq;

const SECOND_NS: i64 = 1_000_000_000;
const READ_AGAIN: &str = "Read the record with the file's field in `links`, and pass the file as it is";

pub fn is_of_record(file: &Attachment) -> bool {
    !file.url.is_empty() || !file.id.is_empty() || !file.r#type.is_empty() || file.size != 0
}

pub fn check(field: &str, file: &Attachment) -> Result<()> {
    if !file.content.0.is_empty() {
        let rule = "with `content`, give only `name` and `content_type`. The other fields are those of a record's file";
        return Err(BAD_ATTACHMENT.because(format!("{field}: {rule}")));
    }
    if file.url.is_empty() {
        return Err(BAD_ATTACHMENT.because(format!("{field}: the file has no `url`. {READ_AGAIN}")));
    }
    Ok(())
}

/// Returns the links of a mail with the indexes of their attachments, and leaves only their paths in the mail. A retry
/// that has read the record again, and has got a later link, is therefore the same mail.
pub fn take_links(mail: &mut SendRequest) -> Vec<(usize, String)> {
    let linked = mail.attachments.iter_mut().enumerate().filter(|(_, file)| !file.url.is_empty());
    let take = |(index, file): (usize, &mut Attachment)| {
        let path = below_route(&file.url).split('?').next().unwrap_or_default().to_string();
        (index, std::mem::replace(&mut file.url, path))
    };
    linked.map(take).collect()
}

/// Replaces the files of records with ordinary attachments.
pub async fn attach(cx: &Cx, mail: &mut SendRequest, links: Vec<(usize, String)>) -> Result<()> {
    // These reads must not shift the request ids of the handler's writes.
    let cx = cx.under(" attachments");
    let mut room = MAIL_BYTES_MAX;
    for (index, link) in links {
        let field = format!("attachments[{index}]");
        let path = verify(&cx.links(), &link, cx.node_context().now())
            .map_err(|problem| BAD_ATTACHMENT.because(format!("{field}.url: {problem}. {READ_AGAIN}")))?;
        let Served { content, content_type, .. } = read(&cx, &field, &path, room).await?;
        room -= content.0.len();
        let given = std::mem::take(&mut mail.attachments[index]);
        let name = if given.name.trim().is_empty() { path.rsplit('/').next().unwrap_or_default() } else { &given.name };
        // An end user may have chosen the name, which must not keep the mail from being sent.
        let name = name.replace(breaks_line, "_");
        let content_type = if given.content_type.is_empty() { content_type } else { given.content_type };
        mail.attachments[index] = Attachment { name, content_type, content, ..Default::default() };
    }
    Ok(())
}

/// Returns the account, path and query of a link. Its origin is not signed, and can differ between nodes.
fn below_route(link: &str) -> &str {
    link.split_once(&format!("/{}/", DOWNLOAD.name())).map_or("", |(_, rest)| rest)
}

/// Returns the path of a link that has been signed for the calling account.
fn verify(links: &Links, link: &str, now: Time) -> std::result::Result<String, &'static str> {
    let given = below_route(link);
    let is_signed = |(path, until): &(String, Time)| {
        bool::from(below_route(&links.signed(&DOWNLOAD, path, *until)).as_bytes().ct_eq(given.as_bytes()))
    };
    let (path, until) = parse(given).filter(is_signed).ok_or("is not the link of a record's file in this account")?;
    if now < until { Ok(path) } else { Err("has expired") }
}

/// Returns the path and the expiry that a link claims to have.
fn parse(link: &str) -> Option<(String, Time)> {
    let (_account, rest) = link.split_once('/')?;
    let (path, query) = rest.split_once("?expires=")?;
    let seconds: i64 = query.split('&').next()?.parse().ok()?;
    Some((percent_decode_str(path).decode_utf8().ok()?.into_owned(), Time(seconds.checked_mul(SECOND_NS)?)))
}

/// Reads a whole file of at most `room` bytes.
async fn read(cx: &Cx, field: &str, path: &str, room: usize) -> Result<Served> {
    let mut whole = piece(cx, field, path, 0).await?;
    if whole.size > room as u64 {
        let size = whole.size;
        return Err(TOO_LARGE.because(format!("{field}: with its {size} bytes, the attachments have more than 8 MiB")));
    }
    // The file of a record never changes, so its pieces fit together.
    for at in (whole.content.0.len()..whole.size as usize).step_by(sdk::blob::PIECE_BYTES) {
        whole.content.0.extend(piece(cx, field, path, at).await?.content.0);
    }
    Ok(whole)
}

async fn piece(cx: &Cx, field: &str, path: &str, at: usize) -> Result<Served> {
    match inner::call(cx, ReadRecordFileRequest { name: format!("/{path}"), at: at as i64 }).await {
        Err(error) if error.is_refusal() && error.code == 404 => {
            Err(BAD_ATTACHMENT.because(format!("{field}: the file has been deleted")))
        }
        served => served,
    }
}
