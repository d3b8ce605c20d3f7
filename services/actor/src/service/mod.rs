//! The definition of the `actor` service: its rows, endpoints and errors.

mod adoption;
mod ahead;
mod callers;
mod calls;
pub mod classes;
mod clear;
pub mod commit;
mod deploy;
mod end_users;
mod events;
pub mod examples;
mod failed_work;
mod finish;
pub mod inbox;
mod load;
mod manage;
pub(crate) mod mutants;
mod notices;
mod post;
pub mod presence;
pub mod protection;
mod ready;
mod refusal_options;
mod remote;
pub mod rows;
mod runner;
mod script;
pub mod shared_read;
mod spans;
mod survey;
mod watch;
mod workers;
mod workflow_classes;
pub mod workflow_engine;

use crate::api::*;
use guest::deployments::{BUILD_LOG, CONTENT, LOG};
use sdk::Service;
use sdk::end_user::Audience;
use sdk::screen::BAD_RELEASE;

/// Returns the `actor` service.
pub fn service() -> Service {
    let service = Service::new("actor", "Run your own stateful classes, one message at a time");
    let service = sdk::retain::scheduler::declare::<protection::RunsAndCalls>(service)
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
        .table(&rows::FAILED_CALLS)
        .row(&classes::CLASS)
        .table(&classes::VERSIONS)
        .table(&classes::PINS)
        .blobs(&CONTENT)
        .table(&LOG)
        .table(&BUILD_LOG)
        .row(&workers::QUEUE)
        .table(&workers::QUEUED)
        .table(&workers::POSITIONS)
        .row(&workflow_engine::concurrency::QUEUE)
        .table(&workflow_engine::concurrency::ADMITTED)
        .table(&workflow_engine::concurrency::ORDER)
        .table(&workflow_engine::concurrency::QUEUED)
        .table(&workflow_engine::concurrency::PLACES)
        .table(&workflow_engine::results::LARGE)
        .row(&workflow_engine::RUN)
        .row(&workflow_engine::restored::RESTORED)
        .surveyed(workflow_engine::RUN.name(), survey::run)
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
        .query(workflow_engine::show)
        .gather(workflow_engine::list())
        .query(workflow_engine::read)
        .command(workflow_engine::step::end)
        .job(runner::run_step)
        .command(workflow_engine::concurrency::admit)
        .command(workflow_engine::concurrency::release)
        .command(workflow_engine::concurrency::review)
        .command(workflow_engine::concurrency::wake)
        .command(workflow_engine::results::store)
        .command(classes::pin)
        .query(classes::pins)
        .command(adoption::begin)
        .job(adoption::run)
        .handler(workflow_engine::review::predict)
        .restore_keeps_effects::<workflow_engine::restored::Begun>()
        .command(workflow_engine::restored::mark)
        .query(workflow_engine::restored::check)
        .user_handler(Audience::SignedIn, end_users::call)
        .user_handler(Audience::SignedIn, presence::signal_as_user)
        .user_stream(Audience::SignedIn, watch::watch_as_user)
        // `Call` declares no error reasons, because each class chooses the reasons of its own refusals.
        .refuses::<DeployRequest>(&[BAD_RUNTIME, BAD_SOURCE, BAD_ENV, BAD_RELEASE, BAD_CODE, BUSY])
        .refuses::<SendRequest>(&[CLASS_NOT_FOUND, INBOX_FULL])
        .refuses::<WatchRequest>(&[CLASS_NOT_FOUND])
        .refuses::<InspectRequest>(&[NOT_FOUND])
        .refuses::<DeleteRequest>(&[ACTOR_BUSY])
        .refuses::<ReplayDeadLettersRequest>(&[INBOX_FULL, crate::api::runs::UNSAFE_RETRY])
        .refuses::<DescribeRequest>(&[CLASS_NOT_FOUND])
        .refuses::<RollbackRequest>(&[CLASS_NOT_FOUND, NOT_FOUND, BUSY])
        .refuses::<LogsRequest>(&[BAD_LOGS_TYPE, CLASS_NOT_FOUND])
        .refuses::<TailRequest>(&[CLASS_NOT_FOUND])
        .refuses::<TakeRequest>(&[CLASS_NOT_FOUND, BAD_RUNTIME])
        .refuses::<CommitRequest>(&[BAD_OUTCOMES]);
    examples::add(guest::replies::declare::<workflow_engine::step::Steps>(service.on_retain(post::retain)))
}
