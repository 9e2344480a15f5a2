//! A SQL database or a Redis server that holds lists of IDs. It can be dumped as text and loaded again.

use std::collections::BTreeMap;

use oncesink_test_support::redis::RedisServer;
use serde_json::json;

use super::place::Place;

pub(super) enum Target {
    Sql(Place),
    Redis(RedisServer),
}

impl Target {
    pub(super) async fn new(kind: &'static str) -> Self {
        match kind {
            "redis" => Self::Redis(RedisServer::start()),
            _ => Self::Sql(Place::new(kind).await),
        }
    }

    pub(super) async fn create(&self, lists: &[&str]) {
        let Self::Sql(place) = self else { return };
        for list in lists {
            let columns = "id bigint NOT NULL, kafka_partition integer, kafka_offset bigint";
            place.database.execute(&format!("CREATE TABLE {list} ({columns})")).await;
        }
    }

    /// Returns the options of a sink that adds one field of each record to a list.
    pub(super) fn sink_options(&self, list: &str, field: &str) -> String {
        match self {
            Self::Sql(Place { kind, url, .. }) => format!(
                "target = {{ kind = {kind:?}, url = {url:?} }}\ntable.table = {list:?}\n\
                 table.columns = {{ id = 'value.{field}', kafka_partition = 'partition', kafka_offset = 'offset' }}"
            ),
            Self::Redis(server) => format!(
                "target = {{ kind = 'redis', url = {:?} }}\n\
                 operations = [{{ command = 'hincrby', key = {list:?}, field = '${{value.{field}}}' }}]",
                server.url()
            ),
        }
    }

    /// Returns the IDs of a list in ascending order. An ID that was written twice appears twice.
    pub(super) async fn ids(&self, list: &str) -> Vec<i64> {
        match self {
            Self::Sql(place) => place.database.integers(&format!("SELECT id FROM {list} ORDER BY id")).await,
            Self::Redis(server) => {
                let counts: BTreeMap<i64, usize> = server.query(&["HGETALL", list]);
                counts.into_iter().flat_map(|(id, count)| vec![id; count]).collect()
            }
        }
    }

    pub(super) fn words(&self) -> Vec<(String, String)> {
        match self {
            Self::Sql(place) => place.words(),
            Self::Redis(_) => Vec::new(),
        }
    }

    /// Returns the name of the file that holds the dump of a scenario.
    pub(super) fn dump_name(kind: &str, scenario: &str) -> String {
        let extension = if kind == "redis" { "jsonl" } else { "sql" };
        format!("{kind}.{scenario}.{extension}")
    }

    /// Returns the statements that restore the target. A Redis command is a JSON array on one line.
    pub(super) async fn dump(&self) -> String {
        let server = match self {
            Self::Sql(place) => return place.dump().await,
            Self::Redis(server) => server,
        };
        let pairs = |command: &[&str]| server.query::<Vec<(String, String)>>(command).into_iter();
        let mut commands = Vec::new();
        for key in server.query::<Vec<String>>(&["KEYS", "*"]) {
            match server.query::<String>(&["TYPE", &key]).as_str() {
                "string" => commands.push(json!(["SET", key, server.query::<String>(&["GET", &key])])),
                "hash" => commands.extend(
                    pairs(&["HGETALL", &key]).map(|(field, value)| json!(["HSET", key, field, value])),
                ),
                "zset" => commands.extend(
                    pairs(&["ZRANGE", &key, "0", "-1", "WITHSCORES"])
                        .map(|(member, score)| json!(["ZADD", key, score, member])),
                ),
                other => panic!("cannot dump {key}, which is a {other}"),
            }
        }
        let mut lines = Vec::from_iter(commands.iter().map(|command| format!("{command}\n")));
        lines.sort();
        lines.concat()
    }

    pub(super) async fn load(&self, dump: &str) {
        match self {
            Self::Sql(place) => place.load(dump).await,
            Self::Redis(server) => {
                for line in dump.lines() {
                    let command: Vec<String> = serde_json::from_str(line).expect("a command");
                    server.execute(&Vec::from_iter(command.iter().map(String::as_str)));
                }
            }
        }
    }
}
