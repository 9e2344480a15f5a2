//! The Unix socket through which the driver reaches one TLS connection.
//!
//! The socket accepts one connection, and only from this process. On Linux, it has an abstract name, so it
//! needs no writable file system.

use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::pin::pin;

use futures_util::future::{Either, select};
use tokio::io::{AsyncWriteExt, BufReader, copy_buf};
use tokio::net::{UnixListener, UnixStream};

use super::{ConnectError, VerifiedStream};

/// The size of the buffer for each direction.
const BUFFER: usize = 64 * 1024;

const IS_ABSTRACT: bool = cfg!(target_os = "linux");

/// A listening socket in a directory of its own.
#[derive(Debug)]
pub struct DriverSocket {
    listener: UnixListener,
    directory: PathBuf,
}

impl DriverSocket {
    /// Listens on a socket with this file name.
    pub fn bind(name: &str) -> io::Result<Self> {
        let unique = format!("oncesink-{:016x}", rand::random::<u64>());
        let directory = if IS_ABSTRACT {
            PathBuf::from(format!("\0{unique}"))
        } else {
            let directory = std::env::temp_dir().join(unique);
            DirBuilder::new().mode(0o700).create(&directory)?;
            directory
        };

        Ok(Self { listener: UnixListener::bind(directory.join(name))?, directory })
    }

    /// Returns the private directory of the socket.
    pub fn directory(&self) -> &Path {
        &self.directory
    }

    /// Runs `login`, in which the driver connects to this socket. `serve` gets the other end of that
    /// connection, and continues in a task of its own once the driver has logged in.
    pub async fn connect<C, Serving>(
        self,
        login: impl Future<Output = Result<C, sqlx::Error>>,
        serve: impl FnOnce(UnixStream) -> Serving,
    ) -> Result<C, ConnectError>
    where
        Serving: Future<Output = Result<(), ConnectError>> + Send + 'static,
    {
        let mut login = pin!(login);
        let driver = tokio::select! {
            accepted = self.accept() => accepted?,
            ended = &mut login => return Ok(ended?),
        };

        match select(login, Box::pin(serve(driver))).await {
            Either::Left((connection, serving)) => {
                let connection = connection?;
                tokio::spawn(serving);
                Ok(connection)
            }
            // The driver sees only the end of its socket, unless the server has first sent an error.
            Either::Right((served, login)) => match (login.await, served) {
                (Err(sqlx::Error::Io(_)), Err(cause)) => Err(cause),
                (connection, _) => Ok(connection?),
            },
        }
    }

    async fn accept(&self) -> io::Result<UnixStream> {
        loop {
            let (stream, _) = self.listener.accept().await?;
            if stream.peer_cred()?.pid() == Some(nix::unistd::getpid().as_raw()) {
                return Ok(stream);
            }
        }
    }
}

impl Drop for DriverSocket {
    fn drop(&mut self) {
        if !IS_ABSTRACT {
            // A directory that stays behind is harmless.
            let _ = fs::remove_dir_all(&self.directory);
        }
    }
}

/// Copies bytes in both directions until either side ends. A dropped connection of the driver thus closes the
/// server's connection without waiting for its reply.
pub async fn relay(mut driver: UnixStream, server: VerifiedStream) -> Result<(), ConnectError> {
    let (from_driver, mut to_driver) = driver.split();
    let (from_server, mut to_server) = tokio::io::split(server);
    let mut from_driver = BufReader::with_capacity(BUFFER, from_driver);
    let mut from_server = BufReader::with_capacity(BUFFER, from_server);

    let sending = async {
        copy_buf(&mut from_driver, &mut to_server).await?;
        to_server.shutdown().await
    };
    // The server's last message is read first, because it may explain why a write fails.
    tokio::select! {
        biased;
        received = copy_buf(&mut from_server, &mut to_driver) => drop(received?),
        sent = sending => sent?,
    }
    Ok(())
}
