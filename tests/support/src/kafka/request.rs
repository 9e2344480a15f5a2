//! Sends the requests that librdkafka does not offer.

use std::io::{Read, Write};
use std::net::TcpStream;

use kafka_protocol::messages::{ApiKey, RequestHeader, ResponseHeader};
use kafka_protocol::protocol::{Decodable, Encodable};

/// Sends one request to the broker at this address, and returns its response.
pub(super) fn request<R: Decodable>(address: &str, api: ApiKey, request: &impl Encodable, version: i16) -> R {
    let mut frame = Vec::new();
    let header = RequestHeader::default().with_request_api_key(api as i16).with_request_api_version(version);
    header.encode(&mut frame, api.request_header_version(version)).expect("encoding a header");
    request.encode(&mut frame, version).expect("encoding a request");

    let mut stream = TcpStream::connect(address).expect("connecting to the broker");
    let mut length = u32::try_from(frame.len()).expect("a small request").to_be_bytes();
    stream.write_all(&[&length[..], &frame].concat()).expect("sending a request");

    stream.read_exact(&mut length).expect("reading the length of a response");
    let mut response = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut response).expect("reading a response");

    let mut rest = response.as_slice();
    ResponseHeader::decode(&mut rest, api.response_header_version(version)).expect("a response header");
    R::decode(&mut rest, version).expect("a response")
}
