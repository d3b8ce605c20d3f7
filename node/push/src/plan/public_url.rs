//! Decides whether a function has a public URL, if its entry does not say so.

use crate::error::{Result, invalid};
use crate::model::edition::Policy;
use crate::model::kind::Kind;
use crate::model::spec::Spec;
use crate::model::step::Entry;
use wire::Edition;

/// Applies the edition's default, and makes sure that no function gains or loses its URL unnoticed because of it.
pub(super) fn decide(entry: &mut Entry, edition: Edition) -> Result<()> {
    let old = entry.old().code();
    let was_public = entry.live.is_some() && !*old.private;
    let had_default = *old.private && old.is_private_by_default(*old.edition);
    let (Kind::Function, Spec::Code(new)) = (entry.kind, &mut entry.spec) else { return Ok(()) };
    if new.private.is_given() {
        return Ok(());
    }
    if new.is_private_by_default(edition) {
        new.private.set(true);
        if was_public {
            let warning =
                "it has a topic or a schedule, so it loses its public URL. To keep that, write `private = false`";
            entry.warnings.push(warning.into());
        }
    } else if had_default && Policy::of(edition).triggers_are_private {
        return invalid(
            "without a topic or a schedule it would get a public URL. Write `private = true` or `private = false`",
        );
    } else if had_default {
        entry.warnings.push("without the edition it gets a public URL. To prevent that, write `private = true`".into());
    } else if new.has_trigger() {
        let warning = "it has a topic or a schedule and also a public URL, at which anybody can run it with an invented \
                       event. Write `private = true`, or `private = false` to keep the URL";
        entry.warnings.push(warning.into());
    }
    Ok(())
}
