//! Tests what is stored for a reply of more than 1 MiB.

use super::*;
use futures::future::BoxFuture;
use guest::gateway::{Gateway, GuestCall, SharedGateway};
use std::sync::atomic::{AtomicU32, Ordering};

/// The rows of 32 KiB that one reply takes.
const ROWS: usize = 33;

/// Counts the calls of `Read`, whose reply is large.
#[derive(Default)]
struct LargeReads(AtomicU32);

impl Gateway for LargeReads {
    fn call(&self, call: GuestCall) -> BoxFuture<'static, Result<String>> {
        let is_read = call.endpoint == "Read";
        self.0.fetch_add(is_read.into(), Ordering::Relaxed);
        Box::pin(async move { Ok(if is_read { "private ".repeat(ROWS << 12) } else { "{}".into() }) })
    }

    fn writes(&self, _: &str, endpoint: &str) -> bool {
        endpoint != "Read"
    }

    fn check_scopes(&self, _: &[String], _: &[String]) -> Result<()> {
        Ok(())
    }
}

#[test]
fn a_large_reply_is_stored_encrypted_from_the_next_write_until_the_success() {
    let ((sandbox, _), reads) = (sandbox(), Arc::new(LargeReads::default()));
    sandbox.provide(Arc::new(SharedGateway(reads.clone())));
    sandbox.call(script("a")).unwrap();
    let rows = sandbox.row_count();
    let attempt = |calls: &[&str], fails: bool| {
        sandbox.call(change(&json!({"calls": calls, "fail": fails}).to_string())).unwrap();
        let context = Context { request_id: "one".into(), ..Context::default() };
        assert_eq!(sandbox.call(CallRequest::default().name("hello".into()).context(context)).is_err(), fails);
        (reads.0.swap(0, Ordering::Relaxed), sandbox.row_count() >= rows + ROWS)
    };
    assert_eq!(attempt(&["Read"], true), (1, false));
    assert_eq!(attempt(&["Read", "Debit"], true), (1, true));
    assert!(!sandbox.dump().concat().contains("private private"));
    assert_eq!(attempt(&["Read", "Debit"], false), (0, false));
}
