//! Logs in over a TLS connection of which the driver does not know.
//!
//! The driver and the server exchange their packets as usual, with two exceptions. The driver's first packet
//! waits until the server has been verified. And where a server expects the plain password over TLS, the
//! driver would ask for an RSA key, so we send the password instead. The driver continues from the sequence
//! number of each packet that it receives, so it does not notice the packets in between.

use std::io;

use oncesink_engine::internal::ca_file::{self, ConnectError, UnverifiedServer};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::UnixStream;

use super::encryption::{CAN_TLS, flags};

/// The length of the request for TLS, which is the beginning of a client's first packet.
const TLS_REQUEST_LENGTH: usize = 32;

const SHA256_PLUGIN: &[u8] = b"sha256_password\0";
const CLEARTEXT_PLUGIN: &[u8] = b"mysql_clear_password\0";

/// Relays the login, and then the session.
pub(super) async fn serve(
    mut driver: UnixStream,
    mut server: UnverifiedServer,
    mut password: Vec<u8>,
) -> Result<(), ConnectError> {
    let (_, mut greeting) = receive(&mut server.stream).await?;
    match flags(&greeting) {
        Some(flags) if flags & CAN_TLS == 0 => return Err(ConnectError::no_tls()),
        Some(_) => {}
        // A server that is full, or that has blocked this host, sends an error, which the driver reports.
        None => return Ok(send(&mut driver, 0, &greeting).await?),
    }

    // With this plugin, the driver would begin with a request for the key. The server switches back to it.
    if let Some(rest) = greeting.strip_suffix(SHA256_PLUGIN) {
        greeting = [rest, b"caching_sha2_password\0"].concat();
    }
    send(&mut driver, 0, &greeting).await?;

    let (_, mut response) = receive(&mut driver).await?;
    let Some(request) = response.first_chunk_mut::<TLS_REQUEST_LENGTH>() else {
        return Err(io::Error::from(io::ErrorKind::InvalidData).into());
    };
    request[1] |= CAN_TLS.to_le_bytes()[1];
    send(&mut server.stream, 1, request).await?;

    let mut server = server.verify().await?;
    send(&mut server, 2, &response).await?;

    password.push(0);
    loop {
        let (sequence, packet) = receive(&mut server).await?;
        if asks_for_password(&packet) {
            send(&mut server, sequence.wrapping_add(1), &password).await?;
            continue;
        }
        send(&mut driver, sequence, &packet).await?;

        // After a switch to another plugin, the driver answers, and the server may yet ask for the password.
        if packet.first() != Some(&0xfe) {
            return ca_file::relay(driver, server).await;
        }
        let (sequence, answer) = receive(&mut driver).await?;
        send(&mut server, sequence, &answer).await?;
    }
}

fn asks_for_password(packet: &[u8]) -> bool {
    match packet {
        // `caching_sha2_password` does not have the account in its cache.
        [1, 4] => true,
        [0xfe, plugin @ ..] => plugin.starts_with(SHA256_PLUGIN) || plugin.starts_with(CLEARTEXT_PLUGIN),
        _ => false,
    }
}

/// Returns the sequence number and the payload of the next packet, without reading beyond it.
async fn receive(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<(u8, Vec<u8>)> {
    let [low, middle, high, sequence] = stream.read_u32_le().await?.to_le_bytes();

    let mut payload = vec![0; u32::from_le_bytes([low, middle, high, 0]) as usize];
    stream.read_exact(&mut payload).await?;
    Ok((sequence, payload))
}

async fn send(stream: &mut (impl AsyncWrite + Unpin), sequence: u8, payload: &[u8]) -> io::Result<()> {
    let [low, middle, high, ..] = payload.len().to_le_bytes();
    stream.write_all(&[&[low, middle, high, sequence], payload].concat()).await
}
