//! A small HTTP server on loopback, with optional TLS, whose responses a test supplies.

use std::collections::HashMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;

use openssl::pkey::PKey;
use openssl::ssl::{SslAcceptor, SslAcceptorBuilder, SslMethod, SslVerifyMode};
use openssl::x509::X509;

use crate::tls::{Authority, Identity};

/// What a client sent.
pub struct Request {
    /// Method and path, such as `GET /`.
    pub route: String,
    /// The raw query string, without the `?`.
    pub query: String,
    /// The body, as text.
    pub body: String,
    /// The query and form parameters, and the headers with lower-case names.
    fields: HashMap<String, String>,
}

impl Request {
    /// Returns a parameter or a header, or an empty string if it is missing.
    pub fn get(&self, name: &str) -> &str {
        self.fields.get(name).map_or("", String::as_str)
    }

    fn read(stream: impl Read) -> Option<Self> {
        let mut reader = BufReader::new(stream);
        let head =
            Vec::from_iter((&mut reader).lines().map_while(Result::ok).take_while(|line| !line.is_empty()));
        let (target, _) = head.first()?.rsplit_once(' ')?;
        let (route, query) = target.split_once('?').unwrap_or((target, ""));
        let headers = head.iter().filter_map(|line| line.split_once(": "));
        let fields = headers.map(|(name, value)| (name.to_lowercase(), value.to_owned())).collect();
        let mut request =
            Self { route: route.to_owned(), query: query.to_owned(), body: String::new(), fields };

        let mut form = String::new();
        reader.take(request.get("content-length").parse().unwrap_or(0)).read_to_string(&mut form).ok()?;
        for (name, value) in query.split('&').chain(form.split('&')).filter_map(|pair| pair.split_once('=')) {
            let value = value.replace('+', " ");
            let value = percent_encoding::percent_decode_str(&value).decode_utf8_lossy();
            request.fields.insert(name.to_owned(), value.into_owned());
        }
        Some(Self { body: form, ..request })
    }
}

/// The status and body of a response. `None` closes the connection.
pub type Answer = Option<(u16, String)>;

/// Starts a server that runs until the process ends, and returns its URL.
pub fn serve(identity: Option<&Identity>, answer: impl Fn(&Request) -> Answer + Send + 'static) -> String {
    listen(identity.map(|identity| acceptor(identity).build()), answer)
}

/// Like [`serve`], but requires a client certificate from this authority.
pub fn serve_clients_of(
    authority: &Authority,
    identity: &Identity,
    answer: impl Fn(&Request) -> Answer + Send + 'static,
) -> String {
    let mut tls = acceptor(identity);
    tls.cert_store_mut()
        .add_cert(X509::from_pem(authority.certificate().as_bytes()).expect("PEM"))
        .expect("an authority");
    tls.set_verify(SslVerifyMode::PEER | SslVerifyMode::FAIL_IF_NO_PEER_CERT);
    listen(Some(tls.build()), answer)
}

fn listen(tls: Option<SslAcceptor>, answer: impl Fn(&Request) -> Answer + Send + 'static) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let scheme = if tls.is_some() { "https" } else { "http" };
    let url = format!("{scheme}://{}", listener.local_addr().expect("an address"));

    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            match &tls {
                Some(tls) => tls.accept(stream).ok().and_then(|stream| exchange(stream, &answer)),
                None => exchange(stream, &answer),
            };
        }
    });
    url
}

fn exchange(mut stream: impl Read + Write, answer: impl Fn(&Request) -> Answer) -> Option<()> {
    let (status, body) = answer(&Request::read(&mut stream)?)?;
    let text =
        format!("HTTP/1.1 {status} -\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}", body.len());
    stream.write_all(text.as_bytes()).ok()
}

fn acceptor(identity: &Identity) -> SslAcceptorBuilder {
    let mut tls = SslAcceptor::mozilla_intermediate_v5(SslMethod::tls()).expect("TLS");
    tls.set_certificate(&X509::from_pem(identity.certificate.as_bytes()).expect("PEM"))
        .expect("a certificate");
    tls.set_private_key(&PKey::private_key_from_pem(identity.key.as_bytes()).expect("PEM")).expect("a key");
    tls
}
