//! Checks the guarantees of `analytics`, `location`, `qr`, `image` and `space`, each in separate runs.

use super::{must_succeed, violation};
use crate::Simulation;
use crate::cluster::Plan;
use crate::run::Run;
use futures::future::{join, join_all, try_join_all};
use services::{analytics, avatar, event, image, location, qr, space};
use std::collections::BTreeSet;
use std::fmt::Debug;

const SEEDS: u64 = 3;

fn check_equal<T: PartialEq + Debug>(what: &str, found: T, expected: T) -> Result<(), String> {
    if found == expected { Ok(()) } else { violation(format!("{what}: found {found:?}, expected {expected:?}")) }
}

#[test]
fn an_event_is_counted_once() {
    Simulation::of(|| vec![analytics::service()]).clients(1, counts).seeds(SEEDS).check();
}

async fn counts(run: Run) -> Result<(), String> {
    let acknowledged: u64 = try_join_all((0..3).map(|_| track(&run))).await?.iter().sum();
    let client = run.client(run.account());
    let events = must_succeed("a list", client.call(analytics::ListRequest::default()).await)?.events;
    check_equal("the total", events.iter().map(|event| event.value).sum(), acknowledged)?;
    let days =
        must_succeed("a query", client.call(analytics::QueryRequest { name: "a".into(), ..Default::default() }).await)?;
    check_equal("the sum of all days", days.points.iter().map(|point| point.value).sum(), acknowledged)
}

async fn track(run: &Run) -> Result<u64, String> {
    let (client, mut acknowledged) = (run.client(run.account()), 0);
    while run.goes_on() {
        must_succeed(
            "an event",
            client.call(analytics::TrackRequest { name: "a".into(), ..Default::default() }).await,
        )?;
        acknowledged += 1;
        run.pause(150).await;
    }
    Ok(acknowledged)
}

#[test]
fn a_moving_entity_is_found_once_at_its_position_and_each_geofence_crossing_counts_once() {
    Simulation::of(|| vec![event::service(), location::service()]).clients(1, moves).seeds(SEEDS).check();
}

async fn moves(run: Run) -> Result<(), String> {
    let client = run.client(run.account());
    let north = |degrees: u64, timestamp| Some(location::Point { latitude: degrees as f64, longitude: 0.0, timestamp });
    // The radius is between 4 and 5 degrees of latitude.
    let fence = location::FenceRequest { id: "0".into(), center: north(0, 0), radius: 5e5, ..Default::default() };
    must_succeed("a fence", client.call(fence).await)?;
    let (mut timestamp, mut crossings) = (0, vec![]);
    while run.goes_on() {
        timestamp += 1;
        let mut places: Vec<(u64, String)> = (0..5).map(|id| (run.between(0, 9), id.to_string())).collect();
        if (places[0].0 < 5) != (crossings.len() % 2 == 1) {
            crossings.push(timestamp);
        }
        places.sort();
        let entity = |(degrees, id)| location::Entity { id, location: north(degrees, timestamp), ..Default::default() };
        let entities: Vec<_> = places.into_iter().map(entity).collect();
        must_succeed("a batch", client.call(location::SaveBatchRequest { entities: entities.clone(), ttl: 0 }).await)?;
        let search = location::SearchRequest { center: north(0, 0), radius: 2e6, limit: 3, ..Default::default() };
        let first = must_succeed("a search", client.call(search.clone()).await)?;
        let rest =
            must_succeed("a search", client.call(location::SearchRequest { cursor: first.cursor, ..search }).await)?;
        let found = first.entities.into_iter().chain(rest.entities).map(|it| location::Entity { distance: 0.0, ..it });
        check_equal("the nearest entities", found.collect(), entities)?;
        run.pause(400).await;
    }
    // Messages may still be in flight. The world limits how long this can take.
    loop {
        let read = event::ReadRequest { topic: "location".into(), limit: 1000, ..Default::default() };
        let events = must_succeed("events", client.call(read).await)?.events;
        if events.len() >= crossings.len() {
            let published = events.iter().filter_map(|event| event.message.0["location"]["timestamp"].as_i64());
            return check_equal("crossings", published.collect(), crossings);
        }
        run.pause(200).await;
    }
}

#[test]
fn a_retried_call_stores_exactly_one_complete_image() {
    let services = || vec![avatar::service(), image::service(), qr::service(), visitor::service()];
    Simulation::of(services).plan(Plan::roomy).clients(1, names).clients(1, pieces).seeds(SEEDS).check();
}

async fn names(run: Run) -> Result<(), String> {
    let (client, mut acknowledged) = (run.client("names"), BTreeSet::new());
    let name = |url: &str| url.rsplit('/').next().map(String::from);
    while run.goes_on() {
        let code = qr::GenerateRequest { text: "a".into(), size: 64, ..Default::default() };
        let face = avatar::GenerateRequest { upload: true, size: 16, ..Default::default() };
        acknowledged.insert(name(&must_succeed("a code", client.call(code).await)?.qr));
        acknowledged.insert(name(&must_succeed("an avatar", client.call(face).await)?.url));
        run.pause(400).await;
    }
    let codes = must_succeed("codes", client.call(qr::CodesRequest { limit: 1000, ..Default::default() }).await)?.codes;
    let images =
        must_succeed("images", client.call(image::ListRequest { limit: 1000, ..Default::default() }).await)?.images;
    check_equal(
        "the stored files",
        codes.iter().map(|it| name(&it.file)).chain(images.iter().map(|it| name(&it.url))).collect(),
        acknowledged,
    )
}

/// Uploads two images of two blob pieces each under the same name at once. One of them must be stored intact.
async fn pieces(run: Run) -> Result<(), String> {
    const GIF: &[u8] = b"GIF89a\x01\0\x01\0\x80\0\0\xff\0\0\0\0\0,\0\0\0\0\x01\0\x01\0\0\x02\x02D\x01\0;";
    let client = run.client("pieces");
    for round in (0..3).take_while(|_| run.goes_on()) {
        let files = [2 * round, 2 * round + 1].map(|mark| [GIF, &vec![mark; sdk::blob::PIECE_BYTES]].concat());
        let upload = |file| image::UploadRequest { name: "a".into(), file: wire::Bytes(file), ..Default::default() };
        must_succeed("an upload", try_join_all(files.clone().map(|file| client.call(upload(file)))).await)?;
        let mut found = vec![];
        for _ in 0..2 {
            let piece = visitor::VisitRequest { at: found.len() as i64 };
            found.extend(must_succeed("a piece", client.call(piece).await)?.content.0);
        }
        check_equal("the stored image is one of the two uploads", files.contains(&found), true)?;
        run.pause(6000).await;
    }
    Ok(())
}

#[test]
fn reads_return_the_complete_latest_object_and_racing_creates_have_one_winner() {
    Simulation::of(|| vec![space::service()]).clients(1, objects).seeds(SEEDS).check();
}

async fn objects(run: Run) -> Result<(), String> {
    let (client, mut acknowledged) = (run.client(run.account()), vec![]);
    // The content is small, because a whole blob piece does not fit into a log segment of these worlds.
    let content = |mark: u8| wire::Bytes(vec![mark; 500 + usize::from(mark)]);
    let seen = |read: space::ReadResponse| (read.object.etag, read.object.data);
    while run.goes_on() {
        let name = format!("{:04}", acknowledged.len());
        let create = |mark| space::CreateRequest { name: name.clone(), object: content(mark), ..Default::default() };
        let answers = join_all([0, 1, 2].map(|mark| client.call(create(mark)))).await;
        let mut winners = vec![];
        for (mark, answer) in (0..).zip(answers) {
            if !answer.as_ref().is_err_and(|error| error.is(&space::ALREADY_EXISTS)) {
                winners.push((must_succeed("a create", answer)?.etag, content(mark)));
            }
        }
        let read = space::ReadRequest { name: name.clone() };
        let old = seen(must_succeed("a read", client.call(read.clone()).await)?);
        check_equal("the successful creates", winners, vec![old.clone()])?;

        let update = space::UpdateRequest { name, object: content(3), if_match: old.0.clone(), ..Default::default() };
        let (updated, meanwhile) = join(client.call(update), client.call(read.clone())).await;
        let new = (must_succeed("an update", updated)?.etag, content(3));
        // A clock jump can end the grace period in which the replaced content is still readable.
        if meanwhile.is_ok() || !run.leapt() {
            let found = seen(must_succeed("a read during an update", meanwhile)?);
            check_equal("the read returns the old or the new object", found == old || found == new, true)?;
        }
        acknowledged.push(new.0.clone());
        check_equal("the object", seen(must_succeed("a read", client.call(read).await)?), new)?;
        run.pause(600).await;
    }
    let kept =
        must_succeed("a list", client.call(space::ListRequest { limit: 1000, ..Default::default() }).await)?.objects;
    check_equal("the stored objects", kept.into_iter().map(|object| object.etag).collect(), acknowledged)
}

/// A service through which the test reads images. These worlds have no HTTP listeners, and so no public routes.
mod visitor {
    use sdk::prelude::*;
    use services::image::ServeRequest;

    endpoints! { visitor:
        Handler Visit(VisitRequest) -> sdk::public::Served;
    }

    /// Reads the piece of the image `a` that starts at the offset `at`.
    #[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
    pub struct VisitRequest {
        pub at: i64,
    }

    pub fn service() -> Service {
        Service::new(endpoints()[0].service, "For tests").handler(|cx, VisitRequest { at }| async move {
            cx.call(ServeRequest { name: "a".into(), at, ..Default::default() }).await
        })
    }
}
