//! Provokes the stop of every decision, follows each answer that its message prints, and compares the rows.

mod cases;
mod final_answers;
mod offline;

use oncesink::internal::Decision;
use oncesink_test_support::postgres::Schema as Postgres;
use oncesink_test_support::redis::RedisServer;

use self::cases::{Setting, case};
use self::offline::OfflineSession;
use super::script::{Session, split_word};
use crate::documents::decisions::DecisionEntry;
use crate::harness::{Mysql, TestDatabase};

/// Performs the steps of a case.
trait Performer {
    async fn start() -> Self;
    async fn step(&mut self, step: &str);
    /// Returns the output of the last `provoke`.
    fn message(&self) -> &str;
}

impl<D: TestDatabase> Performer for Session<D> {
    async fn start() -> Self {
        Self::new().await
    }

    async fn step(&mut self, step: &str) {
        self.perform(step).await;
    }

    fn message(&self) -> &str {
        &self.message
    }
}

/// A session whose sink writes to Redis. Its step `keys NAMES` runs the sink, and compares all keys that begin
/// with `k` and do not expire.
struct RedisSession(Session<Postgres>, RedisServer);

impl Performer for RedisSession {
    async fn start() -> Self {
        let (mut session, server) = (Session::new().await, RedisServer::start());
        session.perform("configure").await;
        session.perform(&format!("sink target = {{ kind = 'redis', url = '{}' }}", server.url())).await;
        Self(session, server)
    }

    async fn step(&mut self, step: &str) {
        let Self(session, server) = self;
        let ("keys", expected) = split_word(step) else { return session.perform(step).await };
        session.perform("run $RUN").await;

        let mut keys: Vec<String> = server.query(&["KEYS", "k?"]);
        keys.retain(|key| server.query::<i64>(&["TTL", key]) == -1);
        keys.sort();
        assert_eq!(keys.join("; "), expected);
    }

    fn message(&self) -> &str {
        &self.0.message
    }
}

/// Returns the steps of a text. A line that is indented further than the first continues the previous step.
fn steps(text: &str) -> Vec<String> {
    let indent = |line: &str| line.len() - line.trim_start().len();
    let lines = Vec::from_iter(text.lines().filter(|line| !line.trim().is_empty()));

    let mut steps: Vec<String> = Vec::new();
    for line in &lines {
        match steps.last_mut() {
            Some(step) if indent(line) > indent(lines[0]) => step.extend([" ", line.trim()]),
            _ => steps.push(line.trim().to_owned()),
        }
    }
    steps
}

#[test]
fn every_answer_in_the_manual_has_steps() {
    for decision in Decision::ALL.iter().copied() {
        let answers = DecisionEntry::of(decision).answers;
        assert_eq!(case(decision).answers.len(), answers.len(), "{}: {answers:#?}", decision.name());
    }
}

async fn follow_every_answer<P: Performer>(setting: Setting) {
    for decision in Decision::ALL.iter().copied().filter(|decision| case(*decision).setting == setting) {
        let (name, case) = (decision.name(), case(decision));

        for (answer, text) in DecisionEntry::of(decision).answers.iter().zip(case.answers) {
            println!("== {name}: {answer}");
            let mut performer = P::start().await;
            for step in steps(case.stop) {
                performer.step(&step).await;
            }
            assert_eq!(
                Decision::of_stored_reason(performer.message()),
                Some(decision),
                "{}",
                performer.message()
            );

            let steps = steps(text);
            let (last, _) = split_word(steps.last().expect("a step"));
            assert!(text.contains("<<"), "an answer of {name} takes nothing from the message");
            assert!(["rows", "prints", "keys"].contains(&last), "an answer of {name} must end with its rows");
            for step in steps {
                performer.step(&step).await;
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_answer_gives_its_rows_offline() {
    follow_every_answer::<OfflineSession>(Setting::Offline).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn every_answer_gives_its_rows_on_postgres() {
    follow_every_answer::<Session<Postgres>>(Setting::Postgres).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn every_answer_gives_its_rows_on_mysql() {
    follow_every_answer::<Session<Mysql>>(Setting::Mysql).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_answer_gives_its_keys_on_redis() {
    follow_every_answer::<RedisSession>(Setting::Redis).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_command_names_the_decision_and_keeps_the_code() {
    let mut session = Session::<Postgres>::new().await;
    session.perform("table n bigint").await;
    session.perform("mapping columns.n = ['value.a', 'value.b']").await;
    session.perform(r#"record - {"a":null,"b":1}"#).await;

    // Each step has an exit code, a command, and a text that its output must have beside the name.
    for (code, command, text) in [
        (3, "oncesink check", "FIX"),
        (0, "oncesink preview", "(ambiguous)"),
        (4, "$RUN", "stopped"),
        (0, "oncesink status", "stopped"),
        (0, "oncesink resume $T --dead-letter && $RUN", "dead-lettered"),
        (1, "oncesink dead-letters replay $T --code ambiguous", "still bad (ambiguous)"),
    ] {
        // The output of `run` is its log, which is JSON already.
        let as_json = if command.contains("$RUN") { "" } else { " --json" };
        let both = format!("({command}{as_json}) > json 2>&1; status=$?; cat json; exit $status");
        session.perform(&format!("provoke {code} {both}")).await;
        session.perform(r#"run grep -E '"decision": ?"hidden_value"' json"#).await;

        if !as_json.is_empty() {
            session.perform(&format!("provoke {code} {command}")).await;
        }
        let message = Vec::from_iter(session.message.split_whitespace()).join(" ");
        assert!(
            message.contains("decision hidden_value: ") && message.contains(text),
            "{command}: {message}"
        );
    }
}
