//! What a push or a rollback prints. Changes go to standard output, and everything else to standard error.

use crate::function::printable;
use crate::output::{self, Format};
use crate::project::Result;
use crate::project::file::dotted;
use crate::project::plan::{Action, Step};
use crate::project::secrets::Secrets;
use serde_json::{Value, json};
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

pub fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

#[derive(Default)]
pub struct Report {
    /// Without a format, as in `commons test`, changes and warnings are not printed.
    format: Option<Format>,
    is_dry: bool,
    pub secrets: Secrets,
    pub changes: Cell<usize>,
    /// The warnings and kept parts that have been printed. An entry can be planned and applied more than once.
    printed: RefCell<BTreeSet<String>>,
}

impl Report {
    pub fn new(format: Format, is_dry: bool) -> Report {
        Report { format: Some(format), is_dry, ..Report::default() }
    }

    pub fn step(&self, step: &Step) -> Result<()> {
        step.inner.iter().try_for_each(|inner| self.step(inner))?;
        let (entry, path) = (&step.entry, dotted(&step.entry.path));
        if let Some(verb) = step.action.verb() {
            let access = super::access::changes(step).into_iter().filter(|_| self.is_dry);
            let access: Vec<_> = access.map(|change| change.line).collect();
            self.change(verb, &path, &[step.details.clone(), access].concat(), &entry.url)?;
        }
        let line = |part| format!("{part} is not in the file, but only --prune removes it");
        let kept =
            if step.action == Action::Keep { step.details.clone() } else { entry.kept.iter().map(line).collect() };
        if !kept.is_empty() && self.printed.borrow_mut().insert(format!("keep {} {path}", entry.kind.id)) {
            self.show("keep", &path, &kept, "")?;
        }
        // An unchanged database may have mistakes that the release which pushed it did not look for.
        if step.action != Action::Leave || (self.is_dry && entry.kind.id == "database") {
            self.warn_of(step, &entry.warnings);
        }
        Ok(())
    }

    pub fn change(&self, action: &str, path: &str, details: &[String], url: &str) -> Result<()> {
        self.changes.set(self.changes.get() + 1);
        self.show(action, path, details, url)
    }

    fn show(&self, action: &str, path: &str, details: &[String], url: &str) -> Result<()> {
        let Some(format) = self.format else { return Ok(()) };
        let details: Vec<String> = details.iter().map(|line| self.secrets.hide(line)).collect();
        let item = json!({ "action": action, "path": path, "details": details, "url": url });
        output::show_item(format, &item, |_: &Value| {
            let lines: String = details.iter().map(|line| format!("\n        {line}")).collect();
            printable(&format!("{}{lines}", format!("{action:6}  {path}  {url}").trim_end()))
        })
    }

    pub fn warn_of(&self, step: &Step, warnings: &[String]) {
        warnings.iter().for_each(|warning| self.warn(&format!("{}: {warning}", dotted(&step.entry.path))));
    }

    pub fn warn(&self, warning: &str) {
        if self.format.is_some() && self.printed.borrow_mut().insert(warning.into()) {
            self.remark(&format!("warning: {warning}"));
        }
    }

    pub fn remark(&self, text: &str) {
        output::remark(&printable(&self.secrets.hide(text)));
    }
}
