//! Tests the passes that must not see what an earlier attempt has read.

use super::{Cause, Pass};
use crate::journal::entry::{Caller, Entry, Observed, Source, Write, digest};
use crate::journal::mutants::{ACTIVE, Mutant};

#[test]
fn a_pass_that_reads_again_gets_no_stored_read_and_must_repeat_the_writes() {
    let (request, body) = ((digest(&"read"), 1), digest(&"write"));
    let read =
        Observed { request, source: Source::Read, sent: sdk::Time::default(), pieces: vec![Ok(Default::default())] };
    let write =
        Write { endpoint: "db.Create".into(), key: String::new(), number: 1, body, renewals: 0, reserved: None };
    let other = Write { endpoint: "email.Send".into(), body: digest(&"other"), ..write.clone() };
    let tape = Entry::Tape(sdk::Bytes(vec![1]));
    let entries = vec![Entry::Caller(Caller::default()), tape, Entry::Reply(read), Entry::Write(write.clone())];
    assert!(Pass::new(entries.clone(), 4).recorded(request).is_some());
    for cause in [Cause::Migration, Cause::Finished, Cause::OtherCaller] {
        let reread = || Pass::new(entries.clone(), 4).reread(cause);
        let mut pass = reread();
        assert_eq!((pass.recorded(request), pass.tape().tape.is_empty()), (None, cause == Cause::OtherCaller));
        assert!(pass.begin_write(other.clone()).is_err());
        assert!(pass.begin_write(write.clone()).is_ok() && pass.begin_write(other.clone()).is_ok());
        ACTIVE.set(Some(Mutant::SkipWrites));
        assert!(reread().begin_write(other.clone()).is_ok(), "the mutant was not detected");
        ACTIVE.set(None);
    }
}
