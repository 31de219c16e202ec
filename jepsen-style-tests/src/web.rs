//! Requests to a node's HTTP port.

use std::time::Duration;

use anyhow::Context;
use ureq::Agent;
use ureq::http::Request;

const WITHIN: Duration = Duration::from_secs(6);

/// Asks `base` (`http://host:port`) for `path`, and returns the status and the body.
pub async fn get(base: &str, path: &str) -> anyhow::Result<(u16, String)> {
    call(base, path, "", None).await
}

/// The same with a ticket for the API. With a JSON body it is a POST.
pub async fn call(base: &str, path: &str, ticket: &str, body: Option<&str>) -> anyhow::Result<(u16, String)> {
    call_with(base, path, ticket, &[], body).await
}

/// The same with more headers.
pub async fn call_with(
    base: &str,
    path: &str,
    ticket: &str,
    headers: &[(&str, &str)],
    body: Option<&str>,
) -> anyhow::Result<(u16, String)> {
    let request = Request::builder().method(if body.is_some() { "POST" } else { "GET" }).uri(format!("{base}{path}"));
    let request =
        request.header("authorization", format!("Bearer {ticket}")).header("content-type", "application/json");
    let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
    let request = request.body(body.unwrap_or_default().to_owned())?;
    let config = Agent::config_builder().timeout_global(Some(WITHIN)).http_status_as_error(false);
    let agent = Agent::from(config.proxy(None).max_redirects(0).build());
    #[allow(clippy::disallowed_methods, reason = "the client blocks")]
    let answer = tokio::task::spawn_blocking(move || {
        let mut response = agent.run(request)?;
        anyhow::Ok((response.status().as_u16(), response.body_mut().read_to_string()?))
    });
    answer.await?.with_context(|| format!("{base}{path}"))
}
