//! The definition of the `workflow` service: its rows, endpoints and errors.

mod definitions;
pub mod examples;
pub mod rows;
mod runs;
pub mod subscription;
pub mod triggers;
mod versions;

use crate::api::*;
use sdk::prelude::*;
use sdk::screen::BAD_RELEASE;

/// Returns the `workflow` service. It needs the `actor` service, and `event` for topics.
pub fn service() -> Service {
    let service = Service::new("workflow", "Run your own durable workflows, with steps, sleeps and signals")
        .category("hosting")
        .display_name("Workflows")
        .hints(HINTS)
        .audited(|req: DeleteWorkflowRequest| Some(format!("name={}", req.name)))
        .row(&rows::TRIGGERS)
        .reconcile(rows::TRIGGERS.name(), subscription::renew_after_loss)
        .surveyed(rows::TRIGGERS.name(), subscription::backlog)
        .handler(definitions::deploy)
        .handler(runs::start)
        .handler(runs::signal)
        .handler(runs::status)
        .handler(runs::list)
        .handler(runs::cancel)
        .handler(runs::retry)
        .handler(runs::delete)
        .handler(definitions::list)
        .handler(definitions::describe)
        .handler(definitions::logs)
        .handler(definitions::delete)
        .handler(definitions::rollback)
        .handler(runs::retry_all)
        .handler(definitions::backlog)
        .handler(versions::upgrade)
        .query(triggers::read)
        .command(triggers::set)
        .command(triggers::tick)
        .command(subscription::renew_on_timer)
        .handler(triggers::receive)
        .command(triggers::warn)
        .job(triggers::fire)
        .refuses::<DeployRequest>(&[
            BAD_RUNTIME,
            BAD_SOURCE,
            BAD_ENV,
            BAD_RELEASE,
            BAD_CODE,
            BAD_SCHEDULE,
            BAD_TRIGGER,
            BUSY,
        ])
        .refuses::<StartRequest>(&[WORKFLOW_NOT_FOUND, INBOX_FULL])
        .refuses::<SignalRequest>(&[RUN_NOT_FOUND, RUN_FINISHED, TOO_MANY_SIGNALS, INBOX_FULL])
        .refuses::<StatusRequest>(&[RUN_NOT_FOUND])
        .refuses::<ListRequest>(&[BAD_STATUS])
        .refuses::<CancelRequest>(&[RUN_NOT_FOUND, RUN_FINISHED])
        .refuses::<RollbackRequest>(&[WORKFLOW_NOT_FOUND, VERSION_NOT_FOUND, BUSY])
        .refuses::<RetryAllRequest>(&[WORKFLOW_NOT_FOUND])
        .refuses::<UpgradeRequest>(&[WORKFLOW_NOT_FOUND, RUN_NOT_FOUND, RUN_FINISHED])
        .refuses::<RetryRequest>(&[RUN_NOT_FOUND, RUN_NOT_FAILED, UNSAFE_RETRY])
        .refuses::<DeleteRequest>(&[RUN_NOT_FINISHED])
        .refuses::<DescribeRequest>(&[WORKFLOW_NOT_FOUND])
        .refuses::<BacklogRequest>(&[WORKFLOW_NOT_FOUND])
        .refuses::<LogsRequest>(&[WORKFLOW_NOT_FOUND]);
    examples::add(service)
}
