//! Decides whether a function has a public URL, if its entry does not say so.

use crate::error::{Result, invalid};
use crate::model::kind::Kind;
use crate::model::spec::Spec;
use crate::model::step::Entry;

/// Makes a function with a trigger private, and makes sure that none gains or loses its URL unnoticed because of that.
/// A function that has privileges gets a URL only if its entry asks for one.
pub(super) fn decide(entry: &mut Entry) -> Result<()> {
    let old = entry.old().code();
    let was_public = entry.live.is_some() && !*old.private;
    let had_default = *old.private && old.has_trigger();
    let (Kind::Function, Spec::Code(new)) = (entry.kind, &mut entry.spec) else { return Ok(()) };
    if new.private.is_given() {
        return Ok(());
    }
    if new.has_trigger() {
        new.private.set(true);
        if was_public {
            let warning =
                "it has a topic or a schedule, so it loses its public URL. To keep that, write `private = false`";
            entry.warnings.push(warning.into());
        }
    } else if had_default {
        return invalid(
            "without a topic or a schedule it would get a public URL. Write `private = true` or `private = false`",
        );
    } else if new.has_privileges() {
        return invalid(
            "it has scopes or secrets, so say who may call it. Write `private = true`, or `private = false` for a URL \
             that anybody can call without a token",
        );
    }
    Ok(())
}
