//! Functions, apps and the functions of packages.
//!
//! In edition 2026, a function with a topic or a schedule had a public URL, at which anybody could imitate its trigger.
//! Such a function becomes private. Privacy belongs to the function and not to a version, so a rollback keeps it.

#[cfg(test)]
mod tests;

use guest::deployments::open_settings;
use sdk::migration::{Step, Visit};
use sdk::{Read, Result, Tx};
use service_function::internals::{FUNCTION, Record, VERSIONS};

pub(super) const STEPS: &[Step] = &[
    Step { name: "functions", service: "function", table: "function", run: migrate_function },
    Step { name: "apps", service: "app", table: "app", run: report_app },
];

pub(super) const STRICTER_RULES: &str = "gets stricter rules: an unknown field or an empty target in one of its calls \
    is refused, work that it does not await fails it, and an unsafe retry ends with unsafe_retry";

/// Takes the field `reserved` of settings or of a description, in which formats 3 to 7 stored the edition.
pub(super) fn is_of_2026(reserved: i32) -> bool {
    reserved < 2027
}

fn migrate_function(tx: &mut Tx, visit: &mut Visit) -> Result<()> {
    let Some(mut record) = tx.get(&FUNCTION)? else { return Ok(()) };
    let subject = match wire::installation::split(&tx.scope().account) {
        Some(_) => format!("The package's function {}", tx.key()),
        None => format!("The function {}", tx.key()),
    };
    if close_url(tx, &mut record)? {
        tx.put(&FUNCTION, &record)?;
        let remedy = remedy(tx);
        visit
            .closed(format!("{subject} has a topic or a schedule, so it loses its public URL. To reopen it, {remedy}"));
    }
    let function = &record.shown;
    if is_of_2026(function.reserved) {
        visit.changed(format!("{subject} {STRICTER_RULES}."));
        // The events of a declared trigger have had these rules in every edition.
        if function.reads_topic() && !service_event::changes::is_topic(&function.topic) {
            visit.changed(format!(
                "{subject} retries a failed event of the topic {} for a day by default, and gets later events \
                 meanwhile. Events without a key lose their order, so give a key to those that need one.",
                function.topic
            ));
        }
    }
    Ok(())
}

/// Makes the function private if it has a trigger of 2026, or is about to get one. Returns whether it was public.
fn close_url(tx: &Tx, record: &mut Record) -> Result<bool> {
    let is_exposed =
        |private: bool, schedule: &str, topic: &str| !private && (!schedule.is_empty() || !topic.is_empty());
    let function = &mut record.shown;
    let mut was_public =
        is_of_2026(function.reserved) && is_exposed(function.private, &function.schedule, &function.topic);
    if was_public {
        function.private = true;
        function.url.clear();
    }
    // These triggers replace the others once the newest version has compiled.
    if let Some(pending) = record.pending.as_mut().filter(|it| is_exposed(it.private, &it.schedule, &it.topic)) {
        let version = tx.get_at(&VERSIONS, &record.newest.unsigned_abs())?;
        let settings = version.and_then(|version| open_settings(tx, &version.settings).ok());
        if settings.is_none_or(|settings| is_of_2026(settings.reserved)) {
            pending.private = true;
            was_public = true;
        }
    }
    Ok(was_public)
}

fn remedy(tx: &Tx) -> String {
    if wire::installation::split(&tx.scope().account).is_some() {
        return "write `private = false` in the package's entry for it, and push the package.".into();
    }
    format!(
        "run `commons call function Update --name {} --private false`, and write `private = false` if a project has it.",
        tx.key()
    )
}

fn report_app(tx: &mut Tx, visit: &mut Visit) -> Result<()> {
    use service_app::internals::rows::{APP, VERSIONS};
    let Some(record) = tx.get(&APP)? else { return Ok(()) };
    let version = tx.get_at(&VERSIONS, &record.shown.version.unsigned_abs())?;
    let has_module = version.is_some_and(|version| !version.layout.runtime.is_empty());
    if has_module && is_of_2026(record.shown.reserved) {
        visit.changed(format!("The app {} {STRICTER_RULES}.", tx.key()));
    }
    Ok(())
}
