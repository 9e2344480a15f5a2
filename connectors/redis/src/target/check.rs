//! Inspects a server and the user's permissions, for `check` and before a sink starts.

use oncesink_engine::Failure;
use oncesink_engine::entries::TargetCheck;

use super::Redis;
use super::client::InspectedConnection;
use super::connection::{CallError, Connection};
use super::integrity::FAILED_REWRITE;
use super::risks::RiskFactors;
use crate::config::{Command, OperationMapping};

/// Asks whether the user may run a command, without running it.
const IS_ALLOWED: &str = "#!lua flags=no-writes\nreturn redis.acl_check_cmd(unpack(ARGV)) and 1 or 0";

/// The commands that every sink runs on oncesink's own keys, with arguments of the right number.
const ON_OWN_KEYS: [&str; 7] =
    ["TYPE KEY", "HMGET KEY f", "HSET KEY f v", "HDEL KEY f", "ZADD KEY 0 m", "ZREM KEY m", "ZRANGE KEY 0 0"];

/// Returns the commands that the script runs for an operation.
fn commands_of(mapping: &OperationMapping) -> Vec<&'static str> {
    let mut commands = match mapping.command {
        Command::Set => vec!["SET KEY v"],
        Command::Del => vec!["DEL KEY"],
        Command::Hset => vec!["HSET KEY f v", "HDEL KEY f"],
        Command::Incrby => vec!["EXISTS KEY", "GET KEY", "INCRBY KEY 1"],
        Command::Hincrby => vec!["HGET KEY f", "HINCRBY KEY f 1"],
        Command::Zadd => vec!["ZADD KEY 0 m"],
        Command::Zincrby => vec!["ZSCORE KEY m", "ZINCRBY KEY 1 m"],
        Command::Xadd => vec!["XINFO STREAM KEY", "XADD KEY * f v"],
        Command::Skip => Vec::new(),
    };
    commands.extend(
        (mapping.deletes && matches!(mapping.command, Command::Set | Command::Hset)).then_some("DEL KEY"),
    );
    commands
        .extend((mapping.expiry_ms.is_some() || mapping.expire_seconds.is_some()).then_some("PEXPIRE KEY 1"));
    commands.extend(mapping.expire_at.iter().flat_map(|_| ["PEXPIREAT KEY 1", "TIME"]));
    commands
}

pub(super) async fn check(target: &Redis) -> Result<TargetCheck, Failure> {
    let mut check = TargetCheck::default();
    match inspect(target, &mut check).await {
        Err(failure) if failure.refused => check.problems.push(failure.message),
        other => other?,
    }
    Ok(check)
}

async fn inspect(target: &Redis, check: &mut TargetCheck) -> Result<(), Failure> {
    let address = target.client.address()?;
    let mut open = target.client.connect().await?;
    check.server_version = Some(open.info.version());
    check.entries = Some(target.own.entries.clone());
    check.user = Some(address.login.user.clone().unwrap_or_else(|| "default".to_owned()));
    check.encryption = Some(if address.tls.is_some() { "TLS" } else { "not encrypted" }.to_owned());

    check.problems = open.info.problems();
    if !check.problems.is_empty() {
        return Ok(());
    }
    open.info.require_ready()?;

    let rewrites_aof = target.client.rewrites_aof(&mut open).await?;
    let InspectedConnection { mut connection, info, server, .. } = open;
    let default_user_may_write = match address.login.user.as_deref() {
        None | Some("default") => Some(true),
        Some(_) => default_user_may_write(target, &mut connection).await?,
    };
    let risks = RiskFactors {
        info: &info,
        appendfsync: setting(&mut connection, "appendfsync").await?,
        no_sync_on_rewrite: setting(&mut connection, "no-appendfsync-on-rewrite").await?,
        save: setting(&mut connection, "save").await?,
        load_truncated: setting(&mut connection, "aof-load-truncated").await?,
        default_user_may_write,
        rewrites_aof,
        expiring: target.client.totals.evictions.as_ref().map(|evictions| evictions.operations.clone()),
    };
    risks.explain(check);

    if let Some(sentinels) = target.client.sentinels.get() {
        check.notes.push(format!(
            "the sentinels name the primary {server}; a failover can lose the latest batches together with their \
             offsets, and their records are then read again"
        ));
        check.warnings.extend(sentinels.problems().await);
    }
    if address.rewrites_aof == Some(true) && !is_available(&mut connection, &["BGREWRITEAOF"]).await? {
        let problem = "url has rewrite_aof=true, but the user may not run BGREWRITEAOF; grant +bgrewriteaof";
        check.problems.push(problem.to_owned());
    }
    if address.rewrites_aof == Some(true) && info.cannot_remove_fragment() {
        check.problems.push(format!("url has rewrite_aof=true, but {FAILED_REWRITE}"));
    }

    check_permissions(target, &mut connection, check).await?;
    if check.problems.is_empty() {
        target.client.require_intact(&mut connection, &info).await?;
    }
    Ok(())
}

async fn check_permissions(
    target: &Redis,
    connection: &mut Connection,
    check: &mut TargetCheck,
) -> Result<(), Failure> {
    let own_key = &target.own.entries;
    let missing = denied(connection, &ON_OWN_KEYS, own_key).await?;
    if !missing.is_empty() {
        check.problems.push(format!(
            "the user lacks permissions for the offsets; grant ~oncesink:* {}",
            missing.join(" ")
        ));
    }

    for mapping in &target.mappings {
        let (name, commands, example) = (&mapping.name, commands_of(mapping), mapping.key.example());
        let on_example = denied(connection, &commands, &example).await?;
        // The example may be unlike the real keys, so only a command that is denied on both keys is certain.
        let mut on_both = denied(connection, &commands, own_key).await?;
        on_both.retain(|permission| on_example.contains(permission));

        if !on_both.is_empty() {
            check
                .problems
                .push(format!("the user lacks permissions for {name}; grant {}", on_both.join(" ")));
        } else if !on_example.is_empty() {
            check.warnings.push(format!(
                "the user may not write the key {example:?}; make sure that its ACL covers the keys of {name}"
            ));
        }
    }
    Ok(())
}

/// Returns the ACL rules that the user lacks to run these commands on a key.
async fn denied(connection: &mut Connection, commands: &[&str], key: &str) -> Result<Vec<String>, Failure> {
    let mut missing = Vec::new();
    for command in commands {
        if !connection
            .call::<bool>(redis::cmd("EVAL").arg(IS_ALLOWED).arg(0).arg(words(command, key)))
            .await?
        {
            let name = command.split(" KEY").next().unwrap_or_default();
            missing.push(format!("+{}", name.to_lowercase().replace(' ', "|")));
        }
    }
    Ok(missing)
}

fn words<'w>(command: &'w str, key: &'w str) -> Vec<&'w str> {
    command.split(' ').map(|word| if word == "KEY" { key } else { word }).collect()
}

/// Returns whether the user `default` may run the sink's commands, or `None` if our user may not ask.
async fn default_user_may_write(
    target: &Redis,
    connection: &mut Connection,
) -> Result<Option<bool>, Failure> {
    let mut all = vec![(ON_OWN_KEYS.to_vec(), target.own.entries.clone())];
    for mapping in &target.mappings {
        let mut commands = commands_of(mapping);
        let key = mapping.key.example();
        // The script runs PERSIST only if our user may.
        if mapping.persists && is_available(connection, &["PERSIST", &key]).await? {
            commands.push("PERSIST KEY");
        }
        all.push((commands, key));
    }

    for (commands, key) in all {
        for command in commands {
            let question = [vec!["ACL", "DRYRUN", "default"], words(command, &key)].concat();
            match optional::<String>(connection, &question).await?.map(|answer| answer == "OK") {
                Some(true) => {}
                other => return Ok(other),
            }
        }
    }
    Ok(Some(true))
}

/// Returns a setting of the server, or `None` if the user may not read it.
pub(super) async fn setting(connection: &mut Connection, name: &str) -> Result<Option<String>, Failure> {
    Ok(optional::<Vec<String>>(connection, &["CONFIG", "GET", name]).await?.and_then(|mut pair| pair.pop()))
}

/// Runs a command if it is available. A denied command is not tried, because the server's count of denials is
/// evidence of a damaged append-only file.
async fn optional<T: redis::FromRedisValue>(
    connection: &mut Connection,
    words: &[&str],
) -> Result<Option<T>, Failure> {
    if !is_available(connection, words).await? {
        return Ok(None);
    }
    unless_rejected(connection.call(redis::Cmd::new().arg(words)).await)
}

/// Returns whether the server has a command, and the user may run it.
pub(super) async fn is_available(connection: &mut Connection, words: &[&str]) -> Result<bool, Failure> {
    let reply = connection.call(redis::cmd("EVAL").arg(IS_ALLOWED).arg(0).arg(words)).await;
    Ok(unless_rejected(reply)?.unwrap_or(false))
}

fn unless_rejected<T>(reply: Result<T, CallError>) -> Result<Option<T>, Failure> {
    match reply {
        Ok(reply) => Ok(Some(reply)),
        Err(CallError::NotApplied(_)) => Ok(None),
        Err(CallError::Unanswered(failure)) => Err(failure),
    }
}
