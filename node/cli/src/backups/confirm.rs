//! `commons backup confirm`, with which the operator clears the errors that `commons doctor` reports about a new secret
//! or a changed backup location.

use backup::api::ConfirmBackupsRequest;
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::Format;
use node_restore::location;
use std::path::PathBuf;

#[derive(clap::Args)]
#[group(required = true, multiple = true)]
pub struct Confirm {
    /// Your saved copy of the cluster secret. Only the secret's id is sent to the cluster
    #[arg(long, value_name = "FILE")]
    secret_file: Option<PathBuf>,
    /// Confirm that the location in backup.to is correct, although earlier backups are missing there
    #[arg(long)]
    place: bool,
}

pub(super) async fn confirm(target: &ConnectArgs, asked: Confirm, format: Format) -> Result<(), Failure> {
    let secrets = asked.secret_file.as_deref().map(location::secrets).transpose()?.unwrap_or_default();
    let ids = secrets.iter().map(|secret| secret.key_id().to_string()).collect();
    let request = ConfirmBackupsRequest::default().secrets(ids).place(asked.place);
    let client = target.connect().await?.with_deadline(super::DEADLINE);
    output::show(format, &client.call(request).await?, |_| {
        let secret = asked.secret_file.iter().map(|file| format!("{} can decrypt new backups", file.display()));
        let place = asked.place.then(|| "the backup location is accepted".to_string());
        secret.chain(place).collect::<Vec<_>>().join("\n")
    })
}
