//! The definition of the `actor` service: its rows, endpoints and errors.

mod ahead;
mod callers;
mod calls;
mod classes;
pub mod commit;
mod deploy;
mod end_users;
mod events;
pub mod examples;
mod finish;
pub mod inbox;
mod load;
mod manage;
pub(crate) mod mutants;
mod notices;
mod post;
pub mod presence;
mod ready;
mod remote;
pub mod rows;
mod runner;
mod script;
pub mod shared_read;
mod spans;
mod survey;
mod watch;
mod workers;
pub mod workflow;
mod workflow_classes;

use crate::api::*;
use sdk::Service;
use sdk::end_user::Audience;
use service_support_guest::deployments::{BUILD_LOG, CONTENT, LOG};

/// Returns the `actor` service.
pub fn service() -> Service {
    let service = Service::new("actor", "Run your own stateful classes, one message at a time")
        .category("hosting")
        .display_name("Actors")
        .hints(HINTS)
        .audited(|req: DeleteRequest| Some(format!("class={} key={}", req.class, req.key)))
        .audited(|req: DeleteClassRequest| Some(format!("class={}", req.class)))
        .row(&rows::ACTOR)
        .row(&rows::STATE)
        .table(&rows::ROWS)
        .table(&rows::INBOX)
        .table(&rows::RESULTS)
        .table(&rows::TIMERS)
        .table(&rows::CALLS)
        .table(&rows::EVENTS)
        .row(&rows::LAST_EVENT)
        .table(&rows::DEAD_LETTERS)
        .row(&classes::CLASS)
        .table(&classes::VERSIONS)
        .table(&classes::PINS)
        .blobs(&CONTENT)
        .table(&LOG)
        .table(&BUILD_LOG)
        .row(&workers::QUEUE)
        .table(&workers::QUEUED)
        .table(&workers::POSITIONS)
        .row(&workflow::concurrency::QUEUE)
        .table(&workflow::concurrency::ADMITTED)
        .table(&workflow::concurrency::ORDER)
        .table(&workflow::concurrency::QUEUED)
        .table(&workflow::concurrency::PLACES)
        .table(&workflow::results::LARGE)
        .row(&workflow::RUN)
        .row(&workflow::restored::RESTORED)
        .surveyed(workflow::RUN.name(), survey::failed_run)
        .surveyed(rows::DEAD_LETTERS.name(), survey::dead_letters)
        .handler(deploy::deploy)
        .handler(runner::call)
        .handler(runner::send)
        .stream(watch::watch)
        .handler(presence::signal)
        .gather(manage::list())
        .query(manage::inspect)
        .query(manage::rows)
        .command(manage::delete)
        .query(manage::dead_letters)
        .command(manage::replay_dead_letters)
        .command(manage::delete_dead_letters)
        .gather(classes::list())
        .query(classes::describe)
        .handler(deploy::rollback)
        .command(classes::delete)
        .query(classes::logs)
        .stream(classes::tail)
        .handler(workers::take)
        .handler(workers::commit)
        .query(classes::read)
        .query(classes::read_code)
        .query(classes::read_log)
        .command(classes::store)
        .command(classes::switch)
        .command(classes::append)
        .command(workers::offer)
        .query(workers::offered)
        .command(workers::pop)
        .command(workflow_classes::post)
        .ignore_in_retries(|post: &mut PostRequest| {
            post.message.user = post.message.user.take().map(|user| User::default().id(user.id));
            post.begun = post.begun.take().filter(|_| mutants::Mutant::HashBegunTurn.is_on());
        })
        .command(inbox::deliver)
        .command(inbox::ring)
        .command(inbox::wake)
        .query(workflow_classes::read_turn)
        .query(inbox::progress)
        .command(commit::apply)
        .command(workers::hand_over)
        .command(workers::reserve)
        .query(calls::read)
        .command(calls::answer)
        .query(events::read)
        .job(runner::run)
        .job(calls::invoke)
        .handler(workflow_classes::prepare)
        .gather(workflow_classes::list_classes())
        .query(workflow_classes::describe)
        .query(workflow_classes::logs)
        .command(workflow_classes::delete_class)
        .handler(workflow_classes::call)
        .query(workflow::show)
        .gather(workflow::list())
        .query(workflow::read)
        .command(workflow::step::end)
        .job(workflow::step::run)
        .command(workflow::concurrency::admit)
        .command(workflow::concurrency::release)
        .command(workflow::concurrency::review)
        .command(workflow::concurrency::wake)
        .command(workflow::results::store)
        .command(classes::pin)
        .restore_keeps_effects::<workflow::restored::Begun>()
        .command(workflow::restored::mark)
        .query(workflow::restored::check)
        .user_handler(Audience::SignedIn, end_users::call)
        .user_handler(Audience::SignedIn, presence::signal_as_user)
        .user_stream(Audience::SignedIn, watch::watch_as_user)
        // `Call` declares no error reasons, because each class chooses the reasons of its own refusals.
        .refuses::<DeployRequest>(&[BAD_RUNTIME, BAD_SOURCE, BAD_ENV, BAD_CODE, BUSY])
        .refuses::<SendRequest>(&[CLASS_NOT_FOUND, INBOX_FULL])
        .refuses::<WatchRequest>(&[CLASS_NOT_FOUND])
        .refuses::<InspectRequest>(&[NOT_FOUND])
        .refuses::<DeleteRequest>(&[ACTOR_BUSY])
        .refuses::<ReplayDeadLettersRequest>(&[INBOX_FULL])
        .refuses::<DescribeRequest>(&[CLASS_NOT_FOUND])
        .refuses::<RollbackRequest>(&[CLASS_NOT_FOUND, NOT_FOUND, BUSY])
        .refuses::<LogsRequest>(&[BAD_LOGS_TYPE, CLASS_NOT_FOUND])
        .refuses::<TailRequest>(&[CLASS_NOT_FOUND])
        .refuses::<TakeRequest>(&[CLASS_NOT_FOUND, BAD_RUNTIME])
        .refuses::<CommitRequest>(&[BAD_OUTCOMES]);
    examples::add(service_support_guest::replies::declare::<workflow::step::Steps>(service.on_retain(post::retain)))
}
