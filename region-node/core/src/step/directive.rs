//! What the directory orders for characters apart from signing in: kicks, mutes, moves, notices, and erasure.

use marchland_proto::codes::Code;
use marchland_proto::storage::{Admit, ChannelMessage, Directive, LocationUpdate, Moved, Point};
use marchland_types::limits::NOTICE_EVENT;
use marchland_types::{CharacterId, EntityId, GroupId, MoveNumber, SessionEpoch};

use crate::channel::Body as MessageBody;
use crate::context::Context;
use crate::doing::Handler;
use crate::dormant::Dormant;
use crate::effects::Effects;
use crate::game::Game;
use crate::goods::Destruction;
use crate::muted::Muted;
use crate::record::{Record, items_of};
use crate::region::Region;

impl<G: Game> Region<G> {
    pub(crate) fn take_directive(&mut self, from: GroupId, directive: &Directive, effects: &mut Effects<G>) {
        let (character, epoch) = (CharacterId(directive.character), SessionEpoch(directive.epoch));
        if character.0 == 0 {
            let players: Vec<_> = self.world.state.sessions.iter().map(|(_, session)| session.character).collect();
            return players.into_iter().for_each(|player| self.notify(player, &directive.text, effects));
        }
        let Some((slot, session, _)) = self.world.session_of(character) else {
            let ended = self.world.state.dormants.get(character).filter(|dormant| dormant.epoch < epoch).cloned();
            ended
                .into_iter()
                .for_each(|it| self.world.state.dormants.insert(character, Dormant { resumable: false, ..it }));
            return self.send_back_to(from, character, MessageBody::Directive(directive.clone()));
        };
        let ends = session.epoch < epoch;
        self.direct(character, Some(directive), effects);
        match Code::from_u32(directive.code) {
            Some(Code::Ok) => self.notify(character, &directive.text, effects),
            code if ends => {
                self.end_attach_because(slot, code.unwrap_or(Code::Kicked), &directive.text, effects);
                self.leave(slot, false, effects);
            }
            _ => {}
        }
    }

    pub(crate) fn send_back_to(&mut self, sender: GroupId, character: CharacterId, body: MessageBody) {
        let message = Some(Box::new(ChannelMessage { body: Some(body), ..ChannelMessage::default() }));
        self.post(sender, MessageBody::Moved(Box::new(Moved { character: character.0, message })));
    }

    /// Applies a directive to a character in the world. Without one, a mute that it still has is lifted.
    pub(crate) fn direct(&mut self, character: CharacterId, directive: Option<&Directive>, effects: &mut Effects<G>) {
        let Some(who) = self.world.entity_of(character) else { return };
        if directive.is_none() && self.world.get::<Muted>(who).is_none() {
            return;
        }
        let _ = self.handle(effects, Handler::Order(NOTICE_EVENT), |game, ctx| {
            match directive.and_then(|directive| directive.mute.clone()) {
                Some(mute) => drop(ctx.set(who, Muted { until_ms: mute.until_ms, notice: mute.notice })),
                None => drop(ctx.remove::<Muted>(who)),
            }
            if let Some(point) = directive.and_then(|directive| directive.move_to.as_ref()) {
                move_to(game, ctx, who, point);
            }
            Ok::<_, std::convert::Infallible>(())
        });
    }

    /// A client that is too far behind misses the notice.
    fn notify(&mut self, character: CharacterId, text: &str, effects: &mut Effects<G>) {
        if !text.is_empty() {
            let _ = self.handle(effects, Handler::Order(NOTICE_EVENT), |_, ctx| {
                ctx.tell(character, NOTICE_EVENT, text.as_bytes().to_vec())
            });
        }
    }

    /// Destroys a character with its items, whether it is in the world, kept here, or comes with the message.
    pub(crate) fn erase(&mut self, from: GroupId, admit: &Admit, effects: &mut Effects<G>) {
        let character = CharacterId(admit.character);
        if let Some(slot) = self.world.slot_of_character(character) {
            self.end_attach_because(slot, Code::Kicked, "Your character was deleted.", effects);
            self.say_leaving(slot, effects);
            self.note_location(slot, false);
            if let Some(entity) = self.world.entity_of(character) {
                self.note_destroyed(slot, entity);
            }
            let holder = self.world.holder_at(slot);
            self.world.despawn(slot);
            return self.report_destroyed(Vec::from_iter(holder), Destruction::Erased, effects);
        }
        if admit.carried.is_empty() && self.has_gone(character, MoveNumber(admit.move_number)) {
            return self.send_back_to(from, character, MessageBody::Admit(admit.clone()));
        }
        self.world.let_in(character);
        let dormant = self.world.state.dormants.remove(character).map(|dormant| dormant.record).unwrap_or_default();
        let records = [&dormant, &admit.carried].into_iter().filter_map(|record| Record::take(record).ok());
        self.report_destroyed(records.collect(), Destruction::Erased, effects);
        let kept = items_of(&dormant).len();
        let ledger = &mut self.world.state.core.ledger;
        ledger.arrived += admit.items.len() as u64;
        ledger.destroyed += (kept + admit.items.len()) as u64;
        self.world.state.borders.stubs.remove(character);
        // The directory then has the vault drop its stub.
        let (group, move_number) = (self.world.group().0, admit.move_number);
        let update = LocationUpdate {
            character: character.0,
            move_number,
            group,
            present: false,
            pooled: self.world.is_pooled(),
        };
        self.world.state.locations.insert(character, update);
    }
}

fn move_to<G: Game>(game: &G, ctx: &mut Context<'_, G>, who: EntityId, &Point { x, y, z, ref map, at_spawn }: &Point) {
    if game.move_to_map(ctx, who, map, (!at_spawn).then_some([x, y, z])) {
        return;
    }
    let place = ctx.free_place([x, y, z]);
    let _ = ctx.jump(who, place);
}
