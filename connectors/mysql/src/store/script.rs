//! Sends many statements in few round trips. The server runs them in order and stops at the first error.
//!
//! Invariant: there is exactly one reply for each command that succeeded, so the number of replies is the
//! position of the command that failed.

use futures_util::TryStreamExt;
use sqlx::mysql::{MySqlArguments, MySqlRow};
use sqlx::{Arguments, AssertSqlSafe, Column, Either, Executor, MySqlConnection, Row};

use crate::value::{EncodedParameter, PARAMETER_BYTES};

/// The bytes of a packet that are reserved for everything other than statements and parameters.
const PACKET_OVERHEAD: usize = 1024;
/// The size up to which commands share a packet.
const PACKET_BYTES: usize = 1 << 20;
/// The maximum number of commands in one packet. The server frees their memory only after the last one.
const PACKET_COMMANDS: usize = 1000;
/// The maximum number of parameters in one statement. The protocol counts them in 16 bits.
const PARAMETERS_MAX: usize = 65_535;
/// The name of the column that marks the end of a procedure's results.
const END_OF_CALL: &str = "oncesink_end_of_call";

/// One statement. If it has parameters, it is prepared and takes a round trip of its own.
#[derive(Default)]
pub(crate) struct Command<'v> {
    pub(crate) text: String,
    pub(crate) parameters: Vec<EncodedParameter<'v>>,
    /// Whether the text is likely to recur, so that it should stay prepared.
    pub(crate) is_reusable: bool,
    results: Results,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Results {
    /// One result, whose rows are discarded.
    #[default]
    Count,
    Rows,
    /// Any number of results, which are discarded up to [`END_OF_CALL`].
    Call,
}

impl Command<'_> {
    /// Returns a command whose reply has only the number of matched rows.
    pub(crate) fn new(text: impl Into<String>) -> Self {
        Self { text: text.into(), ..Self::default() }
    }

    /// Returns a command whose reply has its rows.
    pub(crate) fn query(text: impl Into<String>) -> Self {
        Self { results: Results::Rows, ..Self::new(text) }
    }

    /// Returns a command that runs a procedure.
    pub(crate) fn call(text: &str) -> Self {
        Self { results: Results::Call, ..Self::new(format!("{text};SELECT 1 AS {END_OF_CALL}")) }
    }

    /// Returns whether a server with this `max_allowed_packet` accepts the command. The text and the
    /// parameters travel in separate packets.
    pub(crate) fn fits(&self, limit: usize) -> bool {
        self.parameters.len() <= PARAMETERS_MAX
            && self.text.len().max(self.parameter_bytes()) + PACKET_OVERHEAD <= limit
    }

    fn parameter_bytes(&self) -> usize {
        self.parameters.iter().map(|parameter| PARAMETER_BYTES + parameter.cell.map_or(0, <[u8]>::len)).sum()
    }
}

/// The result of one command.
pub(crate) struct Reply {
    pub(crate) matched: u64,
    pub(crate) rows: Vec<MySqlRow>,
}

/// The replies to the commands that succeeded, and the error of the next one.
pub(crate) struct Replies {
    pub(crate) succeeded: Vec<Reply>,
    pub(crate) error: Option<sqlx::Error>,
}

impl Replies {
    /// Returns the replies if all commands succeeded.
    pub(crate) fn all(self) -> Result<Vec<Reply>, sqlx::Error> {
        self.error.map_or(Ok(self.succeeded), Err)
    }
}

/// Runs the commands until one fails. `limit` is the server's `max_allowed_packet`.
pub(super) async fn run(connection: &mut MySqlConnection, limit: usize, commands: &[Command<'_>]) -> Replies {
    let mut replies = Replies { succeeded: Vec::with_capacity(commands.len()), error: None };
    let mut rest = commands;
    while !rest.is_empty() && replies.error.is_none() {
        let (packet, later) = rest.split_at(next_packet(rest, limit));
        replies.error = send(connection, packet, &mut replies.succeeded).await.err();
        rest = later;
    }
    replies
}

/// Returns how many commands go into the next packet, which is at least one.
fn next_packet(commands: &[Command<'_>], limit: usize) -> usize {
    let mut bytes = PACKET_OVERHEAD;
    let shared = commands.iter().take(PACKET_COMMANDS).take_while(|command| {
        bytes += command.text.len() + 1;
        command.parameters.is_empty() && bytes <= limit.min(PACKET_BYTES)
    });
    shared.count().max(1)
}

async fn send(
    connection: &mut MySqlConnection,
    commands: &[Command<'_>],
    replies: &mut Vec<Reply>,
) -> Result<(), sqlx::Error> {
    let text;
    let mut results = match commands {
        [command] if !command.parameters.is_empty() => {
            let mut arguments = MySqlArguments::default();
            arguments.reserve(command.parameters.len(), command.parameter_bytes());
            for parameter in &command.parameters {
                arguments.add(*parameter).map_err(sqlx::Error::Encode)?;
            }
            connection.fetch_many(
                sqlx::query_with(AssertSqlSafe(command.text.as_str()), arguments)
                    .persistent(command.is_reusable),
            )
        }
        _ => {
            text = commands.iter().map(|command| command.text.as_str()).collect::<Vec<_>>().join(";");
            connection.fetch_many(AssertSqlSafe(text.as_str()))
        }
    };

    let mismatch = || sqlx::Error::Protocol("the server did not send one result for each statement".into());
    for command in commands {
        let (mut rows, mut is_last_result) = (Vec::new(), command.results != Results::Call);
        let matched = loop {
            match results.try_next().await?.ok_or_else(mismatch)? {
                Either::Left(done) if is_last_result => break done.rows_affected(),
                Either::Left(_) => {}
                Either::Right(row) if command.results == Results::Rows => rows.push(row),
                Either::Right(row) => {
                    is_last_result |=
                        row.columns().first().is_some_and(|column| column.name() == END_OF_CALL);
                }
            }
        };
        replies.push(Reply { matched, rows });
    }

    results.try_next().await?.map_or(Ok(()), |_| Err(mismatch()))
}
