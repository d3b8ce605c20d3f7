//! What an edition means for a push. Only [`Policy::of`] decides that, and all other code asks for a rule by name.

use super::database::Database;
use super::file::File;
use super::spec::{Code, Spec};
use crate::document::{Document, Field};
use wire::Edition;

/// The keys that a push adds to databases and code. They are absent under edition 2026, and no entry of a file has them.
pub const KEYS: [&str; 2] = ["edition", "release"];

#[derive(Clone, Copy)]
pub struct Policy {
    /// `db` closes a table with properties, unless its schema says otherwise.
    pub closes_tables: bool,
    /// `db` gives a field's default to the records that lack the field.
    pub defaults_backfill: bool,
    /// `db` numbers the records of a table whose `id` is an integer.
    pub has_integer_ids: bool,
    /// `db` refuses to leave out a table whose records refer to others.
    pub keeps_referring_tables: bool,
    /// `db` gives a table a topic only for a token that may publish.
    pub topics_need_scope: bool,
    pub refuses_standalone_tables: bool,
    /// What the file no longer lists is closed to end users without `--prune`.
    pub closes_unlisted: bool,
    /// Code and pages say which conversions they know, and converted tables refuse older ones.
    pub sends_release: bool,
    /// Every run keeps its version, and a push must not take away what that version may use.
    pub pins_runs: bool,
    /// A returning trigger gets the events that have waited for it only if the push says so.
    pub asks_about_waiting_events: bool,
    /// A function with a topic or a schedule has no public URL without `private = false`.
    pub triggers_are_private: bool,
    /// A checkout that brings earlier access back must show that it has the newest release's commit.
    pub needs_git_history: bool,
    /// The updates of a migration's script need a version or a condition.
    pub scripts_need_versions: bool,
    /// A cancelled conversion continues only with `--rerun`.
    pub refuses_cancelled_conversions: bool,
    /// A migration that a database has recorded counts as finished, even without its note.
    pub trusts_recorded_migrations: bool,
    /// The upgrade of a package needs `--force` if its new code may not find a field that records hold.
    pub guards_fields_of_packages: bool,
    /// A push needs `--force` if open pages could leave out a filled field that a read rule uses.
    pub guards_filled_fields: bool,
    /// A project with users gives its edition to the sign-in options even without a `[sign_in]`.
    pub implies_sign_in: bool,
}

impl Policy {
    pub fn of(edition: Edition) -> Policy {
        let since_2027 = edition >= Edition::E2027;
        Policy {
            closes_tables: since_2027,
            defaults_backfill: since_2027,
            has_integer_ids: since_2027,
            keeps_referring_tables: since_2027,
            topics_need_scope: since_2027,
            refuses_standalone_tables: since_2027,
            closes_unlisted: since_2027,
            sends_release: since_2027,
            pins_runs: since_2027,
            asks_about_waiting_events: since_2027,
            triggers_are_private: since_2027,
            needs_git_history: since_2027,
            scripts_need_versions: since_2027,
            refuses_cancelled_conversions: since_2027,
            trusts_recorded_migrations: since_2027,
            guards_fields_of_packages: since_2027,
            guards_filled_fields: since_2027,
            implies_sign_in: since_2027,
        }
    }
}

/// Returns the key for an edition. That of 2026 is absent, as it is in what earlier releases return and have stored.
pub fn key(edition: Edition) -> Field<Edition> {
    let mut key = Field::from(edition);
    key.omit_zero();
    key
}

/// Brings the key of a reply into the form of [`key`]. A service may return 0 for edition 2026.
pub fn normalise(key: &mut Field<Edition>) {
    key.omit_zero();
    if key.mistyped().is_some_and(|year| *year == 0) {
        key.unset();
    }
}

/// Completes the key of a request, because a service keeps its `stored` edition if it is given none.
pub fn replace(sent: &mut Field<Edition>, stored: &Field<Edition>) {
    if stored.is_given() {
        sent.or_set(Edition::default());
    }
}

impl Spec {
    /// Returns the edition of a database, of code or of the sign-in options.
    pub(crate) fn edition(&self) -> Edition {
        (*self.database().edition).max(*self.code().edition).max(*self.sign_in().edition)
    }
}

impl File {
    pub fn policy(&self) -> Policy {
        Policy::of(*self.root.edition)
    }

    pub(crate) fn lists_sign_in(&self) -> bool {
        self.root.to_object().contains_key("sign_in")
    }
}

impl Database {
    pub(crate) fn policy(&self) -> Policy {
        Policy::of(*self.edition)
    }
}

impl Code {
    /// Returns whether a function with these settings must ask for a public URL under an edition.
    pub(crate) fn is_private_by_default(&self, edition: Edition) -> bool {
        Policy::of(edition).triggers_are_private && !(self.schedule.trim().is_empty() && self.topic.is_empty())
    }

    /// Returns the code without the [`KEYS`].
    pub(crate) fn without_edition(&self) -> Code {
        Code { edition: Field::default(), release: Field::default(), ..self.clone() }
    }
}
