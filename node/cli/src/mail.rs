//! This module defines the flags of `commons start` that choose how email is sent while no setting names a provider.

use clap::{Args, ValueEnum};
use node_command::failure::Failure;
use node_command::linked::Mail;
use std::path::PathBuf;

const SENDGRID_URL: &str = "https://api.sendgrid.com/v3/mail/send";

#[derive(Args)]
pub struct MailFlags {
    /// How email is sent until `commons config` names a provider; use the same value on every node [default: none]
    #[arg(long, value_name = "PROVIDER")]
    mail: Option<Provider>,
    /// The sender's address, for --mail sendgrid
    #[arg(long, value_name = "EMAIL", requires = "mail")]
    mail_from: Option<String>,
    /// The file with the API key, for --mail sendgrid
    #[arg(long, value_name = "FILE", requires = "mail")]
    mail_key_file: Option<PathBuf>,
    /// The API URL for --mail sendgrid; --outbound must allow it
    #[arg(long, value_name = "URL", default_value = SENDGRID_URL)]
    mail_url: String,
}

#[derive(Clone, Copy, ValueEnum)]
enum Provider {
    /// Refuse calls that would send email
    None,
    /// Store email and SMS without sending them, as `commons dev` does; each service has an Outbox
    Outbox,
    /// Send email through SendGrid or a compatible server
    Sendgrid,
}

impl MailFlags {
    pub fn provider(self, is_dev: bool) -> Result<Mail, Failure> {
        let for_sendgrid = [
            ("--mail-from", self.mail_from.is_some()),
            ("--mail-key-file", self.mail_key_file.is_some()),
            ("--mail-url", self.mail_url != SENDGRID_URL),
        ];
        for (flag, is_given) in for_sendgrid {
            if is_given && !matches!(self.mail, Some(Provider::Sendgrid)) {
                tracing::warn!("ignoring {flag}: it applies only to --mail sendgrid");
            }
        }
        match (self.mail, is_dev) {
            (Some(Provider::None), _) | (None, false) => Ok(Mail::None),
            (Some(Provider::Outbox), _) | (None, true) => Ok(Mail::Outbox),
            (Some(Provider::Sendgrid), _) => self.sendgrid().map_err(Failure::Usage),
        }
    }

    fn sendgrid(self) -> Result<Mail, String> {
        let from = self.mail_from.filter(|from| from.contains('@')).ok_or("--mail sendgrid needs --mail-from EMAIL")?;
        let file = self.mail_key_file.ok_or("--mail sendgrid needs --mail-key-file FILE")?;
        let key = charset::read(&file).map_err(|why| format!("--mail-key-file {}: {why}", file.display()))?;
        let key = key.trim().to_string();
        if key.is_empty() || !key.bytes().all(|sign| sign.is_ascii_graphic()) {
            return Err(format!("--mail-key-file {}: must hold the key and nothing else", file.display()));
        }
        sdk::fetch::Url::parse(&self.mail_url).map_err(|why| format!("--mail-url: {why}"))?;
        Ok(Mail::SendGrid { url: self.mail_url, key, from })
    }
}
