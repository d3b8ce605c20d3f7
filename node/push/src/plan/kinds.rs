//! The decisions that belong to one kind of entry.

use super::planner::Planner;
use crate::document::{Document, Field};
use crate::error::{Problem, Result, invalid, refused};
use crate::model::archive::{self, Files};
use crate::model::database::Database;
use crate::model::file::dotted;
use crate::model::kind::normal;
use crate::model::live::Live;
use crate::model::notes::Memo;
use crate::model::project::{Content, Options};
use crate::model::spec::{Code, Domains, FileRules, Spec, as_set};
use crate::model::step::Entry;
use crate::model::{declared, features, indexes};

/// Adds to an entry the content of its files, and any settings of the account that the push must keep.
pub(super) fn prepare(planner: &Planner, entry: &mut Entry, content: &Content) -> Result<()> {
    let mut spec = std::mem::take(&mut entry.spec);
    let options = planner.options;
    match (&mut spec, content) {
        (Spec::Database(new), _) => {
            entry.kept = database(new, entry.old().database(), planner)?;
            entry.warnings.extend(keep_referring_tables(new, entry.live.as_ref()));
        }
        (Spec::Domains(new), _) => entry.kept = domains(new, entry, options)?,
        (Spec::FileRules(new), _) => file_rules(new, entry)?,
        (Spec::Code(code), Content::Script(script)) => {
            entry.file = code.file.unset().cloned();
            code.runtime.set(script.runtime.clone());
            code.source = script.source.clone().map(Field::from).unwrap_or_default();
            entry.upload.clone_from(&script.upload);
        }
        (Spec::Code(new), _) => app(planner, new, entry, content)?,
        (Spec::Schedule(new), _) => {
            new.name.or_set(entry.name[0].clone());
            if entry.live.is_some() {
                entry.note.memo.paused.unset();
            }
        }
        _ => {}
    }
    entry.spec = spec;
    Ok(())
}

/// Returns the parts that the database keeps although the file lacks them.
fn database(new: &mut Database, old: &Database, planner: &Planner) -> Result<Vec<String>> {
    new.parse_schemas()?;
    if new.lookups.mistyped().is_some() {
        return invalid("lookups: must be a table");
    } else if new.tables.mistyped().is_some() {
        return invalid("tables: must be a table");
    }
    let (lookups, tables) = (new.lookups.edit(), new.tables.edit());
    for (name, table) in tables.iter() {
        declared::check_removal(name, old.table(&normal(name)), table)?;
    }
    let mut kept = vec![];
    if planner.options.prune {
        return Ok(kept);
    }
    for (name, lookup) in old.lookups.iter() {
        if !lookups.contains_key(name) {
            kept.push(format!("lookups.{name}"));
            lookups.insert(name.clone(), lookup.clone());
        }
    }
    for (name, old) in old.tables.iter() {
        match tables.iter_mut().find(|(key, _)| normal(key) == normal(name)) {
            Some((_, table)) if table.rest.is_table() => {
                let indexes = indexes::keep(table, &old.with_current_names().indexes);
                kept.extend(indexes.iter().map(|index| format!("the index {index} of tables.{name}")));
            }
            Some(_) => {}
            None => {
                kept.push(format!("tables.{name} (closed to end users)"));
                tables.insert(name.clone(), old.unlisted());
            }
        }
    }
    Ok(kept)
}

/// Adds the tables that `db` does not let a schema leave out: those with records and references, and the tables that
/// they refer to. Returns a warning for each.
pub(super) fn keep_referring_tables(new: &mut Database, live: Option<&Live>) -> Vec<String> {
    let Some(live) = live else { return vec![] };
    let (old, mut warnings) = (live.spec.database(), vec![]);
    let referring = live.database.declared().filter(|it| it.count.0 > 0 && !old.table(&it.name).references.is_empty());
    let mut needed = Vec::from_iter(referring.map(|table| table.name.clone()));
    while let Some(name) = needed.pop() {
        if new.find(&name).is_none() {
            let table = old.table(&name);
            needed.extend(table.references.values().map(features::target));
            warnings.push(format!(
                "tables.{name} is closed to end users, but stays in the schema until no records depend on its references"
            ));
            new.tables.edit().insert(name, table.unlisted());
        }
    }
    warnings
}

fn check_keys(place: &str, table: &impl Document) -> Result<()> {
    table.check_keys().or_else(|why| invalid(format!("{place}: {why}")))
}

/// Returns the domains that the app keeps although the file lacks them, because they were added by hand.
fn domains(new: &mut Domains, entry: &mut Entry, options: &Options) -> Result<Vec<String>> {
    let given = Vec::from_iter(new.domains.iter().map(|name| name.trim_end_matches('.').to_lowercase()));
    let is_label =
        |label: &str| !label.is_empty() && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    if new.domains.mistyped().is_some() || !given.iter().all(|name| name.split('.').all(is_label)) {
        return invalid("domains: must be a list of host names in ASCII, such as [\"www.example.com\"]");
    }
    let mut kept = entry.old().domains().domains.cloned();
    kept.retain(|old| !options.prune && !given.contains(old) && !entry.note.memo.domains.contains(old));
    new.domains.set(as_set(given.iter().chain(&kept)));
    entry.note.memo.domains.set(given);
    Ok(kept.iter().map(|domain| format!("the domain {domain}")).collect())
}

/// A service replaces all its rules at once, so those of others are added to the project's.
fn file_rules(new: &mut FileRules, entry: &mut Entry) -> Result<()> {
    new.iter().try_for_each(|(prefix, rule)| check_keys(&format!("{prefix:?}"), rule))?;
    let (old, pushed) = (entry.old().file_rules().clone(), &entry.note.memo.prefixes);
    let mut own: Vec<String> = new.keys().cloned().collect();
    // The project takes ownership of a rule that already exists in the account only when a push changes that rule.
    own.retain(|prefix| pushed.contains(prefix) || old.get(prefix) != Some(&new[prefix].normalised()));
    for (prefix, rule) in old {
        if !new.contains_key(&prefix) && !pushed.contains(&prefix) {
            new.insert(prefix, rule);
        }
    }
    entry.note.memo.prefixes.set(own);
    Ok(())
}

fn app(planner: &Planner, app: &mut Code, entry: &mut Entry, content: &Content) -> Result<()> {
    app.build.unset();
    let has_folder = app.folder.unset().is_given();
    let was_uploaded = entry.old().code().repo.typed().is_some_and(String::is_empty) && !*entry.note.memo.is_stopped;
    match content {
        Content::Site(archive) => {
            entry.upload = Some(archive.clone());
            if app.publishable.is_given() { page_token(planner, app, entry) } else { Ok(()) }
        }
        // A site that has not been built is an empty page.
        Content::Unbuilt => {
            entry.upload = Some(archive::pack(&Files::from([("index.html".into(), b"<!doctype html>".to_vec())]))?);
            Ok(())
        }
        _ if !has_folder && app.publishable.is_given() => {
            invalid("publishable: needs a `folder`, so that the push can add the client")
        }
        // With neither `folder` nor `repo`, an existing app that was deployed by upload keeps its files.
        _ if !has_folder && (app.repo.is_given() || was_uploaded) => Ok(()),
        _ => invalid("give either `folder`, relative to commons.toml, or `repo`"),
    }
}

/// Decides whether an app's pages keep their token and their list of nodes.
fn page_token(planner: &Planner, app: &mut Code, entry: &mut Entry) -> Result<()> {
    if app.publishable.is_empty() {
        return invalid("publishable: must list the services that the pages call, such as [\"user\", \"db\"]");
    }
    let (memo, active) = (&mut entry.note.memo, planner.account.tokens.get(&()));
    // A token starts with `cmn_ACCOUNT_`. Check that name, because an account that was copied from another still has
    // the original account's token saved.
    let is_own = memo.token.split('_').nth(1).is_none_or(|owner| owner == planner.options.account);
    let is_active = is_own && active.as_ref().map_or(true, |ids| ids.contains(&memo.token_id));
    if !is_active || memo.scopes != app.publishable {
        if let Some(old) = memo.token_id.typed().filter(|_| is_active) {
            entry.warnings.push(format!("open pages still use the old token. Later, run `commons token revoke {old}`"));
        }
        *memo = Memo::default();
        if let Err(why) = active.map_err(|why| why.detail()).and(planner.checker.check_scopes(&app.publishable)) {
            // tidy: text because this only rewords the message for the key that has the scopes.
            return refused(Problem::Forbidden(format!("publishable: {}", why.trim_start_matches("scopes: "))));
        }
        entry.live.iter_mut().for_each(|live| live.problem = Some("its pages get a new token".into()));
    }
    if !planner.options.urls.is_empty() {
        app.nodes.set(planner.options.urls.clone());
    } else if let Some(live) = &mut entry.live
        && live.deployment.public_nodes().as_ref() != memo.nodes.typed()
    {
        live.problem.get_or_insert_with(|| "its pages get the cluster's current public URL".into());
    }
    Ok(())
}

/// Adds the keys that describe an app's git repository to `canonical`, because a checker does not use the repository.
pub(super) fn add_repository(entry: &mut Entry) {
    let (new, old) = (entry.spec.code(), entry.old().code());
    if new.repo.is_absent() {
        return;
    }
    let mut app = Code {
        repo: new.repo.clone(),
        branch: new.branch.clone(),
        path: new.path.clone(),
        ..entry.canonical.code().clone()
    };
    // The node chooses the default branch, and an update keeps a path unless it is given `.`.
    let branch = if *old.branch == "main" { "main" } else { "master" };
    app.branch.or_set(if entry.live.is_some() { branch } else { "" }.into());
    app.path.or_set(if old.path.is_empty() { "" } else { "." }.into());
    entry.canonical = app.into();
}

/// Refuses an update that would lose something, or adds a warning.
pub(super) fn check_update(planner: &mut Planner, entry: &mut Entry) -> Result<()> {
    let Some(live) = &entry.live else { return Ok(()) };
    match &entry.spec {
        Spec::Database(_) => {
            let new = &entry.canonical.database().tables;
            let effect = "is read-only and closed to end users, and keeps its records until you call db.DropTable";
            let removed = live.spec.database().tables.keys().filter(|name| !new.contains_key(*name));
            entry.warnings.extend(removed.map(|name| format!("tables.{name} {effect}")));
        }
        Spec::Search(new) if new.fields.is_given() && new.fields != entry.last_declared().search().fields => {
            let why = "fields: the index exists, so it would go on checking the types with which it was created";
            match entry.note.is_applied {
                true => planner.plan.objections.push(format!("{}.{why}. Give it a new name", dotted(&entry.path))),
                // The index may have been created with these very fields, which cannot be read.
                false => entry.warnings.push(why.into()),
            }
        }
        Spec::Provider(new) if new.client_secret.is_absent() && !live.hidden.is_empty() => {
            return refused(Problem::ErasesProviderSecret);
        }
        // `cron` can only replace a job.
        Spec::Schedule(new) => {
            let is_as_pushed = entry.note.is_applied && live.is_seen_in(&entry.note);
            if !is_as_pushed && !planner.options.prune {
                return refused(Problem::ReplacesForeignJob);
            }
            let has_content = new.has_content() || entry.last_declared().schedule().has_content();
            let key = if has_content || !entry.note.is_applied {
                "and changes its signing key"
            } else {
                "and undoes any rotation of its key"
            };
            entry.warnings.push(format!("the job is replaced, which clears its list of runs {key}"));
        }
        _ => {}
    }
    Ok(())
}
