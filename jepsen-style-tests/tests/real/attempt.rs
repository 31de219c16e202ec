//! Single attempts of a player, for tests in which a retry would hide the result.

use std::time::Duration;

use anyhow::Context;
use frontier::{Say, action};
use marchland_edge::client::{ClientError, ClientOptions, Heard, Login, PlayerClient};
use marchland_jepsen::cluster::ReadyNode;
use marchland_proto::client::{Action, input::What};
use marchland_proto::net::TokioTransport;
use marchland_server::bots::fetch_token;
use prost::Message;
use tokio::net::TcpStream;
use tokio::time::timeout;

pub type Client = PlayerClient<TcpStream>;
/// The outer error is a missing answer, and the inner one a refusal or a lost connection.
pub type Attempt = anyhow::Result<Result<Client, ClientError>>;

/// A sign-in with a development token of this node.
pub async fn login(node: &ReadyNode, name: &str) -> anyhow::Result<Login> {
    Ok(Login::SignIn { token: fetch_token(&node.http, name).await?, character_name: name.to_owned() })
}

pub async fn connect(edge: &str, login: &Login, within: Duration) -> Attempt {
    let options = ClientOptions::default();
    timeout(within, PlayerClient::connect(&TokioTransport, edge, &options, login)).await.context("no answer")
}

pub async fn sign_in(node: &ReadyNode, name: &str, within: Duration) -> Attempt {
    connect(node.players(), &login(node, name).await?, within).await
}

/// Returns the code of the reply.
pub async fn say(client: &mut Client, text: &str, within: Duration) -> anyhow::Result<u32> {
    act(client, action::SAY, Say { text: text.to_owned() }.encode_to_vec(), within).await
}

/// The same for any action.
pub async fn act(client: &mut Client, code: u32, body: Vec<u8>, within: Duration) -> anyhow::Result<u32> {
    let seq = client.input(What::Action(Action { code, body: body.into() }), 0)?;
    client.flush().await?;
    let answered = async {
        loop {
            if let Heard::Frame(_) = client.next().await?
                && let Some(reply) = client.view.take_replies().into_iter().find(|reply| reply.command_seq == seq)
            {
                return anyhow::Ok(reply.code);
            }
        }
    };
    timeout(within, answered).await.context("no reply")?
}

/// Reads until the session ends, and returns the cause.
pub async fn ended(client: &mut Client, within: Duration) -> anyhow::Result<ClientError> {
    let error = async {
        loop {
            if let Err(error) = client.next().await {
                return error;
            }
        }
    };
    timeout(within, error).await.context("the session continues")
}
