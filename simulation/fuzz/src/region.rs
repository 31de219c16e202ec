//! Entries of a region's log: what replicas apply must never stop them, whatever an owner proposed.

use std::sync::{Arc, LazyLock};

use frontier::{Frontier, open_parameters};
use marchland_proto::storage::{RegionEntry, TickEntry, region_entry::Body};
use marchland_region_core::testing::Script;
use marchland_region_core::{ENTRY_FORMAT, Region};
use marchland_types::LogIndex;
use prost::Message;

static GAME: LazyLock<Arc<Frontier>> = LazyLock::new(|| Arc::new(Frontier::new().expect("a game")));

/// A small world with two players.
fn script() -> Script {
    let mut script = Script::new(&**GAME, open_parameters(60.0, 4));
    for (character, name) in [(1, "Ada"), (2, "Bob")] {
        script.enter(character, name);
    }
    script.tick();
    script.walk(1, [1.0, 0.0]);
    script.act(1, frontier::action::SAY, frontier::Say { text: "hello".into() }.encode_to_vec());
    script.tick();
    script
}

/// Its state, from which each run begins.
pub(crate) static STATE: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let mut region = Region::new(GAME.clone());
    for (at, entry) in script().log().iter().enumerate() {
        region.apply(LogIndex(at as u64 + 1), entry).expect("a good entry");
    }
    region.view().encode()
});

pub(crate) fn decode(state: &[u8]) -> Option<Region<Frontier>> {
    Region::decode(GAME.clone(), state).ok()
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    script().log().iter().map(|entry| crate::pieces::join([&entry[..]])).collect()
}

pub(crate) fn run(data: &[u8]) {
    let mut region = decode(&STATE).expect("a good state");
    for entry in crate::pieces::split(data) {
        // An error is a refusal, after which a replica does not go on. The fuzzer ends at any panic, also one that is
        // caught.
        if region.apply(region.applied().next(), entry).is_err() {
            return;
        }
        judge(&region);
    }
}

/// Applies what came from outside as the next tick has it.
pub(crate) fn apply(region: &mut Region<Frontier>, mut tick: TickEntry) {
    tick.now_ms = region.now_ms() + 50;
    let entry = RegionEntry { format: ENTRY_FORMAT, body: Some(Body::Tick(tick)) }.encode_to_vec();
    region.apply(region.applied().next(), &entry).expect("a tick that an owner made");
    judge(region);
}

/// Everything holds that always does, and the state can be restored.
pub(crate) fn judge(region: &Region<Frontier>) {
    region.check().expect("a sound state");
    restores(region);
}

pub(crate) fn restores(region: &Region<Frontier>) {
    let copy = decode(&region.view().encode()).expect("a state that can be read");
    assert_eq!(copy.state_hash(), region.state_hash());
}
