//! Logs in without asking for a time zone, and returns the zone that the server then announces.
//!
//! The driver puts `TimeZone=UTC` into every startup packet, after which no query shows the server's own
//! value. This login therefore goes through a relay that drops the parameter. It runs no query, so it does
//! not wait for a free session of a pooler.

use std::convert::Infallible;
use std::io;

use futures_util::FutureExt;
use oncesink_engine::internal::ca_file::ConnectError;
use sqlx::Connection;
use sqlx::postgres::PgConnectOptions;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::UnixStream;
use tokio::sync::oneshot;

use super::encryption;
use super::server_stream::{self, ServerStream};

const TIME_ZONE: &[u8] = b"TimeZone";

/// The type of the message in which the server announces the value of a parameter.
const PARAMETER_STATUS: u8 = b'S';

/// The size of the length that precedes a message, and that counts itself.
const LENGTH_SIZE: u32 = 4;

/// Returns the zone once the server has closed the connection, which then counts against no limit.
pub(super) async fn announced_zone(options: &PgConnectOptions) -> Result<String, ConnectError> {
    let server = server_stream::open(options).await?;
    let (reply, announced) = oneshot::channel();
    let connection =
        encryption::connect_through(options, |driver| serve(driver, server, reply).boxed()).boxed().await?;

    // The error is ignored, because the connection is closed either way.
    let _ = connection.close().await;
    let silent = || sqlx::Error::Protocol("the server announces no time zone".to_owned()).into();
    announced.await.ok().flatten().ok_or_else(silent)
}

/// Relays the connection until the server closes it, or until nobody waits for the reply.
async fn serve(
    mut driver: UnixStream,
    mut server: Box<dyn ServerStream>,
    mut reply: oneshot::Sender<Option<String>>,
) -> Result<(), ConnectError> {
    let startup = without_time_zone(&receive(&mut driver).await?);
    send(&mut server, &[], &startup).await?;

    let (mut from_driver, mut to_driver) = driver.split();
    let (mut from_server, mut to_server) = tokio::io::split(server);
    let sending = async {
        tokio::io::copy(&mut from_driver, &mut to_server).await?;
        to_server.shutdown().await?;
        std::future::pending::<io::Result<Infallible>>().await
    };

    let mut zone = None;
    let Err(end) = tokio::select! {
        biased;
        received = forward_messages(&mut from_server, &mut to_driver, &mut zone) => received,
        sent = sending => sent,
        () = reply.closed() => return Ok(()),
    };
    let _ = reply.send(zone);

    // The error is reported only if the login has not been completed.
    Err(end.into())
}

/// Passes the server's messages on, and notes the zone that they announce.
async fn forward_messages(
    server: &mut (impl AsyncRead + Unpin),
    driver: &mut (impl AsyncWrite + Unpin),
    zone: &mut Option<String>,
) -> io::Result<Infallible> {
    loop {
        let kind = server.read_u8().await?;
        let body = receive(server).await?;

        let mut strings = body.split(|byte| *byte == 0);
        if kind == PARAMETER_STATUS && strings.next().is_some_and(|name| name.eq_ignore_ascii_case(TIME_ZONE))
        {
            *zone = strings.next().map(|value| String::from_utf8_lossy(value).into_owned());
        }
        send(driver, &[kind], &body).await?;
    }
}

/// Edits the body of a startup packet. It has the protocol's version, the names and values of the parameters,
/// each with a final zero byte, and one more zero byte.
fn without_time_zone(startup: &[u8]) -> Vec<u8> {
    let (version, parameters) = startup.split_at(startup.len().min(4));
    let strings = Vec::from_iter(parameters.split_inclusive(|byte| *byte == 0));

    let kept = strings.chunks(2).filter(|pair| pair[0].strip_suffix(b"\0") != Some(TIME_ZONE));
    [version.to_vec(), kept.flat_map(|pair| pair.concat()).collect()].concat()
}

/// Reads the length of a message, and returns its body.
async fn receive(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let length = u64::from(stream.read_u32().await?.saturating_sub(LENGTH_SIZE));

    let mut body = Vec::new();
    let received = stream.take(length).read_to_end(&mut body).await?;
    if received as u64 == length { Ok(body) } else { Err(io::ErrorKind::UnexpectedEof.into()) }
}

/// Sends a message. `kind` is empty for a startup packet, which has no type.
async fn send(stream: &mut (impl AsyncWrite + Unpin), kind: &[u8], body: &[u8]) -> io::Result<()> {
    let length = body.len() as u32 + LENGTH_SIZE;
    stream.write_all(&[kind, &length.to_be_bytes(), body].concat()).await?;
    stream.flush().await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_parameter_is_dropped_and_not_a_value_of_that_name() {
        assert_eq!(
            without_time_zone(b"\0\x03\0\0user\0TimeZone\0options\0\0TimeZone\0UTC\0database\0d\0\0"),
            b"\0\x03\0\0user\0TimeZone\0options\0\0database\0d\0\0"
        );
    }
}
