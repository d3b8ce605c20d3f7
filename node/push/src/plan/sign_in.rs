//! Plans the account's sign-in options.
//!
//! A project with users stores them even without a `[sign_in]`, because `user` refuses common passwords from servers only
//! in an account that has options. Its entry is then *implied*, and changes no option, because those may have been set by
//! hand or by another project.

use super::planner::Planner;
use crate::document::to_object;
use crate::model::file::File;
use crate::model::kind::Kind;
use crate::model::project::{Definition, Project};
use crate::model::spec::Spec;
use crate::model::step::{Action, Step};
use serde_json::Value;

pub(super) fn decide(planner: &Planner, step: &mut Step, file: &File) {
    if step.entry.kind != Kind::SignIn {
        return;
    }
    let was_listed = step.stored.as_ref().is_some_and(|note| !*note.memo.is_implied && !note.is_only_found);
    let entry = &mut step.entry;
    if file.lists_sign_in() {
        entry.note.memo.is_implied.unset();
        return;
    }
    entry.note.memo.is_implied.set(true);
    // The options that have left the file are reset.
    if !was_listed || planner.other_owner(entry).is_some() {
        entry.spec = entry.old().clone();
    }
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

/// Makes a compared step store the options even if they are unchanged, unless a push has stored them before. A reply
/// does not show whether the account has options or only their defaults.
pub(super) fn store_once(planner: &Planner, step: &mut Step) {
    let entry = &step.entry;
    let is_stored =
        planner.account.notes.iter().any(|note| note.is_about(entry.kind, &entry.name) && !note.is_only_found);
    if entry.kind == Kind::SignIn && step.action == Action::Leave && !is_stored {
        (step.action, step.is_renewal) = (Action::Update, true);
    }
}
