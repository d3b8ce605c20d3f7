//! Every text that a user hands over gives the same result in each form in which editors and shells save it.

use anyhow::Result;
use serde_json::json;
use tests::backups::run_cli;
use tests::cli::{CommandOutput, commons, commons_reading};
use tests::place::TempDir;
use tests::{Node, Setup, Verb};

const NAME: &str = "Björn Süß, Café";

#[derive(Clone, Copy, Debug)]
enum Form {
    Utf8,
    MarkedUtf8,
    Utf16,
    Windows1252,
}

const FORMS: [Form; 4] = [Form::Utf8, Form::MarkedUtf8, Form::Utf16, Form::Windows1252];

/// A user who saves everything in one form.
struct User<'a> {
    node: &'a Node,
    form: Form,
    folder: TempDir,
}

impl User<'_> {
    fn new(node: &Node, form: Form) -> Result<User<'_>> {
        Ok(User { node, form, folder: TempDir::new()? })
    }

    fn encode(&self, text: &str) -> Vec<u8> {
        let windows = text.replace('\n', "\r\n");
        match self.form {
            Form::Utf8 => text.into(),
            Form::MarkedUtf8 => format!("\u{feff}{windows}").into(),
            Form::Utf16 => format!("\u{feff}{windows}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
            Form::Windows1252 => windows.chars().map(|character| character as u8).collect(),
        }
    }

    fn save(&self, name: &str, text: &str) -> Result<String> {
        let path = self.folder.path().join(name);
        std::fs::write(&path, self.encode(text))?;
        Ok(path.display().to_string())
    }

    fn run(&self, args: &[&str]) -> Result<CommandOutput> {
        let output = run_cli(self.node, args)?;
        assert_eq!(output.code, Some(0), "{:?}, {args:?}: {output:?}", self.form);
        Ok(output)
    }

    fn pipe(&self, text: &str, args: &[&str]) -> Result<CommandOutput> {
        let (address, token) = (self.node.listen().to_string(), self.node.token().unwrap_or_default());
        commons_reading([&["--node", &address, "--token", &token], args].concat(), self.encode(text))
    }

    #[track_caller]
    fn sees_name(&self, output: &CommandOutput) {
        assert!(output.out.contains(NAME) || output.err.contains(NAME), "{:?}: {output:?}", self.form);
    }
}

#[tokio::test]
async fn data_is_read_in_every_form() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    node.caller().call("/v1/db/SetSchema", &json!({"database": "app", "tables": {"t": {}}})).await?.done()?;
    for (n, form) in FORMS.into_iter().enumerate() {
        let (user, table) = (User::new(&node, form)?, format!("people{n}"));
        let csv = user.save("people.csv", &format!("name\n\"{NAME}\"\n"))?;
        let imported = user.run(&["db", "import", &table, &csv])?;
        assert_eq!(imported.err.contains("read as windows-1252"), matches!(form, Form::Windows1252), "{imported:?}");
        user.sees_name(&user.run(&["db", "export", &table, "--format", "json"])?);

        let contacts = user.run(&["call", "contact", "Import", "--content-file", &csv])?.json()?;
        user.sees_name(&user.run(&["call", "contact", "Read", "--id", contacts["ids"][0].as_str().unwrap()])?);

        let name = format!("{n}.csv");
        user.run(&["call", "space", "Create", "--name", &name, "--object-file", &csv])?;
        let head = user.run(&["call", "space", "Head", "--name", &name])?.json()?;
        assert_eq!(head["object"]["content_type"], "text/csv", "{form:?}");

        user.sees_name(&user.pipe(&format!("{{\"name\": \"{NAME}\"}}\n"), &["call", "helloworld", "Call", "-"])?);
        user.sees_name(&user.pipe(&format!("SELECT '{NAME}' AS name\n"), &["db", "sql", "app", "-"])?);
    }
    node.check_no_panic()
}

#[tokio::test]
async fn code_and_its_settings_are_read_in_every_form() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let code = format!("export default (req, res) => res.json({{ name: '{NAME}' }});\n");
    for (n, form) in FORMS.into_iter().enumerate() {
        let user = User::new(&node, form)?;
        let folder = user.folder.path().display().to_string();
        user.run(&["function", "deploy", &user.save(&format!("deployed{n}.js"), &code)?])?;
        user.sees_name(&user.run(&["call", "function", "Call", "--name", &format!("deployed{n}")])?);

        user.save("server.js", &code)?;
        user.save("app.toml", &format!("# {NAME}\nmodule = 'server.js'\n"))?;
        user.run(&["app", "deploy", &folder, "--name", &format!("app{n}")])?;

        user.save("commons.toml", &format!("# {NAME}\nname = 'p{n}'\n[functions.pushed{n}]\nfile = 'server.js'\n"))?;
        user.run(&["push", &folder])?;
        user.sees_name(&user.run(&["call", "function", "Call", "--name", &format!("pushed{n}")])?);

        // The refusal quotes the key, which shows how the file was read.
        let config = user.save("node.toml", &format!("'{NAME}' = 1\n"))?;
        user.sees_name(&commons(["start", "--config", &config])?);
    }
    node.check_no_panic()
}
