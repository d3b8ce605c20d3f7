//! Tests of the cache of variants.

use super::*;
use futures::FutureExt;
use futures::executor::block_on;
use futures::future::join_all;
use sdk::memory::ContentCache;
use sdk::memory::testing::{COMPUTE, Recorder};
use std::sync::Arc;

const RED: [u8; 4] = [255, 0, 0, 255];
const BLUE: [u8; 4] = [0, 0, 255, 255];
/// The steps of a request that is answered from the cache.
const HIT: [&str; 2] = ["Piece", "ReadRules"];

fn start() -> (Sandbox, Recorder) {
    let sandbox = Sandbox::new(service());
    let recorder = Recorder::new(&sandbox, service());
    (sandbox, recorder)
}

/// Returns the upload of a picture of one colour.
fn plain(colour: [u8; 4]) -> UploadRequest {
    let file = Bytes(Picture::from_fn(12, 6, &|_, _| colour).encode(Format::Png, 75).unwrap());
    UploadRequest { name: "a".into(), file, variants: true, ..Default::default() }
}

fn thumbnail(w: i64) -> ServeRequest {
    ServeRequest { name: "a".into(), w, version: Some(sdk::Time(0)), ..Default::default() }
}

/// Returns the response to a request, and whether it was computed.
fn visit(recorder: &Recorder, request: ServeRequest) -> (Served, bool) {
    recorder.take_steps();
    let served = block_on(recorder.handle(request)).unwrap();
    let steps = recorder.take_steps();
    assert!(steps == HIT || steps.contains(&COMPUTE), "{steps:?}");
    (served, steps != HIT)
}

/// Returns the colour of a thumbnail, and whether it was computed.
fn colour(recorder: &Recorder) -> ([u8; 4], bool) {
    let (served, is_computed) = visit(recorder, thumbnail(4));
    (Picture::decode(&served.content.0).unwrap().0.rgba[..4].try_into().unwrap(), is_computed)
}

/// The ingress answers 304 or `HEAD` from the ETag and the size of this same reply.
#[test]
fn a_repeated_or_revalidated_thumbnail_reads_no_content_and_computes_nothing() {
    let (sandbox, recorder) = start();
    sandbox.call(plain(RED)).unwrap();
    let (first, is_computed) = visit(&recorder, thumbnail(4));
    assert!(is_computed);
    assert_eq!(first, Served::content("image/png", first.content.0.clone()).cached(3600));
    assert_eq!(visit(&recorder, thumbnail(4)), (first, false));
}

#[test]
fn a_large_variant_is_computed_once_and_served_in_pieces() {
    use rand::{Rng, SeedableRng};
    let (sandbox, recorder) = start();
    let random = std::sync::Mutex::new(rand::rngs::StdRng::seed_from_u64(1));
    let noise = Picture::from_fn(300, 300, &|_, _| random.lock().unwrap().random());
    sandbox.call(UploadRequest { file: Bytes(noise.encode(Format::Png, 75).unwrap()), ..plain(RED) }).unwrap();
    let (first, _) = visit(&recorder, thumbnail(300));
    assert_eq!(first.content.0.len(), sdk::blob::PIECE_BYTES);
    let (rest, is_computed) = visit(&recorder, ServeRequest { at: first.content.0.len() as i64, ..thumbnail(300) });
    let whole = Served::content("image/png", [first.content.0, rest.content.0].concat());
    assert!(!is_computed);
    assert_eq!((&first.etag, &rest.etag, first.size), (&whole.etag, &whole.etag, whole.size));
}

#[test]
fn each_edit_has_its_own_entry() {
    let (sandbox, recorder) = start();
    sandbox.call(plain(RED)).unwrap();
    let square = ServeRequest { h: 4, ..thumbnail(4) };
    let contained = ServeRequest { fit: Fit::Contain, ..square.clone() };
    let webp = ServeRequest { format: "webp".into(), ..thumbnail(4) };
    for request in [thumbnail(4), thumbnail(6), square, contained, webp] {
        assert!(visit(&recorder, request.clone()).1, "{request:?}");
    }
}

#[test]
fn a_replaced_picture_gets_a_new_thumbnail() {
    let (sandbox, recorder) = start();
    sandbox.call(plain(RED)).unwrap();
    assert_eq!(colour(&recorder), (RED, true));
    sandbox.call(plain(BLUE)).unwrap();
    assert_eq!([colour(&recorder), colour(&recorder)], [(BLUE, true), (BLUE, false)]);
}

#[test]
fn a_picture_that_is_replaced_between_two_queries_is_not_cached_under_the_old_digest() {
    let (sandbox, recorder) = start();
    sandbox.call(plain(RED)).unwrap();
    let mut request = Box::pin(recorder.handle(thumbnail(4)));
    assert!(request.as_mut().now_or_never().is_none());
    sandbox.call(plain(BLUE)).unwrap();
    assert!(block_on(request).unwrap_err().is(&REPLACED));
    sandbox.call(plain(RED)).unwrap();
    assert_eq!(colour(&recorder), (RED, true));
}

#[test]
fn the_thumbnail_of_a_deleted_or_expired_picture_is_not_served() {
    let (sandbox, recorder) = start();
    let url = sandbox.call(plain(RED)).unwrap().url;
    assert_eq!(colour(&recorder), (RED, true));
    sandbox.call(DeleteRequest { url }).unwrap();
    assert!(sandbox.call(thumbnail(4)).unwrap_err().is(&NOT_FOUND));

    sandbox.call(UploadRequest { ttl: 60, ..plain(RED) }).unwrap();
    let (served, is_computed) = visit(&recorder, thumbnail(4));
    assert!(served.max_age <= 60 && !is_computed);
    sandbox.advance(Duration::from_secs(61));
    assert!(sandbox.call(thumbnail(4)).unwrap_err().is(&NOT_FOUND));
}

#[test]
fn a_cached_thumbnail_is_refused_once_its_picture_is_private_or_has_no_variants() {
    let (sandbox, recorder) = start();
    sandbox.call(plain(RED)).unwrap();
    let (public, _) = visit(&recorder, thumbnail(4));
    let signed = sandbox.call(UploadRequest { private: true, ..plain(RED) }).unwrap().url;
    assert!(sandbox.call(thumbnail(4)).unwrap_err().is(&NOT_FOUND));
    assert_eq!(sandbox.public_get(&format!("{signed}&w=4")).unwrap(), public.cached(0));
    sandbox.call(UploadRequest { variants: false, ..plain(RED) }).unwrap();
    assert!(sandbox.call(thumbnail(4)).unwrap_err().is(&BAD_EDIT));
}

#[test]
fn accounts_with_equal_pictures_share_no_entry() {
    let sandbox = Sandbox::new(service());
    for account in [sandbox.account("ann"), sandbox.account("bob")] {
        account.call(plain(RED)).unwrap();
        let recorder = Recorder::new(&account, service());
        assert_eq!([colour(&recorder), colour(&recorder)], [(RED, true), (RED, false)]);
    }
}

#[test]
fn concurrent_misses_compute_a_thumbnail_once() {
    let (sandbox, recorder) = start();
    sandbox.call(plain(RED)).unwrap();
    visit(&recorder, thumbnail(4));
    block_on(recorder.handle(thumbnail(5))).unwrap();
    let steps_of_one_miss = recorder.take_steps().len();

    let replies = block_on(join_all((0..12).map(|_| recorder.handle(thumbnail(6)))));
    assert!(replies.iter().all(|reply| reply.as_ref().unwrap() == replies[0].as_ref().unwrap()));
    let steps = recorder.take_steps();
    assert_eq!(steps[..12], ["Piece"; 12], "all requests have started before the first one computes");
    assert_eq!(steps.len(), steps_of_one_miss + 11 * HIT.len());
}

#[test]
fn a_full_cache_evicts_the_thumbnail_that_was_used_least_recently() {
    let (sandbox, recorder) = start();
    let cache = ContentCache::new(8000);
    sandbox.provide(Arc::new(cache.clone()));
    sandbox.call(plain(RED)).unwrap();
    assert!(visit(&recorder, thumbnail(1)).1);
    for width in 2..30 {
        assert!(visit(&recorder, thumbnail(width)).1 && !visit(&recorder, thumbnail(1)).1, "{width}");
        assert!(cache.used_bytes() <= 8000);
    }
    assert!(!visit(&recorder, thumbnail(29)).1 && visit(&recorder, thumbnail(2)).1);
}
