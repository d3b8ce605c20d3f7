//! Runs a migration that exports `migrate`.
//!
//! The script is deployed as a temporary private function. It can run in several *steps*, and each step has a request id
//! that is stored before the step begins. A push that continues after a crash therefore repeats no write.

use super::databases::Database;
use super::{Migration, now};
use crate::failure::Failure;
use crate::function::deploy::Prepared;
use crate::project::Result;
use crate::project::api::{Api, Backend, detail};
use crate::spinner::Spinner;
use serde_json::json;
use std::collections::BTreeSet;

/// For this long after a step has begun, it may still be running. A step takes at most 30 seconds.
const LEASE_SECS: i64 = 45;
/// The size limit of a step's `resume` value. It is saved in a note, which is stored as a secret of at most 64 KiB.
const RESUME_BYTES_MAX: usize = 48 << 10;

impl Migration {
    pub(super) fn deploy(&self, api: &Api) -> Result<()> {
        let prepared = Prepared { request: self.request.clone(), upload: None };
        let deploying = prepared.deploy(async |endpoint, request| api.send("function", endpoint, request).await);
        api.runtime.block_on(deploying).map(drop)
    }

    /// `converting` names the databases in which earlier migrations of this push have not ended yet.
    pub(super) fn run_script(mut self, api: &Api, converting: &BTreeSet<&str>) -> Result<()> {
        let _spinner = Spinner::start("migrating");
        self.begin_step(api)?;
        let ran = self.deploy(api).and_then(|()| self.run_steps(api, converting));
        // After an unknown outcome, the step may still be running.
        let has_ended = !matches!(&ran, Err(Failure::Call(error)) if error.answer().is_none());
        if ran.is_err() && has_ended {
            self.progress.leased_until = 0;
            self.save(api)?;
        }
        // Always delete the temporary function, because it has all the scopes of the token that pushes.
        let deleted = api.call("function.Delete", json!({ "name": self.request["name"] }));
        let advice = "the next push reuses the replies of this migration's earlier calls, unless you pass --rerun";
        let advise = |why| if api.is_simulation() { why } else { Failure::Run(format!("{}\n{advice}", detail(&why))) };
        ran.map_err(advise).and(deleted.map(drop))
    }

    fn run_steps(&mut self, api: &Api, converting: &BTreeSet<&str>) -> Result<()> {
        loop {
            let mut request = json!({ "name": self.request["name"], "request": { "resume": self.progress.resume } });
            if !converting.is_empty() {
                request["request"]["converting"] = json!(converting);
            }
            let mut reply = match api.route("function") {
                (Backend::Cluster(client), service) => {
                    let client = client.with_request_id(&self.progress.request_id);
                    let call = api.guarded(client.call_json(&service, "Call", &request));
                    api.runtime.block_on(crate::stops::after_call(&service, "Call", call))?
                }
                // A simulation does not send the random request id: the ids of new records derive from it, and a test
                // must be repeatable.
                _ => api.call("function.Call", request)?,
            };
            let resume = reply["response"]["resume"].take();
            if resume.to_string().len() > RESUME_BYTES_MAX {
                return Err(Failure::Run(format!("it returned a `resume` of more than {RESUME_BYTES_MAX} bytes")));
            }
            self.progress.resume = resume;
            self.progress.request_id.clear();
            if self.progress.resume.is_null() {
                self.mark_done(api)?;
                return self
                    .databases
                    .iter()
                    .try_for_each(|name| Database::read(api, name)?.record(api, &self.progress));
            }
            self.begin_step(api)?;
        }
    }

    fn begin_step(&mut self, api: &Api) -> Result<()> {
        if self.progress.request_id.is_empty() {
            (self.progress.request_id, self.progress.began) = (sdk::hex(&rand::random::<[u8; 16]>()), now());
        }
        self.progress.leased_until = now() + LEASE_SECS;
        self.save(api)
    }
}
