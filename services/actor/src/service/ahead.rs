//! Runs the turn of a call to an idle actor before its message is stored, so that one command commits both (P41).

use super::callers::Place;
use super::classes::{self, WORKER};
use super::load::{self, Work};
use super::mutants::Mutant;
use super::rows::within;
use super::{finish, post, spans};
use crate::api::*;
use futures::FutureExt;
use futures::future::{Either, select};
use sdk::prelude::*;
use std::borrow::Cow;
use std::time::Duration;

/// The longest time for which a message is not stored because its turn is running.
const UNSTORED_MAX: Duration = Duration::from_millis(250);

/// Stores a call's message, with its turn if that is possible. Only that command is sent through `caller`.
pub async fn call(caller: &Cx, cx: &Cx, loaded: &Loaded, request: PostRequest, place: &Place) -> Result<Posted> {
    let time = caller.time_left().map_or(UNSTORED_MAX, |left| UNSTORED_MAX.min(left / 4));
    let (entity, until) = (request.entity.clone(), cx.node_context().now().plus(time));
    let idle = match load::enter(cx, Work::Turn(entity.clone()), 1) {
        Some(running) => within(cx, time, read_idle(cx, &entity, loaded)).await.flatten().zip(Some(running)),
        None => None,
    };
    let Some(((mut turn, loaded), _running)) = idle else { return post::store(caller, request).await };
    let id = post::new_id(cx);
    turn.messages.push(request.message.clone().id(id.clone()));
    let begun = BegunTurn::default().id(id.clone()).revision(turn.revision.clone());
    let commit = ApplyRequest::default().code(loaded.revision.clone()).scopes(loaded.settings.scopes.clone());
    let commit = commit.release(loaded.settings.release.clone());
    let cause = [sdk::trace::current()];
    let mut run = spans::run_script(cx, &loaded, &turn, &cause).boxed();
    let (posted, ran) = match within(cx, cx.node_context().now().until(until), &mut run).await {
        Some(Ok((ran, handled))) if ran.output.is_ok() => {
            let (commit, logs) = ran.fill(commit);
            let own = commit.outcomes.first().filter(|_| Mutant::TrustOwnRun.is_on()).cloned();
            let posted = post::store(caller, request.begun(Some(begun.commit(Some(commit))))).await?;
            if posted.id == id && posted.outcome.is_some() {
                finish::log(cx, &entity, &loaded.revision, logs).await;
            } else {
                handled.discard();
            }
            return Ok(if own.is_some() { posted.outcome(own) } else { posted });
        }
        Some(ran) => (post::store(caller, request.begun(Some(begun))).await?, Some(ran)),
        None => match select(post::store(caller, request.begun(Some(begun))).boxed(), &mut run).await {
            Either::Left((posted, _)) => (posted?, None),
            Either::Right((ran, storing)) => (storing.await?, Some(ran)),
        },
    };
    if posted.id == id {
        place.set(&posted);
        let ran = match ran {
            Some(ran) => ran,
            None => run.await,
        };
        // After an error the message is still the first, so the caller runs it again.
        if let Ok((ran, _)) = ran
            && let Ok(applied) =
                finish::commit_or_fail(cx, commit.entity(entity).revision(id).attempted(1), ran).boxed().await
        {
            return Ok(posted.is_first(!applied.has_outcomes));
        }
    } else if let Some(Ok((_, handled))) = ran {
        handled.discard();
    }
    Ok(posted)
}

/// Returns the next turn of an idle actor, without messages, and the script that may run it (P35).
async fn read_idle<'a>(cx: &Cx, entity: &str, loaded: &'a Loaded) -> Option<(Turn, Cow<'a, Loaded>)> {
    let next = cx.call(ReadTurnRequest { entity: entity.into(), if_idle: true }).await.ok()?;
    if next.turn.class.is_empty() {
        return None;
    }
    if next.code.is_empty() || next.code == loaded.revision || Mutant::KeepCode.is_on() {
        return Some((next.turn, Cow::Borrowed(loaded)));
    }
    let newest = classes::load(cx, &next.turn.class).await.ok().filter(|newest| newest.class.runtime != WORKER)?;
    Some((next.turn, Cow::Owned(newest)))
}
