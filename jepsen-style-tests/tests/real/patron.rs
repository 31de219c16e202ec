//! A player who uses the accounts API of one edge.

use anyhow::{Context, ensure};
use marchland_edge::client::{ClientError, Login, auth_request_on};
use marchland_jepsen::cluster::Cluster;
use marchland_proto::codes::Code;
use serde_json::{Value, json};
use tokio::net::TcpSocket;
use tokio::time::timeout;

use crate::attempt::{self, Attempt, Client};
use crate::desk::WITHIN;

pub const PASSWORD: &str = "correct hörse";

#[derive(Clone)]
pub struct Patron {
    edge: String,
    /// The last byte of the loopback address from which it calls the API.
    host: u8,
    /// As a sign-in returned them.
    pub tokens: Value,
}

pub fn credentials(username: &str, password: &str) -> Value {
    json!({ "username": username, "password": password })
}

impl Patron {
    /// One who is not signed in.
    pub fn at(cluster: &Cluster, node: usize) -> anyhow::Result<Self> {
        Ok(Self { edge: cluster.ready()?.nodes[node - 1].players().to_owned(), host: 1, tokens: Value::Null })
    }

    pub fn on_host(&self, host: u8) -> Self {
        Self { host, ..self.clone() }
    }

    pub fn token(&self) -> &str {
        self.tokens["token"].as_str().unwrap_or_default()
    }

    pub async fn ask(&self, route: &str, body: &Value) -> anyhow::Result<(u16, Value)> {
        let (socket, body) = (TcpSocket::new_v4()?, body.to_string());
        socket.bind(([127, 0, 0, self.host], 0).into())?;
        let asked = auth_request_on(socket.connect(self.edge.parse()?).await?, route, self.token(), &body);
        let (status, text) = timeout(WITHIN, asked).await??;
        Ok((status, serde_json::from_str(&text).with_context(|| format!("{route}: {text}"))?))
    }

    pub async fn does(&self, route: &str, body: Value) -> anyhow::Result<Value> {
        let (status, reply) = self.ask(route, &body).await?;
        ensure!(status == 200, "{route} {body}: {reply}");
        Ok(reply)
    }

    pub async fn get(&self, path: &str) -> anyhow::Result<Value> {
        self.does(&format!("GET {path}"), Value::Null).await
    }

    /// Returns the refusal's text.
    pub async fn cannot(&self, route: &str, body: Value, code: &str) -> anyhow::Result<String> {
        let (status, reply) = self.ask(route, &body).await?;
        ensure!(status >= 400 && reply["code"] == code, "{route} {body} is not {code}: {reply}");
        Ok(reply["error"].to_string())
    }

    /// The patron of the login that a route begins.
    pub async fn by(&self, route: &str, body: Value) -> anyhow::Result<Self> {
        Ok(Self { tokens: self.does(route, body).await?, ..self.clone() })
    }

    pub async fn connect(&self, login: &Login) -> Attempt {
        attempt::connect(&self.edge, login, WITHIN).await
    }

    pub async fn enter(&self, name: &str) -> Attempt {
        self.connect(&Login::SignIn { token: self.token().to_owned(), character_name: name.to_owned() }).await
    }

    pub async fn is_kept_out(&self, name: &str, code: Code) -> anyhow::Result<()> {
        let refusal = self.enter(name).await?.err();
        ensure!(refusal.as_ref().and_then(ClientError::code) == Some(code), "{name} gets {refusal:?}, not {code:?}");
        Ok(())
    }
}

/// Reads until the server ends the session with this code and a reason that has this text.
pub async fn is_thrown_out(client: &mut Client, code: Code, why: &str) -> anyhow::Result<()> {
    let error = attempt::ended(client, WITHIN).await?;
    ensure!(error.code() == Some(code) && error.to_string().contains(why), "{error}");
    Ok(())
}
