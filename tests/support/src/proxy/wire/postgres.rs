//! Interprets version 3 of the Postgres protocol. A message has a type byte, a four-byte length and a body.

use std::collections::HashMap;

use bytes::{Buf, Bytes, BytesMut};

use super::{ClientMessage, Frame, ProtocolState, Request, ServerMessage};

const SSL_REQUEST: u32 = 80_877_103;
const GSS_REQUEST: u32 = 80_877_104;
const CANCEL_REQUEST: u32 = 80_877_102;

/// The first packet of a client, which has no type byte.
#[derive(Debug, PartialEq, Eq)]
pub(in super::super) enum Opening {
    /// Asks for encryption. The proxy declines with the byte `N`.
    Encryption,
    /// Asks to cancel another session's statement.
    Cancel(Bytes),
    /// Begins a session.
    Startup(Bytes),
}

/// Removes the first packet from `buffer`. Returns `None` if it is incomplete.
pub(in super::super) fn opening(buffer: &mut BytesMut) -> Option<Opening> {
    let head = buffer.get(..8)?;
    let length = be32(&head[..4]) as usize;
    let code = be32(&head[4..]);
    if buffer.len() < length {
        return None;
    }

    let packet = buffer.split_to(length).freeze();
    Some(match code {
        SSL_REQUEST | GSS_REQUEST => Opening::Encryption,
        CANCEL_REQUEST => Opening::Cancel(packet),
        _ => Opening::Startup(packet),
    })
}

/// Removes a message from `buffer`. Returns `None` if it is incomplete.
fn take(buffer: &mut BytesMut) -> Option<Frame> {
    let head = buffer.get(..5)?;
    let length = 1 + be32(&head[1..]) as usize;
    (buffer.len() >= length).then(|| Frame(buffer.split_to(length).freeze()))
}

/// Returns the type byte.
fn kind(frame: &Frame) -> u8 {
    frame.0[0]
}

fn body(frame: &Frame) -> Bytes {
    frame.0.slice(5..)
}

/// Tracks a session's prepared statements, so that an Execute message can be resolved to its SQL.
#[derive(Debug, Default)]
pub(in super::super) struct Session {
    statements: HashMap<String, String>,
    portals: HashMap<String, String>,
}

impl ProtocolState for Session {
    fn take(&self, buffer: &mut BytesMut) -> Option<Frame> {
        take(buffer)
    }

    fn on_request(&mut self, frame: &Frame) -> ClientMessage {
        let expects_ready = matches!(kind(frame), b'Q' | b'S' | b'F');
        // The client also waits after CopyDone.
        ClientMessage {
            request: self.read(frame),
            expects_ready,
            waits: expects_ready || kind(frame) == b'c',
        }
    }

    fn on_response(&mut self, frame: &Frame) -> ServerMessage {
        ServerMessage {
            ready: kind(frame) == b'Z',
            committed: kind(frame) == b'C' && text(&mut body(frame)) == "COMMIT",
        }
    }
}

impl Session {
    fn read(&mut self, frame: &Frame) -> Request {
        let mut body = body(frame);
        match kind(frame) {
            b'Q' => Request::Statement(text(&mut body)),
            b'P' => {
                let name = text(&mut body);
                self.statements.insert(name, text(&mut body));
                Request::Other
            }
            b'B' => {
                let portal = text(&mut body);
                let statement = self.statements.get(&text(&mut body)).cloned().unwrap_or_default();
                self.portals.insert(portal, statement);
                Request::Other
            }
            b'E' => Request::Statement(self.portals.get(&text(&mut body)).cloned().unwrap_or_default()),
            b'd' => Request::CopyData(body.len() as u64),
            _ => Request::Other,
        }
    }
}

fn text(body: &mut Bytes) -> String {
    let end = body.iter().position(|byte| *byte == 0).unwrap_or(body.len());
    let text = String::from_utf8_lossy(&body[..end]).into_owned();
    body.advance((end + 1).min(body.len()));
    text
}

fn be32(bytes: &[u8]) -> u32 {
    bytes.iter().take(4).fold(0, |number, byte| number << 8 | u32::from(*byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(kind: u8, body: &[u8]) -> Frame {
        let mut bytes = BytesMut::from(&[kind][..]);
        bytes.extend_from_slice(&(4 + u32::try_from(body.len()).unwrap()).to_be_bytes());
        bytes.extend_from_slice(body);
        take(&mut bytes).unwrap()
    }

    #[test]
    fn execute_is_resolved_to_its_prepared_sql() {
        let mut session = Session::default();
        assert_eq!(session.read(&frame(b'P', b"s1\0COMMIT\0\0\0")), Request::Other);
        assert_eq!(session.read(&frame(b'B', b"p1\0s1\0\0\0\0\0\0\0")), Request::Other);
        assert_eq!(session.read(&frame(b'E', b"p1\0\0\0\0\0")), Request::Statement("COMMIT".into()));
    }

    #[test]
    fn frame_is_taken_only_when_it_is_complete() {
        // This is a Query message of seven bytes, followed by the first byte of a Sync message.
        let stream = [b'Q', 0, 0, 0, 6, b'X', 0, b'S'];

        for cut in 0..7 {
            let mut part = BytesMut::from(&stream[..cut]);
            assert_eq!(take(&mut part), None);
            assert_eq!(part.len(), cut);
        }

        let mut all = BytesMut::from(&stream[..]);
        assert_eq!(take(&mut all).unwrap().bytes(), &stream[..7]);
        assert_eq!(&all[..], b"S");
    }
}
