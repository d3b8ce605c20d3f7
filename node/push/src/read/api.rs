//! Turns a project's `[api]` and `[endpoints]` into entries: a function, the interface that it serves, and triggers.

use super::endpoints::{self, mistake};
use crate::model::file::{File, Mistake};
use crate::model::kind::Kind;
use crate::model::package::Package;
use crate::model::project::{Content, Definition};
use crate::model::spec::Spec;
use service_package::{check_name, main_function};

impl Package {
    /// Reads the endpoints of a project that is not a package, if it has any.
    pub fn of_project(file: &File) -> Result<Option<Package>, Vec<Mistake>> {
        if file.is_package() || (file.root.api.is_absent() && file.root.endpoints.is_absent()) {
            return Ok(None);
        }
        if file.root.api.is_absent() {
            let why = "they need an [api] with a `name` and `main`, the script that exports them";
            return Err(vec![mistake(file, &["endpoints"], why)]);
        }
        let endpoints = endpoints::complete(file).map_err(|mistake| vec![*mistake])?;
        let mut mistakes = endpoints::mistakes(file, &endpoints);
        if mistakes.is_empty() {
            mistakes.extend(problem(file).map(|why| mistake(file, &["api"], why)));
        }
        if mistakes.is_empty() { Ok(Some(Package { file: file.clone(), endpoints })) } else { Err(mistakes) }
    }
}

fn problem(file: &File) -> Option<String> {
    let (root, name) = (&file.root, file.root.api.name.as_str());
    let function = main_function(name);
    if let Err(error) = check_name(name) {
        Some(error.detail)
    } else if root.api.main.is_absent() || root.endpoints.is_empty() {
        Some("it needs at least one [endpoints.NAME], and `main`, the script that exports them".into())
    } else if root.services.contains_key(name) {
        Some(format!("name: [services.{name}] has the same name"))
    } else if root.functions.keys().any(|other| other.eq_ignore_ascii_case(&function)) {
        Some(format!("name: its code is deployed as {function}, so rename [functions.{function}]"))
    } else {
        None
    }
}

pub fn definitions(file: &File) -> Result<Vec<Definition>, Vec<Mistake>> {
    let Some(api) = Package::of_project(file)? else { return Ok(vec![]) };
    let interface = api.interface().map_err(|why| vec![mistake(file, &["api"], why.detail())])?;
    let name = file.root.api.name.cloned();
    let mut all = vec![];
    for (trigger, function, code) in file.root.trigger_functions(&api.main()) {
        all.push(definition(Kind::Function, function, &["endpoints", &trigger], code.into()));
    }
    all.push(definition(Kind::Function, main_function(&name), &["api"], api.main().into()));
    all.push(definition(Kind::Api, name, &["endpoints"], interface.into()));
    Ok(all)
}

/// `table` is where the entry's mistakes are reported.
fn definition(kind: Kind, name: String, table: &[&str], spec: Spec) -> Definition {
    let path = table.iter().map(|key| key.to_string()).collect();
    Definition { kind, name: vec![name], path, spec, content: Ok(Content::None), unlisted: vec![] }
}
