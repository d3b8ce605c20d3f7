//! The definition of the `event` service: its rows, endpoints and errors.

mod causes;
pub mod consume;
mod dead;
pub mod delayed;
mod delays;
pub mod delivery;
mod erasures;
mod examples;
pub mod groups;
mod lines;
pub mod log;
pub mod names;
pub mod offers;
mod positions;
pub mod protection;
pub mod publish;
mod queue;
pub mod replay;
pub mod retention;
mod retry;
pub mod settings;
pub mod share;
mod survey;
pub mod targets;
pub mod triggers;
mod unhandled;
mod upgrades;
pub mod webhook;

use crate::api::*;
use groups::{AWAITED, FREE, GROUPS, HELD, KEYS};
use log::{EVENTS, TOPIC};
use sdk::Service;

/// Returns the `event` service.
pub fn service() -> Service {
    examples::add(
        sdk::retain::scheduler::declare::<protection::FailedEvents>(without_endpoints())
            .command(delayed::publish)
            .stream(consume::consume)
            .query(log::read)
            .command(delayed::publish_batch)
            .command(share::ack)
            .command(share::nack)
            .gather(log::topics())
            .query(queue::groups)
            .command(retention::delete)
            .command(queue::configure)
            .command(queue::delete)
            .query(dead::list)
            .command(replay::replay)
            .command(dead::delete)
            .command(webhook::set)
            .command(webhook::delete)
            .command(share::extend)
            .command(triggers::reservations::reserve)
            .query(log::place)
            .query(log::after)
            .query(share::state)
            .command(share::join)
            .command(share::next)
            .command(share::leave)
            .command(share::late)
            .command(retention::trim)
            .query(offers::read)
            .command(delayed::publish_due)
            .command(retry::retry)
            .command(retry::keep)
            .command(dead::expire)
            .command(delivery::dispatch)
            .query(share::holding)
            .query(survey::lag)
            .command(publish::upgrade)
            .command(publish::erase)
            .command(triggers::members::subscribe)
            .command(triggers::members::unsubscribe)
            .command(triggers::members::proceed)
            .job(delivery::job::deliver)
            .query(delivery::peek)
            .command(delivery::settle)
            .command(delivery::end)
            .command(publish::publish_changes)
            .surveyed(triggers::loops::LOOPS.name(), triggers::loops::survey)
            .surveyed(dead::DEAD.name(), survey::dead_letters)
            .surveyed(TOPIC.name(), survey::dead_events)
            .surveyed(unhandled::LOST.name(), survey::lost_events)
            .refuses::<ReadRequest>(&[TOPIC_BLANK])
            .refuses::<AckRequest>(&[TOPIC_BLANK, BAD_ID, NO_GROUP])
            .refuses::<DeleteRequest>(&[TOPIC_BLANK])
            .refuses::<PublishRequest>(&[TOPIC_BLANK, MESSAGE_TOO_LARGE, BAD_DELAY, TOO_MANY_DELAYED])
            .refuses::<PublishBatchRequest>(&[TOPIC_BLANK, MESSAGE_TOO_LARGE, BAD_DELAY, TOO_MANY_DELAYED])
            .refuses::<ConsumeRequest>(&[TOPIC_BLANK, BAD_ID, TWO_STARTS, NO_GROUP, GROUP_FULL, GROUP_HAS_WEBHOOK])
            .refuses::<NackRequest>(&[TOPIC_BLANK, BAD_ID, NO_GROUP, BAD_DELAY])
            .refuses::<ExtendRequest>(&[TOPIC_BLANK, BAD_ID, NO_GROUP])
            .refuses::<GroupsRequest>(&[TOPIC_BLANK])
            .refuses::<ConfigureGroupRequest>(&[TOPIC_BLANK, NO_GROUP, BAD_DELAY])
            .refuses::<DeleteGroupRequest>(&[TOPIC_BLANK, NO_GROUP, GROUP_IN_USE])
            .refuses::<DeadLettersRequest>(&[TOPIC_BLANK])
            .refuses::<ReplayDeadLettersRequest>(&[TOPIC_BLANK, NO_GROUP, BAD_ID, BAD_SELECTION, NO_TRIGGER])
            .refuses::<ReserveTriggerRequest>(&[TOPIC_BLANK, NO_GROUP, NO_TRIGGER])
            .refuses::<DeleteDeadLettersRequest>(&[TOPIC_BLANK, NO_GROUP, BAD_ID, BAD_SELECTION])
            .refuses::<SetWebhookRequest>(&[TOPIC_BLANK, NO_GROUP, BAD_WEBHOOK, GROUP_IN_USE, TOO_MANY_WEBHOOKS])
            .refuses::<DeleteWebhookRequest>(&[TOPIC_BLANK, NO_GROUP]),
    )
}

/// Returns the service with its rows registered, but without endpoints.
pub fn without_endpoints() -> Service {
    Service::new("event", "Publish events to topics, consume live or replay")
        .category("messaging")
        .audited(|req: DeleteRequest| Some(format!("topic={}", req.topic)))
        .audited(|req: DeleteGroupRequest| Some(format!("topic={} group={}", req.topic, req.group)))
        .audited(|req: DeleteDeadLettersRequest| req.all.then(|| format!("topic={} group={}", req.topic, req.group)))
        .display_name("Events")
        .row(&TOPIC)
        .table(&EVENTS)
        .table(&upgrades::UPGRADES)
        .table(&erasures::ERASED)
        .table(&triggers::loops::LOOPS)
        .table(&triggers::loops::REPEATS)
        .table(&GROUPS)
        .table(&FREE)
        .table(&AWAITED)
        .table(&KEYS)
        .table(&HELD)
        .table(&log::PLACES)
        .row(&delays::DELAYS)
        .table(&delays::DELAYED)
        .table(&settings::QUEUES)
        .table(&groups::WAITING)
        .table(&lines::LINES)
        .table(&lines::READY)
        .table(&retry::COPIES)
        .table(&protection::PROTECTIONS)
        .table(&dead::DEAD)
        .table(&dead::DEAD_IDS)
        .row(&targets::TARGETED)
        .row(&offers::RECIPIENTS)
        .row(&positions::JUMPS)
        .row(&positions::FLOOR)
        .table(&causes::CAUSES)
        .table(&retention::RECENT_GROUPS)
        .table(&triggers::TRIGGERS)
        .table(&triggers::SUBSCRIBERS)
        .table(&retry::ORIGINS)
        .table(&retry::LAST_ERRORS)
        .table(&unhandled::EXAMINED)
        .table(&unhandled::UNHANDLED)
        .table(&unhandled::UNHANDLED_BYTES)
        .table(&unhandled::LOST)
}
