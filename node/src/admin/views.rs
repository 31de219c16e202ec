//! Reports the limits that keep entities or walls from players.

use marchland_edge::Cut;
use marchland_proto::cluster::{Trouble, TroubleKind};
use marchland_types::limits::{OBSTACLES_MAX, STILL_MAX, WALLS_MAX_BYTES};
use marchland_types::seam::Clock;

use super::NodeAdmin;

impl<C: Clock> NodeAdmin<C> {
    pub(super) fn view_troubles(&self) -> Vec<Trouble> {
        let cuts = self.edge.get().map(|edge| edge.cuts(self.clock.monotonic())).unwrap_or_default();
        let mut all = Vec::from_iter(cuts.into_iter().map(|cut| trouble(cut.name(), describe(cut))));
        for map in self.current_rules().iter().flat_map(|rules| rules.maps_with_unsent_walls()) {
            let kib = WALLS_MAX_BYTES / 1024;
            let detail = format!("the walls of {map} exceed {kib} KiB when compressed, so clients cannot predict them");
            all.push(trouble("map_walls", detail));
        }
        all
    }
}

fn trouble(limit: &str, detail: String) -> Trouble {
    Trouble { kind: TroubleKind::ViewCut.into(), name: limit.into(), detail, failure: 0 }
}

fn describe(cut: Cut) -> String {
    match cut {
        Cut::Moving => "a player has more characters and moving entities in range than edge.visible_max".into(),
        Cut::Still => format!("a player has more still entities in range than its client takes (at most {STILL_MAX})"),
        Cut::OldClient => "an older client misses entities, because still ones count against edge.visible_max".into(),
        Cut::PlacedWalls => format!("a player has more than {OBSTACLES_MAX} placed walls in range"),
    }
}
