//! Sends a client the placed walls around it. They are chosen apart from entities, so that no crowd hides a door.

use marchland_proto::client::{Obstacle, Obstacles};
use marchland_types::limits::{OBSTACLES_MAX, QUANTA_PER_M};

use super::{InterestConfig, Viewer};
use crate::views::Views;

/// The list is always sent whole, so it is chosen for squares of this side instead of after every step.
const SQUARE_QUANTA: i32 = 8 * QUANTA_PER_M as i32;

/// What a client has.
#[derive(Debug, Default)]
pub(super) struct Sent {
    obstacles: Obstacles,
    /// The square that they were chosen for, and the number of regions in view then.
    chosen_for: ([i32; 2], usize),
    /// There were more in reach.
    pub(super) is_cut: bool,
}

impl Viewer {
    /// The new list, if it differs from the client's.
    pub(crate) fn new_obstacles(&mut self, views: &Views, config: &InterestConfig, at: [i32; 3]) -> Option<&Obstacles> {
        if self.obstacles.is_none() && self.parts.iter().all(|part| views[part.view].walls.is_empty()) {
            return None;
        }
        let centre @ [x, z] = [at[0], at[2]].map(|it| it - it.rem_euclid(SQUARE_QUANTA) + SQUARE_QUANTA / 2);
        let sent = self.obstacles.get_or_insert_default();
        let has_moved = std::mem::replace(&mut sent.chosen_for, (centre, self.parts.len())) != sent.chosen_for;
        // A supplement can change a view after a frame of the same revision.
        if !has_moved && self.parts.iter().all(|part| part.sent > Some(views[part.view].walls_changed)) {
            return None;
        }
        let distance =
            |it: &Obstacle| it.x.abs_diff(x).saturating_sub(it.half_x).max(it.z.abs_diff(z).saturating_sub(it.half_z));
        let all = self.parts.iter().map(|part| &views[part.view]).flat_map(|view| {
            view.walls.iter().map(|(slot, &[half_x, half_z, height])| {
                let [x, y, z] = view.hot[*slot as usize].at;
                Obstacle { x, z, half_x, half_z, y, height }
            })
        });
        let reach = (config.radius_m * QUANTA_PER_M) as u32 + SQUARE_QUANTA as u32;
        let mut boxes = Vec::from_iter(all.filter(|it| distance(it) <= reach));
        sent.is_cut = boxes.len() > OBSTACLES_MAX;
        if sent.is_cut {
            boxes.select_nth_unstable_by_key(OBSTACLES_MAX, distance);
            boxes.truncate(OBSTACLES_MAX);
        }
        boxes.sort_unstable_by_key(|it| (it.x, it.z, it.half_x, it.half_z, it.y, it.height));
        (boxes != sent.obstacles.boxes).then(|| {
            sent.obstacles.boxes.clone_from(&boxes);
            &sent.obstacles
        })
    }
}
