//! The handlers of the public endpoints. They run on the answering node, which knows the public URL. Short links start
//! with that URL, and a destination must not be another short link under it.

use super::{destination, pauses};
use crate::api::*;
use sdk::fetch::{Host, Url};
use sdk::prelude::*;
use sdk::public::Served;
use wire::error::reasons::DISK_FULL;

/// The most bytes of destinations in one page of `List`, so that the reply fits in a frame.
const PAGE_BYTES_MAX: usize = 4 << 20;

pub async fn create(cx: Cx, req: CreateRequest) -> Result<CreateResponse> {
    let destination = checked_destination(&cx, &req.destination_url)?;
    let CreateRequest { id, expires_at, max_hits, .. } = req;
    let wanted = !id.is_empty();
    let ids = if wanted { vec![id] } else { cx.call(DrawRequest {}).await.map_err(as_own)?.ids };
    let mut taken = None;
    for id in ids {
        match cx.call(MakeRequest { id, destination: destination.clone(), expires_at, max_hits }).await {
            Ok(pair) => return Ok(CreateResponse { url: with_short_url(&cx, pair) }),
            Err(error) if error.is(&ALREADY_EXISTS) && !wanted => taken = Some(error),
            Err(error) => return Err(as_own(error)),
        }
    }
    Err(as_own(taken.expect("the loop tried at least one id")))
}

pub async fn shorten(cx: Cx, req: ShortenRequest) -> Result<ShortenResponse> {
    let made = create(cx, CreateRequest { destination_url: req.destination_url, ..Default::default() }).await?;
    Ok(ShortenResponse { short_url: made.url.short_url })
}

pub async fn resolve(cx: Cx, req: ResolveRequest) -> Result<ResolveResponse> {
    let id = required_id(&req.id, &req.short_url)?;
    pauses::check(&cx, &id).await.map_err(as_own)?;
    Ok(ResolveResponse { destination_url: destination_of(visit(&cx, id).await)? })
}

pub async fn follow(cx: Cx, req: FollowRequest) -> Result<Served> {
    pauses::check(&cx, &req.id).await.map_err(as_own)?;
    let link = if req.is_head { cx.call(LookRequest { id: req.id }).await } else { visit(&cx, req.id).await };
    destination_of(link).map(Served::redirect)
}

async fn visit(cx: &Cx, id: String) -> Result<Link> {
    match cx.call(VisitRequest { id: id.clone() }).await {
        // Links keep redirecting when the disk is too full to count visits.
        Err(error) if error.is(&DISK_FULL) => cx.call(LookRequest { id }).await,
        visited => visited,
    }
}

fn destination_of(link: Result<Link>) -> Result<String> {
    match link.map_err(as_own)? {
        Link { used_up: true, .. } => {
            Err(NOT_FOUND.because("not found: the link has reached its maximum number of visits"))
        }
        Link { pair, .. } => Ok(pair.destination_url),
    }
}

pub async fn update(cx: Cx, req: UpdateRequest) -> Result<UpdateResponse> {
    let id = required_id(&req.id, &req.short_url)?;
    let destination = checked_destination(&cx, &req.destination_url)?;
    cx.call(ChangeRequest { id, destination }).await.map_err(as_own)
}

pub async fn list(cx: Cx, mut req: ListRequest) -> Result<ListResponse> {
    loop {
        let page = list_page(&cx, req.clone()).await?;
        if page.url_pairs.iter().map(|pair| pair.destination_url.len()).sum::<usize>() <= PAGE_BYTES_MAX {
            return Ok(page);
        }
        // The page is too large. Read it again with a lower limit, because only the `Mine` query can produce the cursor
        // for a shorter page.
        req.limit = (PAGE_BYTES_MAX / DESTINATION_BYTES_MAX) as i64;
    }
}

async fn list_page(cx: &Cx, req: ListRequest) -> Result<ListResponse> {
    let (ids, cursor) = match req.short_url.is_empty() {
        true => {
            let MineResponse { ids, cursor } =
                cx.call(MineRequest { limit: req.limit, cursor: req.cursor }).await.map_err(as_own)?;
            (ids, cursor)
        }
        false => (vec![required_id("", &req.short_url)?], String::new()),
    };
    let looks: Vec<LookRequest> = ids.into_iter().map(|id| LookRequest { id }).collect();
    let mut url_pairs = vec![];
    for link in cx.call_all(&looks).await {
        match link {
            Ok(link) if link.mine => url_pairs.push(with_short_url(cx, link.pair)),
            // The link was deleted since it was listed, or belongs to another account.
            Ok(_) => {}
            Err(error) if error.is(&NOT_FOUND) => {}
            Err(error) => return Err(as_own(error)),
        }
    }
    Ok(ListResponse { url_pairs, cursor })
}

fn required_id(id: &str, short_url: &str) -> Result<String> {
    let id = id_of(id, short_url);
    if id.is_empty() { Err(MISSING_ID.because("missing id or short url")) } else { Ok(id) }
}

/// Returns the destination in the form that is stored.
fn checked_destination(cx: &Cx, given: &str) -> Result<String> {
    let bad = |why: &str| BAD_DESTINATION.because(format!("destinationURL: {why}"));
    let (text, to) = destination::parse(given).map_err(|why| bad(&why))?;
    // Ports are not compared if the schemes differ, because http is often redirected to https.
    let is_here = |here: Url| {
        let by_path = to.host == here.host && to.path.starts_with(PREFIX);
        let by_host = matches!(&here.host, Host::Name(name) if to.host == Host::Name(format!("u.{name}")));
        (by_path || by_host) && (to.port == here.port || to.https != here.https)
    };
    match Url::parse(cx.node_context().public_url()).is_ok_and(is_here) {
        true => Err(bad("is a short link itself")),
        false => Ok(text),
    }
}

fn with_short_url(cx: &Cx, pair: URLPair) -> URLPair {
    URLPair { short_url: format!("{}{PREFIX}{}", cx.node_context().public_url(), pair.id), ..pair }
}

/// Removes the inner endpoint's name from an error, so that it is reported under the endpoint that was called.
fn as_own(error: Error) -> Error {
    Error { id: String::new(), ..error }
}
