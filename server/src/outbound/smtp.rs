//! The SMTP dialogue, on lettre's connection. Its `send` would stop at the first rejected recipient and wait for QUIT.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use lettre::Address;
use lettre::transport::smtp::authentication::{Credentials, DEFAULT_MECHANISMS};
use lettre::transport::smtp::client::{AsyncSmtpConnection, AsyncTokioStream};
use lettre::transport::smtp::commands::{Data, Mail, Rcpt, Starttls};
use lettre::transport::smtp::extension::{ClientId, Extension, MailBodyParameter, MailParameter};
use rustls::CertificateError;
use sightline_sql::watch::outbox::Failure;
use sightline_sql::watch::secret::Endpoint;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::guard::Guard;
use super::rejection::{blame_refused_mail, blame_rejection};
use super::{fail_permanently, failure, timeout_of, within};

/// The wait for the reply to the final dot. Giving up earlier would send copies (RFC 5321, section 4.5.3.2.6).
const FINAL_REPLY_TIMEOUT: Duration = Duration::from_secs(600);
const QUIT_TIMEOUT: Duration = Duration::from_secs(2);

/// A connection that has greeted the server and logged in.
pub(super) struct Connection {
    smtp: AsyncSmtpConnection,
    /// For each step but the last.
    timeout: Duration,
}

impl Connection {
    pub(super) async fn open(guard: &Guard, channel: &Endpoint, sender_domain: &str) -> Result<Connection, Failure> {
        let timeout = timeout_of(channel);
        let smtp = Box::pin(within(timeout, connect(guard, channel, sender_domain))).await;
        Ok(Connection { smtp: smtp.map_err(|failure| Failure { unsure: false, ..failure }.blame_channel())?, timeout })
    }

    /// Sends the mail to the recipients that the server accepts, and returns the outcome for each recipient.
    pub(super) async fn send(
        mut self,
        from: &Address,
        to: &[Address],
        mail: &[u8],
    ) -> Result<Vec<Result<u16, Failure>>, Failure> {
        let outcomes = self.transact(from, to, mail).await;
        // The outcome does not depend on the reply.
        tokio::spawn(async move { tokio::time::timeout(QUIT_TIMEOUT, self.smtp.abort()).await });
        outcomes
    }

    async fn transact(
        &mut self,
        from: &Address,
        to: &[Address],
        mail: &[u8],
    ) -> Result<Vec<Result<u16, Failure>>, Failure> {
        let supports = |extension| self.smtp.server_info().supports_feature(extension);
        let (utf8, eight_bit) = (supports(Extension::SmtpUtfEight), supports(Extension::EightBitMime));
        let needs_utf8 = |address: &Address| !address.user().is_ascii();
        let mut parameters =
            Vec::from_iter((utf8 && to.iter().chain([from]).any(needs_utf8)).then_some(MailParameter::SmtpUtfEight));
        parameters
            .extend((eight_bit && !mail.is_ascii()).then_some(MailParameter::Body(MailBodyParameter::EightBitMime)));
        let unsupported = || fail_permanently("the address is not ASCII, and the server does not support SMTPUTF8");
        if needs_utf8(from) && !utf8 {
            return Err(unsupported().blame_channel());
        }
        self.command(Mail::new(Some(from.clone()), parameters)).await.map_err(Failure::blame_channel)?;
        let mut outcomes = Vec::new();
        for address in to {
            let outcome = if needs_utf8(address) && !utf8 {
                Err(unsupported())
            } else {
                self.command(Rcpt::new(address.clone(), Vec::new())).await
            };
            match outcome {
                // Without a reply the dialogue cannot go on.
                Err(failure) if failure.status.is_none() && !failure.permanent => return Err(failure),
                // Some servers use 552 for "too many recipients" (RFC 5321, section 4.5.3.1.10).
                Err(failure) if failure.status == Some(552) && outcomes.iter().any(Result::is_ok) => {
                    outcomes.push(Err(Failure { permanent: false, ..failure }));
                }
                Err(failure) if failure.permanent => {
                    let blame = blame_rejection(failure.status, &failure.error, address.as_ref());
                    outcomes.push(Err(Failure { blame, ..failure }));
                }
                outcome => outcomes.push(outcome),
            }
        }
        if outcomes.iter().any(Result::is_ok) {
            let sent = self.send_data(mail).await;
            for (address, outcome) in to.iter().zip(&mut outcomes).filter(|(_, outcome)| outcome.is_ok()) {
                *outcome = sent.as_ref().copied().map_err(|failure| {
                    let status = failure.status.filter(|_| failure.permanent);
                    let blame = blame_refused_mail(status, &failure.error, address.as_ref());
                    Failure { error: failure.error.clone(), blame, ..*failure }
                });
            }
        }
        Ok(outcomes)
    }

    async fn send_data(&mut self, mail: &[u8]) -> Result<u16, Failure> {
        self.command(Data).await?;
        let reply = async {
            self.smtp.message(mail).await.map_err(|e| Failure { unsure: e.status().is_none(), ..describe(&e) })
        };
        Ok(within(self.timeout.max(FINAL_REPLY_TIMEOUT), reply).await?.code().into())
    }

    async fn command(&mut self, command: impl std::fmt::Display) -> Result<u16, Failure> {
        let reply = within(self.timeout, async { self.smtp.command(command).await.map_err(|e| describe(&e)) }).await;
        reply.map(|reply| reply.code().into()).map_err(|failure| Failure { unsure: false, ..failure })
    }
}

fn describe(e: &lettre::transport::smtp::Error) -> Failure {
    Failure {
        error: e.to_string(),
        status: e.status().map(u16::from),
        permanent: e.is_permanent() || e.is_client(),
        ..Failure::default()
    }
}

async fn connect(guard: &Guard, channel: &Endpoint, sender_domain: &str) -> Result<AsyncSmtpConnection, Failure> {
    let (host, mode) =
        (channel.reveal("host").unwrap_or_default(), channel.reveal("tls").unwrap_or_default().to_ascii_lowercase());
    let port = channel.object.number("port").unwrap_or(match mode.as_str() {
        "none" => 25,
        "implicit" => 465,
        _ => 587,
    });
    let name = match (channel.reveal("helo"), ClientId::default()) {
        (Some(name), _) => ClientId::Domain(name.to_string()),
        (None, ClientId::Domain(own)) if !own.starts_with("localhost") => ClientId::Domain(own),
        (None, _) => ClientId::Domain(sender_domain.to_string()),
    };
    // By the addresses that were checked; the certificate is still verified against the name.
    let addresses = guard.addresses(host, port).await.map_err(|e| failure(&*e))?;
    let socket = TcpStream::connect(&addresses[..]).await.map_err(|e| failure(&e))?;
    let mut smtp = match mode.as_str() {
        "none" => greet(socket, b"", &name).await?,
        "implicit" => greet(encrypt(socket, host).await?, b"", &name).await?,
        // lettre expects a greeting, which a server does not repeat after STARTTLS.
        _ => greet(encrypt(start_tls(socket, &name).await?, host).await?, b"220 ready\r\n", &name).await?,
    };
    if let Some(username) = channel.reveal("username") {
        let credentials = Credentials::new(username.into(), channel.reveal("password").unwrap_or_default().into());
        smtp.auth(DEFAULT_MECHANISMS, &credentials).await.map_err(|e| describe(&e))?;
    }
    Ok(smtp)
}

async fn greet<S: Socket>(socket: S, greeting: &'static [u8], name: &ClientId) -> Result<AsyncSmtpConnection, Failure> {
    AsyncSmtpConnection::connect_with_transport(Box::new(LossyStream { socket, greeting }), name)
        .await
        .map_err(|e| describe(&e))
}

/// Runs the unencrypted start of the dialogue on a duplicate of the socket, since lettre does not give a stream back.
async fn start_tls(socket: TcpStream, name: &ClientId) -> Result<TcpStream, Failure> {
    let duplicate = |socket: TcpStream| {
        let socket = socket.into_std()?;
        Ok::<_, io::Error>((TcpStream::from_std(socket.try_clone()?)?, socket))
    };
    let (plain, socket) = duplicate(socket).map_err(|e| failure(&e))?;
    let mut smtp = greet(plain, b"", name).await?;
    if !smtp.server_info().supports_feature(Extension::StartTls) {
        return Err(fail_permanently("the server does not support STARTTLS; check the options port and tls"));
    }
    smtp.command(Starttls).await.map_err(|e| describe(&e))?;
    drop(smtp);
    TcpStream::from_std(socket).map_err(|e| failure(&e))
}

async fn encrypt(socket: TcpStream, host: &str) -> Result<TlsStream<TcpStream>, Failure> {
    let config = super::configure_tls().await?;
    let name = rustls::pki_types::ServerName::try_from(host.to_string()).map_err(fail_permanently)?;
    TlsConnector::from(Arc::new(config)).connect(name, socket).await.map_err(|e| {
        let permanent = match e.get_ref().and_then(|cause| cause.downcast_ref::<rustls::Error>()) {
            // The receiver may renew it within the time for retries.
            Some(rustls::Error::InvalidCertificate(
                CertificateError::Expired | CertificateError::ExpiredContext { .. },
            )) => false,
            Some(
                rustls::Error::InvalidCertificate(_)
                | rustls::Error::InvalidMessage(_)
                | rustls::Error::PeerIncompatible(_),
            ) => true,
            _ => false,
        };
        Failure { error: format!("TLS: {e}"), permanent, ..Failure::default() }
    })
}

trait Socket: AsyncRead + AsyncWrite + Send + Sync + Unpin + std::fmt::Debug + 'static {}

impl Socket for TcpStream {}

impl Socket for TlsStream<TcpStream> {}

/// Replaces bytes that are not UTF-8, such as a greeting in GBK: only the code of a reply matters, but lettre reads strings.
#[derive(Debug)]
struct LossyStream<S> {
    socket: S,
    /// Read before the socket.
    greeting: &'static [u8],
}

impl<S: Socket> AsyncRead for LossyStream<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if !self.greeting.is_empty() {
            return Pin::new(&mut self.greeting).poll_read(cx, buffer);
        }
        let start = buffer.filled().len();
        ready!(Pin::new(&mut self.socket).poll_read(cx, buffer))?;
        let read = &mut buffer.filled_mut()[start..];
        if std::str::from_utf8(read).is_err() {
            read.iter_mut().filter(|byte| !byte.is_ascii()).for_each(|byte| *byte = b'?');
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: Socket> AsyncWrite for LossyStream<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(cx)
    }
}

impl<S: Socket> AsyncTokioStream for LossyStream<S> {
    /// lettre never asks.
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        Err(io::ErrorKind::Unsupported.into())
    }
}
