//! Runs a migration that exports `migrate`.
//!
//! The script is deployed as a temporary private function. It can run in several *steps*, and each step has a request id
//! that is stored before the step begins. A push that continues after a crash therefore repeats no write.

use super::progress;
use crate::api::calls::Writer;
use crate::api::code::{self, CallMigration, ScriptStep};
use crate::apply::deploy;
use crate::error::{Error, Result};
use crate::model::kind::Kind;
use crate::model::migration::Migration;
use crate::model::spec::Code;
use jiff::Timestamp;
use std::collections::BTreeSet;

/// For this long after a step has begun, it may still be running. A step takes at most 30 seconds.
const LEASE_SECS: i64 = 45;
/// The size limit of a step's `resume` value. It is saved in a note, which is stored as a secret of at most 64 KiB.
const RESUME_BYTES_MAX: usize = 48 << 10;

/// `converting` names the databases in which earlier migrations of this push have not ended yet.
pub fn run(api: &Writer, migration: &mut Migration, code: &Code, converting: &BTreeSet<String>) -> Result<()> {
    let name = migration.progress.function();
    begin_step(api, migration)?;
    let ran = deploy::run(api, Kind::Function, &name, code, None).and_then(|_| run_steps(api, migration, converting));
    // After an unknown outcome, the step may still be running.
    let has_ended = !matches!(&ran, Err(Error::Call(error)) if error.answer().is_none());
    if ran.is_err() && has_ended {
        migration.progress.leased_until = 0;
        progress::save(api, migration)?;
    }
    // Always delete the temporary function, because it has all the scopes of the token that pushes.
    let deleted = api.write(code::FUNCTION.delete, name.into());
    let advice = "the next push reuses the replies of this migration's earlier calls, unless you pass --rerun";
    let advise = |why: Error| if api.is_simulation() { why } else { Error::Run(format!("{}\n{advice}", why.detail())) };
    ran.map_err(advise).and(deleted.map(drop))
}

fn run_steps(api: &Writer, migration: &mut Migration, converting: &BTreeSet<String>) -> Result<()> {
    loop {
        let request = ScriptStep { resume: migration.progress.resume.clone(), converting: converting.clone() };
        let call = CallMigration { name: migration.progress.function(), request };
        let resume =
            api.with_request_id(&migration.progress.request_id).write(code::CALL_MIGRATION, call)?.response.resume;
        if resume.to_string().len() > RESUME_BYTES_MAX {
            return Err(Error::Run(format!("it returned a `resume` of more than {RESUME_BYTES_MAX} bytes")));
        }
        migration.progress.resume = resume;
        migration.progress.request_id.clear();
        if migration.progress.resume.is_null() {
            progress::mark_done(api, migration)?;
            return migration.databases.iter().try_for_each(|name| progress::record(api, name, &migration.progress));
        }
        begin_step(api, migration)?;
    }
}

fn begin_step(api: &Writer, migration: &mut Migration) -> Result<()> {
    let (note, now) = (&mut migration.progress, Timestamp::now().as_second());
    if note.request_id.is_empty() {
        (note.request_id, note.began) = (deploy::random_id(), now);
    }
    note.leased_until = now + LEASE_SECS;
    progress::save(api, migration)
}
