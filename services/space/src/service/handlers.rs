//! The handlers for operations that span several pieces or several objects.

use super::links;
use super::rows::{PUBLIC, check_name};
use crate::api::*;
use sdk::blob::PIECE_BYTES;
use sdk::prelude::*;

pub async fn create(cx: Cx, req: CreateRequest) -> Result<CreateResponse> {
    let CreateRequest { object, name, visibility, content_type, metadata, ttl } = req;
    write(&cx, name, Terms { visibility, content_type, metadata, ttl, ..Terms::default() }, &object.0).await
}

pub async fn update(cx: Cx, req: UpdateRequest) -> Result<UpdateResponse> {
    let UpdateRequest { object, name, visibility, content_type, metadata, ttl, if_match } = req;
    let terms = Terms { visibility, content_type, metadata, ttl, if_match, replaces: true };
    let CreateResponse { url, etag } = write(&cx, name, terms, &object.0).await?;
    Ok(UpdateResponse { url, etag })
}

/// Refuses an invalid name, and refuses to make an object public if a rule would keep its URL from working.
async fn check_target(cx: &Cx, name: &str, visibility: &str) -> Result<()> {
    check_name(name)?;
    if visibility == PUBLIC && !links::may_be_public(cx, name).await? {
        let rule = "visibility: a rule limits who may read this name, so it cannot be public. Share it with \
            space.Download, or set the rule's `read` to `anybody`";
        return Err(BAD_VISIBILITY.because(rule));
    }
    Ok(())
}

async fn write(cx: &Cx, name: String, terms: Terms, whole: &[u8]) -> Result<CreateResponse> {
    check_target(cx, &name, &terms.visibility).await?;
    write_pieces(cx, name, terms, whole).await
}

pub async fn write_pieces(cx: &Cx, name: String, terms: Terms, whole: &[u8]) -> Result<CreateResponse> {
    let piece =
        |at: usize| (Bytes(whole[at..whole.len().min(at + PIECE_BYTES)].to_vec()), at + PIECE_BYTES >= whole.len());
    let (content, last) = piece(0);
    let made = cx.call(BeginRequest { name: name.clone(), terms, content, last }).await.map_err(as_own)?;
    for at in (PIECE_BYTES..whole.len()).step_by(PIECE_BYTES) {
        let (content, last) = piece(at);
        send(cx, PartRequest { name: name.clone(), etag: made.etag.clone(), at: at as i64, content, last }).await?;
    }
    Ok(made)
}

/// Sends one piece. If the write is refused, its stored pieces are discarded. After any other error, the write can be
/// resumed with the same request id.
async fn send(cx: &Cx, part: PartRequest) -> Result<()> {
    let discard = DiscardRequest { name: part.name.clone(), etag: part.etag.clone() };
    let Err(error) = cx.call(part).await else { return Ok(()) };
    if error.is_refusal() {
        // If this fails, the write's timer discards the content.
        let _ = cx.call(discard).await;
    }
    Err(as_own(error))
}

pub async fn read(cx: Cx, req: ReadRequest) -> Result<ReadResponse> {
    let head = cx.call(HeadRequest { name: req.name }).await.map_err(as_own)?.object;
    if head.size > READ_BYTES_MAX {
        return Err(TOO_LARGE_TO_READ.because("the object exceeds max read size (5 MiB), use Download"));
    }
    let mut data = Bytes(Vec::with_capacity(head.size as usize));
    for at in (0..head.size).step_by(PIECE_BYTES) {
        data.0.extend(piece(&cx, &head, at).await?.0);
    }
    let HeadObject { name, modified, created, visibility, url, size, content_type, etag, metadata, .. } = head;
    let object = SpaceObject { name, modified, created, visibility, url, size, content_type, etag, metadata, data };
    Ok(ReadResponse { object })
}

async fn piece(cx: &Cx, of: &HeadObject, at: i64) -> Result<Bytes> {
    let request = PieceRequest { name: of.name.clone(), etag: of.etag.clone(), at, if_public: false };
    Ok(cx.call(request).await.map_err(as_own)?.content)
}

pub async fn copy(cx: Cx, req: CopyRequest) -> Result<CreateResponse> {
    let source = pin(&cx, req.name).await?;
    duplicate(&cx, &source, req.to, req.visibility).await
}

pub async fn rename(cx: Cx, req: MoveRequest) -> Result<CreateResponse> {
    let source = pin(&cx, req.name).await?;
    relocate(&cx, source, req.to, req.visibility).await
}

/// Describes the source of a copy. A retried call gets the same description.
pub async fn pin(cx: &Cx, name: String) -> Result<HeadObject> {
    Ok(cx.call(PinRequest { name }).await.map_err(as_own)?.object)
}

pub async fn relocate(cx: &Cx, source: HeadObject, name: String, visibility: String) -> Result<CreateResponse> {
    let made = duplicate(cx, &source, name, visibility).await?;
    match cx.call(DeleteRequest { name: source.name, if_match: source.etag }).await {
        Err(error) if !error.is(&CHANGED) => Err(as_own(error).with_outcome(wire::Outcome::Unknown)),
        // An object that was written to the source name meanwhile is not deleted.
        _ => Ok(made),
    }
}

pub async fn duplicate(cx: &Cx, source: &HeadObject, name: String, visibility: String) -> Result<CreateResponse> {
    check_target(cx, &name, &visibility).await?;
    let HeadObject { content_type, metadata, ttl, size, .. } = source.clone();
    let terms = Terms { visibility, content_type, metadata, ttl, ..Terms::default() };
    let begin = BeginRequest { name: name.clone(), terms, last: size == 0, ..Default::default() };
    let made = cx.call(begin).await.map_err(as_own)?;
    match cx.call(HeadRequest { name: name.clone() }).await {
        // An earlier attempt with this request id has already finished the copy, and the source may no longer exist.
        Ok(there) if there.object.etag == made.etag => return Ok(made),
        Err(error) if !error.is(&NOT_FOUND) => return Err(as_own(error)),
        _ => {}
    }
    for at in (0..size).step_by(PIECE_BYTES) {
        let (content, last) = (piece(cx, source, at).await?, at + PIECE_BYTES as i64 >= size);
        send(cx, PartRequest { name: name.clone(), etag: made.etag.clone(), at, content, last }).await?;
    }
    Ok(made)
}

pub async fn delete_many(cx: Cx, req: DeleteManyRequest) -> Result<DeleteResponse> {
    req.names.iter().try_for_each(|name| check_name(name))?;
    let each: Vec<_> = req.names.into_iter().map(|name| DeleteRequest { name, ..Default::default() }).collect();
    match cx.call_all(&each).await.into_iter().find_map(Result::err) {
        Some(error) => Err(as_own(error).with_outcome(wire::Outcome::Unknown)),
        None => Ok(DeleteResponse {}),
    }
}

/// Removes the inner endpoint's name from an error, so that it is reported under the endpoint that was called.
pub fn as_own(error: Error) -> Error {
    Error { id: String::new(), ..error }
}
