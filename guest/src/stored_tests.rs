//! Tests the retries of invocations that earlier releases have stored.

use crate::attempts::{ATTEMPTS, Attempts, GuestService, requests};
use crate::engine::{Engine, Failure, Host, HostCall, Invocation, Program, Report, SharedEngine};
use crate::gateway::{Context, Gateway, GuestCall, SharedGateway};
use crate::http::{Header, HttpRequest, HttpResponse, Serve, USER_HEADER};
use crate::journal::entry::{Caller, Entry, Write, digest};
use crate::journal::rows::{Revision, Store};
use crate::reasons::UNSAFE_RETRY;
use crate::replies::{self, Retriable, entity_of};
use crate::run::Guest;
use crate::settings::Settings;
use crate::visitors;
use futures::FutureExt;
use futures::future::BoxFuture;
use sdk::{Read, Result, Sandbox, Service, Tx};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use wire::endpoint::{decode, encode};
use wire::error::reasons::UNKNOWN_FIELD;

const LABEL: &str = "guest";
const ID: &str = "one";
const DEBIT: &str = r#"{"amount":1}"#;
const MISSPELT_DEBIT: &str = r#"{"amount":1,"refrence":"a"}"#;

/// The engine, whose code makes a debit and otherwise a transfer, and the gateway, which lists the writes that it
/// accepts.
#[derive(Clone, Default)]
struct World(Arc<Mutex<Vec<(String, String)>>>);

impl GuestService for World {
    const NAME: &'static str = "simulated";
}

impl Engine for World {
    fn run<'a>(&'a self, program: &'a Program, _: Invocation, host: &'a dyn Host) -> BoxFuture<'a, Report> {
        let pay = |endpoint: &str, json: &str| {
            let (endpoint, json) = (endpoint.into(), json.into());
            host.call(HostCall::Call { service: "wallet".into(), endpoint, json, key: String::new() })
        };
        Box::pin(async move {
            let paid = match pay("Debit", &program.digest).await {
                Err(_) => pay("Transfer", "{}").await,
                paid => paid,
            };
            Report { result: paid.map_err(|error| Failure::Threw(error.detail)), logs: vec![] }
        })
    }
}

impl Gateway for World {
    fn call(&self, call: GuestCall) -> BoxFuture<'static, Result<String>> {
        if call.json == MISSPELT_DEBIT {
            return Box::pin(async { Err(UNKNOWN_FIELD.refuse("unknown field `refrence`")) });
        }
        self.0.lock().unwrap().push((call.endpoint, call.request_id));
        Box::pin(async { Ok("{}".into()) })
    }

    fn check_scopes(&self, _: &[String], _: &[String]) -> Result<()> {
        Ok(())
    }
}

requests! {
    /// Stores attempts as format 5 did.
    Command StoreAttempts { attempts: Attempts } -> (), frees false;
}

fn sandbox() -> (Sandbox, World) {
    let service = replies::declare::<World>(Service::new(World::NAME, ""));
    let sandbox = Sandbox::new(service.command(|tx: &mut Tx, req: StoreAttempts<World>| {
        let sealed = tx.seal("attempts", &encode(&req.attempts)?);
        tx.put_until(&ATTEMPTS, &sealed, tx.now().plus(Duration::from_secs(60)))
    }));
    let world = World::default();
    sandbox.provide(Arc::new(SharedEngine(Arc::new(world.clone()))));
    sandbox.provide(Arc::new(SharedGateway(Arc::new(world.clone()))));
    (sandbox, world)
}

/// Polls a future of a sandbox. A stop of the code takes effect at the second poll.
fn finish<T>(future: impl Future<Output = T>) -> T {
    let mut future = Box::pin(future);
    (0..20).find_map(|_| future.as_mut().now_or_never()).unwrap()
}

fn debit(json: &str) -> Write {
    let body = digest(&("wallet.debit", json));
    Write { endpoint: "wallet.Debit".into(), key: String::new(), number: 1, body, renewals: 0, reserved: None }
}

fn store_journal(sandbox: &Sandbox, mut entries: Vec<Entry>) {
    entries.insert(0, Entry::Caller(Caller { id: ID.into(), ..Caller::default() }));
    let store = Store::new::<World>(&sandbox.cx(), entity_of(LABEL, ID), false, Duration::from_secs(60));
    finish(store.append(Revision::default(), &entries, false)).unwrap().unwrap();
}

fn store_attempts(sandbox: &Sandbox, invocation: String, attempts: Attempts) {
    sandbox.call(StoreAttempts::<World> { invocation, attempts, ..Default::default() }).unwrap();
}

fn retry(sandbox: &Sandbox, json: &str) -> Result<HttpResponse> {
    let (cx, context) = (&sandbox.cx(), &Context { request_id: ID.into(), ..Context::default() });
    let (settings, code) = (Settings::default(), || async { Ok(vec![]) }.boxed());
    let guest = &Guest { label: LABEL.into(), settings: &settings, digest: json, code: &code };
    let invocation = Retriable::<World>::new(cx, LABEL, context);
    finish(
        invocation.run(|effects| async move {
            guest.run_recording(cx, context, HttpRequest::default(), &effects).await.result
        }),
    )
}

/// Returns sandboxes in which an attempt of format 5, and one of format 6 or 7, has made the debit and failed.
fn after_failed_debit(json: &str) -> [(Sandbox, World); 2] {
    let (of_format_5, with_journal) = (sandbox(), sandbox());
    store_attempts(&of_format_5.0, entity_of(LABEL, ID), Attempts::default().writes(vec![debit(json).name()]));
    store_journal(&with_journal.0, vec![Entry::Write(debit(json))]);
    [of_format_5, with_journal]
}

#[test]
fn entries_keep_their_positions() {
    let stored: Vec<Entry> = decode(&[1, 3, 6, 14, 251, 0xd6, 0x0f, 15]).unwrap();
    assert_eq!(stored, [Entry::Inherited, Entry::Reserved(2027), Entry::Branch]);
}

#[test]
fn a_stored_write_is_repeated_under_its_request_id() {
    for (sandbox, world) in after_failed_debit(DEBIT) {
        retry(&sandbox, DEBIT).unwrap();
        assert_eq!(*world.0.lock().unwrap(), [("Debit".into(), debit(DEBIT).request_id(ID, LABEL))]);
    }
}

#[test]
fn code_does_not_pay_in_another_way_if_a_stored_write_has_become_invalid() {
    for (sandbox, world) in after_failed_debit(MISSPELT_DEBIT) {
        for _ in 0..2 {
            let error = retry(&sandbox, MISSPELT_DEBIT).unwrap_err();
            assert!(error.is(&UNSAFE_RETRY) && error.detail.contains("refrence"), "{error}");
        }
        assert_eq!(*world.0.lock().unwrap(), []);
    }
}

#[test]
fn code_gets_the_refusal_of_a_write_that_was_never_valid() {
    let (sandbox, world) = sandbox();
    store_journal(&sandbox, vec![Entry::Code(MISSPELT_DEBIT.into()), Entry::Write(debit(MISSPELT_DEBIT))]);
    retry(&sandbox, MISSPELT_DEBIT).unwrap();
    assert_eq!(world.0.lock().unwrap()[0].0, "Transfer");
}

#[test]
fn a_signed_in_visitor_gets_the_response_that_format_5_has_stored() {
    for key in ["1", "6f1c2a9e-41d7-4b53-9c0e-7a8d5e3b2f10"] {
        let ((sandbox, _), response) = (sandbox(), HttpResponse::json(200, "[1]"));
        let request = HttpRequest::default().headers(vec![Header::new("idempotency-key", key)]);
        let invocation = entity_of(&visitors::separate(LABEL, &request), key);
        store_attempts(&sandbox, invocation, Attempts::default().response(Some(response.clone())));

        let mut visit =
            Serve::default().request(request).context(Context { request_id: key.into(), ..Context::default() });
        visit.request.headers.push(Header::new(USER_HEADER, r#"{"id":"ann"}"#));
        let cx = sandbox.cx();
        let retry = Retriable::<World>::of_visit(&cx, LABEL, &visit);
        assert_eq!(finish(retry.run(|_| async { Ok(HttpResponse::json(200, "[2]")) })).unwrap(), response);
    }
}
