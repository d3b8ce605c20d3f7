//! The SMTP client behind the `email` service. It opens one connection for each mail.
//!
//! The `lettre` crate implements the protocol, and [`Client`] connects and encrypts. SMTP therefore uses the same
//! outbound restrictions, proxy and trusted root certificates as HTTP.

use crate::{Client, Stream};
use futures::future::BoxFuture;
use lettre::Address;
use lettre::transport::smtp::authentication::{Credentials, Mechanism};
use lettre::transport::smtp::client::{AsyncSmtpConnection, AsyncTokioStream};
use lettre::transport::smtp::extension::{ClientId, Extension};
use lettre::transport::smtp::{Error as SmtpError, commands};
use sdk::fetch::{BAD_ANSWER, BAD_FETCH, ChosenBy, NO_ANSWER, TLS_FAILED};
use sdk::provider::{PROVIDER_FAILED, PROVIDER_REFUSED, PROVIDER_UNAUTHORIZED};
use sdk::{Error, Result};
use service_support_smtp::{Envelope, Refusal, Security, Server, SmtpClient};
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::timeout;
use wire::Outcome;

/// The time limit for all steps that come before sending the content of the mail.
const PREPARE_TIMEOUT: Duration = Duration::from_secs(30);
/// The time limit for sending the content and receiving its confirmation. It is long, because a timeout here leaves the
/// outcome unknown.
const CONTENT_TIMEOUT: Duration = Duration::from_secs(180);
/// The time limit for testing the server without sending a mail. The test must end within the deadline of the call that
/// asked for it.
const CHECK_TIMEOUT: Duration = Duration::from_secs(8);
const QUIT_TIMEOUT: Duration = Duration::from_millis(500);
/// The enhanced status codes of RFC 3463 and RFC 7505 that say that a recipient does not exist.
const UNKNOWN_RECIPIENT: [&str; 3] = ["5.1.1", "5.1.6", "5.1.10"];

impl SmtpClient for Client {
    fn submit(&self, server: Server, mail: Option<Envelope>) -> BoxFuture<'static, Result<Vec<Refusal>>> {
        let client = self.clone();
        Box::pin(async move { submit(&client, &server, mail.as_ref()).await })
    }
}

async fn submit(client: &Client, server: &Server, mail: Option<&Envelope>) -> Result<Vec<Refusal>> {
    let prepare = async {
        let (stream, permit) = client.dial(&server.host, server.port, ChosenBy::Operator).await?;
        let mut connection = greet(client, server, stream).await?;
        log_in(&mut connection, server).await?;
        let refusals = match mail {
            Some(mail) => announce(&mut connection, mail).await?,
            None => vec![],
        };
        Ok::<_, Error>((connection, refusals, permit))
    };
    let time = if mail.is_some() { PREPARE_TIMEOUT } else { CHECK_TIMEOUT };
    let silent =
        |_| NO_ANSWER.refuse("the SMTP server did not answer in time; port 465 needs smtps:// in email.smtp_url");
    let (mut connection, mut refusals, _permit) = timeout(time, prepare).await.map_err(silent)??;
    if let Some(mail) = mail.filter(|mail| refusals.len() < mail.recipients.len())
        && let Err(error) = send_content(&mut connection, mail).await
    {
        // This concerns only those whom the server has accepted.
        for recipient in &mail.recipients {
            if refusals.iter().all(|refusal| refusal.recipient != *recipient) {
                refusals.push(Refusal { recipient: recipient.clone(), error: error.clone(), is_unknown: false });
            }
        }
    }
    // Ignore errors, because the result is already known whatever the server answers to `QUIT`.
    let _ = timeout(QUIT_TIMEOUT, connection.quit()).await;
    Ok(refusals)
}

async fn send_content(connection: &mut AsyncSmtpConnection, mail: &Envelope) -> Result<()> {
    // lettre ends the last line itself.
    let content = mail.message.strip_suffix(b"\r\n").unwrap_or(&mail.message);
    let unconfirmed = || NO_ANSWER.refuse("the SMTP server did not confirm the mail").with_outcome(Outcome::Unknown);
    match timeout(CONTENT_TIMEOUT, connection.message(content)).await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(error)) if error.status().is_some() => Err(refusal("the content", &error)),
        _ => Err(unconfirmed()),
    }
}

/// Encrypts the connection as the URL demands, and exchanges greetings.
async fn greet(client: &Client, server: &Server, mut stream: Box<dyn Stream>) -> Result<AsyncSmtpConnection> {
    let hello = async |transport: Transport| {
        let name = ClientId::Domain(server.client_name.clone());
        let connection = AsyncSmtpConnection::connect_with_transport(Box::new(transport), &name).await;
        connection.map_err(|error| refusal("the greeting", &error))
    };
    let mut greeting: &[u8] = b"";
    if server.security == Security::StartTls {
        let shared = Arc::new(Mutex::new(stream));
        let mut plain = hello(Transport { greeting, stream: shared.clone() }).await?;
        if !plain.server_info().supports_feature(Extension::StartTls) {
            return Err(TLS_FAILED.refuse("the SMTP server does not offer STARTTLS, so nothing was sent to it"));
        }
        plain.command(commands::Starttls).await.map_err(|error| refusal("STARTTLS", &error))?;
        // This discards what was read before the handshake, which anyone on the path could have written (RFC 3207).
        drop(plain);
        let only = Arc::into_inner(shared).expect("the other owner has been dropped");
        stream = only.into_inner().unwrap_or_else(PoisonError::into_inner);
        greeting = b"220 continued\r\n";
    }
    if server.security != Security::None {
        stream = client.secure(&server.host, stream).await?;
    }
    hello(Transport { greeting, stream: Arc::new(Mutex::new(stream)) }).await
}

async fn log_in(connection: &mut AsyncSmtpConnection, server: &Server) -> Result<()> {
    let Some(login) = &server.login else { return Ok(()) };
    let credentials = Credentials::new(login.user.clone(), login.password.clone());
    match connection.auth(&[Mechanism::Plain, Mechanism::Login], &credentials).await {
        Ok(_) => Ok(()),
        Err(error) if error.is_client() => {
            Err(PROVIDER_UNAUTHORIZED.refuse("the SMTP server offers neither AUTH PLAIN nor AUTH LOGIN"))
        }
        Err(error) if error.is_permanent() => {
            Err(PROVIDER_UNAUTHORIZED.refuse(refusal("the login in email.smtp_url", &error).detail))
        }
        Err(error) => Err(refusal("the login", &error)),
    }
}

/// Sends the SMTP commands that precede the content: `MAIL FROM`, `RCPT TO` for each recipient, and `DATA` if the
/// server has accepted any of them.
async fn announce(connection: &mut AsyncSmtpConnection, mail: &Envelope) -> Result<Vec<Refusal>> {
    let parse = |address: &str| address.parse::<Address>().map_err(|_| BAD_FETCH.refuse("an address is malformed"));
    let sender = commands::Mail::new(Some(parse(&mail.from)?), vec![]);
    connection.command(sender).await.map_err(|error| refusal("the sender", &error))?;
    let mut refusals = vec![];
    for recipient in &mail.recipients {
        let Err(answer) = connection.command(commands::Rcpt::new(parse(recipient)?, vec![])).await else { continue };
        let error = refusal("the recipient", &answer);
        if answer.status().is_none() {
            return Err(error);
        }
        let is_unknown = enhanced_code(&answer).is_some_and(|code| UNKNOWN_RECIPIENT.contains(&code.as_str()));
        refusals.push(Refusal { recipient: recipient.clone(), error, is_unknown });
    }
    if refusals.len() < mail.recipients.len() {
        connection.command(commands::Data).await.map_err(|error| refusal("DATA", &error))?;
    }
    Ok(refusals)
}

/// Describes a failed step by its status codes alone, because the server's text may quote what was sent.
fn refusal(step: &str, error: &SmtpError) -> Error {
    let Some(status) = error.status() else {
        return BAD_ANSWER.refuse(format!("the connection broke or the server did not speak SMTP at {step}"));
    };
    let enhanced = enhanced_code(error).map(|code| format!(" {code}")).unwrap_or_default();
    let reason = if error.is_permanent() { PROVIDER_REFUSED } else { PROVIDER_FAILED };
    reason.refuse(format!("the SMTP server refused {step} with {status}{enhanced}"))
}

/// Returns the code such as `5.1.1` with which the server's text starts.
fn enhanced_code(error: &SmtpError) -> Option<String> {
    let text = std::error::Error::source(error)?.to_string();
    let code = text.split_whitespace().next()?;
    let is_code = code.split('.').count() == 3 && code.split('.').all(|part| part.parse::<u8>().is_ok());
    is_code.then(|| code.into())
}

/// A stream that lettre can use and that can be taken back from it for STARTTLS.
struct Transport {
    /// Bytes that are read before the stream's own. lettre expects a greeting, and a server sends none after STARTTLS.
    greeting: &'static [u8],
    stream: Arc<Mutex<Box<dyn Stream>>>,
}

impl Transport {
    fn with<T>(&self, poll: impl FnOnce(Pin<&mut Box<dyn Stream>>) -> T) -> T {
        poll(Pin::new(&mut *self.stream.lock().unwrap_or_else(PoisonError::into_inner)))
    }
}

impl std::fmt::Debug for Transport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Transport")
    }
}

impl AsyncTokioStream for Transport {
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

impl AsyncRead for Transport {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if self.greeting.is_empty() {
            return self.with(|stream| stream.poll_read(cx, buffer));
        }
        Pin::new(&mut self.greeting).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Transport {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.with(|stream| stream.poll_write(cx, bytes))
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.with(|stream| stream.poll_flush(cx))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.with(|stream| stream.poll_shutdown(cx))
    }
}
