//! A background job that erases a deleted account again. Calls that were in flight may have written after the
//! first erasure, and the first erasure may have been interrupted.

use super::api::Done;
use super::private::{ErasedRequest, QuietRequest, SweepRequest};
use crate::deadline::{DEADLINE_MAX, FUNCTION_DEADLINE_MAX};
use actors::system::account_data::EraseRequest;
use sdk::{Job, Read, Result, Retry, Service, Tx};
use std::time::Duration;

/// The name of both the timer and the job.
const NAME: &str = "sweep";
/// The timer that starts the job once more, because a function can outlast all other calls.
const AFTER_FUNCTIONS: &str = "sweep after functions";
/// The job waits for the longest call deadline plus this margin, because nodes admit calls for another second after the
/// deletion, and those calls still have to commit.
const MARGIN: Duration = Duration::from_secs(15);
/// The delays between the job's attempts. Each attempt erases the data that the previous one left.
const RESTS: [Duration; 60] = [Duration::from_secs(60); 60];

pub fn declare(service: Service) -> Service {
    service.command(quiet).job(sweep)
}

/// Sets the timers that start the job. The command that deletes an account calls this.
pub fn schedule(tx: &mut Tx) -> Result<()> {
    let (account, due) = (tx.key().to_string(), tx.now().plus(DEADLINE_MAX + MARGIN));
    let later = tx.now().plus(FUNCTION_DEADLINE_MAX + MARGIN);
    tx.set_timer(AFTER_FUNCTIONS, later, QuietRequest { account: account.clone() })?;
    tx.set_timer(NAME, due, QuietRequest { account })
}

fn quiet(tx: &mut Tx, req: QuietRequest) -> Result<Done> {
    tx.start(NAME, SweepRequest { account: req.account }, Retry::after(&RESTS))?;
    Ok(Done {})
}

async fn sweep(job: Job, req: SweepRequest) -> Result<()> {
    // `account_busy` is temporary, although its status is 409.
    job.retry_any_error();
    job.call(EraseRequest { account: req.account.clone() }).await?;
    job.call(ErasedRequest { account: req.account }).await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::accounts::api::{CreateRequest, DeleteRequest};
    use crate::accounts::private::SnapshotRequest;
    use actors::system::account_data::{ACCOUNT_BUSY, EraseResponse};
    use std::sync::atomic::{AtomicU32, Ordering};

    static ASKED: AtomicU32 = AtomicU32::new(0);

    /// A stand-in for `_.Erase`. It works because the test sandbox routes a job's calls by endpoint name and ignores
    /// the service.
    #[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
    struct Erase {
        account: String,
    }

    impl wire::Request for Erase {
        type Response = EraseResponse;
        type Kind = wire::endpoint::kind::Local;
        const SERVICE: &'static str = "account";
        const ENDPOINT: &'static str = "Erase";
    }

    fn busy_at_first(_: &sdk::NodeContext, req: Erase) -> Result<EraseResponse> {
        assert_eq!(req.account, "acme");
        match ASKED.fetch_add(1, Ordering::Relaxed) {
            0 => Err(ACCOUNT_BUSY.refuse("not yet").with_outcome(wire::Outcome::Unknown)),
            _ => Ok(EraseResponse::default()),
        }
    }

    #[test]
    fn erasing_a_deleted_account_waits_for_its_last_call_and_retries_until_it_succeeds() {
        let sandbox = sdk::Sandbox::new(crate::accounts::service().local(busy_at_first));
        sandbox.call(CreateRequest { account: "acme".into(), ..Default::default() }).unwrap();
        sandbox.call(DeleteRequest { account: "acme".into(), by: None }).unwrap();
        let remainder = FUNCTION_DEADLINE_MAX - DEADLINE_MAX - MARGIN - 4 * RESTS[0];
        let seen = [DEADLINE_MAX, MARGIN, 2 * RESTS[0], 2 * RESTS[0], remainder, MARGIN].map(|time| {
            sandbox.advance(time);
            let told = sandbox.call(SnapshotRequest { account: "acme".into(), revision: 0 }).unwrap();
            (ASKED.load(Ordering::Relaxed), told.account.erased)
        });
        assert_eq!(seen, [(0, false), (1, false), (2, true), (2, true), (2, true), (3, true)]);
    }
}
