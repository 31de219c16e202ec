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

const BEFORE: &str = "{\"signature\":\"";
const AFTER: &str = "\",";
/// ring takes the key without its SubjectPublicKeyInfo header, whose length is the same for all supported key sizes.
const KEY_HEADER_BYTES: usize = 24;
/// The object identifier `rsaEncryption`, at byte 8 of that header.
const RSA_OID: &[u8] = b"\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01";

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
        let key = der.get(KEY_HEADER_BYTES..).filter(|_| der[8..].starts_with(RSA_OID));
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

fn read_pem(path: &Path) -> anyhow::Result<Vec<u8>> {
    let pem = text::read(path).with_context(|| format!("cannot read {}", path.display()))?;
    let base64 = pem.split("-----").nth(2).map(|body| body.split_whitespace().collect::<String>());
    let der = base64.and_then(|base64| BASE64_STANDARD.decode(base64).ok());
    der.with_context(|| format!("{} is not a PEM file", path.display()))
}
