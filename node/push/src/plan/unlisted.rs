//! What becomes of the entries, tables and rules that a release no longer has. They stop acting with that release, and
//! `--prune` only deletes what does nothing any more.

use super::entry::compare;
use super::planner::Planner;
use crate::error::Result;
use crate::model::database::Table;
use crate::model::kind::Kind;
use crate::model::project::Content;
use crate::model::spec::{SearchIndex, Spec};
use crate::model::step::{Action, Entry, Step};

/// Decides what becomes of an entry that is no longer wanted.
pub(super) fn remove(planner: &mut Planner, step: &mut Step) -> Result<()> {
    let (Some(live), None) = (&step.entry.live, planner.other_owner(&step.entry)) else {
        step.action = Action::Forget;
        return Ok(());
    };
    if step.entry.note.is_only_found {
        step.action = Action::Forget;
        step.entry.warnings.push("it is not in the file, but stays, because no push has created or changed it".into());
        return Ok(());
    }
    let may_remove = planner.options.prune || step.entry.kind.is_removed_at_once();
    if let Some(why) = live.in_use.clone().or((!may_remove).then(|| "only --prune removes it".into())) {
        if let Some(closed) = closed(&step.entry) {
            step.entry.spec = closed;
            compare(planner, step, &Ok(Content::None))?;
            step.entry.warnings.push("it is not in the file, so it is closed to end users. Its data stays".into());
            return Ok(());
        }
        step.action = if is_acting(&step.entry) { Action::Stop } else { Action::Keep };
        step.details = vec![format!("it is not in the file, but {why}")];
        return Ok(());
    }
    let is_reset = !step.entry.kind.is_deletable();
    if is_reset {
        compare(planner, step, &Ok(Content::None))?;
    }
    step.action = if is_reset && step.action == Action::Leave { Action::Forget } else { Action::Remove };
    Ok(())
}

/// Returns whether an entry does anything unless a holder of a token calls it.
pub(super) fn is_acting(entry: &Entry) -> bool {
    let Some(live) = &entry.live else { return false };
    let code = live.spec.code();
    match entry.kind {
        Kind::Function => code.has_trigger() || !*code.private || *code.end_users,
        Kind::Workflow => code.has_trigger(),
        Kind::App => !(*entry.note.memo.is_stopped && live.is_seen_in(&entry.note)),
        Kind::Group => !live.spec.group().webhook_url.is_empty(),
        Kind::Schedule => !live.is_paused,
        _ => false,
    }
}

/// Returns an entry as the account has it, but without its rules and topics. Returns `None` if it has none.
fn closed(entry: &Entry) -> Option<Spec> {
    let is_open = |table: &Table| {
        let has_rules = table.all_rules().any(|(_, rule)| !rule.is_empty());
        has_rules || !table.topic.is_empty() || !table.triggers.is_empty()
    };
    match entry.old() {
        Spec::Database(old) if old.tables.values().any(is_open) => {
            let mut database = (**old).clone();
            database.tables_mut().for_each(|(_, table)| *table = table.unlisted());
            Some(database.into())
        }
        Spec::Search(old) if !old.read.is_empty() => {
            Some(SearchIndex { language: old.language.clone(), ..entry.last_declared().search().clone() }.into())
        }
        _ => None,
    }
}
