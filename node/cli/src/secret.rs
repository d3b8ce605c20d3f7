//! `commons secret` creates, prints and changes the cluster secret, and prints the CA certificate that clients trust
//! and the operator token.

use super::args::{NodeDirectory, Secret};
use super::{env_file, on_runtime, rotate};
use cluster::trust::file::{self, FILE, FileError, Secrets};
use cluster::trust::{Secret as ClusterSecret, TrustError};
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_server::bootstrap::{cached_meta, secret_source};
use std::io::Read;
use std::time::Duration;

/// No secret is longer than this.
const STDIN_BYTES_MAX: u64 = 4 << 10;
/// The most previous secrets that a node keeps when it is given a new one.
const ACCEPTED_MAX: usize = 4;

pub fn run(secret: Secret, target: &ConnectArgs) -> Result<(), Failure> {
    match secret {
        Secret::New => output::line(&ClusterSecret::random().text()),
        Secret::Show(node) => {
            output::line(&load(&node)?.current.text());
            if std::io::IsTerminal::is_terminal(&std::io::stdout()) {
                output::remark("anyone with this secret can join as a node; clients need only `commons secret ca`");
            }
        }
        Secret::Token(NodeDirectory { data, source }) => {
            let token = secret_source::operator_token(&data, source.secret_source.as_ref());
            output::line(&token.map_err(|why| Failure::Usage(why.to_string()))?);
        }
        Secret::Ca(node) => {
            let keyring = load(&node)?.keyring().map_err(|why: TrustError| Failure::Run(why.to_string()))?;
            output::line(keyring.ca_pem().trim_end());
        }
        Secret::Rotate { node, window } => {
            let secrets = load(&node)?;
            let window = Duration::from_secs(u64::from(window) * 3600);
            return on_runtime(rotate::run(secrets, target, window, &node.data));
        }
        Secret::Import { file } => return on_runtime(env_file::import(target, &file)),
        Secret::Set(node) => {
            let text = charset::read_from(std::io::stdin().take(STDIN_BYTES_MAX))
                .map_err(|why| Failure::Usage(format!("cannot read stdin: {why}")))?;
            let current = ClusterSecret::parse(&text).map_err(|why| Failure::Usage(why.to_string()))?;
            let (named, path) = (current.key_id(), node.data.join(FILE));
            // A plain file is replaced even if it cannot be read. An encrypted one must stay encrypted.
            let before = if file::is_encrypted(&path) { Some(load(&node)?) } else { file::load(&path).ok() };
            // The cached metadata is encrypted with the old secret. The node re-encrypts it and then drops that secret.
            let needed = before.iter().filter(|_| node.data.join(cached_meta::FILE).exists()).flat_map(Secrets::all);
            let accepted = needed.filter(|had| **had != current).take(ACCEPTED_MAX).cloned().collect();
            let secrets = match before {
                Some(before) => before.with(current, accepted),
                None => Secrets::new(current, accepted),
            };
            file::save(&path, &secrets).map_err(unread)?;
            output::remark(&format!("this node will use the secret {named} when it next starts"));
        }
    }
    Ok(())
}

fn load(node: &NodeDirectory) -> Result<Secrets, Failure> {
    file::load_directory(&node.data, node.source.secret_source.as_ref()).map_err(unread)
}

fn unread(why: FileError) -> Failure {
    Failure::Usage(why.to_string())
}
