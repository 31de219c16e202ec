//! A player. It always walks, and each of its other activities has a fixed period, counted in turns of 0.1 s.
//!
//! Eleven bots with consecutive numbers are friends, and the first of them leads their guild.

use std::collections::BTreeSet;

use marchland::prelude::*;
use marchland_social::ByName;
use marchland_social::chat::{ChatChannel, ChatSay};
use marchland_social::contacts::{Contact, ContactList, Relation};
use marchland_social::groups::{GroupAccept, GroupInvitation};

use crate::monsters::{Monster, RANGE_M};

const SHOOT_EVERY: u32 = 10;
const LOOT_EVERY: u32 = 30;
const CALL_EVERY: u32 = 100;
const DUNGEON_EVERY: u32 = 6_000;
const DUNGEON_LASTS: u32 = 300;
const GUILD_SIZE: u32 = 11;
/// Three looks at its contacts are enough to ask, to accept and to invite.
const INTRODUCTIONS: [u32; 3] = [20, 50, 80];

#[derive(Clone, Default)]
struct Player {
    turns: u32,
    turns_inside: u32,
    invited: BTreeSet<String>,
}

pub(crate) fn plugin(app: &mut App) {
    let mut player = Player::default();
    app.bot(move |bot| player.play(bot));
}

impl Player {
    fn play(&mut self, bot: &mut Bot<'_>) {
        let prefix = bot.name().trim_end_matches(|it: char| it.is_ascii_digit()).to_owned();
        let number: u32 = bot.name()[prefix.len()..].parse().unwrap_or(0);
        self.turns += 1;
        self.turns_inside = if bot.instance().is_some() { self.turns_inside + 1 } else { 0 };
        // A prime near the golden section of the longest period spreads any number of bots evenly.
        let phase = self.turns + number % DUNGEON_EVERY * 3_709;

        bot.wander();
        if phase.is_multiple_of(SHOOT_EVERY)
            && bot.nearest_where(|_: &Monster| true).is_some_and(|(_, at)| at.distance(bot.position()) < RANGE_M)
        {
            bot.call("shoot", ());
        }
        if phase.is_multiple_of(LOOT_EVERY) {
            bot.call("loot", ());
        }
        if phase.is_multiple_of(CALL_EVERY) {
            call_service(bot, phase / CALL_EVERY);
        }
        if phase.is_multiple_of(DUNGEON_EVERY) && self.turns > CALL_EVERY {
            bot.call("dungeon.enter", ());
        }
        if self.turns_inside == DUNGEON_LASTS {
            bot.call("dungeon.leave", ());
        }
        self.socialise(bot, &prefix, number);
    }

    fn socialise(&mut self, bot: &mut Bot<'_>, prefix: &str, number: u32) {
        let leader = number - number % GUILD_SIZE;
        if self.turns == INTRODUCTIONS[0] && number == leader {
            bot.call("guild.create", ByName { name: format!("Guild {number}") });
        }
        if INTRODUCTIONS.contains(&self.turns) {
            bot.call("friends.list", ());
        }
        for ContactList { contacts } in bot.replies("friends.list").into_iter().flatten() {
            // Those with lower numbers certainly exist.
            let earlier = (leader..number).map(|other| format!("{prefix}{other}"));
            for name in earlier.filter(|name| contacts.iter().all(|known| known.name != *name)) {
                bot.call("friends.add", ByName { name });
            }
            for Contact { name, relation, .. } in contacts {
                if relation == Relation::Incoming {
                    bot.call("friends.add", ByName { name });
                } else if number == leader && self.invited.insert(name.clone()) {
                    bot.call("guild.invite", ByName { name });
                }
            }
        }
        for GroupInvitation { key, .. } in Vec::from_iter(bot.events()) {
            bot.call("guild.accept", GroupAccept { key });
        }
    }
}

fn call_service(bot: &mut Bot<'_>, count: u32) {
    let text = "Meet me at the dungeon".to_owned();
    match count % 3 {
        0 => bot.call("friends.list", ()),
        1 => bot.call("guild.info", ()),
        _ => bot.call("chat.say", ChatSay { channel: ChatChannel::Guild, to: String::new(), text }),
    }
}
