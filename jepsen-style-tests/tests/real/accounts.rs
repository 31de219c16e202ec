//! A world switches from development tokens to those of a studio's site, node by node, as docs/providers.md says.
//! Players stay connected, and in between both kinds of token are accepted.

use std::time::Duration;

use anyhow::{Context, bail, ensure};
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use ed25519_dalek::{Signer, SigningKey};
use marchland_edge::client::{ClientError, Login};
use marchland_jepsen::cluster::Cluster;
use marchland_jepsen::web;
use marchland_proto::codes::Code;
use marchland_server::bots::fetch_token;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use crate::attempt::connect;
use crate::scene::{Load, Outcome, Scene};

const NODES: [u32; 3] = [1, 2, 3];
const PLAYERS: usize = 6;
/// Acknowledgements that players must get after each step.
const GOES_ON: usize = 20;
const ANSWER_WITHIN: Duration = Duration::from_secs(20);
const SITE: &str = "https://accounts.example.com";
/// In 2100.
const ENDS_S: u64 = 4_102_444_800;

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    cluster.start_by_hand().await?;
    let mut load = Load::start(&cluster, PLAYERS)?;
    load.until_acknowledged(GOES_ON).await?;

    let (site, section) = new_site(&cluster)?;
    let of_site = signed(&site, "anna");
    let of_world = fetch_token(&cluster.ready()?.nodes[0].http, "Ada").await?;
    ensure!(enter(&cluster, 1, &of_world, "Ada").await?.is_none(), "the world's own tokens do not count");
    ensure!(enter(&cluster, 1, &of_site, "Anna").await?.is_some(), "the site is not known yet");

    change(&mut cluster, &mut load, |text| Ok(text + &section)).await?;
    for node in NODES {
        for (token, name) in [(&of_world, "Ada"), (&of_site, "Anna")] {
            let refused = enter(&cluster, node, token, name).await?;
            ensure!(refused.is_none(), "node {node} refuses {name}: {refused:?}");
        }
    }
    change(&mut cluster, &mut load, without_development).await?;
    for node in NODES {
        let refused = enter(&cluster, node, &of_site, "Anna").await?;
        ensure!(refused.is_none(), "node {node} refuses Anna: {refused:?}");
        let refused = enter(&cluster, node, &of_world, "Ada").await?;
        ensure!(refused == Some(Code::TokenIssuer), "node {node} tells a token of the world's own {refused:?}");
    }

    load.settle().await?;
    let verdict = load.judge(&cluster, &[]).await?;
    cluster.unharmed()?;
    cluster.stop_all().await?;
    Ok(Outcome::Shown(format!("{PLAYERS} players: {verdict}")))
}

/// Writes a site's key into the cluster's folder. Returns it, with the section of `node.toml` that trusts it.
fn new_site(cluster: &Cluster) -> anyhow::Result<(SigningKey, String)> {
    let site = SigningKey::from_bytes(&[7; 32]);
    let x = BASE64_URL_SAFE_NO_PAD.encode(site.verifying_key().to_bytes());
    let keys = format!(r#"{{"keys":[{{"kty":"OKP","crv":"Ed25519","kid":"1","x":"{x}"}}]}}"#);
    std::fs::write(cluster.data().join("site.jwks"), keys)?;
    Ok((site, format!("\n[accounts]\nissuer = \"{SITE}\"\naudiences = [\"aurora\"]\nkeys_file = \"../site.jwks\"\n")))
}

/// Restarts every node trusting a site that gives bots their tokens. Returns the site's URL.
pub async fn serve_site(cluster: &mut Cluster) -> anyhow::Result<String> {
    let ((site, section), nodes) = (new_site(cluster)?, cluster.ready()?.nodes.clone());
    for node in &nodes {
        let file = cluster.node_config(node.id);
        std::fs::write(&file, std::fs::read_to_string(&file)? + &section)?;
        cluster.stop_node(node.id).await?;
        cluster.start_node(node.id)?;
        cluster.node_ready(node.id).await?;
    }
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}", listener.local_addr()?);
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            // A bot that gets no answer asks again.
            drop(answer(BufReader::new(stream), &site, &nodes[0].http).await);
        }
    });
    Ok(url)
}

/// Answers a request for a token, and passes any other one on to a node.
async fn answer(mut stream: BufReader<TcpStream>, site: &SigningKey, node: &str) -> anyhow::Result<()> {
    let mut head = String::new();
    while stream.read_line(&mut head).await? > "\r\n".len() {}
    let path = head.split(' ').nth(1).context("no path")?;
    let (code, body) = match path.strip_prefix("/play/token?name=") {
        Some(name) => (200, serde_json::json!({ "token": signed(site, name) }).to_string()),
        None => web::get(node, path).await?,
    };
    let reply = format!("HTTP/1.1 {code} \r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}", body.len());
    Ok(stream.write_all(reply.as_bytes()).await?)
}

/// Changes the configuration of one node after the other, and starts it anew.
async fn change(
    cluster: &mut Cluster,
    load: &mut Load,
    with: impl Fn(String) -> anyhow::Result<String>,
) -> anyhow::Result<()> {
    for node in NODES {
        let file = cluster.node_config(node);
        std::fs::write(&file, with(std::fs::read_to_string(&file)?)?)?;
        cluster.stop_node(node).await?;
        cluster.start_node(node)?;
        cluster.node_ready(node).await?;
        load.until_acknowledged(GOES_ON).await?;
    }
    Ok(())
}

fn without_development(text: String) -> anyhow::Result<String> {
    let (before, section) = text.split_once("[development]").context("there is no such section")?;
    let after = section.find("\n[").map_or("", |end| &section[end..]);
    Ok(format!("{before}{after}"))
}

/// A token of the site, of nearly 16 KiB.
fn signed(site: &SigningKey, subject: &str) -> String {
    let groups = "g".repeat(12_000);
    let claims = format!(r#"{{"iss":"{SITE}","sub":"{subject}","aud":"aurora","exp":{ENDS_S},"groups":"{groups}"}}"#);
    let text = [r#"{"alg":"EdDSA","kid":"1"}"#, &claims].map(|part| BASE64_URL_SAFE_NO_PAD.encode(part)).join(".");
    let signature = BASE64_URL_SAFE_NO_PAD.encode(site.sign(text.as_bytes()).to_bytes());
    format!("{text}.{signature}")
}

/// Signs in and leaves. Returns what the server had against it: the code that says most.
async fn enter(cluster: &Cluster, node: u32, token: &str, name: &str) -> anyhow::Result<Option<Code>> {
    let address = cluster.ready()?.nodes[node as usize - 1].players();
    let login = Login::SignIn { token: token.to_owned(), character_name: name.to_owned() };
    match connect(address, &login, ANSWER_WITHIN).await? {
        Ok(mut client) => {
            client.goodbye().await?;
            Ok(None)
        }
        Err(ClientError::Refused(refused)) => Ok(Code::from_u32(Code::inner(refused.code, refused.cause))),
        Err(error) => bail!("{name} at node {node}: {error}"),
    }
}
