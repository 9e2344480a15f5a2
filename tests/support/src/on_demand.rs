//! Shares servers between test processes, and starts each one only when a test asks for it.
//!
//! A test process connects to a Unix socket, sends the name of a server's environment variable on one line,
//! and receives the value. An empty answer means that the server could not be started.

use std::io::{self, BufRead, BufReader, Write};
use std::os::unix::net::{UnixListener, UnixStream};
use std::process::Command;
use std::sync::{Arc, OnceLock};
use std::{env, panic, thread};

use crate::servers::SharedServer;
use crate::workdir::Workdir;

/// The variable that holds the path of the socket.
const SOCKET_VARIABLE: &str = "ONCESINK_TEST_SERVERS_SOCKET";

/// The socket on which this process offers its shared servers. Dropping it removes the socket.
#[derive(Debug)]
pub struct OnDemandServers {
    _folder: Workdir,
}

impl OnDemandServers {
    /// Offers the servers to `command` and to the processes that it starts.
    pub fn offer_to(command: &mut Command) -> Self {
        let folder = Workdir::new("servers");
        let socket = folder.path().join("socket");
        let listener = UnixListener::bind(&socket).expect("listening for requests for servers");
        command.env(SOCKET_VARIABLE, socket);

        let addresses = Arc::new(SharedServer::ALL.map(|server| (server, OnceLock::new())));
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let addresses = Arc::clone(&addresses);
                thread::spawn(move || answer(&stream, addresses.as_slice()));
            }
        });
        Self { _folder: folder }
    }
}

fn answer(mut stream: &UnixStream, addresses: &[(SharedServer, OnceLock<String>)]) -> io::Result<()> {
    let mut variable = String::new();
    BufReader::new(stream).read_line(&mut variable)?;
    let requested = addresses.iter().find(|(server, _)| server.variable() == variable.trim_end());
    let (server, address) = requested.ok_or(io::ErrorKind::InvalidInput)?;

    // A failure is remembered, so that its reason is printed once and later tests fail without waiting.
    let address = address.get_or_init(|| panic::catch_unwind(|| server.find_or_start()).unwrap_or_default());
    stream.write_all(address.as_bytes())
}

/// Returns the address of a server, or `None` if no parent process offers servers.
pub(crate) fn request(server: SharedServer) -> Option<String> {
    let mut stream = UnixStream::connect(env::var_os(SOCKET_VARIABLE)?).expect("connecting to `servers`");
    writeln!(stream, "{}", server.variable()).expect("asking for a server");

    let address = io::read_to_string(stream).expect("reading the address of a server");
    assert!(!address.is_empty(), "the shared {server:?} server did not start. The reason is printed above");
    Some(address)
}
