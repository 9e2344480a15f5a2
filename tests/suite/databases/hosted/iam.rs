//! Logins with an IAM token. The servers' plugins are not public, so stand-ins ask for the token.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex};

use oncesink::Class;
use oncesink::mysql::{Mysql, MysqlConfig};
use oncesink::store::Store;
use oncesink_test_support::aws::{self, REGION};
use oncesink_test_support::process::Launch;
use oncesink_test_support::tls::{Authority, Identity};
use oncesink_test_support::web;
use openssl::pkey::PKey;
use openssl::ssl::{SslAcceptor, SslMethod};
use openssl::x509::X509;

use crate::harness::{TIMEOUT, TestPipeline, command_output};

fn send(stream: &mut impl Write, sequence: u8, payload: &[u8]) {
    stream.write_all(&[&[u8::try_from(payload.len()).unwrap(), 0, 0, sequence], payload].concat()).unwrap();
}

fn receive(stream: &mut impl Read) -> Option<Vec<u8>> {
    let mut header = [0; 4];
    stream.read_exact(&mut header).ok()?;
    let mut payload = vec![0; usize::from(u16::from_le_bytes([header[0], header[1]]))];
    stream.read_exact(&mut payload).ok()?;
    Some(payload)
}

fn acceptor(identity: &Identity) -> SslAcceptor {
    let mut acceptor = SslAcceptor::mozilla_intermediate_v5(SslMethod::tls()).unwrap();
    acceptor.set_certificate(&X509::from_pem(identity.certificate.as_bytes()).unwrap()).unwrap();
    acceptor.set_private_key(&PKey::private_key_from_pem(identity.key.as_bytes()).unwrap()).unwrap();
    acceptor.build()
}

/// Returns the answer to a request for the cleartext password, or `None` if the client did not try to log in.
fn ask_for_token(mut stream: TcpStream, identity: &Identity) -> Option<Vec<u8>> {
    // The greeting offers protocol 4.1, TLS and authentication plugins.
    let start = b"\x0a8.4.0\0\x01\0\0\0abcdefgh\0\x09\x8a\x2d\x02\0\x08\0\x15";
    send(&mut stream, 0, &[&start[..], &[0; 10], b"ijklmnopqrst\0mysql_native_password\0"].concat());
    receive(&mut stream)?;
    let mut stream = acceptor(identity).accept(stream).ok()?;
    receive(&mut stream)?;
    send(&mut stream, 3, b"\xfemysql_clear_password\0");
    Some(receive(&mut stream).unwrap_or_default())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_is_sent_only_to_a_verified_server() {
    let authority = Authority::new("provider");
    let ca = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&ca, authority.certificate()).unwrap();
    let token = format!("db:3306/?Action=connect&X-Amz-Security-Token={}", "%2F".repeat(500));
    for (mode, is_verified) in
        [("VERIFY_IDENTITY", true), ("VERIFY_CA", true), ("REQUIRED", true), ("REQUIRED", false)]
    {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (address, identity) = (listener.local_addr().unwrap(), authority.issue("db", &["127.0.0.1"]));
        let (sender, received) = std::sync::mpsc::channel();
        std::thread::spawn(move || {
            sender.send(listener.incoming().find_map(|stream| ask_for_token(stream.unwrap(), &identity)))
        });
        let file = if is_verified { format!("&ssl-ca={}", ca.path().display()) } else { String::new() };
        let mut config =
            MysqlConfig::new(format!("mysql://app@{address}/shop?ssl-mode={mode}{file}&connect-timeout=60"));
        config.password = Some(token.as_str().into());
        let failure = Mysql::new(config, "g").unwrap().connect().await.err().unwrap();
        let received = received.recv_timeout(TIMEOUT).expect(&failure.message).unwrap();
        if is_verified {
            assert_eq!(received, format!("{token}\0").as_bytes(), "{mode}: {failure}");
        } else {
            assert_eq!((received.len(), failure.class), (0, Class::Fatal));
            assert!(failure.message.contains("ssl-mode=VERIFY_IDENTITY"), "{failure}");
        }
    }
}

/// Does the same as [`ask_for_token`] for Postgres, and then rejects the login.
fn ask_postgres_client(mut stream: TcpStream, identity: &Identity) -> Option<Vec<u8>> {
    fn message(stream: &mut impl Read) -> Option<Vec<u8>> {
        let mut length = [0; 4];
        stream.read_exact(&mut length).ok()?;
        let mut payload = vec![0; usize::try_from(u32::from_be_bytes(length)).ok()?.checked_sub(4)?];
        stream.read_exact(&mut payload).ok()?;
        Some(payload)
    }

    message(&mut stream)?;
    stream.write_all(b"S").ok()?;
    let mut stream = acceptor(identity).accept(stream).ok()?;
    message(&mut stream)?;

    stream.write_all(b"R\0\0\0\x08\0\0\0\x03").ok()?;
    stream.read_exact(&mut [0]).ok()?;
    let password = message(&mut stream)?;
    stream.write_all(b"E\0\0\0\x1fSFATAL\0VFATAL\0C28000\0Mno!\0\0").ok()?;
    Some(password)
}

/// A stand-in for RDS that reports each password that it receives.
struct StandIn {
    kind: &'static str,
    port: u16,
    passwords: Receiver<String>,
    ca: tempfile::NamedTempFile,
    pipeline: TestPipeline,
}

impl StandIn {
    async fn start(kind: &'static str, certified_host: &str) -> Self {
        let authority = Authority::new("provider");
        let ca = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&ca, authority.certificate()).unwrap();
        let identity = authority.issue("db", &[certified_host]);

        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let (sender, passwords) = channel();
        let ask = if kind == "mysql" { ask_for_token } else { ask_postgres_client };
        std::thread::spawn(move || {
            for password in listener.incoming().filter_map(|stream| ask(stream.unwrap(), &identity)) {
                let _ = sender.send(String::from_utf8(password).unwrap().trim_end_matches('\0').to_owned());
            }
        });
        Self { kind, port, passwords, ca, pipeline: TestPipeline::new("iam", 1).await }
    }

    /// Prepares the command with a URL that has these further parameters.
    fn command(&self, subcommand: &str, parameters: &str) -> Launch {
        let ca = if self.kind == "mysql" { "ssl-ca" } else { "sslrootcert" };
        let url = format!(
            "{}://app%2B1@127.0.0.1:{}/shop?aws_iam=true&aws_region={REGION}&{ca}={}{parameters}",
            self.kind,
            self.port,
            self.ca.path().display()
        );

        let launch = aws::with_credentials(self.pipeline.command(&[subcommand]));
        launch
            .env("ONCESINK_SINKS__LEDGER__TARGET__KIND", self.kind)
            .env("ONCESINK_SINKS__LEDGER__TARGET__URL", &url)
    }

    fn next_token(&self) -> String {
        self.passwords.recv_timeout(TIMEOUT).unwrap()
    }
}

fn parameter<'t>(token: &'t str, name: &str) -> &'t str {
    token.split(['?', '&']).find_map(|pair| pair.strip_prefix(name)?.strip_prefix('=')).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn token_is_signed_for_the_host_and_sent_only_if_the_host_name_is_verified() {
    for kind in ["postgres", "mysql"] {
        let server = StandIn::start(kind, "127.0.0.1").await;
        let output = command_output(server.command("migrate", "").run(TIMEOUT).await);

        let token = server.next_token();
        assert!(
            token.starts_with(&format!("127.0.0.1:{}/?Action=connect&DBUser=app%2B1&", server.port)),
            "{token}"
        );
        assert!(!format!("{}{}", output.out, output.err).contains(parameter(&token, "X-Amz-Signature")));
        assert_eq!(output.err.contains("rds-db:connect"), kind == "postgres", "{}", output.err);

        let impostor = StandIn::start(kind, "another.example").await;
        assert_ne!(impostor.command("migrate", "").run(TIMEOUT).await.0, 0);
        assert!(impostor.passwords.try_recv().is_err(), "{kind}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn weaker_tls_a_password_and_missing_credentials_are_refused() {
    for (kind, weaker) in [("postgres", "&sslmode=require"), ("mysql", "&ssl-mode=VERIFY_CA")] {
        let server = StandIn::start(kind, "127.0.0.1").await;
        let run = async |launch: Launch| command_output(launch.run(TIMEOUT).await);

        run(server.command("migrate", weaker)).await.assert_failure(2, "aws_iam=true");
        run(server.command("migrate", "&aws_role=admin")).await.assert_failure(2, "arn:aws:iam::");
        let output =
            run(server.command("migrate", "").env("ONCESINK_SINKS__LEDGER__TARGET__PASSWORD", "x")).await;
        assert!(output.err.contains("remove the password"), "{}", output.err);

        let no_keys =
            server.command("migrate", "").env("AWS_ACCESS_KEY_ID", "").env("AWS_SECRET_ACCESS_KEY", "");
        run(no_keys).await.assert_failure(3, "there are no AWS credentials");
        assert!(server.passwords.try_recv().is_err(), "{kind}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_connection_gets_a_new_token_from_the_same_temporary_credentials() {
    let requests = Arc::new(Mutex::new(0));
    let counted = Arc::clone(&requests);
    let sts = web::serve(None, move |_| {
        *counted.lock().unwrap() += 1;
        let credentials = "<AccessKeyId>assumed</AccessKeyId><SecretAccessKey>s</SecretAccessKey>\
                           <SessionToken>t</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration>";
        Some((200, credentials.to_owned()))
    });

    // This stand-in closes the connection, so the sink keeps trying.
    let server = StandIn::start("mysql", "127.0.0.1").await;
    let command = server.command("run", "&aws_role=arn:aws:iam::1:role/sink");
    let _process = command.env("AWS_ENDPOINT_URL_STS", &sts).start();

    let first = server.next_token();
    assert!(parameter(&first, "X-Amz-Credential").starts_with("assumed%2F"), "{first}");
    let is_newer = |token: &String| parameter(token, "X-Amz-Date") > parameter(&first, "X-Amz-Date");
    assert!(std::iter::repeat_with(|| server.next_token()).take(50).any(|token| is_newer(&token)));
    assert_eq!(*requests.lock().unwrap(), 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn token_equals_that_of_botocore() {
    let sorted =
        |token: &str| std::collections::BTreeSet::from_iter(token.split(['?', '&']).map(str::to_owned));
    for kind in ["postgres", "mysql"] {
        let server = StandIn::start(kind, "127.0.0.1").await;
        server.command("migrate", "").run(TIMEOUT).await;

        let token = server.next_token();
        let port = server.port.to_string();
        let arguments = [parameter(&token, "X-Amz-Date"), REGION, "rds", "127.0.0.1", &port, "app+1"];
        assert_eq!(sorted(&token), sorted(&aws::signed_by_botocore(&arguments).await), "{kind}");
    }
}
