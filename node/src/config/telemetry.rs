//! The section `[telemetry]`: the format of the log, and where traces go.

use serde::{Deserialize, Serialize};

/// An absent value has its default.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TelemetryConfig {
    /// Text by default.
    pub log_format: Option<LogFormat>,
    /// The base URL of a collector that takes OTLP over HTTP. Without it, there are no traces.
    pub otlp_endpoint: Option<String>,
    /// The share of requests that begin a trace, from 0 to 1. All by default.
    pub sample_ratio: Option<f64>,
}

/// How a node writes its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// For people.
    Text,
    /// One object on each line.
    Json,
}

impl TelemetryConfig {
    pub(super) fn is_default(&self) -> bool {
        *self == Self::default()
    }

    pub(super) fn validate(&self) -> Result<(), &'static str> {
        let is_url =
            |url: &String| url.parse().is_ok_and(|it: http::Uri| matches!(it.scheme_str(), Some("http" | "https")));
        if !self.otlp_endpoint.iter().all(is_url) {
            Err("telemetry.otlp_endpoint must be a URL such as http://collector:4318")
        } else if self.sample_ratio.is_some_and(|ratio| !(0.0..=1.0).contains(&ratio)) {
            Err("telemetry.sample_ratio must be between 0 and 1")
        } else {
            Ok(())
        }
    }
}
