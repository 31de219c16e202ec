//! Signs manifests with RSASSA-PKCS1-v1_5 and SHA-256 (RFC 8017), which Godot's `Crypto` can also verify.
//!
//! A signed manifest starts with `{"signature":"BASE64",` and the signature covers every byte after that comma. With a
//! separate file, a cache could serve the manifest of one version and the signature of another.

use std::path::Path;

use anyhow::Context;
use base64::prelude::{BASE64_STANDARD, Engine};
use marchland_types::text;
use ring::rand::SystemRandom;
use ring::signature::{RSA_PKCS1_2048_8192_SHA256, RSA_PKCS1_SHA256, RsaKeyPair, UnparsedPublicKey};
use spki::der::Decode;
use spki::der::asn1::UintRef;
use spki::{ObjectIdentifier, SubjectPublicKeyInfoRef};

const BEFORE: &str = "{\"signature\":\"";
const AFTER: &str = "\",";
/// `rsaEncryption` in RFC 8017, appendix A.1.
const RSA: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.1.1");
const MODULUS_MIN_BYTES: usize = 2048 / 8;

#[derive(Debug, thiserror::Error)]
pub enum SignatureError {
    #[error("the manifest is not signed")]
    Missing,
    #[error("the manifest was changed, or is signed with another key")]
    Invalid,
}

pub fn is_signed(manifest: &[u8]) -> bool {
    manifest.starts_with(BEFORE.as_bytes())
}

pub struct PrivateKey(RsaKeyPair);

impl PrivateKey {
    pub fn read(path: &Path) -> anyhow::Result<Self> {
        let der = read_pem(path)?;
        let key = RsaKeyPair::from_pkcs8(&der).or_else(|_| RsaKeyPair::from_der(&der)).ok().map(Self);
        key.with_context(|| {
            format!("{} is not an unencrypted private RSA key of 2048, 3072 or 4096 bits", path.display())
        })
    }

    pub fn sign(&self, manifest: &str) -> anyhow::Result<String> {
        let (fields, mut signature) = (manifest.trim_start_matches('{'), vec![0; self.0.public().modulus_len()]);
        let signed = self.0.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), fields.as_bytes(), &mut signature);
        signed.ok().context("cannot sign the manifest")?;
        Ok(format!("{BEFORE}{}{AFTER}{fields}", BASE64_STANDARD.encode(signature)))
    }
}

pub struct PublicKey(UnparsedPublicKey<Vec<u8>>);

impl PublicKey {
    pub fn read(path: &Path) -> anyhow::Result<Self> {
        let der = read_pem(path)?;
        let key = rsa_public_key(&der);
        let key = key.with_context(|| format!("{} is not a public RSA key of at least 2048 bits", path.display()))?;
        Ok(Self(UnparsedPublicKey::new(&RSA_PKCS1_2048_8192_SHA256, key.to_vec())))
    }

    pub fn verify(&self, manifest: &[u8]) -> Result<(), SignatureError> {
        let parts = str::from_utf8(manifest).ok().and_then(|text| text.strip_prefix(BEFORE)?.split_once(AFTER));
        let (signature, fields) = parts.ok_or(SignatureError::Missing)?;
        let signature = BASE64_STANDARD.decode(signature).map_err(|_| SignatureError::Invalid)?;
        self.0.verify(fields.as_bytes(), &signature).map_err(|_| SignatureError::Invalid)
    }
}

/// The `RSAPublicKey` inside a `SubjectPublicKeyInfo`, which is the form that ring takes.
fn rsa_public_key(der: &[u8]) -> Option<&[u8]> {
    let info = SubjectPublicKeyInfoRef::from_der(der).ok().filter(|info| info.algorithm.oid == RSA)?;
    let key = info.subject_public_key.as_bytes()?;
    let [modulus, _exponent] = Vec::<UintRef<'_>>::from_der(key).ok()?[..] else { return None };
    (modulus.as_bytes().len() >= MODULUS_MIN_BYTES).then_some(key)
}

fn read_pem(path: &Path) -> anyhow::Result<Vec<u8>> {
    let text = text::read(path).with_context(|| format!("cannot read {}", path.display()))?;
    // The parser's error could quote a part of a private key.
    let block = pem::parse(text).ok().with_context(|| format!("{} is not a PEM file", path.display()))?;
    Ok(block.into_contents())
}
