//! Tests of how a callback's reply affects a run and its history.

use super::*;
use sdk::fetch::FORBIDDEN_ADDRESS;

const SECOND: Duration = Duration::from_secs(1);

fn hourly_job_answered_by(answer: Result<Fetched>) -> World {
    let world = World::new();
    world.schedule("a", "@hourly").unwrap();
    world.on.answer_fetches(move |_| answer.clone());
    world.on.advance(HOUR);
    world
}

fn with_retry_after(status: u16, value: &str) -> World {
    hourly_job_answered_by(Ok(Fetched {
        status,
        headers: vec![("retry-after".into(), value.into())],
        ..Fetched::default()
    }))
}

#[test]
fn a_large_error_page_is_a_failure() {
    let world = hourly_job_answered_by(Ok(Fetched { status: 404, body: vec![0; 9 << 20], ..Fetched::default() }));
    let run = world.last_run("a");
    assert_eq!((run.status.as_str(), run.code), ("failed", 404));
}

#[test]
fn a_large_reply_does_not_cause_a_retry() {
    for (status, bytes, code) in [(200, 2 << 20, 200), (206, 8 << 20, 206), (200, 9 << 20, 200)] {
        let world = hourly_job_answered_by(Ok(Fetched { status, body: vec![0; bytes], ..Fetched::default() }));
        world.on.advance(MINUTE);
        let run = world.last_run("a");
        assert_eq!((run.status.as_str(), run.code, world.on.fetches().len()), ("done", code, 1));
    }
}

#[test]
fn the_history_shows_the_last_attempt() {
    let world = hourly_job_answered_by(Ok(Fetched { status: 503, ..Fetched::default() }));
    let shown = |world: &World| {
        let run = world.last_run("a");
        format!("{} {} {} {}", run.status, run.code, run.attempts, run.error)
    };
    assert_eq!(shown(&world), "running 503 1 the callback answered 503");
    assert!(world.on.call(TriggerRequest { id: "a".into() }).unwrap_err().is(&STILL_RUNNING));
    world.on.answer_fetches(|_| Err(UNREACHABLE.refuse("no connection")));
    world.on.advance(5 * SECOND);
    assert_eq!(shown(&world), "running 0 2 no connection");
    world.on.answer_fetches(|_| Ok(Fetched { status: 404, ..Fetched::default() }));
    world.on.advance(30 * SECOND);
    assert_eq!(shown(&world), "failed 404 3 the callback answered 404");
    assert_eq!(shown(&hourly_job_answered_by(Err(FORBIDDEN_ADDRESS.refuse("forbidden")))), "failed 0 1 forbidden");
}

#[test]
fn a_retry_waits_as_long_as_the_callback_asks() {
    for (status, value, seconds) in [
        (429, "90", 90),
        (503, "Thu, 01 Jan 1970 01:20:00 GMT", 1200),
        (408, "Thu Jan  1 01:00:45 1970", 45),
        (503, "0", 5),
        (503, "soon", 5),
    ] {
        let world = with_retry_after(status, value);
        world.on.advance((seconds - 1) * SECOND);
        assert_eq!(world.on.fetches().len(), 1, "{value}");
        world.on.advance(SECOND);
        assert_eq!(world.on.fetches().len(), 2, "{value}");
    }
    for value in ["3600", "18446744073709551615", "Fri, 31 Dec 9999 23:59:59 GMT"] {
        assert_eq!(
            with_retry_after(429, value).runs("a"),
            [run("failed", 3600, 1)],
            "the run must fail if its retry would not come before the next run"
        );
    }
}

#[test]
fn a_run_that_was_stored_in_format_3_is_retried_and_ends() {
    let world = World::new();
    world.schedule("a", "@hourly").unwrap();
    world.answer(408);
    let start = |tx: &mut sdk::Tx| {
        let job = rows::StoredJob { runs: 1, ..sdk::Read::get(tx, &rows::JOB)?.unwrap() };
        tx.put(&rows::JOB, &job)?;
        tx.put_at(&rows::RUNS, &1, &rows::StoredRun::default())?;
        let call = DeliverRequest { id: "a".into(), run: 1, callback: job.callback, ..Default::default() };
        tx.start("call", call, sdk::Retry::after(&[5 * SECOND]))?;
        Ok(())
    };
    world.on.change("a", start).unwrap();
    world.on.advance(SECOND);
    world.answer(200);
    world.on.advance(5 * SECOND);
    assert_eq!(world.runs("a"), [run("done", 0, 2)]);
}
