//! Inspects a server and the user's permissions, for `check` and before a sink starts.

use oncesink_engine::Failure;
use oncesink_engine::entries::TargetCheck;

use super::Redis;
use super::connection::{CallError, Connection};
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
    commands.extend(mapping.expiry_ms.map(|_| "PEXPIRE KEY 1"));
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
    let (mut connection, info) = target.client.connect().await?;
    check.server_version = Some(info.version());
    check.entries = Some(target.own.entries.clone());
    check.user = Some(address.user.unwrap_or_else(|| "default".to_owned()));
    check.encryption = Some(if address.tls.is_some() { "TLS" } else { "not encrypted" }.to_owned());
    check.problems = info.problems();
    if !check.problems.is_empty() {
        return Ok(());
    }
    info.require_ready()?;
    let (appendfsync, save) =
        (setting(&mut connection, "appendfsync").await?, setting(&mut connection, "save").await?);
    let no_sync_on_rewrite = setting(&mut connection, "no-appendfsync-on-rewrite").await?;
    info.explain_risks(appendfsync.as_deref(), no_sync_on_rewrite.as_deref(), save.as_deref(), check);
    info.explain_torn_file(setting(&mut connection, "aof-load-truncated").await?.as_deref(), check);

    let own_key = &target.own.entries;
    let missing = denied(&mut connection, &ON_OWN_KEYS, own_key).await?;
    if !missing.is_empty() {
        check.problems.push(format!(
            "the user lacks permissions for the offsets; grant ~oncesink:* {}",
            missing.join(" ")
        ));
    }
    for mapping in &target.mappings {
        let (name, commands, example) = (&mapping.name, commands_of(mapping), mapping.key.example());
        let on_example = denied(&mut connection, &commands, &example).await?;
        // The example may be unlike the real keys, so only a command that is denied on both keys is certain.
        let mut on_both = denied(&mut connection, &commands, own_key).await?;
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
        let words = Vec::from_iter(command.split(' ').map(|word| if word == "KEY" { key } else { word }));
        if !connection.call::<bool>(redis::cmd("EVAL").arg(IS_ALLOWED).arg(0).arg(words)).await? {
            let name = command.split(" KEY").next().unwrap_or_default();
            missing.push(format!("+{}", name.to_lowercase().replace(' ', "|")));
        }
    }
    Ok(missing)
}

/// Returns a setting of the server, or `None` if the user may not read it.
async fn setting(connection: &mut Connection, name: &str) -> Result<Option<String>, Failure> {
    match connection.call::<Vec<String>>(redis::cmd("CONFIG").arg("GET").arg(name)).await {
        Ok(mut pair) => Ok(pair.pop()),
        Err(CallError::NotApplied(_)) => Ok(None),
        Err(CallError::Unanswered(failure)) => Err(failure),
    }
}
