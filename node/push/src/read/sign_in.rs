//! Completes and checks a project's `[sign_in]`.

use crate::error::Problem;
use crate::model::kind::Kind;
use crate::model::project::{Content, Definition, Project};
use crate::model::spec::SignIn;

pub fn complete(project: &mut Project) {
    let path = Kind::SignIn.path_of(&[]);
    if let Some(why) = missing_hook(project).filter(|_| project.mistakes.is_empty()) {
        let place = [&path[..], &["before_sign_up".into()]].concat();
        project.mistakes.push(project.file.locate(None, &place, Problem::Invalid(why)));
    }
    let file = &project.file;
    if !file.is_package() && !file.lists_sign_in() && project.entries.iter().any(has_users) {
        let (spec, content) = (SignIn::default().into(), Ok(Content::None));
        project.entries.push(Definition { kind: Kind::SignIn, name: vec![], path, spec, content, unlisted: vec![] });
    }
}

/// Returns whether an entry shows that users sign in to the project.
fn has_users(entry: &Definition) -> bool {
    let code = entry.spec.code();
    let mut scopes = code.scopes.iter().chain(code.publishable.iter());
    matches!(entry.kind, Kind::Mail | Kind::Provider)
        || code.publishable.iter().any(|scope| scope.starts_with('*'))
        || scopes.any(|scope| scope.split(':').next() == Some(Kind::SignIn.service()))
}

/// Says which entry `before_sign_up` needs, because nobody could sign up without it.
fn missing_hook(project: &Project) -> Option<String> {
    let hook = project.of_kind(Kind::SignIn).next()?.spec.sign_in().before_sign_up.nonzero()?;
    let has = |kind: Kind, name: &str| project.of_kind(kind).any(|entry| entry.name[0] == kind.normal(name));
    match hook.split_once('.') {
        None if !has(Kind::Function, hook) => Some(format!("the file has no [functions.{hook}]")),
        Some((service, endpoint)) if has(Kind::Api, service) => (!project.file.root.endpoints.contains_key(endpoint))
            .then(|| format!("the file has no [endpoints.{endpoint}]")),
        Some((service, _)) if !has(Kind::Installation, service) => {
            Some(format!("the file has no [api] named {service}, and no [services.{service}]"))
        }
        _ => None,
    }
}
