//! Tests uploads over a network that delays, reorders and loses their pieces.

use super::*;
use crate::limiter::{AdmissionLimiter, Bounds};
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;
use wire::error::reasons;

const PATH: &str = "/v1/file/site/big";

/// What happens to one call: its delay on the way to the service, and whether the call or its reply is lost.
#[derive(Default)]
struct Fate {
    delay_ms: u64,
    loses_call: bool,
    loses_reply: bool,
    /// The account's limit on calls in flight.
    quota: Option<usize>,
}

struct Network {
    files: Files,
    fate: Box<dyn Fn() -> Fate + Send + Sync>,
    in_flight: AtomicUsize,
    most_in_flight: AtomicUsize,
    over_quota: AtomicUsize,
}

struct Through(Arc<Network>);

impl Dispatch for Through {
    fn call(&self, call: Call) -> Pending {
        let network = self.0.clone();
        Box::pin(async move {
            if call.endpoint.name != "Upload" {
                return network.files.answer(call);
            }
            let (fate, lost) = ((network.fate)(), || Err(reasons::NO_LEADER.refuse("lost")));
            if fate.quota.is_some_and(|quota| network.in_flight.load(Relaxed) >= quota) {
                network.over_quota.fetch_add(1, Relaxed);
                return Err(reasons::OVERLOADED.refuse("too many calls"));
            }
            network.most_in_flight.fetch_max(network.in_flight.fetch_add(1, Relaxed) + 1, Relaxed);
            // tidy: sleep because the clock is paused, and this is the delay of the network
            tokio::time::sleep(Duration::from_millis(fate.delay_ms)).await;
            // The sandbox keeps no request ids here, so it could not repeat the reply of a last piece.
            let may_lose_reply = call.request_id == wire::rpc::RequestId::None;
            let answer = if fate.loses_call { lost() } else { network.files.answer(call) };
            // tidy: sleep because the clock is paused, and this is the time of a commit
            tokio::time::sleep(Duration::from_millis(10)).await;
            network.in_flight.fetch_sub(1, Relaxed);
            if fate.loses_reply && may_lose_reply { lost() } else { answer }
        })
    }
}

fn node(bounds: Bounds, fate: impl Fn() -> Fate + Send + Sync + 'static) -> (Arc<IngressState>, Arc<Network>) {
    let (files, fate) = (Files(Sandbox::new(file::service())), Box::new(fate));
    let network =
        Arc::new(Network { files, fate, in_flight: 0.into(), most_in_flight: 0.into(), over_quota: 0.into() });
    let ingress = ingress(Fake::echo(), |ingress| {
        ingress.catalogue = Catalogue::new(&[file::service()]);
        ingress.dispatch = Arc::new(Through(network.clone()));
        ingress.gate = AdmissionLimiter::new(bounds);
    });
    (ingress, network)
}

/// Returns content with one piece for each mark, and a short last one.
fn marked(marks: impl IntoIterator<Item = u8>) -> Vec<u8> {
    marks.into_iter().map(|mark| vec![mark; PIECE_BYTES]).chain([b"end".to_vec()]).collect::<Vec<_>>().concat()
}

fn broken_after(content: Vec<u8>) -> Body {
    Body::from_stream(futures::stream::iter([Ok(content), Err(io::Error::other("gone"))]))
}

#[tokio::test(start_paused = true)]
async fn eight_pieces_are_in_flight_unless_the_node_is_short_of_memory() {
    for (bytes, most) in [(256 << 20, 8), (2 * PIECE_BYTES - 1, 1)] {
        let (ingress, network) = node(Bounds { bytes, ..Bounds::default() }, Fate::default);
        assert_eq!(send(&ingress, "PUT", PATH, &[], marked(0..24)).await.0, 200);
        assert_eq!(network.most_in_flight.load(Relaxed), most);
        assert!(send(&ingress, "GET", PATH, &[], "").await.2 == marked(0..24));
        ingress.gate.arriving().grow(bytes).expect("the upload has given its memory back");
    }
}

#[tokio::test(start_paused = true)]
async fn an_upload_that_has_reached_a_quota_sends_one_piece_at_a_time() {
    let (ingress, network) = node(Bounds::default(), || Fate { quota: Some(2), ..Fate::default() });
    assert_eq!(send(&ingress, "PUT", PATH, &[], marked(0..24)).await.0, 200);
    assert!((1..8).contains(&network.over_quota.load(Relaxed)));
    assert!(send(&ingress, "GET", PATH, &[], "").await.2 == marked(0..24));
}

#[tokio::test(start_paused = true)]
async fn no_piece_is_sent_twice_over_a_long_path_whose_delay_varies_a_little() {
    let (random, calls) = (Mutex::new(StdRng::seed_from_u64(1)), Arc::new(AtomicUsize::new(0)));
    let counted = calls.clone();
    let (ingress, network) = node(Bounds::default(), move || {
        counted.fetch_add(1, Relaxed);
        Fate { delay_ms: random.lock().unwrap().random_range(50..53), ..Fate::default() }
    });
    assert_eq!(send(&ingress, "PUT", PATH, &[], marked(0..24)).await.0, 200);
    assert_eq!((calls.load(Relaxed), network.most_in_flight.load(Relaxed)), (25, 8));
}

#[tokio::test(start_paused = true)]
async fn pieces_that_are_reordered_or_lost_still_make_the_whole_file() {
    for seed in 0..8 {
        let random = Mutex::new(StdRng::seed_from_u64(seed));
        let (ingress, network) = node(Bounds::default(), move || {
            let mut random = random.lock().unwrap();
            let (loses_call, loses_reply) = (random.random_ratio(1, 16), random.random_ratio(1, 16));
            Fate { delay_ms: random.random_range(0..3), loses_call, loses_reply, quota: None }
        });
        let (code, _, reply) = send(&ingress, "PUT", PATH, &[], marked(0..12)).await;
        assert_eq!(code, 200, "seed {seed}: {}", String::from_utf8_lossy(&reply));
        assert!(send(&ingress, "GET", PATH, &[], "").await.2 == marked(0..12), "seed {seed}");
        assert!((2..=8).contains(&network.most_in_flight.load(Relaxed)), "seed {seed}");
    }
}

#[tokio::test(start_paused = true)]
async fn another_file_under_the_key_of_an_interrupted_upload_adds_nothing_to_it() {
    let ((ingress, _), key) = (node(Bounds::default(), Fate::default), [("idempotency-key", "film")]);
    assert_eq!(send(&ingress, "PUT", PATH, &key, broken_after(marked(0..4))).await.0, 400);
    // The other file begins in the same way. Its fifth piece would fit at the end of the interrupted upload.
    assert_eq!(send(&ingress, "PUT", PATH, &key, marked([0, 1, 2, 9, 9, 9])).await.0, 409);
    let at = (3 * PIECE_BYTES).to_string();
    assert_eq!(send(&ingress, "HEAD", PATH, &key, "").await.1["upload-offset"], at.as_str());
    assert_eq!(send(&ingress, "PUT", PATH, &[key[0], ("upload-offset", &at)], marked(3..8)).await.0, 200);
    assert!(send(&ingress, "GET", PATH, &[], "").await.2 == marked(0..8));
}
