//! Gives the project's edition to the account's sign-in options.
//!
//! A project with users needs no `[sign_in]` for that. Its entry is then *implied*, and changes only the edition, because
//! the other options may have been set by hand or by another project.

use super::planner::Planner;
use crate::document::to_object;
use crate::model::edition;
use crate::model::file::File;
use crate::model::kind::Kind;
use crate::model::project::{Definition, Project};
use crate::model::spec::{SignIn, Spec};
use crate::model::step::{Action, Step};
use serde_json::Value;

pub(super) fn decide(planner: &Planner, step: &mut Step, file: &File) {
    let Spec::SignIn(listed) = &step.entry.spec else { return };
    let mut options = (**listed).clone();
    let mut edition = edition::key(planner.plan.edition);
    let was_listed = step.stored.as_ref().is_some_and(|note| !*note.memo.is_implied && !note.is_only_found);
    let entry = &mut step.entry;
    let old = entry.old().sign_in().clone();
    entry.note.memo.is_implied.set(true);
    if file.lists_sign_in() {
        entry.note.memo.is_implied.unset();
    } else if let Some(other) = planner.other_owner(entry) {
        if old.edition != edition {
            entry.warnings.push(format!("it keeps edition {}, because the project {other:?} sets it", *old.edition));
        }
        edition = old.edition.clone();
        options = old;
    } else if !was_listed {
        options = old;
    } else if !planner.options.prune {
        entry.note.memo.is_implied.unset();
        entry.warnings.push("it is not in the file, but only --prune resets its options".into());
        options = old;
    }
    entry.spec = SignIn { edition, ..options }.into();
}

/// Warns if a push begins to require a second factor, but the project has no mail with which users prove their address.
pub(super) fn check_enrolment(step: &mut Step, project: &Project) {
    let is_required = |spec: &Spec| {
        let options = to_object(spec.sign_in());
        options.get("require_second_factor").and_then(Value::as_bool) == Some(true)
    };
    let has_token = |mail: &Definition| {
        let template = mail.spec.to_object();
        template.get("text_content").and_then(Value::as_str).is_some_and(|text| text.contains("$verification_token"))
    };
    if is_required(&step.entry.spec) && !is_required(step.entry.old()) && !project.of_kind(Kind::Mail).any(has_token) {
        let warning = "users must prove their address before they can set up the second factor, and the default \
                       verification mail does not prove it. Put $verification_token into [mail.verification]";
        step.entry.warnings.push(warning.into());
    }
}

/// Returns the options after an implied entry has gone, if that changes them. It does when the last project that has
/// given them an edition gives it up.
pub(super) fn withdrawn(planner: &Planner, step: &Step) -> Option<Spec> {
    let (entry, edition) = (&step.entry, edition::key(planner.plan.edition));
    let mut notes = planner.account.notes.iter().filter(|note| note.is_about(entry.kind, &entry.name));
    let is_own = !entry.note.is_only_found && notes.all(|note| note.project == planner.plan.project);
    let old = entry.old().sign_in();
    (is_own && *edition < *old.edition).then(|| SignIn { edition, ..old.clone() }.into())
}

/// Marks a compared step that changes only the edition of the options.
pub(super) fn mark_renewal(step: &mut Step) {
    if let (Spec::SignIn(new), Action::Update) = (&step.entry.canonical, step.action) {
        let old = step.entry.old().sign_in();
        let unchanged = SignIn { edition: old.edition.clone(), ..(**new).clone() };
        step.is_renewal = to_object(&unchanged) == to_object(old);
    }
}
