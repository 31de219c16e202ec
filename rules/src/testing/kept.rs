//! What an operator of a [`TestWorld`] does with kept messages.

use marchland_region_core::Game;
use serde_json::{Value as Json, json};

use super::{Refused, TestWorld};
use crate::delivery::kept::{DISCARD, LIST, Page, RETRY};
use crate::delivery::region::Store;
use crate::schema::Types;
use crate::{KeptMessage, Message};

impl TestWorld {
    /// Lets handlers of messages, timers and services fail or panic without failing the test.
    pub fn allow_failures(&mut self) {
        self.allows_failures = true;
    }

    /// The messages that were neither handled nor returned, as `marchland admin message list` shows them.
    pub fn kept(&mut self) -> Vec<KeptMessage> {
        let regions = (1..=self.regions).filter(|region| Store::of(self.country.region(*region).world()).is_some());
        let stores: Vec<_> = regions.map(Some).chain(self.rules.has_services().then_some(None)).collect();
        let (mut messages, mut after) = (Vec::new(), None);
        for store in stores {
            loop {
                let page = self.ask_store(store, LIST, json!({ "after": after })).expect("cannot list messages");
                let page = Types::of::<Page>().encode_json(Page::NAME, &page).expect("a page");
                let page = Page::decode(&page).expect("a page");
                messages.extend(page.messages);
                after = page.next;
                if after.is_none() {
                    break;
                }
            }
        }
        messages
    }

    /// What `marchland admin health` says of the hooks, map objects and generators that have failed, for each region.
    #[must_use]
    pub fn failed_work(&self) -> Vec<String> {
        let worlds = self.each_region().map(|region| region.world());
        worlds.filter_map(|world| self.rules.failed_work(world).or_else(|| world.failed_generation())).collect()
    }

    /// Sends a kept message again.
    pub fn retry_kept(&mut self, id: &str) -> Result<(), Refused> {
        self.settle_kept(RETRY, id)
    }

    /// Deletes a kept message.
    pub fn discard_kept(&mut self, id: &str) -> Result<(), Refused> {
        self.settle_kept(DISCARD, id)
    }

    fn settle_kept(&mut self, command: &str, id: &str) -> Result<(), Refused> {
        let region = id.split_once('-').and_then(|(region, _)| region.parse().ok());
        self.ask_store(region, command, json!({ "id": id })).map(|_| self.settle())
    }

    fn ask_store(&mut self, region: Option<u32>, command: &str, arguments: Json) -> Result<Json, Refused> {
        let Some(region) = region else { return self.service_command(command, "", arguments) };
        Ok(super::reply(&self.order(region, json!({ "command": command, "arguments": arguments }).to_string())?))
    }
}
