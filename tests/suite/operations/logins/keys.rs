//! Mistakes in the authentication options. The tests use `config`, which creates no client.

use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn invalid_authentication_options_are_rejected_with_their_line() {
    let sasl = |mechanism: &str| format!("security.protocol = 'SASL_SSL'\nsasl.mechanism = '{mechanism}'\n");
    let token = |keys: &str| format!("{}sasl.oauthbearer = {{ {keys} }}", sasl("OAUTHBEARER"));
    let oidc = |url: &str, more: &str| {
        token(&format!("method = 'oidc', client.id = 'a', token.endpoint.url = '{url}'{more}"))
    };
    let file = |more: &str| token(&format!("method = 'file', token.file = 't'{more}"));

    for (lines, expected) in [
        (sasl("GSSAPI"), ":4: kafka: \"sasl.mechanism\": Kerberos (GSSAPI) needs Cyrus SASL"),
        (sasl("GSSAPI"), "from source with the Cargo feature kerberos"),
        ("security.protocol = 'sasl_ssl'".to_owned(), "sasl.mechanism is not set"),
        (sasl("AWS_MSK_IAM"), "method = \"aws-msk-iam\""),
        (sasl("oauthbearer"), "write exactly OAUTHBEARER"),
        (token("method = 'odic'"), ":5: kafka: \"sasl.oauthbearer.method\": unknown value"),
        (token("method = 'file', token.fiel = 't'"), "sasl.oauthbearer.token.file"),
        (token("method = 'aws-msk-iam'"), "set sasl.oauthbearer.aws.region"),
        (token("method = 'aws-msk-iam', aws.region = 'Frankfurt'"), "such as eu-central-1"),
        (oidc("https://localhost", ""), "needs sasl.oauthbearer.client.secret"),
        (oidc("localhost/token", ""), "write https://host/path"),
        (oidc("https://a:s3cret@localhost", ""), "without user and password"),
        (oidc("https://localhost", ", client.secret = 's3cret', client.assertion.file = 'a'"), "either"),
        (file(", scope = 'a'"), "scope\": it has no effect with"),
        (file(", extensions = 'logical_cluster=a'"), "only letters"),
        (file("").replace("OAUTHBEARER", "PLAIN"), "no effect without"),
        (file("").replace("SASL_SSL", "SSL"), "needs security.protocol"),
    ] {
        let file = format!(
            "[kafka]\nbrokers = 'localhost'\n{lines}\n[sinks.a]\ntopics = ['t']\ntarget = {{ kind = 'sqlite', url = 'sqlite:a.db' }}"
        );
        let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &file);
        assert_command_output(launch.args(["config", "--resolved"]), 2, expected).await;
    }
}
