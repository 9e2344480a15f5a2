apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnector
metadata:
  name: shop-boats
  labels:
    strimzi.io/cluster: connect
spec:
  class: io.confluent.connect.jdbc.JdbcSinkConnector
  tasksMax: 2
  config:
    connection.url: jdbc:postgresql://db:5432/copy?useSSL=false
    connection.user: app
    connection.password: ${secrets:kafka/db:password}
    topics.regex: cdc-shop-.*
    quote.sql.identifiers: never
    insert.mode: upsert
    delete.enabled: true
    pk.mode: record_key
    pk.fields: k
    key.converter: org.apache.kafka.connect.storage.StringConverter
    transforms: route,live
    transforms.route.type: org.apache.kafka.connect.transforms.RegexRouter
    transforms.route.regex: cdc-shop-(.*)
    transforms.route.replacement: $1
    transforms.live.type: org.apache.kafka.connect.transforms.Filter
    transforms.live.predicate: tombstone
    predicates: tombstone
    predicates.tombstone.type: org.apache.kafka.connect.transforms.predicates.RecordIsTombstone
