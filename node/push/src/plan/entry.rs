//! Decides the action for one entry, in the same way for every kind.

use super::kinds;
use super::planner::{Planner, Resolved};
use crate::document::{Document, Field, to_json, to_value};
use crate::error::{Error, Result, invalid, refused};
use crate::model::file::dotted;
use crate::model::notes::{DECLARED_BYTES_MAX, Declared, digest};
use crate::model::project::Content;
use crate::model::spec::Spec;
use crate::model::step::{Action, Entry, Step};
use crate::model::{diff, secrets};
use guest::settings::SECRET_PREFIX;

/// Sets the step's action to `Create`, `Update` or `Leave`.
pub(super) fn compare(planner: &mut Planner, step: &mut Step, content: &Result<Content>) -> Result<()> {
    let (kind, entry) = (step.entry.kind, &mut step.entry);
    let shared = planner.other_owner(entry).map(|other| format!("the project {other:?} also pushes this entry"));
    // An installation is compared later, by a plan of its own.
    if entry.is_installation() {
        entry.warnings.extend(shared);
        return Ok(());
    }
    let workers = if let Spec::Code(code) = &mut entry.spec { code.workers.unset() } else { Field::default() };
    if workers.mistyped().is_some() {
        return invalid("workers: must be true or false");
    }
    step.declared = declared(entry)?;
    kinds::prepare(planner, entry, content.as_ref().map_err(Error::clone)?)?;
    // Comparing with the account detects changes to the keys that the service returns, so the digest normally omits
    // them. Entries with code include them, because their comparison is skipped if the digest is unchanged.
    let written = if kind.has_code() {
        to_value(&(&entry.spec, entry.upload.as_ref().map(digest)))
    } else {
        to_value(&step.declared)
    };
    let Resolved { mut versions, missing } = planner.resolve_secrets(entry)?;
    versions.sort();
    let mut inputs = to_value(&(written, versions));
    inputs.sort_all_objects();
    step.inputs = digest(inputs.to_string());
    let problem = entry.live.as_ref().and_then(|live| live.problem.clone());
    let is_as_pushed = !entry.has_workers()
        && entry.live.as_ref().is_some_and(|live| live.is_seen_in(&entry.note))
        && entry.note.inputs == step.inputs;
    if entry.has_workers() {
        if *workers {
            return Ok(());
        }
        if entry.note.inputs == step.inputs && !planner.options.force {
            entry
                .warnings
                .push("workers run this class. If they have stopped for good, --force deploys the script again".into());
            return Ok(());
        }
        planner.plan.objections.push(format!(
            "{}: workers run this class, but the script would replace them until they are restarted. \
             `workers = true` prevents that",
            dotted(&entry.path)
        ));
    }
    // The release is not in the digest, which therefore tells whether anything else has changed.
    if let Spec::Code(code) = &mut entry.spec {
        code.release = planner.release.clone();
    }
    if kind.has_code() && is_as_pushed && problem.is_none() {
        if entry.old().code().release == entry.spec.code().release {
            return Ok(());
        }
        step.is_renewal = true;
    }
    if let Some(missing) = missing {
        let is_same = diff::without_zeros(&entry.spec.readable(kind)) == diff::without_zeros(entry.old());
        return if is_same { Ok(()) } else { refused(missing) };
    }

    let tried = planner.checker.try_entry(entry, &planner.plan.secrets).map_err(|why| naming_kept(why, &entry.kept))?;
    entry.canonical = tried.canonical.unwrap_or_else(|| entry.spec.readable(kind));
    kinds::add_repository(entry);
    entry.warnings.extend(tried.warnings);
    let Some(live) = &entry.live else {
        step.action = Action::Create;
        return Ok(());
    };
    step.details = diff::lines(kind, &live.spec, &entry.canonical);
    step.details.extend(problem);
    let unseen = unseen(entry);
    let is_known = entry.note.inputs == step.inputs && (is_as_pushed || !step.details.is_empty());
    if !is_known && !unseen.is_empty() && (step.details.is_empty() || !kind.has_code()) {
        step.details.push(format!("{}: may differ from this project's last push", unseen.join(" or ")));
    }
    if step.details.is_empty() {
        return Ok(());
    }
    step.action = Action::Update;
    if matches!(entry.spec, Spec::Database(_)) && !entry.warnings.is_empty() {
        let old = Entry::new(kind, entry.name.clone(), entry.old().clone());
        let tried = planner.checker.another(&[]).try_entry(&old, &planner.plan.secrets);
        entry.old_warnings = tried.map(|tried| tried.warnings).unwrap_or_default();
    }
    step.is_renewal |= entry.has_same_script();
    entry.warnings.extend(shared);
    if step.only_resumes() { Ok(()) } else { kinds::check_update(planner, &mut step.entry) }
}

/// Returns what the entry's note records of its settings: the unreadable keys, and the names of secrets.
fn declared(entry: &Entry) -> Result<Declared> {
    let (kind, mut spec) = (entry.kind, entry.spec.clone());
    if let Spec::Code(code) = &mut spec
        && let Some(env) = code.env.typed_mut()
    {
        env.retain(|_, value| value.starts_with(SECRET_PREFIX));
    }
    let mut keys = spec.to_object();
    keys.retain(|key, value| {
        kind.unreadable().contains(&key.as_str())
            || (kind.is_private(key) && (key == "env" || secrets::named(value).is_some()))
    });
    if to_json(&keys).len() > DECLARED_BYTES_MAX {
        let keys = kind.unreadable().join(", ");
        return invalid(format!("{keys}: the total size limit is {} KiB", DECLARED_BYTES_MAX >> 10));
    }
    Ok(Declared::parse(keys.into()))
}

/// Returns the parts of an entry that cannot be compared with the account.
fn unseen(entry: &Entry) -> Vec<&'static str> {
    let both = [entry.spec.to_object(), entry.note.declared.to_object()];
    let keys = entry.kind.unreadable().iter().copied().filter(|key| both.iter().any(|keys| keys.contains_key(*key)));
    entry.upload.iter().map(|_| "files").chain(keys).collect()
}

/// Adds to a mistake the parts of its entry that are no longer in the file, because the mistake may be in one of them.
fn naming_kept(failure: Error, kept: &[String]) -> Error {
    if kept.is_empty() || !failure.is_mistake() {
        return failure;
    }
    Error::Usage(format!("{} (without --prune, the push keeps {})", failure.detail(), kept.join(", ")))
}
