//! Lets the game read or change a character without signing it in. An offline one never enters the world:
//!
//! ```text
//! directory ─ Withdraw ─▶ vault ─ Admit, with the record ─▶ region: `Game::errand`
//!           ◀─ Location ─       ◀─ Deposit ───────────────
//! ```
//!
//! A sign-in that finds the vault empty meanwhile waits in the directory for that location.

use marchland_proto::storage::Admit;
use marchland_types::{CharacterId, MoveNumber, SessionEpoch};

use crate::doing::Handler;
use crate::dormant::Dormant;
use crate::effects::Effects;
use crate::game::Game;
use crate::record::Record;
use crate::region::Region;
use crate::service::MESSAGE_CODE;

impl<G: Game> Region<G> {
    pub(crate) fn run_errand(&mut self, admit: &Admit, effects: &mut Effects<G>) {
        let character = CharacterId(admit.character);
        let mut run = |region: &mut Self, record: Option<&mut Record>| {
            let mut copy = record.as_deref().cloned();
            let result = region.handle(effects, Handler::Order(MESSAGE_CODE), |game, ctx| {
                game.errand(ctx, copy.as_mut(), &admit.errand);
                Ok::<_, std::convert::Infallible>(())
            });
            if let (Ok(()), Some(record), Some(copy)) = (result, record, copy) {
                let removed = record.inventory.items.len().saturating_sub(copy.inventory.items.len());
                region.world.state.core.ledger.left += removed as u64;
                *record = copy;
            }
        };
        if !admit.carried.is_empty() {
            self.return_to_vault(admit, |region, record| run(region, Some(record)));
        } else if let Some(dormant) = self.world.state.dormants.get(character).cloned()
            && let Ok(mut record) = Record::take(&dormant.record)
        {
            run(self, Some(&mut record));
            self.world.state.dormants.insert(character, Dormant { record: record.put(), ..dormant });
        } else {
            run(self, None);
        }
    }

    pub(super) fn return_to_vault(&mut self, admit: &Admit, change: impl FnOnce(&mut Self, &mut Record)) {
        let Ok(mut record) = Record::take(&admit.carried) else { return self.keep_carried(admit) };
        let before = record.inventory.items.len();
        change(self, &mut record);
        self.world.state.core.ledger.arrived += before.saturating_sub(record.inventory.items.len()) as u64;
        let carried = record.put();
        record.identity.move_number = MoveNumber(admit.move_number).next();
        if self.post_deposit(CharacterId(admit.character), SessionEpoch(admit.epoch), &record).is_some() {
            self.world.state.core.ledger.arrived += record.inventory.items.len() as u64;
        } else {
            // The sign-in with this epoch may still come.
            self.keep_carried(&Admit { carried, epoch: admit.epoch.saturating_sub(1), ..admit.clone() });
        }
    }
}
