//! Tests the formats of workers, their logins, and drafts.

use super::*;

const STRIMZI: &str =
    "apiVersion: kafka.strimzi.io/v1beta2\nkind: KafkaConnect\nspec:\n  bootstrapServers: k:9093\n  ";

/// Returns the `[kafka]` and `[schema_registry]` sections of the new file, and the report with its commands.
fn with_worker(connector: &str, worker: &str) -> Result<(String, String), String> {
    let mut settings = read::text(&format!("{BASE}{connector}"), "c", ConnectFileRole::Connector)?;
    settings.inherit(read::text(worker, "w", ConnectFileRole::Worker)?);

    let text =
        translate(&mut settings, &mut ConfigDraft::default(), None, &crate::Command::bundled().registry);
    let text = text.map_err(|failed| failed.message)?;
    let report = format!("{}\n{}", json!(settings.outcomes()), settings.commands().join("\n"));
    assert!(!report.contains("hunter2"), "{report}");
    Ok((text.split("[sinks.").next().unwrap().to_owned(), report))
}

/// Returns a worker with these consumer properties, which are separated by `|`.
fn consumer(properties: &str) -> String {
    format!("bootstrap.servers=k:9093\nconsumer.{}", properties.replace('|', "\nconsumer."))
}

fn assert_imports(worker: &str, lines: &[&str], reported: &str) {
    let (text, report) = with_worker("", worker).expect(worker);

    assert!(lines.iter().all(|line| text.contains(line)), "{worker}\n{text}");
    assert!(report.contains(reported), "{worker}\n{report}");
}

#[test]
fn the_variables_of_both_images_give_the_same_file_as_properties() {
    let properties = "bootstrap.servers=k:9093\nvalue.converter=io.confluent.connect.avro.AvroConverter\n\
        value.converter.schema.registry.url=http://r\nvalue.converter.request.header.x-a_b=1\n\
        consumer.security.protocol=SASL_SSL\nconsumer.sasl.mechanism=PLAIN\n\
        consumer.sasl.jaas.config=a.PlainLoginModule required username='u' password='hunter2';";
    let shared = "PS1=\\u@\\h\nCONNECT_VALUE_CONVERTER_SCHEMA_REGISTRY_URL=\"http://r\"\n\
        CONNECT_VALUE_CONVERTER_REQUEST_HEADER_X___A__B=1\nCONNECT_CONSUMER_SECURITY_PROTOCOL=SASL_SSL\n\
        CONNECT_CONSUMER_SASL_JAAS_CONFIG=a.PlainLoginModule required \\\r\n  username='u' password='hunter2';\n\
        CONNECT_CONSUMER_SASL_MECHANISM=PLAIN\nconsumer.client.rack=unread\n";

    for prefix in ["CONNECT_", ""] {
        let variables = format!(
            "{shared}{prefix}BOOTSTRAP_SERVERS=k:9093\n{prefix}VALUE_CONVERTER=io.confluent.connect.avro.AvroConverter"
        );
        let (text, report) = with_worker("", &variables).unwrap();

        assert_eq!(text, with_worker("", properties).unwrap().0);
        assert!(report.contains("CONNECT_CONSUMER_SECURITY_PROTOCOL") && report.contains("w:4"), "{report}");
    }
}

#[test]
fn worker_settings_that_do_not_reach_the_sink_are_reported() {
    assert_imports(
        "BOOTSTRAP_SERVERS=k:1\nCONNECT_VALUE_CONVERTER=a.Avro",
        &[],
        "Debezium's image overwrites it",
    );
    assert_imports("bootstrap.servers=k:1\nsecurity.protocol=SSL", &[], "only consumer.security.protocol");
}

#[test]
fn a_comment_after_the_brokers_is_no_part_of_their_address() {
    for worker in [
        "bootstrap.servers=k:1,k:2 # Production.",
        "CONNECT_BOOTSTRAP_SERVERS=k:1,k:2 # Production.",
        "export BOOTSTRAP_SERVERS=\"k:1,k:2\"  # It was \"k:3\"",
    ] {
        assert_imports(worker, &["brokers = \"k:1,k:2\"\n"], "");
    }
}

#[test]
fn cipher_suites_get_the_names_of_openssl() {
    let tls13 = "ssl.cipher.suites=TLS_AES_256_GCM_SHA384, TLS_AES_128_GCM_SHA256";
    let mixed = format!("{tls13},TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,TLS_RSA_WITH_AES_128_CBC_SHA");

    assert_imports(&consumer(tls13), &["k:9093\"\n\n"], "offers the default ciphers");
    assert_imports(&consumer(&mixed), &["suites = \"ECDHE-RSA-AES256-GCM-SHA384:AES128-SHA\""], "TLS 1.3");
}

#[test]
fn the_config_of_strimzi_overrides_its_authentication() {
    let worker = format!(
        "{STRIMZI}authentication: {{type: plain, username: u, passwordSecret: {{secretName: s, password: p}}}}\n  \
         config: {{consumer.sasl.jaas.config: a.PlainLoginModule required username='own' password='hunter2';}}"
    );

    let lines = ["username = \"own\"", "password = \"hunter2\"", "mechanism = \"PLAIN\""];
    assert_imports(&worker, &lines, "overrides the value from");
}

#[test]
fn the_rack_of_strimzi_is_reported() {
    let worker = format!("{STRIMZI}rack: {{topologyKey: topology.kubernetes.io/zone}}");

    assert_imports(
        &worker,
        &[],
        "ONCESINK_KAFKA__CLIENT__RACK in each pod to the label topology.kubernetes.io/zone",
    );
}

#[test]
fn java_logins_are_translated() {
    const TOKEN: &str = "security.protocol=SASL_SSL|sasl.mechanism=OAUTHBEARER";
    const IAM: &str = "security.protocol=SASL_SSL|sasl.mechanism=AWS_MSK_IAM";

    let cases: [(String, &[&str], &str); 11] = [
        (
            r#"sasl.jaas.config=a.PlainLoginModule required username=u password="hunter2\\"x";"#.into(),
            &["\"u\"", "hunter2\"x"],
            "",
        ),
        (
            "sasl.mechanism=PLAIN|sasl.jaas.config=${file:/s:jaas}".into(),
            &["${env:KAFKA_USER}"],
            "KAFKA_PASSWORD",
        ),
        (
            format!(
                "{TOKEN}|sasl.oauthbearer.token.endpoint.url=https://i/t|sasl.login.connect.timeout.ms=9|\
                 sasl.login.callback.handler.class=a.OAuthBearerLoginCallbackHandler|\
                 sasl.jaas.config=a.OAuthBearerLoginModule required clientId='c' clientSecret='hunter2' \
                 extension_logicalCluster='l';"
            ),
            &[
                "method = \"oidc\"",
                "client.id = \"c\"",
                "secret = \"hunter2\"",
                "extensions = \"logicalCluster=l\"",
            ],
            "",
        ),
        (
            format!("{TOKEN}|sasl.oauthbearer.token.endpoint.url=file:///t"),
            &["method = \"file\"", "file = \"/t\""],
            "",
        ),
        (
            format!(
                "{IAM}|sasl.jaas.config=a.IAMLoginModule required awsRoleArn=\"arn:r\" awsProfileName=\"p\";"
            ),
            &["\"OAUTHBEARER\"", "\"aws-msk-iam\"", "role.arn = \"arn:r\"", "region = \"${env:AWS_REGION}\""],
            "AWS_PROFILE",
        ),
        (
            format!(
                "{TOKEN}|sasl.login.callback.handler.class=a.IAMOAuthBearerLoginCallbackHandler|\
                 bootstrap.servers=b-1.a.b.c2.kafka.eu-west-1.amazonaws.com:9098"
            ),
            &["method = \"aws-msk-iam\"\nsecurity.protocol"],
            "",
        ),
        (
            "ssl.keystore.type=PEM|ssl.keystore.location=/k|ssl.key.password=hunter2".into(),
            &["certificate.location = \"/k\"", "key.location = \"/k\"", "key.password = \"hunter2\""],
            "",
        ),
        (
            "ssl.keystore.type=PKCS12|ssl.keystore.location=/k|ssl.keystore.password=${env:P}".into(),
            &["keystore.location = \"/k\"", "keystore.password = \"${env:P}\""],
            "",
        ),
        (
            "ssl.keystore.key=-----BEGIN PRIVATE KEY----- hunter2 AA -----END PRIVATE KEY-----".into(),
            &["-----BEGIN PRIVATE KEY-----\nhunter2AA\n-----END PRIVATE KEY-----\n"],
            "",
        ),
        (
            "ssl.keystore.location=/k.jks|ssl.keystore.password=hunter2|ssl.key.password=hunter2".into(),
            &["k:9093\"\nssl.certificate.location = \"/k.jks.pem\"\nssl.key.location = \"/k.jks.pem\"\n\n"],
            "openssl pkcs12 -nodes -in /k.jks.p12 -out /k.jks.pem",
        ),
        (
            "ssl.truststore.location=${env:D}/a $b.jks|ssl.truststore.password=hunter2".into(),
            &["ssl.ca.location = \"${env:D}/a $b.jks.pem\""],
            r#"keytool -list -rfc -keystore "${D}/a \$b.jks" >"#,
        ),
    ];
    for (properties, lines, reported) in cases {
        assert_imports(&consumer(&properties), lines, reported);
    }
}

#[test]
fn the_logins_of_strimzi_refer_to_mounted_secrets() {
    let cases: [(&str, &[&str]); 7] = [
        ("tls: {}", &["k:9093\"\nsecurity.protocol = \"SSL\"\n\n"]),
        (
            "tls: {trustedCertificates: [{secretName: a-cluster-ca-cert, pattern: '*.crt'}]}\n  \
             authentication: {type: tls, certificateAndKey: {secretName: s, certificate: c, key: k}}",
            &[
                "\"SSL\"",
                "ca.location = \"/run/secrets/a-cluster-ca-cert/ca.crt\"",
                "key.location = \"/run/secrets/s/k\"",
            ],
        ),
        (
            "tls: {trustedCertificates: [{secretName: s, certificate: a}, {secretName: s, certificate: b}]}",
            &["${file:/run/secrets/s/a}\n${file:/run/secrets/s/b}"],
        ),
        (
            "authentication: {type: scram-sha-512, username: u, passwordSecret: {secretName: s, password: p}}",
            &["\"SASL_PLAINTEXT\"", "\"SCRAM-SHA-512\"", "password = \"${file:/run/secrets/s/p}\""],
        ),
        (
            "tls: {}\n  authentication: {type: oauth, clientId: c, tokenEndpointUri: 'https://i/t', \
             clientSecret: {secretName: s, key: k}, tlsTrustedCertificates: [{secretName: s, certificate: c}]}",
            &[
                "\"SASL_SSL\"",
                "secret = \"${file:/run/secrets/s/k}\"",
                "https.ca.location = \"/run/secrets/s/c\"",
            ],
        ),
        (
            "authentication: {type: oauth, accessToken: {secretName: s, key: k}}",
            &["file = \"/run/secrets/s/k\""],
        ),
        (
            "authentication: {type: custom, sasl: true, config: {sasl.mechanism: AWS_MSK_IAM}}",
            &["aws-msk-iam"],
        ),
    ];
    for (section, lines) in cases {
        let reported = if section.contains("secretName: s") { "secret at /run/secrets/s" } else { "" };
        assert_imports(&format!("{STRIMZI}{section}"), lines, reported);
    }
}

#[test]
fn strimzi_overrides_the_protocol_in_its_config() {
    for (sections, line, protocol) in [
        ("config: {security.protocol: SSL}", "k:9093\"\n\n", "PLAINTEXT"),
        ("config: {consumer.security.protocol: SSL}", "protocol = \"PLAINTEXT\"", "PLAINTEXT"),
        ("tls: {}\n  config: {consumer.security.protocol: SASL_SSL}", "protocol = \"SSL\"", "SSL"),
    ] {
        let reported = format!("ignored, because Strimzi derives {protocol} from");
        assert_imports(&format!("{STRIMZI}{sections}"), &[line], &reported);
    }
}

#[test]
fn a_draft_keeps_the_rest_of_a_login_with_a_refused_field() {
    for (field, value) in [
        ("audience", "a"),
        ("clientAssertion", "{secretName: s}"),
        ("disableTlsHostnameVerification", "true"),
        ("refreshToken", "{secretName: s, key: r}"),
        ("tlsTrustedCertificates", "[{secretName: s, pattern: a}]"),
        ("tlsTrustedCertificates", "[{secretName: s, certificate: a}, {secretName: s, certificate: b}]"),
    ] {
        let worker = format!(
            "{STRIMZI}tls: {{}}\n  authentication: {{type: oauth, clientId: c, tokenEndpointUri: 'https://i/t', \
             clientSecret: {{secretName: s, key: k}}, {field}: {value}}}"
        );
        let mut settings = read::text(BASE, "c", ConnectFileRole::Connector).unwrap();
        settings.inherit(read::text(&worker, "w", ConnectFileRole::Worker).unwrap());
        let mut draft = ConfigDraft::default();
        translate(&mut settings, &mut draft, None, &crate::Command::bundled().registry).expect_err(field);

        let text = unresolved::text(&mut settings, &mut draft);
        assert!(matches!(&settings.refusal_lines()[..], [line] if line.contains(field)), "{text}");
        for kept in ["SASL_SSL", "oidc", "c", "https://i/t", "${file:/run/secrets/s/k}"] {
            assert!(text.contains(&format!(" = \"{kept}\"")), "{text}");
        }
    }
}

#[test]
fn a_kerberos_login_needs_the_feature_and_a_keytab_in_the_environment() {
    for login in [
        "sasl.mechanism=GSSAPI",
        "sasl.kerberos.service.name=kafka|sasl.kerberos.ticket.renew.jitter=0.1",
        "sasl.jaas.config=a.Krb5LoginModule required keyTab='hunter2';",
    ] {
        let message = with_worker("", &consumer(&format!("security.protocol=SASL_SSL|{login}"))).unwrap_err();

        assert!(
            message.contains("Cargo feature kerberos") && message.contains("KRB5_CLIENT_KTNAME"),
            "{message}"
        );
        assert!(message.lines().count() == 2 && !message.contains("hunter2"), "{message}");
    }
}

#[test]
fn a_connector_overrides_the_login_of_strimzi() {
    let worker = format!(
        "{STRIMZI}authentication: {{type: plain, username: u, passwordSecret: {{secretName: s, password: p}}}}"
    );
    let connector =
        "consumer.override.sasl.jaas.config=a.PlainLoginModule required username='own' password='x';";

    let (text, _) = with_worker(connector, &worker).unwrap();
    assert!(text.contains("\"own\"") && !text.contains("/run/secrets"), "{text}");
}

#[test]
fn an_unusable_worker_is_refused_with_its_cause() {
    let token =
        |more: &str| consumer(&format!("security.protocol=SASL_SSL|sasl.mechanism=OAUTHBEARER{more}"));

    for (worker, expected) in [
        (String::new(), "w: this file has no setting of a worker"),
        ("PATH=/bin\nCONNECT_PASSWORD=hunter2".into(), "no setting of a worker"),
        ("A=1\nexport CONNECT_BOOTSTRAP_SERVERS=\"$hunter2\"".into(), "w:2: a shell would expand"),
        ("services:\n  connect:\n    environment:\n      group.id: a".into(), "Compose files are not read"),
        (
            consumer("sasl.jaas.config=a.Krb5LoginModule required keyTab='hunter2';"),
            "this login is not supported",
        ),
        (token(""), "needs a token endpoint"),
        (token("|sasl.jaas.config=a oauth.access.token='hunter2';"), "set oauth.access.token.location"),
        (
            token(
                "|sasl.jaas.config=a oauth.token.endpoint.uri='https://i' oauth.client.assertion='hunter2';",
            ),
            "set oauth.client.assertion.location",
        ),
        (
            token("|sasl.login.callback.handler.class=a.Own|sasl.jaas.config=a x='hunter2';"),
            "in an unknown way",
        ),
        (
            token("|sasl.jaas.config=a oauth.token.endpoint.uri='https://i' oauth.refresh.token='hunter2';"),
            "not supported: oauth.refresh.token",
        ),
        (
            format!("{STRIMZI}authentication: {{type: plain}}"),
            "spec.authentication: its field username is missing",
        ),
        (
            format!(
                "{STRIMZI}authentication: {{type: oauth, tokenEndpointUri: 'https://i', refreshToken: {{}}}}"
            ),
            "refreshToken is not supported",
        ),
        (
            format!("{STRIMZI}tls: {{trustedCertificates: [{{secretName: s, pattern: a}}]}}"),
            "Name each of them",
        ),
    ] {
        let message = with_worker("", &worker).expect_err(&worker);
        assert!(message.contains(expected) && !message.contains("hunter2"), "{worker}: {message}");
        assert!(message.lines().count() <= 2, "one cause, one line: {message}");
    }
}

#[test]
fn settings_of_glue_that_change_no_row_are_accepted() {
    let glue = "value.converter=com.amazonaws.services.schemaregistry.kafkaconnect.AWSKafkaAvroConverter\n\
                value.converter.region=eu-west-1";

    for setting in [
        "assumeRoleSessionName=a",
        "compatibilitySetting=FULL",
        "compressionType=ZLIB",
        "connect.meta.data=true",
        "decimal.format=NUMERIC",
        "enhanced.avro.schema.support=true",
        "registryName=a",
    ] {
        let (text, _) = imported(&format!("{glue}\nvalue.converter.{setting}")).expect(setting);
        assert_eq!(text, imported(glue).unwrap().0);
    }
}

#[test]
fn a_draft_lists_what_is_left_and_keeps_the_rest() {
    let cases: [(&str, &[&str], &str); 8] = [
        (
            "transforms=t\ntransforms.t.type=a.Own\ntransforms.t.key=hunter2",
            &["c:7: transforms.t.type"],
            "table = \"orders\"",
        ),
        (
            "connection.url=jdbc:postgresql://db/shop?aa=hunter2&sslmode=require&zz=1",
            &["\"aa\"", "\"zz\""],
            "db/shop?sslmode=require\"",
        ),
        ("connection.url=${file:/s:url}", &["config provider", "(target)"], "topics = [\"orders\"]"),
        ("collection.name.format=${source.db}", &["placeholder"], "mode = \"insert\""),
        ("name=", &["name: is missing"], "[sinks.unnamed]"),
        ("batch.size=2000000", &["batch.rows"], "batch.rows = 2000000"),
        ("connector.class=JdbcSinkConnector", &["assumes Confluent's"], "confluent-jdbc"),
        (
            "connector.class=MySqlSink\nconnection.url=\nconnection.host=h\nconnection.port=1\nconnection.user=u\n\
             db.name=d\nssl.mode=require\ninput.data.format=AVRO\nkafka.api.key=k\nkafka.api.secret=hunter2",
            &["lcc-ID in start", "schema.registry.url: is missing"],
            "mysql://u@h:1/d?ssl-mode=REQUIRED",
        ),
    ];
    for (more, listed, kept) in cases {
        let file = format!("{BASE}connection.password=hunter2\n{more}");
        let mut settings = read::text(&file, "c", ConnectFileRole::Connector).unwrap();
        let mut draft = ConfigDraft::default();
        translate(&mut settings, &mut draft, Some("k:1"), &crate::Command::bundled().registry)
            .expect_err(more);

        let text = unresolved::text(&mut settings, &mut draft);
        let parsed: toml::Table = text.parse().expect(&text);
        let entries = parsed["resolve_before_running"].as_array().unwrap();
        let list = String::from_iter(entries.iter().map(|entry| entry.as_str().unwrap()));

        assert!(listed.iter().all(|part| list.contains(part)) && text.contains(kept), "{text}");
        let mut with_secret = text.lines().filter(|line| line.contains("hunter2"));
        assert!(with_secret.all(|line| line.ends_with("password = \"hunter2\"")), "{text}");
    }
}

#[test]
fn variables_that_change_the_converters_or_the_stores_are_refused() {
    let apicurio = "BOOTSTRAP_SERVERS=k:1\nAPICURIO_REGISTRY=http://r";
    let refusal = with_worker("", apicurio).unwrap_err();
    assert!(refusal.contains("w (APICURIO_REGISTRY): VALUE_CONVERTER"), "{refusal}");

    let stores = "CONNECT_BOOTSTRAP_SERVERS=k:1\nKAFKA_OPTS=-Djavax.net.ssl.trustStorePassword=hunter2";
    let refusal = with_worker("", stores).unwrap_err();
    assert!(refusal.contains("KAFKA_OPTS: its javax.net.ssl") && !refusal.contains("hunter2"), "{refusal}");
}

#[test]
fn a_login_without_credentials_is_reported() {
    let worker = consumer("security.protocol=SASL_SSL|sasl.mechanism=PLAIN");

    assert_imports(&worker, &["PLAIN"], "add sasl.username and sasl.password");
}

#[test]
fn a_binary_client_key_of_postgres_is_converted() {
    let url = "connection.url=jdbc:postgresql://h/d?sslcert=/c.crt&sslkey=/c.pk8";
    let (_, report) = with_worker(url, "bootstrap.servers=k:1").unwrap();

    assert!(report.contains("openssl pkey -inform DER -in /c.pk8 -out /c.pk8.pem"), "{report}");
}
