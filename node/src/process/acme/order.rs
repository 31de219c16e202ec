//! One order at the authority, from the account to the certificate.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use bytes::Bytes;
use futures::future::BoxFuture;
use http::{Request, Response, StatusCode};
use http_body_util::{BodyExt, Full};
use instant_acme::{
    Account, AuthorizationStatus, BodyWrapper, BytesResponse, ChallengeType, HttpClient, Identifier, Key, NewOrder,
    Order, OrderStatus, RetryPolicy,
};
use marchland_proto::net::{PlayersTls, SecurityError, validity_of};
use marchland_types::text;
use rcgen::{CertificateParams, DistinguishedName, DnType, KeyPair, PKCS_ECDSA_P256_SHA256};
use ring::digest::{SHA256, digest};
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use crate::config::AcmeConfig;
use crate::process::webhook::retry_after_ms;

const POLLING: RetryPolicy = RetryPolicy::new().backoff(1.5).timeout(Duration::from_secs(120));
const ORDER_WITHIN: Duration = Duration::from_secs(300);
/// An authority checks and signs before it answers the last request.
const RESPONSE_WITHIN: Duration = Duration::from_secs(30);

/// The name and the keys for which a certificate is wanted.
pub(super) struct Applicant {
    config: AcmeConfig,
    account_key: KeyPair,
    key: KeyPair,
}

pub(super) struct Failure {
    pub(super) reason: String,
    /// The pause that the authority has asked for, or 0.
    pub(super) retry_after_ms: u64,
}

/// Uses the proxy and the authorities of all outgoing requests.
#[derive(Clone, Default)]
struct Client {
    retry_after_ms: Arc<AtomicU64>,
}

impl Client {
    fn send(&self, request: Request<Vec<u8>>) -> Result<Response<Full<Bytes>>, ureq::Error> {
        let agent = marchland_discovery::outgoing::agent(&request.uri().to_string());
        let (head, body) = request.into_parts();
        let response = if body.is_empty() {
            agent.run(Request::from_parts(head, ()))?
        } else {
            let request = agent.configure_request(Request::from_parts(head, body));
            agent.run(request.timeout_recv_response(Some(RESPONSE_WITHIN)).build())?
        };
        if [StatusCode::TOO_MANY_REQUESTS, StatusCode::SERVICE_UNAVAILABLE].contains(&response.status()) {
            let pause_ms = retry_after_ms(&response, crate::process::now());
            self.retry_after_ms.store(pause_ms.unwrap_or(0), Ordering::Relaxed);
        }
        let (head, mut body) = response.into_parts();
        Ok(Response::from_parts(head, body.read_to_vec()?.into()))
    }
}

impl HttpClient for Client {
    #[expect(clippy::disallowed_methods, reason = "the client blocks, and the simulation orders no certificates")]
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> BoxFuture<'static, Result<BytesResponse, instant_acme::Error>> {
        let client = self.clone();
        let send = async move || -> anyhow::Result<_> {
            let (head, body) = request.into_parts();
            let request = Request::from_parts(head, body.collect().await?.to_bytes().into());
            Ok(spawn_blocking(move || client.send(request)).await??)
        };
        Box::pin(async { send().await.map(Into::into).map_err(|error| instant_acme::Error::Other(error.into())) })
    }
}

fn read_key(path: &Path) -> anyhow::Result<KeyPair> {
    let pem = text::read(path).with_context(|| format!("cannot read {}", path.display()))?;
    KeyPair::from_pem(&pem)
        .with_context(|| format!("{} must have a key that begins with BEGIN PRIVATE KEY", path.display()))
}

impl Applicant {
    pub(super) fn new(config: &AcmeConfig, key: &Path) -> anyhow::Result<Self> {
        let (account_key, key) = (read_key(&config.account_key)?, read_key(key)?);
        ensure!(account_key.is_compatible(&PKCS_ECDSA_P256_SHA256), "edge.acme.account_key must be a P-256 key");
        ensure!(
            account_key.public_key_raw() != key.public_key_raw(),
            "edge.acme.account_key must differ from edge.tls.key"
        );
        Ok(Self { config: config.clone(), account_key, key })
    }

    pub(super) fn domain(&self) -> &str {
        &self.config.domain
    }

    /// Differs if a certificate that was ordered for another applicant would not do.
    pub(super) fn subject(&self) -> Bytes {
        let parts = [self.config.domain.as_bytes(), self.config.url.as_bytes(), self.key.public_key_raw()];
        Bytes::copy_from_slice(digest(&SHA256, &parts.join(&b' ')).as_ref())
    }

    /// The account's, by RFC 7638. The library reveals it only after a request to the authority.
    pub(super) fn thumbprint(&self) -> String {
        let (x, y) = self.account_key.public_key_raw()[1..].split_at(32);
        let [x, y] = [x, y].map(|part| BASE64_URL_SAFE_NO_PAD.encode(part));
        let key = format!(r#"{{"crv":"P-256","kty":"EC","x":"{x}","y":"{y}"}}"#);
        BASE64_URL_SAFE_NO_PAD.encode(digest(&SHA256, key.as_bytes()))
    }

    fn parameters(&self) -> Result<CertificateParams, rcgen::Error> {
        let mut parameters = CertificateParams::new([self.config.domain.clone()])?;
        parameters.distinguished_name = DistinguishedName::new();
        Ok(parameters)
    }

    /// A self-signed certificate. It never expires, by which `health` recognises it.
    pub(super) fn placeholder(&self) -> Result<String, rcgen::Error> {
        let mut parameters = self.parameters()?;
        parameters.distinguished_name.push(DnType::CommonName, "Marchland is waiting for its certificate");
        Ok(parameters.self_signed(&self.key)?.pem())
    }

    /// Fails unless the node can serve this chain with its key.
    pub(super) fn check(&self, chain: &[u8]) -> Result<(), SecurityError> {
        PlayersTls::from_pem(chain, self.key.serialize_pem().as_bytes())?;
        validity_of(chain).map(drop)
    }

    /// Returns the chain, in PEM.
    pub(super) async fn order(&self) -> Result<String, Failure> {
        let client = Client::default();
        let ordered = timeout(ORDER_WITHIN, self.order_with(client.clone())).await;
        ordered.context("the order has timed out").flatten().map_err(|error| Failure {
            reason: text::printable(&format!("{}: {error:#}", self.config.url)),
            retry_after_ms: client.retry_after_ms.load(Ordering::Relaxed),
        })
    }

    async fn order_with(&self, client: Client) -> anyhow::Result<String> {
        let secret = self.account_key.serialize_der();
        let key = (Key::from_pkcs8_der(secret.clone().into())?, secret.try_into().map_err(anyhow::Error::msg)?);
        // This also finds an account that exists.
        let (account, _) =
            Account::builder_with_http(Box::new(client)).create_from_key(key, self.config.url.clone()).await?;
        let mut order = account.new_order(&NewOrder::new(&[Identifier::Dns(self.config.domain.clone())])).await?;
        authorise(&mut order).await?;
        order.finalize_csr(self.parameters()?.serialize_request(&self.key)?.der()).await?;
        let chain = order.poll_certificate(&POLLING).await?;
        self.check(chain.as_bytes())?;
        Ok(chain)
    }
}

async fn authorise(order: &mut Order) -> anyhow::Result<()> {
    let mut all = order.authorizations();
    while let Some(mut authorisation) = all.next().await.transpose()? {
        if authorisation.status == AuthorizationStatus::Pending {
            let challenge = authorisation.challenge(ChallengeType::Http01);
            challenge.context("the authority offers no challenge over HTTP")?.set_ready().await?;
        }
    }
    if order.poll_ready(&POLLING).await? == OrderStatus::Ready {
        return Ok(());
    }
    // Only the challenge has the cause.
    let mut all = order.authorizations();
    while let Some(mut authorisation) = all.next().await.transpose()? {
        if let Some(problem) = authorisation.refresh().await?.challenges.iter().find_map(|it| it.error.as_ref()) {
            bail!("{problem}");
        }
    }
    bail!("the authority has rejected the order")
}
