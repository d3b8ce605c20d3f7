//! Tests which replica serves the pieces of a public file.

use super::*;
use crate::accounts::Access;
use crate::ingress::http::public_routes::Routes;
use crate::testing::Registry;
use sdk::public::{Route, Site};
use services::file::{Record, ServeRequest};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// The file has this many pieces.
const PIECES: usize = 3;

struct Replicas {
    leader: Files,
    local: Files,
    linearizable_reads: AtomicUsize,
}

impl Dispatch for Replicas {
    fn call(&self, call: Call) -> Pending {
        self.linearizable_reads.fetch_add(usize::from(!call.stale_ok), Relaxed);
        let answer = if call.stale_ok { &self.local } else { &self.leader }.reply::<ServeRequest>(&call.body);
        Box::pin(async { answer })
    }
}

/// Returns a replica in which the file consists of this letter, or does not exist.
fn replica(letter: Option<&str>) -> Files {
    let sandbox = Sandbox::new(file::service());
    if let Some(letter) = letter {
        let content = letter.repeat(PIECES * PIECE_BYTES);
        let file = Record { project: "site".into(), path: "a.txt".into(), content, ..Default::default() };
        sandbox.call(SaveRequest { file, public: true, ..Default::default() }).unwrap();
    }
    Files(sandbox)
}

#[tokio::test]
async fn p4_the_local_replica_serves_further_pieces_only_if_it_has_the_confirmed_version() {
    for (local, linearizable_reads) in [(Some("n"), 1), (Some("o"), PIECES), (None, PIECES)] {
        let replicas =
            Arc::new(Replicas { leader: replica(Some("n")), local: replica(local), linearizable_reads: 0.into() });
        let ingress = ingress(Fake::echo(), |ingress| {
            ingress.dispatch = replicas.clone();
            ingress.access = Access::with_token(TOKEN, "local").with_accounts(Arc::new(Registry));
        });
        let site = Site::new([7; 32], "http://localhost:8080".into());
        let url = site.links("local".into()).to(&Route::owned("files"), "site/a.txt");
        let routes = Routes::new(&[file::service()], site, Arc::default());
        let request = Request::get(url).header("host", "localhost:8080").body(Body::empty()).unwrap();
        let response = Middleware::new(ingress, Some(routes)).answer(request, &client_at([127, 0, 0, 1])).await;
        assert_eq!(response.status(), 200);
        let body = response.into_body().collect().await.unwrap().to_bytes();
        assert!(body == "n".repeat(PIECES * PIECE_BYTES), "the local replica has {local:?}");
        assert_eq!(replicas.linearizable_reads.load(Relaxed), linearizable_reads, "the local replica has {local:?}");
    }
}
