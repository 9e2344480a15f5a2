//! The settings that are left: those that need no key here, and those that nobody knows.

use super::settings::Settings;

/// How settings begin, and what does their job here.
const NEEDLESS: [(&[&str], &str); 10] = [
    (&["tasks.max"], "one process with two writers; more processes share the partitions"),
    (
        &["connection.pool.", "connection.provider", "hibernate.c3p0.", "hibernate.agroal."],
        "one connection for each writer",
    ),
    (
        &[
            "connection.attempts",
            "connection.backoff.ms",
            "connection.restart.on.errors",
            "errors.retry.",
            "flush.max.retries",
            "flush.retry.delay.ms",
            "max.retries",
            "retry.backoff.ms",
        ],
        "an outage is waited for, however long",
    ),
    (&["errors.log.", "trim.sensitive.log"], "bad records are logged, never their content"),
    (&["errors.deadletterqueue."], "dead letters go to the table oncesink_dead_letters, not to a topic"),
    (&["use.reduction.buffer"], "the records of a key in a batch are always folded"),
    (&["dialect.", "hibernate.dialect", "mssql.", "table.types"], "the database's catalog says how to write"),
    (&["header.converter"], "headers are read as they stand"),
    (&["config.action.reload"], "secrets in files are read again at each connection"),
    (&["predicates"], "no transform that is taken uses it"),
];

pub(super) fn judge(settings: &mut Settings) {
    for (beginnings, says) in NEEDLESS {
        beginnings.iter().for_each(|begin| settings.replace_all(begin, says));
    }
    for key in settings.open("") {
        if settings.has(&key) {
            settings.refuse(&key, "has no like here, or is no setting of this connector");
        } else {
            settings.replace(&key, "nothing: it is empty");
        }
    }
}
