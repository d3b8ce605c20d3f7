//! Adds tables to the project file in the current folder. It only appends, so comments and layout stay.

use super::model::Table;
use crate::definitions::normalized;
use crate::file::Record;
use node_command::failure::Failure;
use node_command::output;
use node_push::document::Document;
use node_push::model::database::Database;
use node_push::model::file::{File, NAME};
use node_push::model::render;
use serde_json::Value;
use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

pub struct Project {
    /// The text that the file had, if it exists.
    found: Option<String>,
    text: String,
    /// The name of the database, as the file spells it.
    database: String,
    /// The definitions that the file had, by their normalised names.
    pub tables: Record,
}

impl Project {
    /// If there is no project, this prepares one.
    pub fn read(database: &str) -> Result<Project, Failure> {
        let found = current_text()?;
        let text = found.clone().unwrap_or_else(|| format!("name = {}\n", render::inline(&database.into())));
        let file = File::parse(Path::new(""), &text)?;
        if file.is_package() {
            return Err(Failure::Usage(format!("{NAME} describes a package: run this in the folder of a project")));
        }
        let root = Value::from(file.root.to_object());
        let mut names = root["databases"].as_object().into_iter().flat_map(Record::keys);
        let database = names.find(|name| normalized(name) == database).map_or(database, String::as_str).to_string();
        let mut declared =
            Database::parse(root["databases"][&database].as_object().cloned().unwrap_or_default().into());
        declared.parse_schemas()?;
        let tables = declared.tables.iter().map(|(name, table)| (normalized(name), table.to_object().into())).collect();
        Ok(Project { found, text, database, tables })
    }

    pub fn add(&mut self, table: &Table, definition: &Value) {
        let mut text = String::new();
        let mut comment = |line: String| text += &format!("\n# {}", output::one_line(&line));
        comment(match &table.key[..] {
            [] => format!("Imported from {}.", table.source),
            key => format!("Imported from {}, with {} as the id.", table.source, key.join(":")),
        });
        table.omissions.iter().for_each(|what| comment(format!("Not imported: {what}")));
        let path = ["databases", &self.database, "tables", &table.name].map(String::from);
        render::section(&mut text, &path, &definition.as_object().cloned().unwrap_or_default(), &|_| false);
        self.text += &if self.text.contains("\r\n") { text.replace('\n', "\r\n") } else { text };
    }

    /// Replaces the file in one step, if it has new tables.
    pub fn save(&self) -> Result<(), Failure> {
        if self.found.as_ref() == Some(&self.text) {
            return Ok(());
        }
        if File::parse(Path::new(""), &self.text).is_err() {
            let advice = format!("write each as a section [databases.{}.tables.NAME]", self.database);
            return Err(Failure::Usage(format!("{NAME} has its tables in braces, so none can be added: {advice}")));
        }
        if current_text()? != self.found {
            return Err(Failure::Run(format!("{NAME} has changed meanwhile: run the command again")));
        }
        self.replace().map_err(|why| Failure::Run(format!("cannot write {NAME}: {why}")))?;
        output::remark(&format!("wrote the tables into {NAME}. They are closed to end users until you add rules"));
        Ok(())
    }

    fn replace(&self) -> io::Result<()> {
        let path = fs::canonicalize(NAME).or_else(|_| std::path::absolute(NAME))?;
        let permissions = path.metadata().map_or(fs::Permissions::from_mode(0o666), |old| old.permissions());
        let mut file = tempfile::Builder::new().permissions(permissions).tempfile_in(path.with_file_name(""))?;
        file.write_all(self.text.as_bytes())?;
        file.as_file().sync_all()?;
        file.persist(path)?;
        Ok(())
    }
}

fn current_text() -> Result<Option<String>, Failure> {
    match charset::read(NAME) {
        Err(why) if why.kind() == io::ErrorKind::NotFound => Ok(None),
        text => text.map(Some).map_err(|why| Failure::Usage(format!("{NAME}: {why}"))),
    }
}
