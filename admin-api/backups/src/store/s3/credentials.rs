//! Chooses the source of credentials, in the order of Amazon's tools.
//!
//! A source that is configured but fails is an error: the next one would be another identity. For another provider's
//! store, Amazon's default addresses for instance metadata and STS are never used.

use std::error::Error;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::sync::Arc;
use std::{fmt, fs, iter};

use marchland_discovery::outgoing::{agent_trusting, direct_agent};
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as Key, AwsCredential, AwsCredentialProvider};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use object_store::{ClientOptions, RetryConfig, StaticCredentialProvider};
use ureq::http::Response;
use ureq::http::header::AUTHORIZATION;
use url::{Host, Url, form_urlencoded};

use super::BucketError;
use super::failure::Failure;
use super::settings::{Settings, http_url};

const INSTANCE_METADATA: &str = "http://169.254.169.254";
const ECS_AGENT: Ipv4Addr = Ipv4Addr::new(169, 254, 170, 2);
const EKS_AGENT: Ipv4Addr = Ipv4Addr::new(169, 254, 170, 23);
const EKS_AGENT_V6: Ipv6Addr = Ipv6Addr::new(0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x23);
const UNSUPPORTED_IN_PROFILE: [&str; 5] =
    ["role_arn", "sso_session", "sso_start_url", "login_session", "credential_process"];

pub(super) struct Credentials {
    provider: AwsCredentialProvider,
    /// For messages.
    source: &'static str,
}

impl Credentials {
    pub(super) fn find(settings: &Settings) -> Result<Self, BucketError> {
        if let Some(keys) = Self::keys(|name| settings.variable(&name.to_uppercase()))? {
            return Ok(keys);
        }
        if let Some(token_file) = settings.either("AWS_WEB_IDENTITY_TOKEN_FILE", "web_identity_token_file") {
            return Self::web_identity(settings, token_file);
        }
        if let Some(name) = UNSUPPORTED_IN_PROFILE.iter().find(|name| settings.in_profile(name).is_some()) {
            let remedy = "set the variables that `aws configure export-credentials --format env` prints";
            let problem = format!("a profile with {name} is not supported: {remedy}");
            return Err(BucketError::setting("AWS_PROFILE", problem));
        }
        if let Some(keys) = Self::keys(|name| settings.in_profile(name))? {
            return Ok(keys);
        }
        match container_url(settings)? {
            Some(url) => Self::container(settings, url),
            None => Self::instance(settings),
        }
    }

    /// A role's credentials are cached until five minutes before they expire.
    pub(super) fn current(&self) -> Result<Arc<AwsCredential>, Failure> {
        // If the caller is a tokio task that has used up its budget, the cache's lock would wait for it to yield.
        let fetch = tokio::task::coop::unconstrained(self.provider.get_credential());
        futures_executor::block_on(fetch).map_err(|error| {
            let mut causes = iter::successors(error.source(), |&cause| cause.source());
            let failure = causes.find_map(|cause| cause.downcast_ref::<Failure>()).cloned();
            let failure = failure.unwrap_or_else(|| Failure::transient(error.source().unwrap_or(&error).to_string()));
            failure.of_credentials(self.source)
        })
    }

    fn keys(get: impl Fn(&str) -> Option<String>) -> Result<Option<Self>, BucketError> {
        match (get("aws_access_key_id"), get("aws_secret_access_key")) {
            (Some(key_id), Some(secret_key)) => {
                let keys = AwsCredential { key_id, secret_key, token: get("aws_session_token") };
                Ok(Some(Self { provider: Arc::new(StaticCredentialProvider::new(keys)), source: "the keys" }))
            }
            (None, None) => Ok(None),
            _ => Err(BucketError::NoCredentials),
        }
    }

    fn web_identity(settings: &Settings, token_file: String) -> Result<Self, BucketError> {
        let role = settings.either("AWS_ROLE_ARN", "role_arn");
        let role = role.ok_or_else(|| BucketError::setting("AWS_ROLE_ARN", "a web identity token needs a role"))?;
        let session = settings.either("AWS_ROLE_SESSION_NAME", "role_session_name").unwrap_or("marchland".into());
        let url = settings.url("AWS_ENDPOINT_URL_STS", "sts.endpoint_url")?.or(settings.other_provider()?);
        let url = url.map_or_else(|| settings.amazon_endpoint("sts"), Ok)?;
        let builder = AmazonS3Builder::new()
            .with_config(Key::WebIdentityTokenFile, token_file)
            .with_config(Key::RoleArn, role)
            .with_config(Key::RoleSessionName, session)
            .with_config(Key::StsEndpoint, url.as_str());
        let agent = agent_trusting(url.as_str(), &settings.authorities()?);
        Self::role("the web identity", builder, Issuer { agent, url, container: None })
    }

    fn container(settings: &Settings, url: Url) -> Result<Self, BucketError> {
        let file = settings.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE").map(ContainerToken::File);
        let text = settings.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN").map(ContainerToken::Text);
        let container = Some(file.or(text).unwrap_or(ContainerToken::Absent));
        // Given a full address without a token file, object_store would use the instance's role instead. So this only
        // selects the protocol, and `Issuer` supplies the address and the token.
        let builder = AmazonS3Builder::new().with_config(Key::ContainerCredentialsRelativeUri, "/");
        let agent = direct_agent(&settings.authorities()?);
        Self::role("the container's role", builder, Issuer { agent, url, container })
    }

    fn instance(settings: &Settings) -> Result<Self, BucketError> {
        if settings.variable("AWS_EC2_METADATA_DISABLED").is_some_and(|it| it.eq_ignore_ascii_case("true")) {
            return Err(BucketError::NoCredentials);
        }
        let is_amazon = settings.other_provider()?.is_none();
        let url = settings.url("AWS_EC2_METADATA_SERVICE_ENDPOINT", "ec2_metadata_service_endpoint")?;
        let default = if is_amazon { http_url(INSTANCE_METADATA) } else { None };
        let url = url.or(default).ok_or(BucketError::NoCredentials)?;
        let builder = AmazonS3Builder::new().with_metadata_endpoint(url.as_str().trim_end_matches('/'));
        let agent = direct_agent(&settings.authorities()?);
        let source = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_PROFILE or the instance's role";
        Self::role(source, builder, Issuer { agent, url, container: None })
    }

    /// object_store offers its providers only as a part of a store.
    fn role(source: &'static str, builder: AmazonS3Builder, issuer: Issuer) -> Result<Self, BucketError> {
        // Its retries need a tokio runtime, and ours already cover this step.
        let once = RetryConfig { max_retries: 0, ..RetryConfig::default() };
        let store = builder.with_bucket_name("unused").with_retry(once).with_http_connector(issuer).build();
        let store = store.map_err(|error| BucketError::setting(source, error.to_string()))?;
        Ok(Self { provider: store.credentials().clone(), source })
    }
}

fn container_url(settings: &Settings) -> Result<Option<Url>, BucketError> {
    const RELATIVE: &str = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";
    const FULL: &str = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
    if let Some(path) = settings.variable(RELATIVE) {
        let url = if path.starts_with('/') { http_url(&format!("http://{ECS_AGENT}{path}")) } else { None };
        return url.map(Some).ok_or_else(|| BucketError::setting(RELATIVE, "expected a path that starts with /"));
    }
    let Some(text) = settings.variable(FULL) else { return Ok(None) };
    let is_local = |host: Host<&str>| match host {
        Host::Domain(name) => name == "localhost",
        Host::Ipv4(address) => address.is_loopback() || [ECS_AGENT, EKS_AGENT].contains(&address),
        Host::Ipv6(address) => address.is_loopback() || address == EKS_AGENT_V6,
    };
    let url = http_url(&text).filter(|url| url.scheme() == "https" || url.host().is_some_and(is_local));
    url.map(Some).ok_or_else(|| BucketError::setting(FULL, "expected https://, or http:// on this machine"))
}

#[derive(Clone)]
enum ContainerToken {
    Absent,
    Text(String),
    /// Read for each request, because the kubelet replaces it.
    File(String),
}

impl ContainerToken {
    fn read(&self) -> Result<Option<String>, Failure> {
        match self {
            Self::Absent => Ok(None),
            Self::Text(token) => Ok(Some(token.clone())),
            Self::File(path) => match fs::read_to_string(path) {
                Ok(token) => Ok(Some(token.trim().into())),
                Err(error) => Err(Failure::permanent(format!("cannot read {path}: {error}"))),
            },
        }
    }
}

/// Sends object_store's requests to the service that issues a role's credentials. It blocks.
#[derive(Clone)]
struct Issuer {
    agent: ureq::Agent,
    url: Url,
    container: Option<ContainerToken>,
}

impl Issuer {
    fn send(&self, request: HttpRequest) -> Result<HttpResponse, Failure> {
        let mut request = request.map(|body| body.as_bytes().map_or(Vec::new(), |bytes| bytes.to_vec()));
        let mut query = form_urlencoded::parse(request.uri().query().unwrap_or_default().as_bytes());
        let mut secret = query.find(|(name, _)| name == "WebIdentityToken").map(|(_, token)| token.trim().to_owned());
        if let Some(container) = &self.container {
            *request.uri_mut() = self.url.as_str().parse().map_err(|_| Failure::permanent("invalid address"))?;
            secret = container.read()?;
            if let Some(token) = &secret {
                let value = token.parse().map_err(|_| Failure::permanent("the token has invalid characters"))?;
                request.headers_mut().insert(AUTHORIZATION, value);
            }
        }
        let no_response = |error| Failure::no_response(&self.url, error);
        let (head, mut body) = self.agent.run(request).map_err(no_response)?.into_parts();
        let reply = Response::from_parts(head, body.read_to_vec().map_err(no_response)?);
        match Failure::in_reply(&self.url.origin().ascii_serialization(), &reply, secret.as_deref().as_slice()) {
            Some(failure) => Err(failure),
            None => Ok(reply.map(Into::into)),
        }
    }
}

impl fmt::Debug for Issuer {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        formatter.debug_struct("Issuer").finish_non_exhaustive()
    }
}

impl HttpConnector for Issuer {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait::async_trait]
impl HttpService for Issuer {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        self.send(request).map_err(|failure| HttpError::new(HttpErrorKind::Unknown, failure))
    }
}
