//! `commons init` writes a small project that works as it is.

use super::{Result, pull};
use crate::clients;
use clap::{Args, ValueEnum};
use node_command::failure::Failure;
use node_command::output;
use node_push::model::archive::Files;
use std::path::{Path, PathBuf};
use std::process::Command;

macro_rules! files_of {
    ($folder:literal: $($path:literal),* $(,)?) => {
        &[$(($path, include_str!(concat!("template/", $folder, "/", $path, ".txt")))),*]
    };
}

/// The files that both templates with React have.
const VITE: &[(&str, &str)] = files_of![
    "react": ".gitignore", "index.html", "public/app.toml", "src/Form.tsx", "src/main.tsx", "src/style.css", "tsconfig.json",
];
const REACT: &[(&str, &str)] = files_of![
    "react": "commons.toml", "functions/api.ts", "package.json", "src/App.tsx", "src/Find.tsx", "src/Member.tsx",
    "src/Posts.tsx", "src/Stats.tsx", "src/client.ts", "tests/posts.test.ts", "vite.config.ts",
];
const OFFLINE: &[(&str, &str)] = files_of![
    "offline": "commons.toml", "package.json", "src/App.tsx", "src/Tasks.tsx", "src/Unsent.tsx", "src/client.ts",
    "tests/tasks.test.ts", "vite.config.ts",
];
const PLAIN: &[(&str, &str)] = &[
    ("commons.toml", include_str!("template/commons.toml.txt")),
    ("site/index.html", include_str!("template/index.html")),
    ("site/main.js", include_str!("template/main.js.txt")),
    ("tests/tasks.test.js", include_str!("template/tasks.test.js.txt")),
];
const SERVICE: &[(&str, &str)] = &[
    ("commons.toml", include_str!("template/service/commons.toml.txt")),
    ("api.js", include_str!("template/service/api.js.txt")),
    ("tests/book.test.js", include_str!("template/service/book.test.js.txt")),
];
/// Every template has this file.
const README: (&str, &str) = ("README.md", include_str!("template/README.md.txt"));
/// The allowed lengths of a project's name. The minimum is that of an app's name, and the maximum leaves room to append
/// a table's name.
const NAME_CHARS: std::ops::RangeInclusive<usize> = 3..=40;

#[derive(Clone, Copy, PartialEq, ValueEnum)]
pub enum Template {
    /// A page in plain JavaScript, which needs no build
    Plain,
    /// React, Vite and TypeScript, with a function; needs node
    React,
    /// React with TanStack DB, for a page that works without a connection; needs node
    Offline,
    /// A package: a service with typed endpoints, which other projects install
    Service,
}

#[derive(Args)]
pub struct Init {
    /// The project's folder; the project is named after it
    #[arg(value_name = "DIR", default_value = ".")]
    folder: PathBuf,
    /// The kind of project
    #[arg(long, value_name = "NAME", default_value = "plain")]
    template: Template,
}

pub fn run(asked: &Init) -> Result<()> {
    let path = asked.folder.canonicalize().unwrap_or(asked.folder.clone());
    let mut files = files(&path.file_name().unwrap_or_default().to_string_lossy(), asked.template);
    // A new repository often has a README already, which is no reason to refuse the folder.
    if asked.folder.join(README.0).symlink_metadata().is_ok() {
        files.remove(Path::new(README.0));
    }
    if matches!(asked.template, Template::React | Template::Offline) {
        return write_react(asked, &files);
    }
    pull::write(&asked.folder, &files, Err("choose another folder"))?;
    output::remark(match asked.template {
        Template::Service => {
            "run `commons test` in its folder. To install it, run `commons add FOLDER --as NAME` in a project"
        }
        _ => "with `commons dev` running, run `commons push` in the project's folder",
    });
    Ok(())
}

/// The client is in no registry, so the project gets a copy of it.
fn write_react(asked: &Init, files: &Files) -> Result<()> {
    let node = Command::new("node").arg("--version").output();
    node.map_err(|why| Failure::Usage(format!("cannot run node, which this template needs: {why}")))?;
    pull::write(&asked.folder, files, Err("choose another folder"))?;
    output::line(&format!("wrote {}", clients::write_package(asked.folder.join("commons-client"))?));
    output::remark("with `commons dev` running, run `npm install` and `npm run dev` in the project's folder");
    Ok(())
}

/// Returns the project for a folder of this name.
pub fn files(folder: &str, template: Template) -> Files {
    let words = folder.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let name = words.collect::<Vec<_>>().join("-").to_lowercase();
    let name = if NAME_CHARS.contains(&name.len()) { &name } else { "tasks" };
    let api = format!("{}-api", name[..name.len().min(NAME_CHARS.end() - "-api".len())].trim_end_matches('-'));
    let fill = |text: &str| {
        let text = text.replace("API_NAME", &api);
        text.replace("PROJECT", name).replace("DATABASE", &name.replace('-', "_"))
    };
    let files = match template {
        Template::Plain => PLAIN.into(),
        Template::React => [VITE, REACT].concat(),
        Template::Offline => [VITE, OFFLINE].concat(),
        Template::Service => SERVICE.into(),
    };
    files.iter().chain([&README]).map(|(path, text)| (path.into(), fill(text).into())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::project::adapters::TOOLS;
    use node_push::model::file::File;
    use node_push::model::project::Project;

    #[test]
    fn a_folder_of_any_name_gives_a_valid_project() {
        crate::testing::link_services();
        for (folder, name) in [("My Tasks_2", "my-tasks-2"), ("x", "tasks"), ("日本語", "tasks")] {
            for template in [Template::Plain, Template::React, Template::Offline, Template::Service] {
                let content = &files(folder, template)[Path::new("commons.toml")];
                let file = File::parse(Path::new(""), str::from_utf8(content).unwrap()).unwrap();
                let project = Project::outline(&TOOLS, &file);
                assert_eq!((project.name.as_str(), project.mistakes), (name, vec![]));
                assert!(file.root.edition.is_absent());
            }
        }
    }
}
