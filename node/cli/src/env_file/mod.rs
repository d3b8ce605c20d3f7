//! `commons secret import FILE` stores the variables of a `.env` file as secrets of the account.

mod syntax;

pub use syntax::Variable;

use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use serde_json::json;
use std::fs::File;
use std::io::Read;
use std::path::Path;

const FILE_BYTES_MAX: u64 = 1 << 20;

pub async fn import(target: &ConnectArgs, path: &Path) -> Result<(), Failure> {
    let variables = variables(path)?;
    let client = target.connect().await?;
    for variable in &variables {
        store(&client, variable).await?;
        output::line(&format!("set {}", variable.name));
    }
    Ok(())
}

pub fn variables(path: &Path) -> Result<Vec<Variable>, Failure> {
    let refuse = |why: String| Failure::Usage(format!("{}: {why}. No secret was set", path.display()));
    syntax::parse(&read(path).map_err(refuse)?).map_err(refuse)
}

pub async fn store(client: &client::Client, variable: &Variable) -> Result<(), Failure> {
    client.call_json("secret", "Set", &json!({ "key": variable.name, "value": variable.value })).await?;
    Ok(())
}

fn read(path: &Path) -> Result<String, String> {
    let mut content = vec![];
    File::open(path)
        .and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut content))
        .map_err(|why| why.to_string())?;
    if content.len() as u64 > FILE_BYTES_MAX {
        return Err("the file is larger than 1 MiB".into());
    }
    charset::read_from(&content[..]).map_err(|why| why.to_string())
}
