//! The internal command with which a handler counts a usage.

use super::counts::{COUNTS, Usage, spend, undo};
use super::syntax::Limit;
use sdk::prelude::*;
use sdk::{Key, Request};
use std::marker::PhantomData;
use std::time::Duration;
use wire::Outcome;

/// How long the router may repeat the command.
const RETRY_TIME: Duration = Duration::from_secs(60);

/// A marker type for a service whose handlers count usage.
pub trait LimitedService: Clone + Default + Send + Sync + 'static {
    const NAME: &'static str;
}

/// Counts a usage or gives it back, and returns the time.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(transparent, bound(deserialize = "S: Default", serialize = ""))]
#[schemars(bound = "S: Default")]
struct CountUsage<S> {
    usage: Usage,
    #[serde(skip)]
    service: PhantomData<S>,
}

impl<S: LimitedService> Request for CountUsage<S> {
    type Response = Time;
    type Kind = wire::endpoint::kind::Command;
    const SERVICE: &'static str = S::NAME;
    const ENDPOINT: &'static str = "~CountUsage";
    const KEY: &'static str = "subject";
    const INTERNAL: bool = true;
    const SENSITIVE: bool = true;
    // Work that only reads or deletes must remain possible on a full disk.
    const FREES: bool = true;

    fn key(&self) -> Key {
        Key::Entity(format!("~limits:{}", self.usage.subject))
    }
}

/// Adds the counts and their command to a service.
pub fn declare<S: LimitedService>(service: Service) -> Service {
    service.table(&COUNTS).command(|tx: &mut Tx, req: CountUsage<S>| {
        tx.keep_reply_until(tx.now().plus(RETRY_TIME));
        match req.usage.counted_at {
            Some(counted_at) => undo(tx, &req.usage, counted_at)?,
            None => spend(tx, &req.usage)?,
        }
        Ok(tx.now())
    })
}

/// Counts a usage before its work begins, and returns when. It makes no call if no limit applies.
pub async fn count<S: LimitedService>(cx: &Cx, usage: Usage) -> Result<Option<Time>> {
    let is_exempt = |text: &String| Limit::parse(text).is_ok_and(|limit| usage.counter(limit.per).is_none());
    if usage.limits.iter().all(is_exempt) {
        return Ok(None);
    }
    // Each attempt must reach the command, and the handler's other calls must keep their request ids (P12).
    let cx = cx.under(&format!(" limit {}", sdk::hex(&cx.node_context().random::<16>())));
    let counted = Box::pin(cx.call(CountUsage::<S> { usage, service: PhantomData })).await;
    // Even if the usage may have been counted, its work has not begun.
    counted.map(Some).map_err(|error| Error { id: String::new(), outcome: Outcome::NotRun, ..error })
}
