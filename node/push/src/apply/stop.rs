//! Stops an entry that has left the file. Its data, versions and logs stay, so a rollback or a later push starts it again.

use super::{deploy, store};
use crate::api::calls::Writer;
use crate::api::event::{self, ByGroup};
use crate::api::settings;
use crate::error::Result;
use crate::fetch::{self, deployed};
use crate::model::kind::Kind;
use crate::model::spec::Code;
use crate::model::step::Entry;

/// What a stopped app serves. An app always has its URL.
const NOT_FOUND: &str = "export default () => new Response('Not found', { status: 404 })";

pub fn entry(api: &Writer, entry: &mut Entry) -> Result<()> {
    entry.note.is_applied &= entry.live.as_ref().is_some_and(|live| live.is_seen_in(&entry.note));
    // The note comes first, so that the entry can be started again even if this push is killed.
    entry.note.memo.is_stopped.set(true);
    entry.note.seen.clear();
    store::note(api, &entry.note)?;
    deployed::settle(api, entry.kind, &entry.name, &mut entry.live)?;
    let without_triggers = |code: Code| Code { topic: String::new().into(), schedule: String::new().into(), ..code };
    match entry.kind {
        Kind::Function => {
            let closed = Code { private: true.into(), end_users: false.into(), ..Code::default() };
            deploy::update(api, entry, without_triggers(closed))?;
        }
        // A workflow has no update, so its script is deployed again.
        Kind::Workflow => {
            let spec = without_triggers(entry.old().code().clone()).into();
            deploy::workflow(api, &Entry { spec, ..entry.clone() })?;
        }
        Kind::App => {
            let code =
                Code { source: NOT_FOUND.to_string().into(), scopes: vec!["none".into()].into(), ..Code::default() };
            deploy::run(api, Kind::App, &entry.name[0], &code, None)?;
        }
        Kind::Group => drop(api.write(event::DELETE_WEBHOOK, ByGroup::new(&entry.name[0], &entry.name[1]))?),
        Kind::Schedule => drop(api.write(settings::PAUSE_JOB, entry.id())?),
        _ => {}
    }
    entry.live = fetch::entries::one(api, entry.kind, &entry.name)?;
    entry.note.seen = entry.live.as_ref().map(|live| live.digest()).unwrap_or_default();
    store::note(api, &entry.note)
}
