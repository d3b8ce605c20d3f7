//! `commons secret` creates, prints and changes the cluster secret, and prints the CA certificate that clients trust.

use super::args::Secret;
use super::connect::ConnectArgs;
use super::failure::Failure;
use super::{on_runtime, output, rotate};
use cluster::trust::file::{self, FILE, FileError, Secrets};
use cluster::trust::{Secret as ClusterSecret, TrustError};
use node_server::bootstrap::cached_meta;
use std::io::Read;
use std::time::Duration;

/// No secret is longer than this.
const STDIN_BYTES_MAX: u64 = 4 << 10;
/// The most previous secrets that a node keeps when it is given a new one.
const ACCEPTED_MAX: usize = 4;

pub fn run(secret: Secret, target: &ConnectArgs) -> Result<(), Failure> {
    match secret {
        Secret::New => output::line(&ClusterSecret::random().text()),
        Secret::Show { data } => {
            let secrets = file::load(&data.join(FILE)).map_err(unread)?;
            output::line(&secrets.current.text());
            if std::io::IsTerminal::is_terminal(&std::io::stdout()) {
                output::remark("anyone with this secret can join as a node; clients need only `commons secret ca`");
            }
        }
        Secret::Ca { data } => {
            let secrets = file::load(&data.join(FILE)).map_err(unread)?;
            let keyring = secrets.keyring().map_err(|why: TrustError| Failure::Run(why.to_string()))?;
            output::line(keyring.ca_pem().trim_end());
        }
        Secret::Rotate { data, window } => {
            let secrets = file::load(&data.join(FILE)).map_err(unread)?;
            let window = Duration::from_secs(u64::from(window) * 3600);
            return on_runtime(rotate::run(secrets, target.address()?, window, &data));
        }
        Secret::Set { data } => {
            let text = wire::text_file::read_from(std::io::stdin().take(STDIN_BYTES_MAX))
                .map_err(|why| Failure::Usage(format!("cannot read stdin: {why}")))?;
            let current = ClusterSecret::parse(&text).map_err(|why| Failure::Usage(why.to_string()))?;
            let (named, path) = (current.key_id(), data.join(FILE));
            // The cached metadata is encrypted with the old secret. The node re-encrypts it and then drops that secret.
            let before = if data.join(cached_meta::FILE).exists() { file::load(&path).ok() } else { None };
            let accepted = before.into_iter().flat_map(|had| std::iter::once(had.current).chain(had.accepted));
            let accepted = accepted.filter(|had| *had != current).take(ACCEPTED_MAX).collect();
            file::save(&path, &Secrets::new(current, accepted)).map_err(unread)?;
            output::remark(&format!("this node will use the secret {named} when it next starts"));
        }
    }
    Ok(())
}

fn unread(why: FileError) -> Failure {
    Failure::Usage(why.to_string())
}
