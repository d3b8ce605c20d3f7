//! `commons secret import FILE` stores the variables of a `.env` file as secrets of the account.

mod syntax;

use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use serde_json::json;
use std::fs::File;
use std::io::Read;
use std::path::Path;

const FILE_BYTES_MAX: u64 = 1 << 20;

pub async fn import(target: &ConnectArgs, path: &Path) -> Result<(), Failure> {
    let refuse = |why: String| Failure::Usage(format!("{}: {why}. No secret was set", path.display()));
    let variables = syntax::parse(&read(path).map_err(refuse)?).map_err(refuse)?;
    let client = target.connect().await?;
    for variable in variables {
        client.call_json("secret", "Set", &json!({ "key": variable.name, "value": variable.value })).await?;
        output::line(&format!("set {}", variable.name));
    }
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
