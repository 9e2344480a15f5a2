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
        "oncesink retries until the database is available again",
    ),
    (&["errors.log.", "trim.sensitive.log"], "bad records are logged without their contents"),
    (&["errors.deadletterqueue."], "dead letters go to the table oncesink_dead_letters, not to a topic"),
    (&["use.reduction.buffer"], "records with the same key are always merged within a batch"),
    (
        &["dialect.", "hibernate.dialect", "mssql.", "table.types"],
        "oncesink reads what it needs from the database catalog",
    ),
    (&["header.converter"], "headers are read without conversion"),
    (&["config.action.reload"], "secrets in files are read again at each connection"),
    (&["predicates"], "no imported transform uses it"),
];

pub(super) fn judge(settings: &mut Settings) {
    for (beginnings, says) in NEEDLESS {
        beginnings.iter().for_each(|begin| settings.replace_all(begin, says));
    }
    for key in settings.open("") {
        if settings.has(&key) {
            settings.refuse(&key, "is not supported, or is not a setting of this connector");
        } else {
            settings.replace(&key, "ignored, because it is empty");
        }
    }
}
