//! Finds the store as Amazon's tools do: in the environment first, and then in the shared profile.

use std::path::{Path, PathBuf};
use std::{fs, io};

use marchland_types::text;
use ureq::tls::{Certificate, PemItem, parse_pem};
use url::Url;

use super::BucketError;
use super::profile::{Section, section};

pub(super) struct Settings<'a> {
    environment: &'a dyn Fn(&str) -> Option<String>,
    profile: Section,
}

/// An HTTP or HTTPS address, without the user and password that a message could otherwise show.
pub(super) fn http_url(text: &str) -> Option<Url> {
    let mut url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"))?;
    url.set_username("").ok()?;
    url.set_password(None).ok()?;
    url.set_fragment(None);
    Some(url)
}

impl<'a> Settings<'a> {
    pub(super) fn read(environment: &'a dyn Fn(&str) -> Option<String>) -> Result<Self, BucketError> {
        let mut settings = Self { environment, profile: Section::new() };
        let config = settings.shared_file("AWS_CONFIG_FILE", "config")?;
        let credentials = settings.shared_file("AWS_SHARED_CREDENTIALS_FILE", "credentials")?;
        let name = settings.variable("AWS_PROFILE").unwrap_or("default".into());
        let sections = [
            if name == "default" { section(&config, "default") } else { None },
            section(&config, &format!("profile {name}")),
            section(&credentials, &name),
        ];
        if name != "default" && sections.iter().all(Option::is_none) {
            let problem = format!("the shared config and credentials files have no profile {name}");
            return Err(BucketError::setting("AWS_PROFILE", problem));
        }
        settings.profile.extend(sections.into_iter().flatten().flatten());
        if let Some(services) = settings.in_profile("services") {
            settings.profile.extend(section(&config, &format!("services {services}")).unwrap_or_default());
        }
        Ok(settings)
    }

    fn shared_file(&self, variable: &'static str, name: &str) -> Result<String, BucketError> {
        let Some(path) = self.variable(variable) else {
            // A service often may not read its home folder.
            let home = self.variable("HOME").or(self.variable("USERPROFILE")).map(PathBuf::from);
            return Ok(home.and_then(|home| text::read(&home.join(".aws").join(name)).ok()).unwrap_or_default());
        };
        match text::read(Path::new(&path)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(String::new()),
            read => read.map_err(|error| BucketError::setting(variable, format!("cannot read {path}: {error}"))),
        }
    }

    pub(super) fn variable(&self, name: &str) -> Option<String> {
        // A secret from a file often ends with a line break.
        (self.environment)(name).map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
    }

    pub(super) fn in_profile(&self, name: &str) -> Option<String> {
        self.profile.get(name).cloned()
    }

    pub(super) fn either(&self, variable: &str, name_in_profile: &str) -> Option<String> {
        self.variable(variable).or(self.in_profile(name_in_profile))
    }

    pub(super) fn url(&self, variable: &'static str, name_in_profile: &str) -> Result<Option<Url>, BucketError> {
        let invalid = || BucketError::setting(variable, "expected an http:// or https:// address");
        self.either(variable, name_in_profile).map(|text| http_url(&text).ok_or_else(invalid)).transpose()
    }

    pub(super) fn region(&self) -> String {
        self.variable("AWS_REGION").or(self.either("AWS_DEFAULT_REGION", "region")).unwrap_or("us-east-1".into())
    }

    pub(super) fn amazon_endpoint(&self, service: &str) -> Result<Url, BucketError> {
        let region = self.region();
        let is_label = region.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
        let domain = if region.starts_with("cn-") { "amazonaws.com.cn" } else { "amazonaws.com" };
        if !is_label {
            return Err(BucketError::Endpoint);
        }
        http_url(&format!("https://{service}.{region}.{domain}")).ok_or(BucketError::Endpoint)
    }

    fn custom_endpoint(&self) -> Result<Option<Url>, BucketError> {
        let text = self.variable("AWS_ENDPOINT_URL_S3").or(self.variable("AWS_ENDPOINT_URL"));
        let text = text.or(self.in_profile("s3.endpoint_url")).or(self.in_profile("endpoint_url"));
        text.map(|text| http_url(&text).ok_or(BucketError::Endpoint)).transpose()
    }

    /// The store's address, unless it is Amazon's.
    pub(super) fn other_provider(&self) -> Result<Option<Url>, BucketError> {
        let is_amazon = |host: &str| host.ends_with(".amazonaws.com") || host.ends_with(".amazonaws.com.cn");
        Ok(self.custom_endpoint()?.filter(|url| !url.domain().is_some_and(is_amazon)))
    }

    /// Ends with a slash.
    pub(super) fn bucket_url(&self, bucket: &str) -> Result<Url, BucketError> {
        const STYLE: &str = "AWS_S3_ADDRESSING_STYLE";
        let custom = self.custom_endpoint()?;
        let is_virtual = match self.either(STYLE, "s3.addressing_style").as_deref() {
            // Amazon's certificates do not cover a name with dots.
            None | Some("auto") => custom.is_none() && !bucket.contains('.'),
            Some("virtual") => true,
            Some("path") => false,
            Some(other) => return Err(BucketError::setting(STYLE, format!("{other} is not path, virtual or auto"))),
        };
        let mut url = custom.map_or_else(|| self.amazon_endpoint("s3"), Ok)?;
        let path = url.path().trim_end_matches('/').to_owned();
        url.set_query(None);
        if is_virtual {
            let host = if bucket == bucket.to_lowercase() { url.domain() } else { None };
            let problem = "virtual needs a host name in the endpoint, and a bucket name in lower case";
            let host = host.ok_or_else(|| BucketError::setting(STYLE, problem))?;
            url.set_host(Some(&format!("{bucket}.{host}"))).map_err(|_| BucketError::Endpoint)?;
            url.set_path(&format!("{path}/"));
        } else {
            url.set_path(&format!("{path}/{bucket}/"));
        }
        Ok(url)
    }

    /// The certificate authorities to trust in addition to the usual ones.
    pub(super) fn authorities(&self) -> Result<Vec<Certificate<'static>>, BucketError> {
        let Some(path) = self.either("AWS_CA_BUNDLE", "ca_bundle") else { return Ok(Vec::new()) };
        let invalid = |problem: String| BucketError::setting("AWS_CA_BUNDLE", problem);
        let file = fs::read(&path).map_err(|error| invalid(format!("cannot read {path}: {error}")))?;
        let mut authorities = Vec::new();
        for item in parse_pem(&file) {
            if let PemItem::Certificate(it) = item.map_err(|_| invalid(format!("{path} is not a valid PEM file")))? {
                authorities.push(it);
            }
        }
        if authorities.is_empty() {
            return Err(invalid(format!("{path} contains no PEM certificate")));
        }
        Ok(authorities)
    }
}
