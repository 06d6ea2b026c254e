//! The handshake: TLS, then `mysql_native_password` or `caching_sha2_password`.
//!
//! 1. The server's greeting has a nonce. The client answers with a *scramble*: a hash of the password and that nonce.
//! 2. If the account uses another plugin, the server names it and sends a new nonce, and the client scrambles again.
//! 3. `caching_sha2_password` can check a scramble only while the server has the account in its cache. Otherwise it
//!    asks for the password itself, which is sent over TLS, or else encrypted with the server's RSA key.
//!
//! Nothing authenticates that key, so without TLS the password is safe only from those who merely listen.

#[cfg(test)]
mod tests;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use num_bigint::BigUint;
use ring::digest::{Algorithm, SHA1_FOR_LEGACY_USE_ONLY as SHA1, SHA256, digest};
use sightline_connectors::Context;
use sightline_connectors::failure::report_bad_response;
use sightline_connectors::memory::MESSAGE_BYTES_MAX;
use sightline_connectors::network::tls::TlsMode;
use sightline_connectors::network::{Socket, connect, report_unreachable};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::password::random;

use crate::connection::{Server, Wire};
use crate::reader::Reader;

const CONNECT_WITH_DB: u32 = 1 << 3;
const SSL: u32 = 1 << 11;
/// LONG_PASSWORD, LONG_FLAG, PROTOCOL_41, TRANSACTIONS, SECURE_CONNECTION and PLUGIN_AUTH.
/// Without LOCAL_FILES and MULTI_STATEMENTS.
const CAPABILITIES: u32 = 1 | (1 << 2) | (1 << 9) | (1 << 13) | (1 << 15) | (1 << 19);
const UTF8MB4_GENERAL_CI: u8 = 45;
const NATIVE: &[u8] = b"mysql_native_password";
const CACHING_SHA2: &[u8] = b"caching_sha2_password";
const NONCE_BYTES: usize = 20;
const SHA1_BYTES: usize = 20;

pub(crate) struct Greeting {
    connection_id: u32,
    offers_tls: bool,
    nonce: Vec<u8>,
    plugin: &'static [u8],
}

/// Returns an authenticated socket and the server's id for it.
pub(crate) async fn log_in(context: &Context, server: &Server) -> Result<(Wire<Box<dyn Socket>>, u32)> {
    let mut plain = Wire::new(context, connect(&*context.network, &server.host, server.port).await?, 0);
    let greeting = parse_greeting(&plain.read_packet().await?)?;
    let is_encrypted = match server.tls.mode {
        TlsMode::Disable => false,
        _ if greeting.offers_tls => true,
        TlsMode::Prefer => false,
        _ => return Err(report_unreachable(&server.host, server.port, "the server does not support TLS")),
    };
    let database = server.options.get("dbname");
    let capabilities = CAPABILITIES | if is_encrypted { SSL } else { 0 } | database.map_or(0, |_| CONNECT_WITH_DB);
    let mut response = [capabilities.to_le_bytes(), (MESSAGE_BYTES_MAX as u32).to_le_bytes()].concat();
    response.push(UTF8MB4_GENERAL_CI);
    response.resize(32, 0);
    let mut wire: Wire<Box<dyn Socket>> = if is_encrypted {
        plain.write_packet(&response).await?;
        Wire::new(context, Box::new(server.tls.encrypt(plain.socket, &server.host).await?) as Box<dyn Socket>, 2)
    } else {
        Wire::new(context, Box::new(plain.socket) as Box<dyn Socket>, 1)
    };

    let password = server.options.get("password").unwrap_or_default().as_bytes();
    let proof = scramble_password(greeting.plugin, password, &greeting.nonce)?;
    response.extend(server.options.require("user")?.bytes().chain([0, proof.len() as u8]).chain(proof));
    for text in database.map(str::as_bytes).into_iter().chain([greeting.plugin]) {
        response.extend(text.iter().copied().chain([0]));
    }
    wire.write_packet(&response).await?;
    authenticate(&mut wire, password, greeting.nonce, is_encrypted).await?;
    Ok((wire, greeting.connection_id))
}

pub(crate) fn parse_greeting(packet: &[u8]) -> Result<Greeting> {
    let mut reader = Reader(packet);
    if reader.read_byte()? != 10 {
        return Err(report_bad_response("it is not a MySQL server"));
    }
    reader.read_terminated();
    let connection_id = reader.read_unsigned(4)? as u32;
    let mut nonce = reader.take(9)?[..8].to_vec();
    let offers_tls = reader.read_unsigned(2)? as u32 & SSL != 0;
    reader.take(16)?;
    nonce.extend(&reader.take(13)?[..12]);
    // If the account has another plugin, the server asks to switch.
    let plugin = if reader.read_terminated() == CACHING_SHA2 { CACHING_SHA2 } else { NATIVE };
    Ok(Greeting { connection_id, offers_tls, nonce, plugin })
}

async fn authenticate(
    wire: &mut Wire<Box<dyn Socket>>,
    password: &[u8],
    mut nonce: Vec<u8>,
    is_encrypted: bool,
) -> Result<()> {
    // The longest exchange is a switch, a cache miss, the public key and the verdict.
    for _ in 0..4 {
        let packet = wire.read_packet().await?;
        let reply = match &packet[..] {
            [0, ..] => return Ok(()),
            [0xfe, switch @ ..] => {
                let mut reader = Reader(switch);
                let plugin = reader.read_terminated();
                nonce = reader.0[..reader.0.len().min(NONCE_BYTES)].to_vec();
                scramble_password(plugin, password, &nonce)?
            }
            // The server's cache had the password, and the verdict follows.
            [1, 3] => continue,
            [1, 4] if is_encrypted => [password, &[0]].concat(),
            // Asks for the public key.
            [1, 4] => vec![2],
            [1, key @ ..] => encrypt_password(password, &nonce, key, &random::<SHA1_BYTES>()?)?,
            _ => break,
        };
        wire.write_packet(&reply).await?;
    }
    Err(report_bad_response("the login does not follow the protocol"))
}

fn scramble_password(plugin: &[u8], password: &[u8], nonce: &[u8]) -> Result<Vec<u8>> {
    if plugin != NATIVE && plugin != CACHING_SHA2 {
        let name = String::from_utf8_lossy(&plugin[..plugin.len().min(64)]);
        let error =
            Error::new(SqlState::INVALID_AUTHORIZATION, format!("authentication plugin \"{name}\" is not supported"));
        return Err(error.hint("Use an account with caching_sha2_password or mysql_native_password."));
    }
    if password.is_empty() {
        return Ok(Vec::new());
    }
    let algorithm = if plugin == NATIVE { &SHA1 } else { &SHA256 };
    let once = hash(algorithm, &[password]);
    let twice = hash(algorithm, &[&once]);
    let parts: [&[u8]; 2] = if plugin == NATIVE { [nonce, &twice] } else { [&twice, nonce] };
    Ok(xor(&once, &hash(algorithm, &parts)))
}

fn hash(algorithm: &'static Algorithm, parts: &[&[u8]]) -> Vec<u8> {
    digest(algorithm, &parts.concat()).as_ref().to_vec()
}

fn xor(bytes: &[u8], mask: &[u8]) -> Vec<u8> {
    bytes.iter().zip(mask.iter().cycle()).map(|(byte, mask)| byte ^ mask).collect()
}

/// The nonce masks the password and its terminator, so that the ciphertext is of no use in another login.
fn encrypt_password(password: &[u8], nonce: &[u8], pem: &[u8], seed: &[u8; SHA1_BYTES]) -> Result<Vec<u8>> {
    encrypt_rsa(&xor(&[password, &[0]].concat(), nonce), pem, seed)
}

/// RSAES-OAEP with SHA-1 (RFC 8017, section 7.1.1), which ring does not have. `seed` must be random and used once.
pub(crate) fn encrypt_rsa(message: &[u8], pem: &[u8], seed: &[u8; SHA1_BYTES]) -> Result<Vec<u8>> {
    let (modulus, exponent) = parse_public_key(pem)?;
    let width = modulus.bits().div_ceil(8) as usize;
    let too_long = || Error::new(SqlState::INVALID_PASSWORD, "the password is too long for a login without TLS");
    // This also refuses a modulus of zero, on which `modpow` would panic.
    let padding = width.checked_sub(message.len() + 2 * SHA1_BYTES + 2).ok_or_else(too_long)?;
    // The RFC's mask generation function, MGF1.
    let expand = |seed: &[u8], length: usize| -> Vec<u8> {
        (0u32..).flat_map(|counter| hash(&SHA1, &[seed, &counter.to_be_bytes()])).take(length).collect()
    };
    let block = [hash(&SHA1, &[]), vec![0; padding], vec![1], message.to_vec()].concat();
    let block = xor(&block, &expand(seed, block.len()));
    // The RFC's leading zero byte is left out, since it does not change the number.
    let encoded = [xor(seed, &expand(&block, SHA1_BYTES)), block].concat();
    let cipher = BigUint::from_bytes_be(&encoded).modpow(&exponent, &modulus).to_bytes_be();
    Ok([vec![0; width - cipher.len()], cipher].concat())
}

/// Returns the modulus and exponent of a SubjectPublicKeyInfo.
fn parse_public_key(pem: &[u8]) -> Result<(BigUint, BigUint)> {
    let invalid = || report_bad_response("the public key is invalid");
    let text: String = String::from_utf8_lossy(pem).lines().filter(|line| !line.contains(['-', '\0'])).collect();
    let der = STANDARD.decode(text).map_err(|_| invalid())?;
    let mut info = read_der(&mut Reader(&der))?;
    // Skips the algorithm, and then the count of unused bits that a BIT STRING starts with.
    read_der(&mut info)?;
    let mut bits = read_der(&mut info)?;
    bits.take(1)?;
    let mut key = read_der(&mut bits)?;
    let (modulus, exponent) = (read_der(&mut key)?.0, read_der(&mut key)?.0);
    // The sizes bound the time of the exponentiation.
    if modulus.len() > 1025 || exponent.len() > 4 {
        return Err(invalid());
    }
    Ok((BigUint::from_bytes_be(modulus), BigUint::from_bytes_be(exponent)))
}

/// Returns the content of the next element, whose tag is not checked.
fn read_der<'a>(reader: &mut Reader<'a>) -> Result<Reader<'a>> {
    let length = match usize::from(reader.take(2)?[1]) {
        short @ ..0x80 => short,
        long => reader.read_big_endian(long - 0x80)? as usize,
    };
    reader.take(length).map(Reader)
}
