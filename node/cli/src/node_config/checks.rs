//! Detects configuration mistakes that would make a new node create a separate cluster or wait forever.
//!
//! A node that is already a cluster member starts despite these mistakes, so that they cannot keep it down.

use crate::args::Start;
use node_command::connect::ConnectArgs;

/// Returns an error for a node that must not start, and a warning for one whose flags have no effect.
pub fn check(start: &Start, connection: &ConnectArgs) -> Result<Option<String>, String> {
    let is_new = !start.data.join("identity").exists();
    if is_new && let Some(address) = start.join.iter().find(|address| !has_port(address)) {
        return Err(format!("--join {address:?}: an address has a host and a port, such as 10.0.0.1:7070"));
    }
    let ConnectArgs { context, node, token, token_file, ca, .. } = connection;
    // Do not warn about the node's own token file. Scripts pass it to every command, and it holds the token that the
    // node will actually use.
    let token_file = token_file.as_ref().filter(|file| **file != start.data.join("token"));
    let flags = [
        ("--context", context.is_some()),
        ("--node", node.is_some()),
        ("--token", token.is_some()),
        ("--token-file", token_file.is_some()),
        ("--ca", ca.is_some()),
    ];
    let Some((flag, _)) = flags.into_iter().find(|(_, is_given)| *is_given) else { return Ok(None) };
    let why = format!("{flag} is for commands that connect to a node, and has no effect on `commons start`");
    if is_new && start.join.is_empty() {
        return Err(format!(
            "{why}. To join a cluster, pass --join ADDR and --secret-file FILE. To create one, leave {flag} out; the \
             operator token is then written to {}",
            start.data.join("token").display()
        ));
    }
    Ok(Some(why))
}

fn has_port(address: &str) -> bool {
    address
        .rsplit_once(':')
        .is_some_and(|(host, port)| !host.is_empty() && !host.contains('/') && port.parse::<u16>().is_ok())
}
