//! Tests of how, and for how long, the replies of sensitive endpoints are stored.

use super::fixture::{Proposed, TestShard, bump, caller, session};
use crate::shard::Step;
use crate::test_service::WhisperRequest;
use cluster::group::Settled;
use std::time::Duration;
use storage::state::Op;
use wire::error::reasons;
use wire::rpc::RequestId;

const SECRET: &[u8] = b"the secret of the day";

fn whisper(ttl_ms: u64) -> WhisperRequest {
    WhisperRequest { entity: "e".into(), ttl_ms }
}

fn shows_secret(ops: &[Op]) -> bool {
    let within = |bytes: &[u8]| bytes.windows(SECRET.len()).any(|part| part == SECRET);
    ops.iter().any(|op| matches!(op, Op::Put { key, value } if within(key) || within(value)))
}

#[test]
fn a_sensitive_reply_is_stored_only_encrypted_and_is_replayed() {
    for id in [caller("k"), session(1, 1)] {
        let mut fixture = TestShard::new();
        let (proposed, _) = fixture.propose(&whisper(1000), id.clone());
        assert!(!shows_secret(&proposed.entry.ops), "{:?}", proposed.entry.ops);
        fixture.settle(proposed, Settled::Applied);
        fixture.open();
        let (again, mut answer) = fixture.command(&whisper(1000), id.clone());
        let Some(Step::Confirm { replies, .. }) = fixture.run([again]).pop() else { panic!("the retry ran again") };
        replies.finish(Settled::Applied);
        let reply = answer.try_recv().unwrap().unwrap();
        assert!(reply.windows(SECRET.len()).any(|part| part == SECRET));
        // The hash of a short payload is keyed too. A different payload under the same id is still detected and
        // rejected.
        let (other, mut answer) = fixture.command(&whisper(999), id);
        let Some(Step::Confirm { replies, .. }) = fixture.run([other]).pop() else {
            panic!("a call with a reused id must not run")
        };
        replies.finish(Settled::Applied);
        assert!(answer.try_recv().unwrap().unwrap_err().is(&reasons::ID_REUSED));
    }
}

#[test]
fn a_record_expires_at_the_time_that_its_command_set() {
    for id in [caller("k"), session(1, 1)] {
        let mut fixture = TestShard::new();
        fixture.call(&bump("e", 1), RequestId::None).unwrap();
        let rows = fixture.rows.0.len();
        fixture.call(&whisper(1000), id.clone()).unwrap();
        fixture.passes(Duration::from_millis(1000) - Duration::from_nanos(1));
        assert!(fixture.shard.sweep(&fixture.rows, fixture.now).unwrap().is_none(), "the record expired early");
        fixture.passes(Duration::from_nanos(1));
        let Some(Step::Propose { entry, replies, .. }) = fixture.shard.sweep(&fixture.rows, fixture.now).unwrap()
        else {
            panic!("the expired record of {id:?} was not swept")
        };
        fixture.settle(Proposed { entry, replies }, Settled::Applied);
        assert_eq!(fixture.rows.0.len(), rows, "{id:?}: the expired record must leave no rows");
    }
}
