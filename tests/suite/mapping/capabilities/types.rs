//! Writes a value of each column type, both as an ordinary column and as a key.

use oncesink::plan::capability::{self, Class, Support, Target};

use super::sample::Sample;
use super::trial::attempt;
use crate::mapping::behaviour::CaseDatabase;

/// Returns every type of a database, with its class.
pub(super) fn each(target: Target) -> impl Iterator<Item = (Class, &'static str)> {
    Class::ALL.iter().flat_map(move |class| class.types(target).iter().map(|name| (*class, *name)))
}

fn columns(sample: &Sample) -> String {
    let reading = sample.reading.map(|reading| format!(r#""columns":{{"c":{{"as":"{reading}"}}}}"#));
    reading.unwrap_or_default()
}

async fn table<W: CaseDatabase>(target: Target, sample: &Sample, constraint: &str) -> W {
    let create =
        format!("CREATE TABLE t (id integer, c {}{constraint}) {}", sample.column, sample.table_options);
    let statements: Vec<&str> =
        [sample.before.as_str(), create.as_str()].into_iter().filter(|sql| !sql.is_empty()).collect();
    W::new(&format!("cell_{}", target.kind()), &statements).await
}

pub(super) async fn written<W: CaseDatabase>(target: Target) {
    for (class, name) in each(target) {
        if !W::has_type(name).await {
            continue;
        }
        let sample = Sample::of(target, class, name);
        let db: W = table(target, &sample, "").await;
        let record = format!(r#"{{"id":1,"c":{}}}"#, sample.value);
        let outcome = attempt(&db, &columns(&sample), Some(("k", &record))).await;
        match capability::written(class).on(target) {
            Support::Yes | Support::With(_) => {
                assert_eq!(outcome, Ok(()), "{name}");
                assert_eq!(db.rows("SELECT count(*) FROM t WHERE c IS NOT NULL").await, ["1"], "{name}");
            }
            Support::No(why) | Support::Absent(why) => {
                let message = outcome.expect_err(name);
                assert!(message.contains("bad record") && message.contains(why), "{name}: {message}");
                // An unsupported column is harmless as long as no record has a value for it.
                assert_eq!(attempt(&db, "", Some(("k", r#"{"id":2,"c":null}"#))).await, Ok(()), "{name}");
            }
        }
    }
}

pub(super) async fn as_key<W: CaseDatabase>(target: Target) {
    for (class, name) in each(target) {
        if !W::has_type(name).await {
            continue;
        }
        let holds = capability::as_key(class).on(target);
        // A column that allows only a prefix index cannot be a key.
        if holds.holds() && target == Target::Mysql && indexed_in_part(name) {
            continue;
        }
        let sample = Sample::of(target, class, name);
        // An unsupported key is refused for its type before its index is checked. Some such types cannot be
        // indexed.
        let db: W = table(target, &sample, if holds.holds() { ", UNIQUE (c)" } else { "" }).await;
        let keys =
            format!(r#""mode":"upsert","key":["c"],"key_from":"value","delete":"none",{}"#, columns(&sample));
        let record = format!(r#"{{"id":1,"c":{}}}"#, sample.value);
        let outcome = attempt(&db, keys.trim_end_matches(','), Some(("k", &record))).await;
        match holds {
            Support::Yes | Support::With(_) => {
                assert_eq!(outcome, Ok(()), "{name}");
                assert_eq!(db.rows("SELECT count(*) FROM t WHERE c IS NOT NULL").await, ["1"], "{name}");
            }
            Support::No(why) | Support::Absent(why) => {
                let message = outcome.expect_err(name);
                assert!(message.contains("key column") && message.contains(why), "{name}: {message}");
            }
        }
    }
}

/// Returns whether MySQL allows only a prefix index on this type.
pub(super) fn indexed_in_part(name: &str) -> bool {
    name.ends_with("text") || name.ends_with("blob")
}
