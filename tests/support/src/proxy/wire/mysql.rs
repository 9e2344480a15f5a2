//! Interprets the MySQL protocol. A packet has a three-byte length, a sequence number and a payload.
//!
//! A client sends one command at a time. Finding the end of the response requires tracking its state, because
//! a packet can be a status, a column definition or a row.

use std::collections::{HashMap, VecDeque};

use bytes::BytesMut;

use super::{ClientMessage, Frame, ProtocolState, Request, ServerMessage};

const HEADER: usize = 4;
/// A packet of this length continues in the next packet.
const MAX_PAYLOAD: usize = 0xFF_FF_FF;

const SSL: u32 = 1 << 11;
const DEPRECATE_EOF: u32 = 1 << 24;
const MORE_RESULTS: u16 = 0x0008;

const OK: u8 = 0x00;
const ERR: u8 = 0xFF;
const EOF: u8 = 0xFE;
const LOCAL_INFILE: u8 = 0xFB;

/// Removes a packet from `buffer`. Returns `None` if it is incomplete.
fn take(buffer: &mut BytesMut) -> Option<Frame> {
    let head = buffer.get(..HEADER)?;
    let length = HEADER + little_endian(&head[..3]) as usize;
    (buffer.len() >= length).then(|| Frame(buffer.split_to(length).freeze()))
}

/// Removes the server's greeting from `buffer`, and clears its SSL capability flag.
pub(in super::super) fn greeting(buffer: &mut BytesMut) -> Option<Frame> {
    let frame = take(buffer)?;
    let mut bytes = frame.0.to_vec();

    // The lower capability flags follow the protocol version, server version, connection id, first part of
    // the nonce and a filler byte.
    let version = bytes.get(HEADER + 1..)?;
    let end = version.iter().position(|byte| *byte == 0)?;
    let capabilities = HEADER + 1 + end + 1 + 4 + 8 + 1;
    if bytes[HEADER] == 10
        && let Some(lower) = bytes.get_mut(capabilities..capabilities + 2)
    {
        let kept = u16::from_le_bytes([lower[0], lower[1]]) & !(SSL as u16);
        lower.copy_from_slice(&kept.to_le_bytes());
    }
    Some(Frame(bytes.into()))
}

/// What the server is expected to send next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Expecting {
    /// The end of the login, after any authentication packets.
    Login,
    /// A status packet, or the number of columns.
    First,
    /// This many column definitions, an optional EOF packet, and then rows.
    Columns(u64),
    /// Rows, then the packet that ends them.
    Rows,
    /// The response to a request to prepare a statement.
    Prepared,
    /// This many definitions after that response, including their EOF packets.
    Described(u64),
}

/// A command that has not been answered yet.
#[derive(Debug)]
struct Command {
    /// The text of a statement that is being prepared. It is stored under the id that the server assigns.
    prepares: Option<String>,
    commits: bool,
}

/// The protocol state of a MySQL session.
#[derive(Debug)]
pub(in super::super) struct Session {
    logged_in: bool,
    deprecate_eof: bool,
    statements: HashMap<u32, String>,
    open: VecDeque<Command>,
    expecting: Expecting,
    /// Whether the last packet in each direction continues in the next one.
    request_continues: bool,
    response_continues: bool,
}

impl Default for Session {
    fn default() -> Self {
        Self {
            logged_in: false,
            deprecate_eof: false,
            statements: HashMap::new(),
            open: VecDeque::new(),
            expecting: Expecting::Login,
            request_continues: false,
            response_continues: false,
        }
    }
}

impl ProtocolState for Session {
    fn take(&self, buffer: &mut BytesMut) -> Option<Frame> {
        take(buffer)
    }

    fn on_request(&mut self, frame: &Frame) -> ClientMessage {
        let is_continuation = std::mem::replace(&mut self.request_continues, is_full(frame));
        let ignored = ClientMessage { request: Request::Other, expects_ready: false, waits: false };
        let payload = &frame.bytes()[HEADER..];

        if self.expecting == Expecting::Login {
            if !std::mem::replace(&mut self.logged_in, true) {
                self.deprecate_eof = little_endian(payload.get(..4).unwrap_or_default()) & DEPRECATE_EOF != 0;
            }
            return ignored;
        }
        if is_continuation {
            return ignored;
        }

        let Some((command, body)) = payload.split_first() else { return ignored };
        let text = |body: &[u8]| String::from_utf8_lossy(body).into_owned();
        let (request, prepares) = match command {
            // QUIT, SEND_LONG_DATA and STMT_CLOSE have no response.
            0x01 | 0x18 | 0x19 => return ignored,
            0x03 => (Request::Statement(text(body)), None),
            0x16 => (Request::Other, Some(text(body))),
            0x17 => {
                let number = little_endian(body.get(..4).unwrap_or_default());
                (Request::Statement(self.statements.get(&number).cloned().unwrap_or_default()), None)
            }
            _ => (Request::Other, None),
        };

        let commits = matches!(&request, Request::Statement(sql) if super::commits(sql));
        if self.open.is_empty() {
            self.expecting = if prepares.is_some() { Expecting::Prepared } else { Expecting::First };
        }
        self.open.push_back(Command { prepares, commits });
        ClientMessage { request, expects_ready: true, waits: true }
    }

    fn on_response(&mut self, frame: &Frame) -> ServerMessage {
        let is_continuation = std::mem::replace(&mut self.response_continues, is_full(frame));
        let payload = &frame.bytes()[HEADER..];
        let Some(first) = payload.first().copied().filter(|_| !is_continuation) else {
            return ServerMessage::default();
        };

        if self.expecting == Expecting::Login {
            return self.end_if(first == OK || first == ERR, false);
        }
        if first == ERR {
            return self.end_if(true, false);
        }

        let ends_rows =
            first == EOF && (payload.len() < 9 || self.deprecate_eof && payload.len() < MAX_PAYLOAD);
        match self.expecting {
            Expecting::Login => ServerMessage::default(),
            Expecting::First if first == OK => self.read_status(payload),
            Expecting::First if first == LOCAL_INFILE => ServerMessage::default(),
            Expecting::First => {
                let (columns, _) = length_encoded(payload);
                self.expecting = Expecting::Columns(columns + u64::from(!self.deprecate_eof));
                ServerMessage::default()
            }
            Expecting::Columns(left) => {
                self.expecting = if left > 1 { Expecting::Columns(left - 1) } else { Expecting::Rows };
                ServerMessage::default()
            }
            Expecting::Rows if ends_rows => self.read_status(payload),
            Expecting::Rows => ServerMessage::default(),
            Expecting::Prepared => {
                let number = little_endian(payload.get(1..5).unwrap_or_default());
                let text = self.open.front_mut().and_then(|command| command.prepares.take());
                self.statements.insert(number, text.unwrap_or_default());
                let lists = [5..7, 7..9]
                    .map(|range| u64::from(little_endian(payload.get(range).unwrap_or_default())));
                let ends = if self.deprecate_eof { 0 } else { 1 };
                let left = lists.iter().filter(|count| **count > 0).map(|count| count + ends).sum();
                self.expecting = Expecting::Described(left);
                self.end_if(left == 0, false)
            }
            Expecting::Described(left) => {
                self.expecting = Expecting::Described(left - 1);
                self.end_if(left == 1, false)
            }
        }
    }
}

impl Session {
    /// Reads a statement's status packet. Another result may follow in the same response.
    fn read_status(&mut self, payload: &[u8]) -> ServerMessage {
        let status = if payload[0] == EOF && !self.deprecate_eof {
            payload.get(3..5)
        } else {
            let rest = payload.get(1..).unwrap_or_default();
            let (_, affected) = length_encoded(rest);
            let (_, inserted) = length_encoded(rest.get(affected..).unwrap_or_default());
            rest.get(affected + inserted..affected + inserted + 2)
        };
        let status = little_endian(status.unwrap_or_default()) as u16;

        if status & MORE_RESULTS != 0 {
            self.expecting = Expecting::First;
            return ServerMessage::default();
        }
        self.end_if(true, true)
    }

    fn end_if(&mut self, ended: bool, succeeded: bool) -> ServerMessage {
        if !ended {
            return ServerMessage::default();
        }

        let command = if self.expecting == Expecting::Login { None } else { self.open.pop_front() };
        let prepares = self.open.front().is_some_and(|next| next.prepares.is_some());
        self.expecting = if prepares { Expecting::Prepared } else { Expecting::First };
        ServerMessage { ready: true, committed: succeeded && command.is_some_and(|command| command.commits) }
    }
}

fn is_full(frame: &Frame) -> bool {
    frame.bytes().len() == HEADER + MAX_PAYLOAD
}

fn little_endian(bytes: &[u8]) -> u32 {
    bytes.iter().rev().take(4).fold(0, |number, byte| number << 8 | u32::from(*byte))
}

/// Reads a length-encoded integer, and returns its value and its size in bytes.
fn length_encoded(bytes: &[u8]) -> (u64, usize) {
    let read = |length: usize| {
        let bytes = bytes.get(1..=length).unwrap_or_default();
        (bytes.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte)), length + 1)
    };
    match bytes.first() {
        Some(0xFC) => read(2),
        Some(0xFD) => read(3),
        Some(0xFE) => read(8),
        Some(small) => (u64::from(*small), 1),
        None => (0, 0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(payload: &[u8]) -> Frame {
        let mut bytes = (payload.len() as u32).to_le_bytes()[..3].to_vec();
        bytes.push(0);
        bytes.extend_from_slice(payload);
        Frame(bytes.into())
    }

    fn session(deprecate_eof: bool) -> Session {
        let mut session = Session::default();
        let capabilities = if deprecate_eof { DEPRECATE_EOF } else { 0 };
        session.on_request(&frame(&capabilities.to_le_bytes()));
        assert!(session.on_response(&frame(&[OK, 0, 0, 2, 0, 0, 0])).ready);
        session
    }

    fn query(sql: &str) -> Frame {
        frame(&[&[3], sql.as_bytes()].concat())
    }

    const DONE: [u8; 7] = [OK, 0, 0, 2, 0, 0, 0];
    const MORE: [u8; 7] = [OK, 0, 0, 2 | MORE_RESULTS as u8, 0, 0, 0];

    #[test]
    fn response_to_multiple_statements_ends_with_the_last_status() {
        let mut session = session(true);

        let message = session.on_request(&query("RELEASE SAVEPOINT x; COMMIT"));
        assert_eq!(message.request, Request::Statement("RELEASE SAVEPOINT x; COMMIT".to_owned()));
        assert_eq!(session.on_response(&frame(&MORE)), ServerMessage::default());
        assert_eq!(session.on_response(&frame(&DONE)), ServerMessage { ready: true, committed: true });

        session.on_request(&query("COMMIT"));
        assert_eq!(
            session.on_response(&frame(&[ERR, 1, 2])),
            ServerMessage { ready: true, committed: false }
        );
    }

    #[test]
    fn result_set_ends_with_and_without_deprecate_eof() {
        for deprecate_eof in [true, false] {
            let mut session = session(deprecate_eof);
            session.on_request(&query("SELECT 1"));

            let eof = frame(&[EOF, 0, 0, 2, 0]);
            let mut packets = vec![frame(&[1]), frame(b"column")];
            packets.extend((!deprecate_eof).then(|| eof.clone()));
            packets.extend([frame(&[0, 1]), frame(&[1, 49])]);
            for packet in packets {
                assert_eq!(session.on_response(&packet), ServerMessage::default(), "{packet:?}");
            }

            let end = if deprecate_eof { frame(&[EOF, 0, 0, 2, 0, 0, 0]) } else { eof };
            assert!(session.on_response(&end).ready);
        }
    }

    #[test]
    fn execute_is_resolved_to_its_prepared_sql() {
        let mut session = session(true);
        session.on_request(&frame(b"\x16COMMIT"));
        assert!(session.on_response(&frame(&[OK, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0])).ready);

        let message = session.on_request(&frame(&[0x17, 7, 0, 0, 0, 0, 1, 0, 0, 0]));
        assert_eq!(message.request, Request::Statement("COMMIT".into()));
        assert!(session.on_response(&frame(&DONE)).committed);

        session.on_request(&frame(b"\x16INSERT INTO t VALUES (?)"));
        assert!(!session.on_response(&frame(&[OK, 8, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0])).ready);
        assert!(session.on_response(&frame(b"parameter")).ready);
    }

    #[test]
    fn ssl_capability_is_removed_from_the_greeting() {
        let mut payload = b"\x0a10.11\0".to_vec();
        payload.extend([0; 4 + 8 + 1]);
        payload.extend([0xFF, 0xFF, 8]);
        let mut buffer = BytesMut::from(frame(&payload).bytes());

        let greeting = greeting(&mut buffer).unwrap();

        let end = greeting.bytes().len();
        assert_eq!(&greeting.bytes()[end - 3..], [0xFF, 0xF7, 8]);
    }
}
