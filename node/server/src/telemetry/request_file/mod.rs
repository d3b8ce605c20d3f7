//! Saves the kept traces of the request log in `DIR/requests`, and restores them after a restart.
//!
//! Calls only note in memory which traces have changed. A background task appends those to the file, and rewrites the
//! file from memory when it is too large or holds something that was erased or has expired.
//!
//! Erasures are not announced, so none can be missed. The task asks the registry about each account of the log every few
//! seconds, and it neither saves nor restores an account's traces before it has an answer.

mod lines;
mod saver;
#[cfg(test)]
mod tests;

use crate::accounts::erasures;
use crate::accounts::installations::Installations;
use crate::assembly::Assembled;
use actors::env::{Env, SystemEnv};
use actors::requests::Clocks;
use actors::router::Router;
use cluster::runtime::{DiskLevel, DiskPressure};
use lines::LineFile;
use saver::{Answer, Pass, Question, Saver};
use std::path::Path;
use std::time::{Duration, Instant};
use tokio::sync::oneshot;
use tokio::task::{JoinError, JoinHandle, spawn_blocking};
use tokio::time::{MissedTickBehavior, interval};
use wire::Error;

const PASS_EVERY: Duration = Duration::from_millis(250);
/// How long a pass waits for the registry.
const ANSWER_WITHIN: Duration = Duration::from_secs(1);

/// The task that maintains the file.
pub(crate) struct RequestFile {
    stop: oneshot::Sender<()>,
    task: JoinHandle<Result<(), JoinError>>,
}

impl RequestFile {
    pub(crate) fn start(node: &Assembled, data: &Path) -> RequestFile {
        let (stop, stopped) = oneshot::channel();
        let file = LineFile::new(data, node.status.cluster);
        RequestFile { stop, task: tokio::spawn(run(node.router.clone(), node.member.room(), file, stopped)) }
    }

    /// Saves what is left, and ends the task.
    pub(crate) async fn close(self) {
        drop(self.stop);
        if let Err(error) = self.task.await.and_then(|ended| ended) {
            tracing::error!(%error, "the task that saves failed and slow requests has failed");
        }
    }
}

fn clocks() -> Clocks {
    Clocks { now: Instant::now(), wall_ns: SystemEnv.wall_ns() }
}

async fn run(
    router: Router,
    disk: DiskPressure,
    file: LineFile,
    mut stopped: oneshot::Receiver<()>,
) -> Result<(), JoinError> {
    let tracer = router.tracer();
    let mut saver = spawn_blocking(move || Saver::load(tracer, file, clocks())).await?;
    let mut pace = interval(PASS_EVERY);
    pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        let next = async {
            pace.tick().await;
            ask_all(&router, saver.questions(Pass::Regular, Instant::now())).await
        };
        let answers = tokio::select! {
            biased;
            _ = &mut stopped => None,
            answers = next => Some(answers),
        };
        let (pass, answers) = match answers {
            Some(answers) => (Pass::Regular, answers),
            None => (Pass::Last, ask_all(&router, saver.questions(Pass::Last, Instant::now())).await),
        };
        let has_room = disk.level() < DiskLevel::Full;
        let work = move || {
            answers.into_iter().for_each(|answer| saver.learn(answer, clocks()));
            saver.save(pass, has_room, clocks());
            saver
        };
        saver = spawn_blocking(work).await?;
        if pass == Pass::Last {
            return Ok(());
        }
    }
}

/// Returns the answers that arrive in time. The other questions are asked again later.
async fn ask_all(router: &Router, questions: Vec<Question>) -> Vec<Answer> {
    let asked = questions.into_iter().map(|question| ask(router, question));
    futures::future::join_all(asked).await.into_iter().flatten().collect()
}

async fn ask(router: &Router, Question { account, mut installations }: Question) -> Result<Answer, Error> {
    let deadline = Instant::now() + ANSWER_WITHIN;
    let erasure = erasures::read(router, &account, deadline).await?;
    let erased = erasure.erased.and_then(|erased| Instant::now().checked_sub(erased.until(erasure.now)));
    if !installations.is_empty() && !erasure.is_deleted {
        // Each of them existed before this read, so one that is missing has been erased.
        let present = Installations::read(router, &account, deadline).await?;
        installations.retain(|id| present.with_id(id).is_none());
    }
    let epoch = (!erasure.is_deleted).then(|| erasure.erased.or(erasure.created).map_or(0, |time| time.0));
    Ok(Answer { account, epoch, erased, erased_installations: installations })
}
