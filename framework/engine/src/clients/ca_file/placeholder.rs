//! Takes the place of a CA file that sqlx has found in the environment, and that it has no way to forget.

use openssl::asn1::Asn1Time;
use openssl::ec::{EcGroup, EcKey};
use openssl::error::ErrorStack;
use openssl::hash::MessageDigest;
use openssl::nid::Nid;
use openssl::pkey::PKey;
use openssl::x509::{X509, X509Name};

use super::ConnectError;

/// Returns a certificate in PEM format that verifies no server, because its new key is discarded at once. With
/// it as its CA file, sqlx trusts exactly the system's authorities.
pub fn placeholder_authority() -> Result<Vec<u8>, ConnectError> {
    self_signed_certificate().map_err(ConnectError::tls)
}

fn self_signed_certificate() -> Result<Vec<u8>, ErrorStack> {
    let curve = EcGroup::from_curve_name(Nid::X9_62_PRIME256V1)?;
    let key = PKey::from_ec_key(EcKey::generate(&curve)?)?;
    let mut name = X509Name::builder()?;
    name.append_entry_by_nid(Nid::COMMONNAME, "oncesink placeholder")?;
    let (name, long_ago) = (name.build(), Asn1Time::from_unix(0)?);

    let mut certificate = X509::builder()?;
    certificate.set_subject_name(&name)?;
    certificate.set_issuer_name(&name)?;
    certificate.set_not_before(&long_ago)?;
    certificate.set_not_after(&long_ago)?;
    certificate.set_pubkey(&key)?;
    certificate.sign(&key, MessageDigest::sha256())?;
    certificate.build().to_pem()
}
