//! Creates tickets for the console and the HTTP API, and the links that carry them.

use std::net::SocketAddr;

use futures::future::join_all;
use marchland_proto::cluster::{TicketReply, TicketRequest};
use serde::Serialize;

use crate::client::AdminCluster;
use crate::operations::{OperateError, random_key};

/// A ticket for one world.
#[derive(Default, Serialize)]
pub struct SignedIn {
    /// `None` after signing out.
    pub ticket: Option<String>,
    /// A signed-in link to each node's console.
    pub pages: Vec<String>,
    /// Why some nodes keep the ticket that they had.
    pub unreached: Vec<String>,
}

/// Replaces the caller's ticket on the nodes of one world. With 0 minutes, it only revokes the old one.
pub async fn sign_in(cluster: &AdminCluster, minutes: u32) -> Result<SignedIn, OperateError> {
    let ticket = random_key().ok_or_else(|| OperateError::Refused("the random number generator failed".into()))?;
    let request = TicketRequest { ticket: ticket.clone(), minutes };
    let mut result = SignedIn { ticket: (minutes > 0).then(|| ticket.clone()), ..SignedIn::default() };
    let replies = join_all(cluster.nodes.iter().map(|node| node.admit_ticket(request.clone()))).await;
    for (node, reply) in cluster.nodes.iter().zip(replies) {
        match reply.map(|reply| origin(reply, node.address())) {
            Ok(_) if minutes == 0 => {}
            Ok(origin) => result.pages.extend(origin.map(|origin| format!("{origin}/#ticket={ticket}"))),
            Err(error) if result.unreached.len() + 1 == cluster.nodes.len() => return Err(error.into()),
            Err(error) => result.unreached.push(error.to_string()),
        }
    }
    Ok(result)
}

/// One link to the first world that also signs in to the others, which are given with their ids. Each world has its own
/// ticket, so that the nodes of one never learn a ticket for the first.
#[must_use]
pub fn link(first: &SignedIn, others: &[(u32, SignedIn)]) -> Option<String> {
    let others = others.iter().filter_map(|(world, it)| Some(format!("&world{world}={}", it.ticket.as_ref()?)));
    Some(first.pages.first()?.clone() + &others.collect::<String>())
}

/// Without a configured address, the pages are on the machine at which the node has answered.
fn origin(reply: TicketReply, grpc: &str) -> Option<String> {
    if !reply.http.is_empty() {
        return Some(reply.http);
    }
    let (listen, (host, _)): (SocketAddr, _) = (reply.listen.parse().ok()?, grpc.rsplit_once(':')?);
    let address = if listen.ip().is_unspecified() { format!("{host}:{}", listen.port()) } else { reply.listen };
    Some(format!("http://{address}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_needs_no_configured_address() {
        let of = |http: &str, listen: &str| origin(TicketReply { http: http.into(), listen: listen.into() }, "a:7101");
        assert_eq!(of("https://proxy", "0.0.0.0:7201").unwrap(), "https://proxy");
        assert_eq!(of("", "[::]:7201").unwrap(), "http://a:7201");
        assert_eq!(of("", "127.0.0.1:7201").unwrap(), "http://127.0.0.1:7201");
        assert_eq!(of("", ""), None, "it serves no pages");
    }
}
