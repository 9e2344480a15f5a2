//! Mistakes in the options are found when the file is read.

use oncesink_redis::RedisSink;

use crate::fixture::{COUNT, section};

#[test]
fn a_mistake_in_an_operation_is_named_with_its_line() {
    for (options, expected) in [
        ("command = 'incr', key = 'a'", "incrby"),
        ("command = 'sadd', key = 'a'", r#"expected one of: "set", "del", "hset""#),
        ("command = 'set', key = 'a', expire_at = 'value.a', expire_seconds = 1", "cannot be used together"),
        ("command = 'set', key = 'a', expire_at = { from = 'value.a', as = 'epoch-s' }", "the option times"),
        ("command = 'set', key = 'a', zone = 'Mars'", "is not known"),
        ("command = 'set'", "needs key"),
        ("command = 'zadd', key = 'a', member = 'm'", "needs score"),
        ("command = 'set', key = 'a', amount = 1", "does not use amount"),
        ("command = 'set', key = 'oncesink:${key}'", "is reserved"),
        ("command = 'set', key = '${value.a}${value.b}'", "put a separator"),
        ("command = 'set', key = '${topic}${value.b}'", "put a separator"),
        ("command = 'set', key = '${value.a}${topic}'", "put a separator"),
        ("command = 'set', key = '${vlaue.a}'", "unknown path"),
        ("command = 'set', key = '${value.a}', delete = 'tombstone'", "a delete has no value for ${value.a}"),
        ("command = 'set', key = 'a', expire = '0 s'", "expire must be between"),
        ("command = 'set', key = 'a', value = { sql = '1' }", "unknown option \"sql\""),
        ("command = 'incrby', key = 'a', format = 'debezium'", "may be published twice"),
        ("command = 'hset', key = 'a', format = 'debezium', truncate = 'apply'", "unknown value \"apply\""),
    ] {
        let error = section("url = 'redis://localhost'", &format!("[{{ {options} }}]")).unwrap_err();
        assert!(error.starts_with("test.toml:5") && error.contains(expected), "{options}: {error}");
    }
}

#[test]
fn a_topic_that_contains_the_separator_is_refused() {
    let section =
        section("url = 'redis://localhost'", "[{ command = 'incrby', key = '${topic}-${key}' }]").unwrap();
    let open = |topic: &str| RedisSink::new(&section.sink_config().unwrap(), &[topic.to_owned()]);
    assert!(open("a").is_ok());
    let error = open("a-b").err().unwrap().to_string();
    assert!(error.contains("contains the separator \"-\""), "{error}");
}

#[test]
fn a_wrong_url_is_refused_without_quoting_it() {
    for (url, expected) in [
        ("redis://app:hun/ter2@localhost", "not a valid Redis URL"),
        ("redis://app:12#ter2@localhost", "not a valid Redis URL"),
        ("redis://localhost/ter2", "not the number of a database"),
        ("rediss://localhost?password=ter2", "another parameter"),
        ("redis://localhost?cacert=ter2", "need TLS"),
        ("rediss://localhost?cert=ter2", "need each other"),
        ("redis://localhost?rewrite_aof=ter2", "true or false"),
        ("redis://localhost?sentinel_password=ter2", "another parameter"),
        ("redis://:ter2@one:6379,two:6379", "several hosts"),
        ("redis+sentinel://:ter2@one,[::1]:26379", "name of the primary"),
        ("redis+sentinel://app:12/ter2@one/0", "name of the primary"),
        ("redis+sentinel://one,/main", "no host"),
    ] {
        let error = section(&format!("url = '{url}'"), COUNT).unwrap_err();
        assert!(error.contains(expected) && !error.contains("ter2"), "{url}: {error}");
    }
}
