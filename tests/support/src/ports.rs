//! Free loopback ports for servers that must be told their port before they start.
//!
//! They lie below the range from which the kernel takes ports for outgoing connections, so that a stopped
//! server finds its port still free when it is started again.

use std::collections::VecDeque;
use std::net::{Ipv4Addr, UdpSocket};
use std::sync::{Mutex, PoisonError};

use tokio::net::TcpSocket;

const FIRST: u16 = 10_100;
const COUNT: u16 = 20_000;

/// The maximum number of servers that have a port from `free` but are not listening yet.
const MAX_RESERVATIONS: usize = 100;

/// UDP sockets that reserve the most recently returned ports across processes, while leaving the TCP ports
/// free. Two servers that start at the same time therefore never get the same port.
static RESERVATIONS: Mutex<VecDeque<UdpSocket>> = Mutex::new(VecDeque::new());

/// Returns a port that has no listener and has not recently been given to another caller.
pub fn free() -> u16 {
    for _ in 0..1_000 {
        let random = uuid::Uuid::new_v4().as_u128() % u128::from(COUNT);
        let port = FIRST + u16::try_from(random).expect("below COUNT");
        let Ok(reservation) = UdpSocket::bind((Ipv4Addr::LOCALHOST, port)) else { continue };
        if probe(port).is_ok() {
            let mut reservations = RESERVATIONS.lock().unwrap_or_else(PoisonError::into_inner);
            reservations.push_back(reservation);
            if reservations.len() > MAX_RESERVATIONS {
                reservations.pop_front();
            }
            return port;
        }
    }
    panic!("no free port between {FIRST} and {}", FIRST + COUNT);
}

/// Fails if the port has a listener. The probe must not listen itself: a child that another thread forks
/// holds a copy of the socket until it calls exec, and would block the port.
fn probe(port: u16) -> std::io::Result<TcpSocket> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind((Ipv4Addr::LOCALHOST, port).into())?;
    Ok(socket)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn probe_detects_a_listener_and_does_not_block_one() {
        let port = free();
        let _copy = probe(port).expect("a free port");
        let _server = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, port))
            .expect("listening while the probe is open");

        assert!(probe(port).is_err());
    }
}
