//! What a push or a rollback tells its user. No secret that it has used is ever shown.

use crate::error::Result;
use crate::model::file::dotted;
use crate::model::kind::Kind;
use crate::model::secrets::Secrets;
use crate::model::step::{Action, Plan, Step};
use crate::plan::access;
use serde::Serialize;
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

pub trait Reporter {
    /// Shows a result, which a program may read.
    fn change(&self, change: &Change) -> Result<()>;

    /// Shows a mistake, a warning or progress.
    fn remark(&self, text: &str);

    /// Shows that work is going on, until the result is dropped.
    fn activity(&self, name: &'static str) -> Box<dyn std::any::Any>;
}

#[derive(Serialize)]
pub struct Change<'a> {
    pub action: &'a str,
    pub path: &'a str,
    pub details: Vec<String>,
    pub url: &'a str,
}

pub fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

#[derive(Clone, Copy, PartialEq)]
pub enum Verbosity {
    /// Changes and warnings are not shown, as in `commons test`.
    Quiet,
    Normal,
    /// Changes of access are shown too.
    DryRun,
}

pub struct Report<'a> {
    pub reporter: &'a dyn Reporter,
    verbosity: Verbosity,
    secrets: RefCell<Secrets>,
    changes: Cell<usize>,
    renewals: Cell<usize>,
    /// The warnings and kept parts that have been printed. An entry can be planned and applied more than once.
    printed: RefCell<BTreeSet<String>>,
}

impl<'a> Report<'a> {
    pub fn new(reporter: &'a dyn Reporter, verbosity: Verbosity) -> Report<'a> {
        Report {
            reporter,
            verbosity,
            secrets: RefCell::default(),
            changes: Cell::new(0),
            renewals: Cell::new(0),
            printed: RefCell::default(),
        }
    }

    /// Hides the secrets of a plan from now on.
    pub fn add_secrets(&self, plan: &Plan) {
        self.secrets.borrow_mut().0.extend(plan.secrets.0.clone());
    }

    pub fn hide(&self, text: &str) -> String {
        self.secrets.borrow().hide(text)
    }

    pub fn step(&self, step: &Step) -> Result<()> {
        step.inner.iter().try_for_each(|inner| self.step(inner))?;
        let (entry, path) = (&step.entry, dotted(&step.entry.path));
        if step.is_renewal {
            self.renewals.set(self.renewals.get() + 1);
            self.show("renew", &path, &step.details, "")?;
        } else if let Some(verb) = step.action.verb() {
            let access = access::changes(step).into_iter().filter(|_| self.verbosity == Verbosity::DryRun);
            // The URL of a new function shows that it is public.
            let access = access.filter(|_| step.entry.kind != Kind::Function || step.action == Action::Update);
            let access: Vec<_> = access.map(|change| change.line).collect();
            self.change(verb, &path, &[step.details.clone(), access].concat(), &entry.url)?;
        }
        let line = |part| format!("{part} is not in the file, but only --prune removes it");
        let kept =
            if step.action == Action::Keep { step.details.clone() } else { entry.kept.iter().map(line).collect() };
        if !kept.is_empty() && self.printed.borrow_mut().insert(format!("keep {} {path}", entry.kind.id())) {
            self.show("keep", &path, &kept, "")?;
        }
        // An unchanged database may have mistakes that the release which pushed it did not look for.
        let is_checked = self.verbosity == Verbosity::DryRun && entry.kind == Kind::Database;
        if step.action != Action::Leave || is_checked || entry.has_workers() {
            self.warn_of(step, &entry.warnings);
        }
        Ok(())
    }

    /// Returns the number of changes so far. Renewals follow from another change, so they count only if there is none.
    pub fn changes(&self) -> usize {
        if self.changes.get() == 0 { self.renewals.get() } else { self.changes.get() }
    }

    pub fn change(&self, action: &str, path: &str, details: &[String], url: &str) -> Result<()> {
        self.changes.set(self.changes.get() + 1);
        self.show(action, path, details, url)
    }

    fn show(&self, action: &str, path: &str, details: &[String], url: &str) -> Result<()> {
        if self.verbosity == Verbosity::Quiet {
            return Ok(());
        }
        let details = details.iter().map(|line| self.hide(line)).collect();
        self.reporter.change(&Change { action, path, details, url })
    }

    pub fn warn_of(&self, step: &Step, warnings: &[String]) {
        let is_shown = |it: &&String| self.verbosity == Verbosity::DryRun || !step.entry.old_warnings.contains(it);
        warnings
            .iter()
            .filter(is_shown)
            .for_each(|warning| self.warn(&format!("{}: {warning}", dotted(&step.entry.path))));
    }

    pub fn warn(&self, warning: &str) {
        if self.verbosity != Verbosity::Quiet && self.printed.borrow_mut().insert(warning.into()) {
            self.remark(&format!("warning: {warning}"));
        }
    }

    pub fn remark(&self, text: &str) {
        self.reporter.remark(&self.hide(text));
    }
}
