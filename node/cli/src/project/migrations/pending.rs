//! Finds the migrations that a push must run, from the folder, the notes and the records in the databases.

use super::converter::LazyEngine;
use super::databases::{Database, database_of};
use super::restored::{self, Review};
use super::{EXTENSIONS, FOLDER, Migration, Pending, Progress, cancel_command, now, number};
use crate::failure::Failure;
use crate::project::Result;
use crate::project::api::{Api, detail};
use crate::project::notes::{self, digest};
use crate::project::plan::{Plan, Planner, is_mistake};
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::Path;

/// How long a step can be repeated safely. A request id is kept for 24 hours, and one hour is left for clock skew.
const REPEATABLE_SECS: i64 = 23 * 3600;
/// The most numbers in [`Progress::follows`], which must fit into a secret.
const FOLLOWS_MAX: usize = 200;

fn digest_of(file: &Path) -> Result<String, String> {
    wire::text_file::read(file).map(|text| digest(text.replace("\r\n", "\n"))).map_err(|why| why.to_string())
}

/// Returns the migrations that have not finished, after checking them.
pub fn pending(planner: &Planner, plan: &Plan, rerun: bool) -> Result<Pending> {
    let project = plan.project.as_str();
    let (folder, mut pending) = (planner.context.folder.join(FOLDER), Pending::default());
    let listed = match std::fs::read_dir(&folder).and_then(Iterator::collect::<std::io::Result<Vec<_>>>) {
        Err(why) if why.kind() == std::io::ErrorKind::NotFound => vec![],
        listed => listed.map_err(|why| Failure::Usage(format!("{}: {why}", folder.display())))?,
    };
    let name_of = |path: &Path| path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let mut files: Vec<_> = listed.iter().map(|file| file.path()).filter(|path| path.is_file()).collect();
    // Ignore files such as a README or an editor's backup. Keep scripts in unsupported languages, so that they are
    // reported as mistakes.
    files.retain(|path| {
        let is_script = EXTENSIONS.iter().any(|known| path.extension().is_some_and(|is| is == *known));
        let is_other_language =
            ["sql", "py", "sh", "cjs"].iter().any(|known| path.extension().is_some_and(|is| is == *known));
        (is_script || is_other_language) && !name_of(path).starts_with('.')
    });
    if !files.is_empty() {
        actors::unbuilt::check("function").map_err(|error| Failure::Run(format!("migrations: {}", error.detail)))?;
    }
    files.sort_by_key(|path| (number(&name_of(path)), path.clone()));
    let mut notes: Vec<(Progress, Value)> = notes::load(planner.context.api, FOLDER)?;
    // The project's own notes take precedence.
    notes.sort_by_key(|(old, _)| old.project != project);
    // Renaming the project must not run its migrations again. So if all migrations that ran under another project name
    // are in this folder, unchanged, that name counts as an earlier name of this project.
    let is_here = |old: &Progress| {
        let mut numbered = files.iter().filter(|file| number(&name_of(file)) == number(&old.name));
        numbered.any(|file| digest_of(file).is_ok_and(|is| is == old.digest))
    };
    let mut names: BTreeSet<&str> = notes.iter().map(|(old, _)| old.project.as_str()).collect();
    names.retain(|name| notes.iter().all(|(old, _)| old.project != *name || is_here(old)));
    names.insert(project);
    let mut own: Vec<_> = notes.iter().map(|(old, _)| old).filter(|old| names.contains(old.project.as_str())).collect();
    own.sort_by_key(|old| number(&old.name));
    let databases = Database::all(plan);
    let mut review =
        Review { planner, databases: &databases, rerun, own: &own, notes: &notes, incomplete: BTreeSet::new() };
    let engine = LazyEngine::new();
    for (at, file) in files.iter().enumerate() {
        let (name, path) = (name_of(file), file.display().to_string());
        let checked = match number(&name) {
            None => Err("the name must start with a number, as in 0001-add-status.js".to_string()),
            Some(_) if !EXTENSIONS.iter().any(|known| file.extension().is_some_and(|is| is == *known)) => {
                Err("a migration is a .js or .ts file".into())
            }
            same if at > 0 && number(&name_of(&files[at - 1])) == same => {
                Err("another migration has this number".into())
            }
            Some(_) => digest_of(file),
        };
        let migration = checked.map_err(Failure::Usage).and_then(|digest| {
            let earlier = files[..at].iter().rev().take(FOLLOWS_MAX);
            let follows = Some(earlier.filter_map(|file| number(&name_of(file))).collect());
            let new = Progress { project: project.into(), name, digest, follows, ..Progress::default() };
            let Some((progress, version)) = resumed(new, &notes, &names, rerun, &mut review, &mut pending)? else {
                return Ok(None);
            };
            let request = planner.context.read_code(file)?.request;
            let note = notes.iter().map(|(old, _)| old).find(|old| old.key() == progress.key());
            let is_edited = note.is_some_and(|old| old.digest != progress.digest);
            let is_repeated = note.is_some_and(|old| old.is_done);
            let migration = Migration {
                path: path.clone(),
                request,
                progress,
                version,
                is_edited,
                is_repeated,
                databases: databases.iter().map(|database| database.name.clone()).collect(),
                later_backfills: vec![],
                converter: None,
            };
            let mut migration = migration.checked(planner, &engine)?;
            migration.order_backfills(&databases);
            let is_same_kind =
                |old: &Progress| migration.converts(&old.table) && migration.progress.is_in_place == old.is_in_place;
            if is_repeated && !note.is_some_and(is_same_kind) {
                let why = "its table or its kind has changed since it ran, so the restore does not make it run again";
                pending.warnings.push(format!("{path}: {why}"));
                review.incomplete.extend(note.map(|old| database_of(&old.table)));
                return Ok(None);
            }
            Ok(Some(migration))
        });
        match migration {
            Ok(migration) => pending.migrations.extend(migration),
            Err(failure) if is_mistake(&failure) => pending.mistakes.push(format!("{path}: {}", detail(&failure))),
            Err(failure) => return Err(failure),
        }
    }
    for migration in &pending.migrations {
        pending.warnings.extend(warning(planner.context.api, migration, &databases)?);
    }
    let newest = files.last().and_then(|file| number(&name_of(file)));
    for (at, old) in own.iter().enumerate() {
        let status = old.status(planner.context.api)?;
        let is_continued = pending.migrations.iter().any(|it| it.progress.address() == old.address());
        if !is_continued {
            pending.warnings.extend(restored::half_converted(planner.context.api, old));
        }
        // A fill can go on following writes while other changes are pushed.
        let is_in_the_way = old.is_in_place || pending.migrations.iter().any(|it| it.progress.table == old.table);
        if status["state"] == "running" && is_in_the_way && !is_continued && pending.mistakes.is_empty() {
            pending.mistakes.push(format!(
                "the migration {} has begun to convert {}, but is no longer in the folder in that form. Put it back, or \
                 give it up with `{}`",
                old.name,
                old.table,
                cancel_command(planner.context.api, &old.table)
            ));
        }
        let is_given_up = old.is_in_place && is_continued && (status["state"] == "" || status["state"] == "cancelled");
        if let Some(script) = own[at..].iter().find(|later| later.table.is_empty()).filter(|_| is_given_up && !rerun) {
            pending.mistakes.push(format!(
                "the migration {} was given up after {} had begun, so it would also convert what that has written \
                 to {}. Check those records, and pass --rerun to run it anyway",
                old.name, script.name, old.table
            ));
        }
        // A conversion that failed before it changed anything has left no trace.
        if number(&old.name) > newest && status["state"] != "" {
            pending.missing = Some(old.name.clone());
        }
    }
    Ok(pending)
}

/// Returns the progress from which a migration must start, with the version of its stored note, or `None` if the
/// migration has already run. `names` are the names that the project has had.
fn resumed(
    new: Progress,
    notes: &[(Progress, Value)],
    names: &BTreeSet<&str>,
    rerun: bool,
    review: &mut Review,
    pending: &mut Pending,
) -> Result<Option<(Progress, Value)>> {
    let refuse = |why: String| Err(Failure::Usage(why));
    let is_own = |old: &Progress| names.contains(old.project.as_str());
    let is_same =
        |old: &Progress| old.name == new.name || (old.digest == new.digest && number(&old.name) == number(&new.name));
    let Some((old, version)) = notes.iter().find(|(old, _)| is_own(old) && is_same(old)) else {
        if let Some((other, _)) = notes.iter().find(|(old, _)| is_same(old)) {
            return refuse(format!(
                "the project {:?} has run {}, but its migrations differ from these, so it is unclear whether this one \
                 has run. If you have renamed that project, keep the old name, or push once with all its migrations as \
                 they were when they ran. If this is another project, rename this file and add a comment to it",
                other.project, other.name
            ));
        }
        if let Some((old, _)) = notes.iter().find(|(old, _)| is_own(old) && old.digest == new.digest) {
            return refuse(format!(
                "it has already run as {}. To run it again, change it, for example by adding a comment",
                old.name
            ));
        }
        let later =
            notes.iter().map(|(old, _)| old).filter(|old| is_own(old) && number(&old.name) >= number(&new.name));
        let too_low = |later: &Progress| format!("{} has already run, so this one needs a higher number", later.name);
        let is_inserted = |later: &Progress| {
            later.follows.as_ref().zip(number(&new.name)).is_some_and(|(follows, own)| !follows.contains(&own))
        };
        return match later.min_by_key(|old| number(&old.name)) {
            Some(later) if number(&later.name) == number(&new.name) || is_inserted(later) => refuse(too_low(later)),
            Some(later) if !rerun => {
                refuse(too_low(later) + ". If you have deleted its secret to repeat it, pass --rerun")
            }
            later => {
                pending.warnings.extend(later.map(|later| {
                    format!("the migration {} runs after {}, although it has a lower number", new.name, later.name)
                }));
                Ok(Some((new, Value::Null)))
            }
        };
    };
    let is_edited = old.digest != new.digest;
    if old.is_done {
        if let Some(undone) = review.repetition(old, pending)? {
            let stored = notes.iter().find(|(note, _)| note.key() == undone.key());
            let progress = Progress { digest: new.digest, is_done: false, ..undone };
            return Ok(stored.map(|(_, version)| (progress, version.clone())));
        }
        if old.project != new.project {
            let (name, earlier) = (&old.name, &old.project);
            pending
                .warnings
                .push(format!("the migration {name} ran in the project {earlier:?}, and does not run again"));
            pending.inherited.push(Progress { project: new.project, is_inherited: true, ..old.clone() });
        }
        pending.warnings.extend(
            is_edited.then(|| format!("the migration {} was edited after it ran, and does not run again", old.name)),
        );
        return Ok(None);
    }
    // A conversion goes on from its cursor, whatever has changed since.
    if !old.table.is_empty() {
        let effect =
            "any records that it has converted keep their values. Correct them in a new migration without `fills`";
        pending
            .warnings
            .extend(is_edited.then(|| format!("the migration {} was edited after it began, and {effect}", old.name)));
        return Ok(Some((Progress { digest: new.digest, ..old.clone() }, version.clone())));
    }
    // Under its own request id, a step can be repeated even while it runs.
    if rerun && old.leased_until > now() {
        return refuse(format!("another push may be running it. Try again in {} s", old.leased_until - now()));
    }
    if !rerun && (is_edited || now() - old.began > REPEATABLE_SECS) {
        let cause = if is_edited { "it has been edited since" } else { "it is too late to continue safely" };
        return refuse(format!(
            "an earlier run did not finish, and {cause}. Check what it has written, and pass --rerun to run it again"
        ));
    }
    let request_id = if rerun { String::new() } else { old.request_id.clone() };
    Ok(Some((Progress { digest: new.digest, request_id, ..old.clone() }, version.clone())))
}

/// Warns of a migration about which its database knows more than its note.
fn warning(api: &Api, migration: &Migration, databases: &[Database]) -> Result<Option<String>> {
    let Progress { name, table, is_in_place, .. } = &migration.progress;
    let has_note = !migration.version.is_null();
    let what = match migration.progress.status(api)?["state"].as_str() {
        Some("cancelled") => format!(
            "was cancelled, and continues where it stopped. It misses any edits since then to the records of {table} \
             that it had converted, so check those"
        ),
        _ if migration.is_repeated => format!("runs again, because a restore of {table} has undone it"),
        Some("") if has_note && !is_in_place => format!(
            "starts again. If it was cancelled, the fields that it had filled miss any edits to {table} since then, \
             so check those"
        ),
        Some("finished") if !has_note => format!("has lost its secret, but has run on {table}, and converts nothing"),
        None if !has_note && databases.iter().any(|database| database.has_recorded(&migration.progress)) => {
            "has already run, but its secret was deleted, so it runs again and repeats its writes".into()
        }
        _ => return Ok(None),
    };
    Ok(Some(format!("the migration {name} {what}")))
}
