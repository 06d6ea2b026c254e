//! Probes: whether a server of HTTP, any port of TCP, or a PostgreSQL answers, and how soon.

use std::time::{Duration, Instant};

use reqwest::Method;
use sightline_macros::boxed;
use sightline_sql::watch::outbox::Failure;
use sightline_sql::watch::samples::Probed;
use sightline_sql::watch::secret::Endpoint;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::{ANSWER_BYTES_MAX, Outbound, body, failure, http_failure, shown};
use crate::jobs::microseconds;

/// Unless the probe has a timeout.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Version 3.0, as a StartupMessage says it.
const PROTOCOL: [u8; 4] = [0, 3, 0, 0];

/// A status, and what is wrong.
type Answer = (Option<String>, Option<String>);

impl Outbound {
    /// Asks the target of a probe once.
    #[boxed]
    pub async fn probe(&self, target: &Endpoint) -> Probed {
        let timeout = target.object.def.options.timeout_us.filter(|us| *us > 0).map_or(TIMEOUT, microseconds);
        let began = Instant::now();
        let (status, error) = match tokio::time::timeout(timeout, self.ask(target)).await {
            Ok(answer) => answer.unwrap_or_else(|failure| (None, Some(failure.error))),
            Err(_) => (None, Some(format!("no answer within {timeout:?}"))),
        };
        Probed {
            latency_ms: began.elapsed().as_secs_f64() * 1e3,
            status,
            error: error.map(|error| shown(target, &error)),
        }
    }

    async fn ask(&self, target: &Endpoint) -> Result<Answer, Failure> {
        let Some((host, port)) = target.reveal("host").zip(target.object.number("port")) else {
            return self.get(target).await;
        };
        let addresses = self.guard.addresses(host, port).await.map_err(|e| failure(&*e))?;
        let socket = TcpStream::connect(addresses.as_slice()).await.map_err(|e| failure(&e))?;
        if target.object.of_type() == "tcp" {
            Ok((None, None))
        } else {
            greet(socket, target).await.map_err(|e| failure(&e))
        }
    }

    async fn get(&self, target: &Endpoint) -> Result<Answer, Failure> {
        // A connection that was kept would not tell whether a new one is taken.
        let response = self
            .request(Method::GET, target)
            .await?
            .header("Connection", "close")
            .send()
            .await
            .map_err(http_failure)?;
        let (status, said) = (response.status().as_u16(), body(response).await?);
        let error = match target.reveal("expect_text") {
            _ if target.object.number::<u16>("expect_status").map_or(status >= 400, |wanted| wanted != status) => {
                Some(format!("HTTP {status}"))
            }
            Some(wanted) if !said.contains(wanted) => Some(format!("the answer lacks \"{wanted}\"")),
            _ => None,
        };
        Ok((Some(status.to_string()), error))
    }
}

/// As `pg_isready`: a server that asks for a password or refuses this user is up; one that starts, stops or is full is not.
async fn greet(mut socket: TcpStream, target: &Endpoint) -> std::io::Result<Answer> {
    let option = |name| target.reveal(name).unwrap_or_default();
    let parameters = format!("user\0{}\0database\0{}\0\0", option("username"), option("database"));
    socket
        .write_all(&[&(parameters.len() as u32 + 8).to_be_bytes(), &PROTOCOL, parameters.as_bytes()].concat())
        .await?;
    let (tag, length) = (socket.read_u8().await?, socket.read_u32().await? as usize);
    if !matches!(tag, b'R' | b'E') || !(8..ANSWER_BYTES_MAX).contains(&length) {
        return Ok((None, Some("it does not speak PostgreSQL's protocol".to_string())));
    }
    let mut message = vec![0; length - 4];
    socket.read_exact(&mut message).await?;
    let message = String::from_utf8_lossy(&message);
    let field = |letter| {
        message.split('\0').find_map(|field| field.strip_prefix(letter)).filter(|_| tag == b'E').map(str::to_string)
    };
    let code = field('C').filter(|code| code.len() == 5);
    let down = code.as_ref().is_some_and(|code| code.starts_with("57") || code.starts_with("53"));
    Ok((code, field('M').filter(|_| down)))
}
