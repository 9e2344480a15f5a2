//! Tests the import of single settings. The tests of whole connectors are in `tests/connectors`.

mod extract_topic;
mod workers;

use oncesink::internal::RegexRouter;
use oncesink::plan::expand;

use super::*;

const BASE: &str = "name=Orders Sink\nconnector.class=io.debezium.connector.jdbc.JdbcSinkConnector\ntopics=orders\nconnection.url=jdbc:postgresql://db/shop\n";

/// Returns the generated file and the outcome of each setting. `@` in a transform stands for Apache's
/// package.
fn imported(more: &str) -> Result<(String, String), String> {
    let more = more
        .replace("@Json", "org.apache.kafka.connect.json.JsonConverter")
        .replace("@Unwrap", unwrap::CLASS)
        .replace("type=@", "type=org.apache.kafka.connect.transforms.");
    let mut settings = read::text(&format!("{BASE}{more}"), "c.properties", ConnectFileRole::Connector)?;
    let text = translate(
        &mut settings,
        &mut ConfigDraft::default(),
        Some("k:9092"),
        &crate::Command::bundled().registry,
    );
    Ok((text.map_err(|failed| failed.message)?, json!(settings.outcomes()).to_string()))
}

#[test]
fn settings_without_an_equivalent_are_rejected_by_name() {
    for (more, expected) in [
        ("hibernate.jdbc.time_zone=CET", "is not supported. The connector passes it to Hibernate"),
        (
            "connector.class=io.confluent.connect.jdbc.JdbcSinkConnector\njdbc.credentials.provider.class=a",
            "is not supported. The connector reads it",
        ),
        ("transforms=u\ntransforms.u.type=@Unwrap\ntransforms.u.route.by.field=a", "The transform reads it"),
        (
            "transforms=t\ntransforms.t.type=@TimestampConverter$Value\ntransforms.t.field=a\n\
             transforms.t.target.type=Date\ntransforms.t.format=dd MMM yyyy",
            "\"MMM\" in the format is not supported",
        ),
        ("column.naming.strategy=com.acme.Names", "column.naming.strategy: \"com.acme.Names\" is not"),
        ("consumer.override.interceptor.classes=com.acme.Decrypt", "may change the records"),
        ("value.converter=@Json\nvalue.converter.schema.content={}", "cannot apply a schema"),
        ("value.converter=@Json\nvalue.converter.novel=1", "value.converter.novel: is not supported"),
        (
            "primary.key.mode=record_key\nprimary.key.fields=k\nkey.converter=a.StringConverter\n\
             key.converter.converter.encoding=ISO-8859-1",
            "only UTF-8",
        ),
        ("primary.key.mode=record_key\nkey.converter=a.StringConverter", "exactly one column"),
        (
            "transforms=c\ntransforms.c.type=@Cast$Value\ntransforms.c.spec=price:string",
            "a cast to string is not",
        ),
        ("transforms=c\ntransforms.c.type=@Cast$Value\ntransforms.c.spec=int32", "the whole value"),
        ("transforms=c\ntransforms.c.type=@Cast$Value\ntransforms.c.spec=a-b:int32", "not a valid parameter"),
        (
            "transforms=c\ntransforms.c.type=@Cast$Value\ntransforms.c.spec=a:int8,a:int32",
            "an earlier transform",
        ),
        (
            "transforms=c\ntransforms.c.type=@Cast$Value\ntransforms.c.spec=id:int32\ninsert.mode=upsert\n\
             primary.key.mode=record_value\nprimary.key.fields=id",
            "key column id cannot be masked or cast",
        ),
        (
            "transforms=c\ntransforms.c.type=@Cast$Value\ntransforms.c.spec=n:int32\nconnection.url=jdbc:sqlite:a",
            "not supported on sqlite",
        ),
        (
            "transforms=m\ntransforms.m.type=@MaskField$Value\ntransforms.m.fields=n\ntransforms.m.replacement=1.5",
            "may truncate",
        ),
        (
            "transforms=u\ntransforms.u.type=@Unwrap\ncollection.name.format=${source.table}",
            "drops all records",
        ),
        (
            "connector.class=io.aiven.connect.jdbc.JdbcSinkConnector\ntopics.to.tables.mapping=a:b",
            "has no entry for orders",
        ),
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
        ("connection.url=jdbc:postgresql://db/shop?sslpassword=hunter2", "Remove sslpassword"),
        ("connection.url=jdbc:postgresql://db/shop?sslmod=hunter2", "unknown parameter \"sslmod\""),
        ("connection.url=jdbc:postgresql://db/shop?schema=other", "the JDBC driver ignores"),
        ("connection.url=${env:URL}", "write the beginning of the URL out"),
        ("connection.url=jdbc:postgresql://${file:/s:host}/shop", "or with ${env:NAME}"),
        ("connection.url=jdbc:postgresql://db/shop?ssl=${env:TLS}", "the parameter ssl refers to"),
        (
            "connection.url=jdbc:mysql://u@db/shop?forceConnectionTimeZoneToSession=true",
            "the worker's time zone",
        ),
        ("connection.url=jdbc:sqlite:a?password2=hunter2", "connection.url: "),
        ("insert.mode=merge", "\"merge\" is not supported"),
        ("insert.mode=upsert", "need a key"),
        ("delete.enabled=true", "deletes need"),
        ("use.time.zone=Mars/Olympus", "the time zone is not known"),
        ("topics.regex=a.*", "exactly one"),
        ("collection.name.format=${source.db}", "replace it with its value"),
        ("name=", "name: is missing"),
        ("batch.size=2000000", "batch.rows"),
    ] {
        let message = imported(more).expect_err(more);
        assert!(message.contains(expected) && !message.contains("hunter2"), "{more}: {message}");
        assert_eq!(message.lines().count(), 2, "one cause, one line: {message}");
    }
}

#[test]
fn auto_offset_reset_none_keeps_the_takeover_and_points_to_start_none() {
    let (text, outcomes) = imported("consumer.override.auto.offset.reset=none").unwrap();
    assert!(text.contains("start = \"group:") && outcomes.contains("then set start"), "{text}{outcomes}");
}

#[test]
fn settings_are_translated_and_secrets_are_not_printed() {
    let jaas = "consumer.override.sasl.jaas.config=a.ScramLoginModule required \\\r\n  username='app' password=\"hunter2\";";
    for (more, line) in [
        ("", "[sinks.orders_sink]\nstart = \"group:connect-Orders Sink\""),
        (
            "transforms=m,r\ntransforms.m.type=@MaskField$Value\ntransforms.m.fields=pin\n\
             transforms.m.replacement=it's :x\ntransforms.r.type=@ReplaceField$Value\n\
             transforms.r.renames=pin:code\nschema.evolution=basic",
            r#"{ from = "row.pin", sql = "CASE WHEN :code::text IS NOT NULL THEN 'it''s :x' END" }"#,
        ),
        (
            "transforms=c\ntransforms.c.type=@Cast$Value\ntransforms.c.spec=price:INT32",
            r#"columns.price = { sql = "trunc(:price::numeric)::integer" }"#,
        ),
        (
            "decimal.handling.mode=double\nconnection.driver_class=a.B",
            "convert_like = \"debezium-jdbc\"\nround = true",
        ),
        (
            "transforms=t\ntransforms.t.type=@TimestampConverter$Value\ntransforms.t.field=a\n\
             transforms.t.target.type=Timestamp\ntransforms.t.format=yyyy-MM-dd'T'HH:mm:ss",
            "format = \"yyyy-MM-dd'T'HH:mm:ss\"",
        ),
        ("consumer.override.group.id : old", "start = \"group:old\""),
        ("consumer.override.group.id=oncesink-orders_sink", "group = \"oncesink-orders_sink-2\""),
        ("consumer.override.group.id=oncesink-orders_sink-2", "group = \"oncesink-orders_sink-3\""),
        ("topics=shop.public.Orders", "table = \"shop_public_orders\""),
        ("topics=Orders\nquote.identifiers=TRUE", "table = \"Orders\""),
        ("topics=\ntopics.regex=ev_.*", "[\"^(?:ev_.*)$\"]"),
        (
            "pk.mode=record_key\ntask.max=1\nconnection.url=jdbc:postgresql://db/shop?useSSL=false",
            "db/shop\"\n",
        ),
        ("value.converter=@Json\nvalue.converter.replace.null.with.default=false", "mode = \"insert\""),
        (
            "connector.class=io.confluent.connect.jdbc.JdbcSinkConnector\nreplace.null.with.default=false\n\
             insert.mode=upsert\npk.mode=record_key\npk.fields=k\nkey.converter=a.StringConverter",
            "exclude = [\"row.k\"]\ncolumns.k = \"key\"",
        ),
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
            "connection.url=jdbc:mysql://db/shop?user=u&useSSL=true&verifyServerCertificate=true&useUnicode=true\
             &tinyInt1isBit=false&useLegacyDatetimeCode=false&useCursorFetch=true&useAffectedRows=true",
            "mysql://u@db/shop?ssl-mode=VERIFY_CA\"",
        ),
        ("connection.url=jdbc:mariadb://db/shop?user=u&sslMode=verify-full", "ssl-mode=VERIFY_IDENTITY"),
        ("transforms=f\ntransforms.f.type=@Flatten$Value", "flatten = \".\""),
        (
            "connector.class=io.confluent.connect.jdbc.JdbcSinkConnector\nvalue.converter=a.StringConverter\nstring.output.value.column.name=line",
            "format = \"text\"\nconnector_zone = \"UTC\"\nzone = \"UTC\"\ncolumns.line = \"value\"",
        ),
        (
            "connection.url=jdbc:mysql://db/shop?user=u&serverTimezone=Asia/Shanghai&forceConnectionTimeZoneToSession=true",
            "session_time_zone = \"Asia/Shanghai\"",
        ),
        (
            "connection.url=jdbc:mysql://db/shop?user=u&connectionTimeZone=GMT%2B8&forceConnectionTimeZoneToSession=true",
            "session_time_zone = \"+08:00\"",
        ),
        ("connection.url=jdbc:postgresql://db/shop", "session_time_zone = \"UTC\""),
        (
            "connection.url=jdbc:postgresql://db/shop\nuse.time.zone=Europe/Berlin",
            "session_time_zone = \"Europe/Berlin\"",
        ),
        (
            "connection.url=jdbc:mysql://u@db/shop\nuse.time.zone=Asia/Shanghai",
            "session_time_zone = \"+08:00\"",
        ),
        ("connection.url=jdbc:sqlite:shop.db", "url = \"sqlite:shop.db\""),
        (
            "connection.url=jdbc:postgresql://db/shop?pgbouncer=true&connect_timeout=5",
            "shop?connect_timeout=5&pgbouncer=true\"",
        ),
        (
            "connection.url=jdbc:mysql://db/shop?user=u&password=a#b&ssl-mode=REQUIRED",
            "shop?ssl-mode=REQUIRED\"\npassword = \"a#b\"",
        ),
        (jaas, "sasl.username = \"app\"\nsasl.password = \"hunter2\""),
    ] {
        let (text, outcomes) = imported(more).expect(more);
        assert!(text.contains(line) && !outcomes.contains("hunter2"), "{more}: {text}{outcomes}");
    }
    assert!(
        imported("schema.evolution=basic").unwrap().0.contains("create = true\nunknown_fields = \"add\"")
    );
    let (text, _) = imported("schema.evolution=basic\nfield.exclude.list=card").unwrap();
    assert!(text.contains("create = true\nunknown_fields = \"add\"\nexclude = [\"row.card\"]"), "{text}");
    assert!(
        imported("schema.evolution=basic\nfield.include.list=id").unwrap().1.contains("no column is added")
    );
}

#[test]
fn a_zone_that_only_the_driver_uses_is_reported_and_dropped() {
    for parameter in ["serverTimezone=Asia/Shanghai", "connectionTimeZone=LOCAL", "serverTimezone=${env:TZ}"]
    {
        let (text, outcomes) =
            imported(&format!("connection.url=jdbc:mysql://u@db/shop?{parameter}")).unwrap();

        assert!(text.contains("\"mysql://u@db/shop\"") && !text.contains("session_time_zone"), "{text}");
        assert!(outcomes.contains("connectionTimeZone is dropped"), "{outcomes}");
    }
}

#[test]
fn references_to_environment_variables_are_kept_in_addresses() {
    for (setting, expected) in [
        ("connection.url=jdbc:postgresql://${env:X}/shop", "postgres://${env:X}/shop"),
        (
            "connection.url=jdbc:mysql://${env:HOST}:${env:X}/${env:DB}?user=u",
            "mysql://u@${env:HOST}:${env:X}/${env:DB}",
        ),
        ("connection.url=jdbc:sqlite:${env:X}/shop.db", "sqlite:${env:X}/shop.db"),
        ("connection.url=jdbc:postgresql://db/shop?currentSchema=${env:X},a", "[search_path]=${env:X}%2Ca"),
        ("connection.username=app@${env:X}", "postgres://app%40${env:X}@db/shop"),
        (
            "value.converter=io.confluent.connect.avro.AvroConverter\nvalue.converter.schema.registry.url=${env:X}",
            "url = \"${env:X}\"",
        ),
    ] {
        let (text, outcomes) = imported(setting).expect(setting);

        assert!(text.contains(expected), "{text}");
        assert!(outcomes.contains("set the environment variable X"), "{outcomes}");
    }
}

#[test]
fn the_brokers_can_refer_to_environment_variables() {
    for brokers in ["${env:BROKERS}", "${env:HOST}:${env:PORT}"] {
        let file = format!("{BASE}consumer.override.bootstrap.servers={brokers}");
        let mut settings = read::text(&file, "c.properties", ConnectFileRole::Connector).unwrap();

        let text =
            translate(&mut settings, &mut ConfigDraft::default(), None, &crate::Command::bundled().registry)
                .unwrap();
        assert!(text.contains(&format!("brokers = {brokers:?}")), "{text}");
    }
}

#[test]
fn a_setting_that_connect_ignores_is_listed_and_changes_nothing() {
    const TRANSFORM: &str = "transforms=m\ntransforms.m.type=@InsertField$Value";
    for key in ["key.ignore", "transforms.m.odd", "timestamp.fields.list"] {
        let (text, outcomes) = imported(&format!("{TRANSFORM}\n{key}=true")).expect(key);
        assert_eq!(text, imported(TRANSFORM).unwrap().0);
        assert!(outcomes.contains(key) && outcomes.contains("ignored, as in Connect"), "{outcomes}");
    }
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
    for (more, lines) in [
        ("transforms=i", "delete = \"tombstone\"\nzone"),
        ("transforms=f,i", "delete = \"none\""),
        ("transforms=u,f", "delete = \"none\""),
        // Full change events still delete their rows.
        ("transforms=f", "delete = \"tombstone\"\ndelete_events = \"apply-only\""),
        ("transforms=f,u\ndelete.enabled=false", "delete = \"none\""),
        ("transforms=f,u\ntransforms.u.delete.handling.mode=none", "delete_events = \"apply-only\""),
        ("transforms=u\ntransforms.u.type=io.debezium.transforms.UnwrapFromEnvelope", "delete = \"none\""),
        (
            "transforms=u,f\ntransforms.u.delete.handling.mode=rewrite\ntransforms.u.drop.tombstones=false",
            "delete = \"soft:__deleted\"\ndelete_events = \"write\"",
        ),
    ] {
        let (text, _) = with(more).expect(more);
        assert!(text.contains(lines), "{more}: {text}");
    }
    for (more, expected) in [
        ("transforms=f\ntransforms.f.negate=true", "keeps only tombstones"),
        ("transforms=f,u", "whichever your version does"),
        ("transforms=u\ntransforms.u.drop.tombstones=true", "whichever your version does"),
        ("transforms=f\npredicates.p.type=@predicates.HasHeaderKey", "predicates are not supported"),
    ] {
        assert!(with(more).is_err_and(|message| message.contains(expected)), "{more}");
    }
}

#[test]
fn registry_converters_produce_a_schema_registry_section() {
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
        ("~.ignore.default.for.nullables=true", "[schema_registry]"),
        ("~.ssl.truststore.location=/a.jks\n~.ssl.truststore.password=hunter2", "ca = \"/a.jks.pem\""),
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
        let (text, outcomes) = with(more).expect(more);
        assert!(text.contains(lines) && !outcomes.contains("hunter2"), "{more}: {text}{outcomes}");
    }
    let keys = "insert.mode=upsert\nprimary.key.mode=record_key\nkey.converter=io.confluent.connect.avro.AvroConverter\nkey.converter.schema.registry.url=https://a";
    assert!(with(&format!("{keys},https://b")).is_ok());
    for (more, expected) in [
        (keys, "the same registry"),
        ("~.basic.auth.user.info=hunter2", "NAME:PASSWORD"),
        ("~.basic.auth.credentials.source=app:hunter2", "source: the value is none of USER_INFO"),
        ("~.basic.auth.credentials.source=SASL_INHERIT", "login of the brokers. Use USER_INFO"),
        ("~.basic.auth.credentials.source=URL", "URL is not supported. Use USER_INFO"),
        ("~.bearer.auth.credentials.source=OAUTHBEARER", "only the value STATIC_TOKEN"),
        ("~.connect.meta.data=false", "is not supported"),
        ("~.use.latest.version=true", "is not supported"),
        ("~.ssl.keystore.type=PEM\n~.ssl.key.password=hunter2", "Export PEM"),
    ] {
        assert!(
            with(more).is_err_and(|message| message.contains(expected) && !message.contains("hunter2")),
            "{more}"
        );
    }
}

#[test]
fn connector_inherits_settings_from_the_worker() {
    let with_worker = |more: &str| {
        let worker = "bootstrap.servers=w:1\ngroup.id=cluster\nconsumer.security.protocol=SSL\nvalue.converter=x.AvroConverter";
        let mut settings = read::text(&format!("{BASE}{more}"), "c", ConnectFileRole::Connector).unwrap();
        settings.inherit(read::text(worker, "w", ConnectFileRole::Worker).unwrap());
        translate(&mut settings, &mut ConfigDraft::default(), None, &crate::Command::bundled().registry)
    };
    assert!(with_worker("").unwrap_err().message.contains("w:4: value.converter"));
    let text = with_worker("value.converter=org.apache.kafka.connect.json.JsonConverter").unwrap();
    assert!(text.starts_with("[kafka]\nbrokers = \"w:1\"\nsecurity.protocol = \"SSL\"\n\n"), "{text}");
}

/// Returns the schema and the table that an imported file writes this topic to.
fn table_of(text: &str, topic: &str) -> (Option<String>, String) {
    let file: toml::Table = text.parse().unwrap();
    let (sink, mapping) = (&file["sinks"]["orders_sink"], &file["sinks"]["orders_sink"]["table"]);
    let routers: Vec<RegexRouter> =
        mapping.get("rename_topic").map_or(Vec::new(), |list| list.clone().try_into().unwrap());
    let mut template = mapping["table"].as_str().unwrap().to_owned();
    let listed = sink["topics"][0].as_str().unwrap();
    let groups = regex::Regex::new(listed).unwrap().captures(topic).expect("the sink reads the topic");
    let renamed = match template.contains("${1") {
        true => groups[1].to_owned(),
        false => RegexRouter::rename(&routers, topic),
    };
    template = template.replace("${1", "${topic");
    let name = expand(&template, &renamed).unwrap();
    (name.schema, name.table)
}

#[test]
fn each_sink_s_rules_for_table_names_hold_for_listed_topics_and_for_patterns() {
    const CONFLUENT: &str = "connector.class=io.confluent.connect.jdbc.JdbcSinkConnector\n";
    const AIVEN: &str = "connector.class=io.aiven.connect.jdbc.JdbcSinkConnector\n";
    let route = |regex: &str, to: &str| {
        format!(
            "transforms=r\ntransforms.r.type=@RegexRouter\ntransforms.r.regex={regex}\ntransforms.r.replacement={to}"
        )
    };
    for (sink, more, topic, schema, table) in [
        ("", "", "shop.public.Boats", None, "shop_public_boats"),
        ("", "connection.url=jdbc:mysql://u@db/shop", "shop.Boats", None, "shop_Boats"),
        ("", "collection.name.format=db.${source.schema}.${source.table}", "shop.x.A.B", Some("a"), "b"),
        ("", "collection.name.format=Copy_${source.table}", "shop", None, "copy_${value.source.table|lower}"),
        ("", &route("shop(.*)", "X.$1"), "shop-A.b", None, "x_-a_b"),
        ("", &route(".*[.](.*)", "$1"), "shop.a.b", None, "b"),
        ("", &route("other(.*)", "$1"), "shop.a", None, "shop_a"),
        (CONFLUENT, "", "shop.Boats", Some("shop"), "Boats"),
        (CONFLUENT, "quote.sql.identifiers=never", "shop.public.Boats", Some("public"), "boats"),
        (CONFLUENT, "collection.name.format=other", "shop", None, "shop"),
        (CONFLUENT, &route("shop(.*)", "sales.t$1"), "shop_A", Some("sales"), "t_A"),
        (AIVEN, "table.name.normalize=true\ntable.name.format=a.${topic}", "shop.B-c", None, "a_shop_B_c"),
    ] {
        for topics in [format!("topics={topic}"), "topics=\ntopics.regex=shop.*".to_owned()] {
            let (text, _) = imported(&format!("{sink}{topics}\n{more}")).expect(more);
            assert_eq!(table_of(&text, topic), (schema.map(str::to_owned), table.to_owned()), "{text}");
        }
    }
}

#[test]
fn case_is_ignored_where_the_connector_ignores_it() {
    const MYSQL: &str = "connection.url=jdbc:mysql://u@db/shop";
    for (class, more, ignores_case) in [
        ("debezium.connector", "", true),
        ("debezium.connector", MYSQL, true),
        ("debezium.connector", "quote.identifiers=true", false),
        ("confluent.connect", "", false),
        ("confluent.connect", "quote.sql.identifiers=NEVER", true),
        ("confluent.connect", MYSQL, true),
        ("aiven.connect", "sql.quote.identifiers=false", true),
    ] {
        let (text, _) =
            imported(&format!("connector.class=io.{class}.jdbc.JdbcSinkConnector\n{more}")).unwrap();
        assert_eq!(text.contains("names = \"ignore-case\""), ignores_case, "{class} {more}: {text}");
    }
}

#[test]
fn yaml_and_decorated_json_give_the_same_file_as_properties() {
    let class = "io.debezium.connector.jdbc.JdbcSinkConnector";
    let config = r#"{"topics": ["orders"], "connection.url": "jdbc:postgresql://db/shop", "batch.size": 7}"#;
    let spec = format!(r#"{{"class": "{class}", "tasksMax": 2, "config": {config}}}"#);
    let yaml = format!(
        "apiVersion: v1\nkind: KafkaConnect\nspec:\n  bootstrapServers: k:9092\n---\n\
         apiVersion: v1\nkind: KafkaConnector\nspec:\n  class: a.Source\n---\n\
         apiVersion: v1\nkind: KafkaConnector\nmetadata:\n  name: Orders Sink\nspec: {spec}\n"
    );
    let resource = format!(
        r#"{{"apiVersion": "v1", "kind": "KafkaConnector", "metadata": {{"name": "Orders Sink"}}, "spec": {spec}}}"#
    );
    let fenced = format!(
        "```json\n// From the wiki\n{}\n```",
        config.replace('{', &format!(r#"{{"name": "Orders Sink", "connector.class": "{class}", "#))
    );
    let import = |connector: &str, worker: &str| {
        let mut settings = read::text(connector, "c", ConnectFileRole::Connector).unwrap();
        settings.inherit(read::text(worker, "w", ConnectFileRole::Worker).unwrap());
        translate(&mut settings, &mut ConfigDraft::default(), None, &crate::Command::bundled().registry)
            .map_err(|failed| failed.message)
    };
    let confluent = format!(
        "apiVersion: platform.confluent.io/v1beta1\nkind: Connector\nmetadata:\n  name: other\n\
         spec:\n  name: Orders Sink\n  class: {class}\n  taskMax: 2\n  configs: {config}\n"
    );
    for text in [&yaml, &resource, &fenced, &confluent] {
        assert_eq!(import(text, &yaml), Ok(imported("batch.size=7").unwrap().0), "{text}");
    }
    assert!(
        import(&format!("curl -d '{config}'"), &yaml)
            .is_err_and(|message| message.contains("The file must be"))
    );
}

#[test]
fn unreadable_connector_file_is_reported() {
    for (text, expected) in [
        ("{\"a\": 1,}", "line 1"),
        ("apiVersion: v1\nkind: Secret", "or Connector, but found 0. The file has: Secret"),
        ("apiVersion: v1\nkind: [", "this is not YAML"),
        ("[{}]", "one connector"),
        ("{\"topics\": [{}]}", "a list of these"),
        ("\na=C:\\users", "f:2: \\u"),
    ] {
        assert!(
            read::text(text, "f", ConnectFileRole::Connector)
                .is_err_and(|message| message.contains(expected)),
            "{text}"
        );
    }
}

#[test]
fn defaults_replace_nulls_unless_every_step_keeps_them() {
    const KEEPS: &str =
        "value.converter=@Json\nvalue.converter.~=false\ntransforms.t.type=@InsertField$Value";
    for (more, replaces) in [
        ("", false),
        ("value.converter.~=true", true),
        ("value.converter=", true),
        ("transforms=t", true),
        ("transforms=t\ntransforms.t.~=false", false),
        ("transforms=t\ntransforms.t.type=@Unwrap", false),
        ("connector.class=io.confluent.connect.jdbc.JdbcSinkConnector", true),
        ("connector.class=io.confluent.connect.jdbc.JdbcSinkConnector\n~=false", false),
    ] {
        let (text, _) =
            imported(&format!("{KEEPS}\n{more}").replace('~', converters::NULL_DEFAULT)).expect(more);
        assert_eq!(text.contains("schema_defaults = true"), replaces, "{more}");
    }
}

#[test]
fn use_ssl_verifies_the_server_only_for_the_driver_of_mariadb() {
    for (url, mode) in [
        ("mysql://db/shop?useSSL=true", "REQUIRED"),
        ("mariadb://db/shop?useSSL=true", "VERIFY_IDENTITY"),
        ("mariadb://db/shop?useSSL=true&trustServerCertificate=true", "REQUIRED"),
        ("mariadb://db/shop?useSSL=true&disableSslHostnameVerification=true", "VERIFY_CA"),
    ] {
        let (text, _) = imported(&format!("connection.url=jdbc:{url}")).unwrap();
        assert!(text.contains(&format!("?ssl-mode={mode}")), "{url}: {text}");
    }
}
