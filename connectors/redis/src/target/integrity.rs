//! Detects and prevents a restart after which the data does not match the offsets.
//!
//! A server can load a part of a script from its append-only file in two ways. It can apply a fragment that a
//! crash left in the file, which the script counter of `commit.lua` reveals. It can also deny some commands,
//! because it checks them against the permissions of the user `default`, which INFO reveals.
//!
//! Every script increments one count first, and copies it to another last. A flag that is set and cleared
//! would miss a fragment that lacks only its EXEC. The counts are in a sorted set of their own, because the
//! ACL of a sink allows ZADD but need not allow HINCRBY.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use oncesink_engine::internal::manual::REDIS_SERVERS;
use oncesink_engine::{Class, Failure, command_hints};

use super::connection::{Connection, refused};
use super::server::ServerInfo;

/// Balances the counter, and stores the member `ARGV[1]` in place of earlier acknowledgements. The correction
/// is relative, so that it does not hide other damage when the server loads the same file again.
const ACCEPT: &str = "#!lua flags=allow-oom
local members, counts = redis.call('ZRANGE', KEYS[1], 0, -1, 'WITHSCORES'), { begun = 0, finished = 0 }
for at = 1, #members, 2 do
  if counts[members[at]] then
    counts[members[at]] = tonumber(members[at + 1])
  elseif string.find(members[at], '^accepted ') then
    redis.call('ZREM', KEYS[1], members[at])
  end
end
redis.call('ZADD', KEYS[1], 'INCR', counts.finished - counts.begun, 'begun')
redis.call('ZADD', KEYS[1], 0, ARGV[1])";

/// How long a write waits for a rewrite before the wait is reported as a failure.
const REWRITE_WAIT: Duration = Duration::from_secs(3);
const REWRITE_POLL: Duration = Duration::from_millis(20);

/// The error message for a server on which [`ServerInfo::cannot_remove_fragment`] returns `true`.
pub(super) const FAILED_REWRITE: &str = "the last rewrite of Redis's append-only file has failed. Remove the cause, \
                                         which the server's log names, and run BGREWRITEAOF";

/// A reason to believe that the data does not match the offsets.
#[derive(Clone, Copy)]
pub(super) enum Damage {
    IncompleteScript,
    DeniedCommands,
}

impl Damage {
    pub(super) fn summary(self) -> &'static str {
        match self {
            Self::IncompleteScript => "Redis has applied a batch in part or twice",
            Self::DeniedCommands => "Redis left out commands when it loaded its append-only file",
        }
    }
}

/// Finds damage, and records that an operator has accepted it.
pub(super) struct DamageGuard {
    /// The key of the script counter.
    pub(super) key: String,
    /// The name of the sink, for the suggested command.
    pub(super) sink: String,
}

impl DamageGuard {
    async fn find(&self, connection: &mut Connection, info: &ServerInfo) -> Result<Option<Damage>, Failure> {
        let members: HashMap<String, f64> =
            connection.call(redis::cmd("ZRANGE").arg(&self.key).arg(0).arg(-1).arg("WITHSCORES")).await?;
        if info.denied_commands_while_loading() && !members.contains_key(&acknowledgement(info)) {
            return Ok(Some(Damage::DeniedCommands));
        }
        let count = |name: &str| members.get(name).map_or(0, |count| *count as i64);
        Ok((count("begun") != count("finished")).then_some(Damage::IncompleteScript))
    }

    pub(super) async fn require_intact(
        &self,
        connection: &mut Connection,
        info: &ServerInfo,
    ) -> Result<(), Failure> {
        self.find(connection, info).await?.map_or(Ok(()), |damage| Err(self.refusal(damage)))
    }

    pub(super) async fn accept(
        &self,
        connection: &mut Connection,
        info: &ServerInfo,
    ) -> Result<Option<Damage>, Failure> {
        let damage = self.find(connection, info).await?;
        if damage.is_some() {
            connection
                .call::<()>(redis::cmd("EVAL").arg(ACCEPT).arg(1).arg(&self.key).arg(acknowledgement(info)))
                .await?;
        }
        Ok(damage)
    }

    pub(super) fn refusal(&self, damage: Damage) -> Failure {
        let advice: &str = match damage {
            Damage::IncompleteScript => &format!(
                "This happens at the second restart after a crash has cut off the append-only file. Restore or \
                 rebuild the data as {REDIS_SERVERS} describes. To continue with the data as it is, run"
            ),
            Damage::DeniedCommands => {
                "The server checks these commands against the permissions of the user default. To get them \
                 back, add ~* &* +@all to that user in the server's configuration, where it can stay off, and \
                 restart the server before it rewrites the file. To continue with the data as it is, run \
                 BGREWRITEAOF and then"
            }
        };
        let accept =
            command_hints::command(format_args!("resume {} --accept-damage --reason \"...\"", self.sink));
        refused(format!("{}, so the data may not match the offsets. {advice}: {accept}", damage.summary()))
    }
}

/// Returns the member that accepts what this server process has loaded.
fn acknowledgement(info: &ServerInfo) -> String {
    format!("accepted {}", info.get("run_id").unwrap_or_default())
}

/// Makes sure that the server has rewritten its append-only file since it started, which removes any fragment
/// of a batch. `info` is kept up to date.
///
/// A failed rewrite is never requested again. A request bypasses the server's back-off, and each one forks a
/// server that is already short of memory or disk space.
pub(super) async fn rewrite_once(connection: &mut Connection, info: &mut ServerInfo) -> Result<(), Failure> {
    let (began, mut is_requested) = (Instant::now(), false);
    while info.may_have_fragment() {
        if info.cannot_remove_fragment() {
            return Err(refused(FAILED_REWRITE));
        }
        if began.elapsed() > REWRITE_WAIT {
            let message = "waiting until Redis has rewritten its append-only file, which may have a \
                           fragment of a batch. If this does not end, see the server's log";
            return Err(Failure::new(Class::Transient, message));
        }
        sleep_and_refresh(connection, info).await?;
        if needs_request(info) && !std::mem::replace(&mut is_requested, true) {
            let requested = connection.call::<()>(&redis::cmd("BGREWRITEAOF")).await;
            sleep_and_refresh(connection, info).await?;
            // The request also fails if another client was faster.
            if needs_request(info) {
                requested?;
            }
        }
    }
    Ok(())
}

fn needs_request(info: &ServerInfo) -> bool {
    info.may_have_fragment() && !info.is_rewriting() && !info.cannot_remove_fragment()
}

async fn sleep_and_refresh(connection: &mut Connection, info: &mut ServerInfo) -> Result<(), Failure> {
    tokio::time::sleep(REWRITE_POLL).await;
    *info = ServerInfo::read(connection).await?;
    Ok(())
}
