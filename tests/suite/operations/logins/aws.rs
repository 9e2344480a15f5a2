//! Amazon MSK authentication, with local stand-ins for all AWS services.
//!
//! Every command must come from [`Cloud::command`], which points STS and the instance metadata service at
//! loopback, and hides the credentials of the user who runs the tests.

use std::sync::Mutex;

use oncesink_test_support::kafka::IamKafka;
use oncesink_test_support::web::{self, Answer, Request};

use super::*;

const OAUTH_OPTIONS: &str =
    "security.protocol = 'SASL_PLAINTEXT'\nsasl.mechanism = 'OAUTHBEARER'\n[kafka.sasl.oauthbearer]\n";
const ROLE: &str = "arn:aws:iam::1:role/sink";
const AUTH_TOKEN: &str = "pass+s3cret";
const KEYS: &str = "ACCESS_KEY_ID=lasting SECRET_ACCESS_KEY=lasting-s3cret";
const PROFILES: &str = "[sso]\r\nsso_session = a\r\n\r\n[shop]\r\naws_access_key_id=lasting\r\naws_secret_access_key = lasting-s3cret\r\n[other]\r\naws_access_key_id = other\r\n";
const FAR_FUTURE: &str = "2999-01-01T00:00:00Z";

struct Cloud {
    pipeline: TestPipeline,
    url: String,
    /// The IDs of the access keys that the mock services have issued.
    issued_keys: Arc<Mutex<Vec<&'static str>>>,
    _kafka: IamKafka,
}

impl Cloud {
    async fn start(stem: &str) -> Self {
        let kafka = IamKafka::start().await;
        let mut pipeline = pipeline_on(&kafka.cluster, stem).await;
        pipeline.brokers.clone_from(&kafka.address);
        pipeline.kafka_lines =
            format!("{OAUTH_OPTIONS}method = 'aws-msk-iam'\naws.region = 'eu-central-1'\n");

        let issued_keys = Arc::<Mutex<Vec<_>>>::default();
        let recorded = Arc::clone(&issued_keys);
        let url = web::serve(None, move |request| answer(request, &mut recorded.lock().unwrap()));
        Self { pipeline, url, issued_keys, _kafka: kafka }
    }

    /// Builds a command with these environment variables, whose names omit the `AWS_` prefix.
    fn command(&self, args: &[&str], variables: &str) -> Launch {
        let inherited = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
        let launch = inherited
            .filter(|name| name.starts_with("AWS_"))
            .fold(self.pipeline.command(args), |launch, name| launch.env(&name, ""))
            .env("AWS_ENDPOINT_URL_STS", &self.url)
            .env("AWS_EC2_METADATA_SERVICE_ENDPOINT", &self.url)
            .env("AWS_SHARED_CREDENTIALS_FILE", "profiles")
            .file("profiles", PROFILES)
            .file("pass", AUTH_TOKEN);

        let variables = variables.split(' ').filter_map(|pair| pair.split_once('='));
        variables.fold(launch, |launch, (name, value)| launch.env(&format!("AWS_{name}"), value))
    }

    fn take_issued_keys(&self) -> String {
        let mut issued_keys = std::mem::take(&mut *self.issued_keys.lock().unwrap());
        issued_keys.sort_unstable();
        issued_keys.dedup();
        issued_keys.join(" ")
    }
}

fn answer(request: &Request, issued_keys: &mut Vec<&'static str>) -> Answer {
    let has_token = |name| request.get(name) == AUTH_TOKEN;
    let has_instance_token = has_token("x-aws-ec2-metadata-token");
    let is_action = |action| {
        ["Action", "RoleArn", "RoleSessionName", "Version"].map(|name| request.get(name))
            == [action, ROLE, "oncesink", "2011-06-15"]
    };
    let is_signed = request.get("X-Amz-Credential").ends_with("/eu-central-1/sts/aws4_request");

    let (id, expiration) = match &*request.route {
        "PUT /latest/api/token" if !request.get("x-aws-ec2-metadata-token-ttl-seconds").is_empty() => {
            return Some((200, AUTH_TOKEN.into()));
        }
        "GET /latest/meta-data/iam/security-credentials/" if has_instance_token => {
            return Some((200, "node\n".into()));
        }
        "GET /latest/meta-data/iam/security-credentials/node" if has_instance_token => {
            ("instance", FAR_FUTURE)
        }
        "GET /pod" if has_token("authorization") => ("pod", FAR_FUTURE),
        "GET /pod/old" => ("old", "2020-01-01T00:00:00Z"),
        "POST /" if is_action("AssumeRoleWithWebIdentity") && has_token("WebIdentityToken") => {
            ("web", FAR_FUTURE)
        }
        "GET /" if is_action("AssumeRole") && is_signed => ("role", FAR_FUTURE),
        _ => return Some((403, "<Error><Code>AccessDenied</Code><Message>s3cret</Message></Error>".into())),
    };

    issued_keys.push(id);
    let body = match id {
        "web" | "role" => format!(
            "<Credentials><AccessKeyId>{id}</AccessKeyId><SecretAccessKey>{id}-s3cret</SecretAccessKey>\n\
             <SessionToken>{id}+s3cret/=</SessionToken><Expiration>{expiration}</Expiration></Credentials>"
        ),
        _ => format!(
            r#"{{"AccessKeyId":"{id}","SecretAccessKey":"{id}-s3cret","Token":"{id}+s3cret/=","Expiration":"{expiration}"}}"#
        ),
    };
    Some((200, body))
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_first_configured_source_of_credentials_is_used() {
    let mut cloud = Cloud::start("aws").await;
    let pod = format!("CONTAINER_CREDENTIALS_FULL_URI={}/pod", cloud.url);
    let web = format!("WEB_IDENTITY_TOKEN_FILE=pass ROLE_ARN={ROLE}");
    for (variables, issued_keys) in [
        (&*format!("{KEYS} {web}"), ""),
        ("ACCESS_KEY_ID=a SECRET_ACCESS_KEY=a-s3cret SESSION_TOKEN=a+s3cret/=", ""),
        (&format!("{web} {pod}"), "web"),
        ("PROFILE=shop", ""),
        (&format!("{pod} CONTAINER_AUTHORIZATION_TOKEN_FILE=pass"), "pod"),
        (&format!("{pod} CONTAINER_AUTHORIZATION_TOKEN={AUTH_TOKEN}"), "pod"),
        ("", "instance"),
    ] {
        cloud.pipeline.produce(5).await;
        assert_command_output(cloud.command(&["run", "--until-end"], variables), 0, "").await;
        assert_eq!(cloud.take_issued_keys(), issued_keys, "{variables}");
    }
    cloud.pipeline.assert_exactly_once().await;

    for (variables, expected) in [
        ("ACCESS_KEY_ID=a", "set both"),
        (&format!("{KEYS}x"), "allows kafka-cluster:Connect"),
        (&format!("{web}x"), "403 (AccessDenied). Check AWS_ROLE_ARN"),
        ("WEB_IDENTITY_TOKEN_FILE=pass", "without AWS_ROLE_ARN"),
        ("PROFILE=sso", "the AWS profile sso"),
        ("PROFILE=absent", "the AWS profile absent"),
        (&pod, "403. Check the role of the task"),
        (&format!("{pod}/old"), "expired at 2020"),
        ("EC2_METADATA_DISABLED=true", "there are no AWS credentials"),
    ] {
        assert_command_output(cloud.command(&["check"], variables), 3, expected).await;
    }
    assert_eq!(cloud.take_issued_keys(), "old", "no command may fall back to the instance's credentials");

    // The broker would reject these keys, so the command must use them to assume the role.
    cloud.pipeline.kafka_lines += &format!("aws.role.arn = '{ROLE}'");
    assert_command_output(cloud.command(&["check"], "ACCESS_KEY_ID=a SECRET_ACCESS_KEY=b"), 0, "").await;
    assert_eq!(cloud.take_issued_keys(), "role");
}

/// This test is in this module because only the mock MSK broker checks SASL extensions.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn extensions_and_an_opaque_token_reach_the_broker() {
    let mut cloud = Cloud::start("extensions").await;
    for (more, exit_code, expected) in [("", 0, ""), (", pool=1", 3, "pool")] {
        cloud.pipeline.kafka_lines = format!(
            "{OAUTH_OPTIONS}method = 'file'\ntoken.file = 'token'\nextensions = 'logicalCluster=lkc-1{more}'"
        );
        assert_command_output(cloud.command(&["check"], "").file("token", "opaque"), exit_code, expected)
            .await;
    }
}
