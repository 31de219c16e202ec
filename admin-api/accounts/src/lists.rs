//! The lists of players who are online, banned or muted.
//!
//! The list of muted players has two parts: the directory's mutes in the order of accounts, then those of `chat.mute`
//! in the order of characters.

use std::time::Duration;

use marchland_proto::cluster::character_query::What as Query;
use marchland_proto::cluster::{ListedPlayer, PlayerFilter, PlayerQuery};
use marchland_router_core::in_force;
use marchland_types::limits::ORDER_TEXT_MAX_BYTES;
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::sanctions::SanctionView;
use crate::{Api, Problem, ProblemCode, Which};

/// A list that has this many players continues on another page.
const PAGE_PLAYERS: usize = 100;
/// The same after it has been searched for this long.
const PAGE_TIME: Duration = Duration::from_secs(2);
/// With a character's id, a position in the second part of the list of muted players.
const CHAT_MUTES: &str = "#chat.mute:";

/// Players, and the position at which the list continues.
type Part = (Vec<ListedPlayer>, Option<String>);

impl Api {
    pub(crate) async fn list(&self, which: Which, after: &str) -> Result<Value, Problem> {
        let filter = match which {
            Which::Online => PlayerFilter::Online,
            Which::Banned => PlayerFilter::Banned,
            Which::Muted => PlayerFilter::Muted,
        };
        if after.len() > ORDER_TEXT_MAX_BYTES
            || filter == PlayerFilter::Online && !after.is_empty() && after.parse::<u64>().is_err()
        {
            return Err(ProblemCode::Malformed.because("`after` must be the `next` of this list's previous page"));
        }
        let began = Instant::now();
        let mut players = Vec::new();
        let mut next = Some(after.to_owned());
        while let Some(after) = next.take_if(|_| players.len() < PAGE_PLAYERS && began.elapsed() < PAGE_TIME) {
            let chat_position = after.strip_prefix(CHAT_MUTES).and_then(|id| id.parse().ok());
            let (mut found, position) = match chat_position {
                Some(from) if filter == PlayerFilter::Muted => match self.muted_by_chat(from).await {
                    // An outage of the services must not hide the first part. The next page reports it.
                    Err(_) if !players.is_empty() => return Ok(json!({ "players": players, "next": after })),
                    part => part?,
                },
                Some(_) | None => self.in_directory(filter, after).await?,
            };
            let accounts = found.iter_mut().filter_map(|player| player.account.as_mut()).collect();
            self.hide_erased(accounts).await?;
            players.extend(found.into_iter().map(|player| row(player, self.backend.now_ms())));
            next = position;
        }
        Ok(json!({ "players": players, "next": next }))
    }

    async fn in_directory(&self, filter: PlayerFilter, after: String) -> Result<Part, Problem> {
        let page = self.backend.players(PlayerQuery { filter: filter.into(), after }).await?;
        let second_part = (filter == PlayerFilter::Muted).then(|| format!("{CHAT_MUTES}0"));
        Ok((page.players, Some(page.next).filter(|next| !next.is_empty()).or(second_part)))
    }

    async fn muted_by_chat(&self, from: u64) -> Result<Part, Problem> {
        let page = self.chat_mutes(from).await?;
        let now_ms = self.backend.now_ms();
        let mut players = Vec::new();
        for mute in page.mutes {
            let (mut found, mut account) = self.backend.find(Query::Character(mute.character.0)).await?;
            // Otherwise the first part has listed it.
            if !found.is_empty() && in_force(&account.mute, now_ms).is_none() {
                account.mute = Some(mute.sanction(now_ms));
                players.push(ListedPlayer { character: found.pop(), account: Some(account) });
            }
        }
        Ok((players, page.next.map(|next| format!("{CHAT_MUTES}{}", next.0))))
    }
}

fn row(ListedPlayer { character, account }: ListedPlayer, now_ms: u64) -> Value {
    let character = character.unwrap_or_default();
    let account = account.unwrap_or_default();
    let (id, name) = (character.character != 0).then_some((character.character, character.name)).unzip();
    json!({
        "id": id,
        "name": name,
        "account": character.account,
        "online": character.present,
        "region": character.present.then_some(character.region),
        "ban": SanctionView::of(&account.ban, now_ms),
        "mute": SanctionView::of(&account.mute, now_ms),
    })
}
