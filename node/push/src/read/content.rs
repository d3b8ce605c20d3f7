//! Reads the scripts, sites and packages that a project's entries name.

use super::migrations;
use crate::document::to_value;
use crate::error::{Result, invalid};
use crate::model::archive;
use crate::model::file::{self, File};
use crate::model::kind::Kind;
use crate::model::package::Package;
use crate::model::project::{Content, Definition, Installable, Options, Project, Script};
use crate::model::spec::{Code, Interface};
use crate::tools::{Imports, Tools};
use service_package::{MAIN_FUNCTION, MAIN_INTERFACE_COMMENT};
use std::path::Path;

/// Reads a whole project. What cannot be read of an entry becomes a mistake when that entry is planned.
pub fn project(tools: &Tools, file: &File, options: &Options) -> Result<Project> {
    let mut project = with_files(tools, Project::outline(tools, file), options)?;
    let Some(api) = project.of_kind(Kind::Api).next().cloned() else { return Ok(project) };
    for entry in project.entries.iter_mut().filter(|entry| entry.is_of_api()) {
        match &mut entry.content {
            Ok(Content::Script(main)) if main.runtime == "wasm" => {
                entry.content = invalid("main: must be JavaScript or TypeScript");
            }
            Ok(Content::Script(main)) if !entry.spec.code().is_declared_trigger() => {
                add_interface(main, api.spec.api())
            }
            _ => {}
        }
    }
    Ok(project)
}

fn with_files(tools: &Tools, mut project: Project, options: &Options) -> Result<Project> {
    for mut entry in std::mem::take(&mut project.entries) {
        entry.content = match entry.kind {
            Kind::Installation => package(tools, &project.file, &entry.name[0], options),
            Kind::App => site(tools, &project, entry.spec.code(), options),
            kind if kind.has_script() => code(tools, &project, &entry),
            _ => Ok(Content::None),
        };
        project.entries.push(entry);
    }
    project.migrations = migrations::list(&project.file.folder)?;
    Ok(project)
}

pub fn script(tools: &Tools, project: &Project, path: &Path) -> Result<Script> {
    match project.deployable.as_ref().map(|all| all.get(path)) {
        None => tools.chain.script(path, Imports::Bundle),
        Some(Some(checked)) => tools.chain.script(checked, Imports::Leave),
        Some(None) => invalid(format!("{} is not among the package's files", path.display())),
    }
}

fn code(tools: &Tools, project: &Project, entry: &Definition) -> Result<Content> {
    let Some(file) = entry.spec.code().file.typed() else {
        return invalid("file: give the path of the code, relative to commons.toml");
    };
    let key = if entry.is_of_api() { "main" } else { "file" };
    let mut script = script(tools, project, &project.file.folder.join(file))
        .or_else(|why| invalid(format!("{key}: {}", why.detail())))?;
    // The `main` of a pull has an interface, which is no part of a trigger.
    if let Some(source) = script.source.as_mut().filter(|_| entry.spec.code().is_declared_trigger()) {
        *source = lines_without_interface(source).join("\n") + "\n";
    }
    match (entry.kind, &script.upload) {
        (Kind::Actor, Some(_)) => invalid("file: an actor must be a script of at most 2 MiB"),
        (Kind::Workflow, Some(_)) => invalid("file: a workflow must be a script of at most 2 MiB"),
        _ => Ok(Content::Script(script)),
    }
}

fn site(tools: &Tools, project: &Project, app: &Code, options: &Options) -> Result<Content> {
    if app.build.mistyped().is_some() || (app.build.is_given() && app.folder.is_absent()) {
        return invalid("build: must be a command, such as \"npm run build\", that writes the app's `folder`");
    }
    // Whether an app can do without a folder depends on the account.
    let Some(folder) = app.folder.typed().filter(|_| app.repo.is_absent()) else { return Ok(Content::None) };
    let folder = project.file.folder.join(folder);
    if publishes_project(&folder) {
        return invalid(
            "folder: this would publish the whole project. Move the site to a folder of its own, and name that here \
             or as `static` in app.toml",
        );
    }
    // Neither `commons test` nor the push of a file with mistakes runs the build.
    if app.build.is_given() && (options.is_simulation || !project.mistakes.is_empty()) && !folder.exists() {
        return Ok(Content::Unbuilt);
    }
    if !folder.is_dir() {
        return invalid(format!("folder: {} is not a folder", folder.display()));
    }
    let packed = tools.chain.archive(&folder).or_else(|why| invalid(format!("folder: {why}")))?;
    archive::pack(&archive::unpack(&packed)?).map(Content::Site)
}

/// Returns whether the files that a node would serve from `folder` include a project file.
fn publishes_project(folder: &Path) -> bool {
    let manifest = archive::manifest(&std::fs::read(folder.join("app.toml")).unwrap_or_default());
    match manifest.site.typed() {
        Some(site) => folder.join(site.trim_start_matches('/')).join(file::NAME).exists(),
        None if manifest.module.is_given() => false,
        None => folder.join(file::NAME).exists() && folder.join("index.html").exists(),
    }
}

fn package(tools: &Tools, host: &File, name: &str, options: &Options) -> Result<Content> {
    let mut package = Package::read(tools, &host.package_folder(name)?)?;
    // No worker can connect to the cluster of `commons test`, so `main` stands in for them.
    if options.is_simulation && package.file.root.service.main.is_given() {
        package.file.root.service.edit().workers.unset();
    }
    if let Some(settings) = host.root.services.get(name) {
        if settings.workers.mistyped().is_some() {
            return invalid("workers: must be true or false");
        }
        if let Some(classes) = package.file.root.actors.typed_mut().filter(|_| *settings.workers) {
            classes.values_mut().for_each(|class| class.workers.set(true));
        }
    }
    let outline =
        Project { deployable: Some(package.deployable(tools)?), ..Project::outline(tools, &package.as_project()) };
    let mut project = with_files(tools, outline, options)?;
    let main = project.entries.iter_mut().find(|entry| entry.kind == Kind::Function && entry.name[0] == MAIN_FUNCTION);
    if let (Some(Definition { content: Ok(Content::Script(main)), .. }), Ok(interface)) = (main, package.interface()) {
        add_interface(main, &interface);
    }
    Ok(Content::Package(Box::new(Installable { package, project })))
}

/// Gives `main` its interface, so that each version runs under its own.
fn add_interface(main: &mut Script, interface: &Interface) {
    if let Some(source) = &mut main.source {
        *source = with_interface(source, interface);
    } else if main.runtime != "wasm"
        && let Some(Ok(source)) = main.upload.as_deref().map(std::str::from_utf8)
    {
        main.upload = Some(with_interface(source, interface).into_bytes());
    }
}

fn lines_without_interface(script: &str) -> Vec<&str> {
    script.trim_end().split('\n').filter(|line| !line.starts_with(MAIN_INTERFACE_COMMENT)).collect()
}

/// Ends a script with a comment that holds the interface. A pulled script already has one, which is replaced.
fn with_interface(script: &str, interface: &Interface) -> String {
    let mut interface = to_value(interface);
    interface.sort_all_objects();
    // These two characters would end the comment.
    let json = interface.to_string().replace('\u{2028}', "\\u2028").replace('\u{2029}', "\\u2029");
    let comment = format!("{MAIN_INTERFACE_COMMENT}{json}");
    let mut lines = lines_without_interface(script);
    // A source map must stay in the last line.
    let has_map = lines.last().is_some_and(|line| line.starts_with("//# sourceMappingURL="));
    lines.insert(lines.len() - usize::from(has_map), &comment);
    lines.join("\n") + "\n"
}
