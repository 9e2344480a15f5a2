//! A sink that may not remove an expiry says so when a record asks for that.

use oncesink_test_support::kafka::Record;

use super::RedisPipeline;

const WARNING: &str = "the user may not run PERSIST";

#[tokio::test(flavor = "multi_thread")]
async fn a_null_expiry_causes_one_warning_without_the_permission_for_persist() {
    let mut pipeline = RedisPipeline::new("redis_persist", "").await;
    pipeline.operation = "key = 'views:${value.page}'\n[[sinks.views.operations]]\n\
                          command = 'hset'\nkey = 'page:${value.page}'\nexpire_seconds = 'value.ttl'";

    for (permission, ttl, warnings, expires) in
        [("-persist", "7200", 0, true), ("-persist", "null", 1, true), ("+persist", "null", 0, false)]
    {
        pipeline.redis.execute(&["ACL", "SETUSER", "default", permission]);
        let record = |partition| Record::to(partition).value(format!(r#"{{"page":"hunter2","ttl":{ttl}}}"#));
        pipeline.kafka.produce(&pipeline.topic, [0, 1].map(record)).await;

        let log = pipeline.expect("run --until-end", true, &[]).await;
        assert_eq!(log.matches(WARNING).count(), warnings, "{log}");
        assert!(!log.contains("hunter2"), "{log}");
        assert_eq!(pipeline.redis.query::<i64>(&["TTL", "page:hunter2"]) > 0, expires);
    }
    assert_eq!(pipeline.views("hunter2"), 6);
}
