//! A MySQL login with an IAM token. The server's plugin is not public, so a stand-in asks for the token.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};

use oncesink::Class;
use oncesink::mysql::{Mysql, MysqlConfig};
use oncesink::store::Store;
use oncesink_test_support::tls::{Authority, Identity};
use openssl::pkey::PKey;
use openssl::ssl::{SslAcceptor, SslMethod};
use openssl::x509::X509;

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

/// Returns the answer to a request for the cleartext password, or `None` if the client did not try to log in.
fn ask_for_token(mut stream: TcpStream, identity: &Identity) -> Option<Vec<u8>> {
    let mut acceptor = SslAcceptor::mozilla_intermediate_v5(SslMethod::tls()).unwrap();
    acceptor.set_certificate(&X509::from_pem(identity.certificate.as_bytes()).unwrap()).unwrap();
    acceptor.set_private_key(&PKey::private_key_from_pem(identity.key.as_bytes()).unwrap()).unwrap();
    // The greeting offers protocol 4.1, TLS and authentication plugins.
    let start = b"\x0a8.4.0\0\x01\0\0\0abcdefgh\0\x09\x8a\x2d\x02\0\x08\0\x15";
    send(&mut stream, 0, &[&start[..], &[0; 10], b"ijklmnopqrst\0mysql_native_password\0"].concat());
    receive(&mut stream)?;
    let mut stream = acceptor.build().accept(stream).ok()?;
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
    for (mode, is_verified) in [("VERIFY_IDENTITY", true), ("VERIFY_CA", true), ("REQUIRED", false)] {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let (address, identity) = (listener.local_addr().unwrap(), authority.issue("db", &["127.0.0.1"]));
        let (sender, received) = std::sync::mpsc::channel();
        std::thread::spawn(move || {
            sender.send(listener.incoming().find_map(|stream| ask_for_token(stream.unwrap(), &identity)))
        });
        let path = ca.path().display();
        let mut config = MysqlConfig::new(format!(
            "mysql://app@{address}/shop?ssl-mode={mode}&ssl-ca={path}&connect-timeout=60"
        ));
        config.password = Some(token.as_str().into());
        let failure = Mysql::new(config, "g").unwrap().connect().await.err().unwrap();
        let received = received.recv_timeout(crate::harness::PATIENCE).expect(&failure.message).unwrap();
        if is_verified {
            assert_eq!(received, format!("{token}\0").as_bytes(), "{mode}: {failure}");
        } else {
            assert_eq!((received.len(), failure.class), (0, Class::Fatal));
            assert!(failure.message.contains("ssl-mode=VERIFY_IDENTITY"), "{failure}");
        }
    }
}
