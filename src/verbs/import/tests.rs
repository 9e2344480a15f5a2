//! Single settings. Whole connectors, with their records and rows, are in `tests/connectors`.

use super::*;

const BASE: &str = "name=Orders Sink\nconnector.class=io.debezium.connector.jdbc.JdbcSinkConnector\ntopics=orders\nconnection.url=jdbc:postgresql://db/shop\n";

/// The file and all verdicts. `@` in a transform stands for Apache's package.
fn imported(more: &str) -> Result<(String, String), String> {
    let more = more.replace("type=@", "type=org.apache.kafka.connect.transforms.");
    let mut settings = read::text(&format!("{BASE}{more}"), "c.properties")?;
    let text = translate(&mut settings, Some("k:9092"), &crate::Command::bundled().registry);
    Ok((text.map_err(|failed| failed.message)?, json!(settings.verdicts()).to_string()))
}

#[test]
fn what_has_no_like_is_refused_by_name() {
    for (more, says) in [
        ("frobnicate=1", "c.properties:5: frobnicate: is not supported"),
        ("pk.mode=record_key", "pk.mode: is not supported"),
        (
            "transforms=m\ntransforms.m.type=@MaskField$Value\ntransforms.m.fields=pin",
            ":6: transforms.m.type: org.apache.kafka.connect.transforms.MaskField$Value",
        ),
        (
            "transforms=m\ntransforms.m.type=com.acme.Enrich",
            "com.acme.Enrich: this transform is not supported",
        ),
        ("transforms=f\ntransforms.f.type=@Flatten$Value\nfield.include.list=a.b", "Flatten is not"),
        ("value.converter=a.StringConverter", "only from Confluent's"),
        ("transforms=m", "without a type"),
        ("transforms=m\ntransforms.m.type=@RegexRouter\ntransforms.m.predicate=p", "predicates are not"),
        ("transforms=m\ntransforms.m.type=@InsertField$Value\ntransforms.m.odd=1", "transforms.m.odd"),
        (
            "transforms=m\ntransforms.m.type=io.debezium.transforms.ExtractNewRecordState\ntransforms.m.delete.handling.mode=rewrite",
            "soft:",
        ),
        (
            "value.converter=io.confluent.connect.avro.AvroConverter\nvalue.converter.schema.registry.url=r",
            "schema_registry.url: expected",
        ),
        (
            "value.converter=io.confluent.connect.protobuf.ProtobufConverter",
            "schema.registry.url: is missing",
        ),
        ("connector.class=io.confluent.connect.jdbc.JdbcSourceConnector", "connector.class: must be"),
        ("connection.url=jdbc:oracle:thin:app/hunter2@db", "the supported URLs are"),
        ("connection.url=jdbc:postgresql://db/shop?sslpassword=hunter2", "not supported: sslpassword"),
        ("consumer.override.ssl.keystore.password=hunter2", "PEM"),
        ("insert.mode=merge", "\"merge\" is not supported"),
        ("insert.mode=upsert", "need a key"),
        ("delete.enabled=true", "deletes need"),
        ("use.time.zone=Asia/Tokyo", "hours off"),
        ("topics.regex=a.*", "exactly one"),
        ("topics=\ntopics.regex=shop\\\\..*", "[^.]+"),
        ("collection.name.format=${source.db}", "replace it with its value"),
        ("name=", "name: is missing"),
        ("batch.size=2000000", "batch.rows"),
    ] {
        let said = imported(more).expect_err(more);
        assert!(said.contains(says) && !said.contains("hunter2"), "{more}: {said}");
        assert_eq!(said.lines().count(), 2, "one cause, one line: {said}");
    }
}

#[test]
fn settings_become_their_lines_and_secrets_are_not_printed() {
    let jaas = "consumer.override.sasl.jaas.config=a.ScramLoginModule required \\\r\n  username='app' password=\"hunter2\";";
    for (more, line) in [
        ("", "[sinks.orders_sink]\nstart = \"group:connect-Orders Sink\"\nmirror_offsets = true"),
        ("consumer.override.group.id : old", "start = \"group:old\""),
        ("consumer.override.group.id=oncesink-orders_sink", "group = \"oncesink-orders_sink-2\""),
        ("consumer.override.group.id=oncesink-orders_sink-2", "group = \"oncesink-orders_sink-3\""),
        ("topics=shop.public.Orders", "table = \"shop_public_orders\""),
        ("topics=Orders\nquote.identifiers=TRUE", "table = \"Orders\""),
        ("topics=\ntopics.regex=ev_.*", "[\"^(?:ev_.*)$\"]"),
        ("topics=\ntopics.regex=ev_.*", "table = \"${topic}\""),
        ("topics=\ntopics.regex=s\\\\.(a|b)\\\\.t_[^.]+", "table = \"s_${topic[1]}_${topic[2]}\""),
        (
            "connection.username=app@eu\nconnection.password hunter2\\u00e9${",
            "url = \"postgres://app%40eu@db/shop\"\npassword = \"hunter2é$${\"",
        ),
        ("connection.password=${file:/s.properties:db}", "password = \"${env:DATABASE_PASSWORD}\""),
        ("connection.username=${env:WHO}", "postgres://${env:WHO}@db"),
        (
            "connection.url=jdbc\\:postgresql://db/shop?ssl=true&user=u&password=hunter2",
            "postgres://u@db/shop?sslmode=verify-full\"",
        ),
        (
            "connection.url=jdbc:mysql://db/shop?user=u&useSSL=true&verifyServerCertificate=true&useUnicode=true",
            "mysql://u@db/shop?ssl-mode=VERIFY_CA\"",
        ),
        ("connection.url=jdbc:mariadb://db/shop?user=u&sslMode=verify-full", "ssl-mode=VERIFY_IDENTITY"),
        ("transforms=f\ntransforms.f.type=@Flatten$Value", "flatten = \".\""),
        (
            "connector.class=io.confluent.connect.jdbc.JdbcSinkConnector\nvalue.converter=a.StringConverter\nstring.output.value.column.name=line",
            "format = \"text\"\nzone = \"UTC\"\ncolumns.line = \"value\"",
        ),
        ("connection.url=jdbc:sqlite:shop.db", "url = \"sqlite:shop.db\""),
        (jaas, "sasl.username = \"app\"\nsasl.password = \"hunter2\""),
    ] {
        let (text, verdicts) = imported(more).expect(more);
        assert!(text.contains(line) && !verdicts.contains("hunter2"), "{more}: {text}{verdicts}");
    }
    assert!(
        imported("schema.evolution=basic").unwrap().0.contains("create = true\nunknown_fields = \"add\"")
    );
    assert!(!imported("schema.evolution=basic\nfield.exclude.list=card").unwrap().0.contains("create"));
    assert!(
        imported("schema.evolution=basic\nfield.include.list=id").unwrap().1.contains("no column is added")
    );
}

#[test]
fn a_filter_of_tombstones_turns_off_the_deletes_that_it_would_drop() {
    let with = |more: &str| {
        imported(&format!(
            "insert.mode=upsert\nprimary.key.mode=record_key\ndelete.enabled=true\n\
             transforms.f.type=@Filter\ntransforms.f.predicate=p\n\
             predicates=p\npredicates.p.type=@predicates.RecordIsTombstone\n\
             transforms.u.type=io.debezium.transforms.ExtractNewRecordState\n\
             transforms.i.type=@InsertField$Value\n{more}"
        ))
    };
    for (more, delete) in [
        ("transforms=i", "tombstone"),
        ("transforms=f,i", "none"),
        ("transforms=u,f", "none"),
        // Full change events still delete their rows.
        ("transforms=f", "tombstone"),
    ] {
        let (text, _) = with(more).expect(more);
        assert!(text.contains(&format!("delete = \"{delete}\"")), "{more}: {text}");
    }
    for (more, says) in [
        ("transforms=f\ntransforms.f.negate=true", "keeps only tombstones"),
        ("transforms=f,u", "after a Filter of tombstones"),
        ("transforms=f\npredicates.p.type=@predicates.HasHeaderKey", "predicates are not supported"),
    ] {
        assert!(with(more).is_err_and(|said| said.contains(says)), "{more}");
    }
}

#[test]
fn converters_with_a_registry_become_its_section() {
    let with = |more: &str| {
        let lines = format!(
            "~=io.confluent.connect.avro.AvroConverter\n~.schema.registry.url=https://a,https://b\n{more}"
        );
        imported(&lines.replace('~', "value.converter"))
    };
    for (more, lines) in [
        ("~.schemas.enable=true", "[schema_registry]\nurl = \"https://a,https://b\"\n\n"),
        (
            "~.basic.auth.credentials.source=USER_INFO\n~.basic.auth.user.info=app:hunter2:x",
            "password = \"hunter2:x\"",
        ),
        (
            "~.schema.registry.basic.auth.user.info=${file:/s:name}:${file:/s:word}",
            "username = \"${env:REGISTRY_USERNAME}\"",
        ),
        ("~.bearer.auth.token=hunter2", "token = \"hunter2\""),
        (
            "~.bearer.auth.logical.cluster=lsrc-1\n~.bearer.auth.identity.pool.id=pool-1",
            "headers.Confluent-Identity-Pool-Id = \"pool-1\"\nheaders.target-sr-cluster = \"lsrc-1\"",
        ),
        ("~.request.header.X-Api.Key=hunter2", "headers.\"X-Api.Key\" = \"hunter2\""),
        ("~.request.header.X-Key=${file:/s:key}", "headers.X-Key = \"${env:REGISTRY_HEADER_X_KEY}\""),
        (
            "~.schema.registry.ssl.truststore.type=PEM\n~.schema.registry.ssl.truststore.location=/ca",
            "ca = \"/ca\"",
        ),
    ] {
        let (text, verdicts) = with(more).expect(more);
        assert!(text.contains(lines) && !verdicts.contains("hunter2"), "{more}: {text}{verdicts}");
    }
    let keys = "insert.mode=upsert\nprimary.key.mode=record_key\nkey.converter=io.confluent.connect.avro.AvroConverter\nkey.converter.schema.registry.url=https://a";
    assert!(with(&format!("{keys},https://b")).is_ok());
    for (more, says) in [
        (keys, "the same registry"),
        ("~.basic.auth.user.info=hunter2", "NAME:PASSWORD"),
        ("~.use.latest.version=true", "is not supported"),
        ("~.schema.registry.ssl.truststore.location=/a.jks", "Export PEM"),
    ] {
        assert!(with(more).is_err_and(|said| said.contains(says) && !said.contains("hunter2")), "{more}");
    }
}

#[test]
fn the_worker_says_what_the_connector_does_not() {
    let with_worker = |more: &str| {
        let worker = "bootstrap.servers=w:1\ngroup.id=cluster\nconsumer.security.protocol=SSL\nvalue.converter=x.AvroConverter";
        let mut settings = read::text(&format!("{BASE}{more}"), "c").unwrap();
        settings.inherit(read::text(worker, "w").unwrap());
        translate(&mut settings, None, &crate::Command::bundled().registry)
    };
    assert!(with_worker("").unwrap_err().message.contains("w:4: value.converter"));
    let text = with_worker("value.converter=org.apache.kafka.connect.json.JsonConverter").unwrap();
    assert!(text.starts_with("[kafka]\nbrokers = \"w:1\"\nsecurity.protocol = \"SSL\"\n\n"), "{text}");
}

#[test]
fn a_file_that_cannot_be_read_is_named() {
    for (text, says) in [
        ("{\"a\": 1,}", "line 1"),
        ("[{}]", "one connector"),
        ("{\"topics\": []}", "commas"),
        ("\na=C:\\users", "f:2: \\u"),
    ] {
        assert!(read::text(text, "f").is_err_and(|said| said.contains(says)), "{text}");
    }
}
