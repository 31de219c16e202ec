//! Held, late and repeated jumps. They only change the upward speed with which a step in the air begins, so the step
//! itself knows nothing of them. Both clients repeat this file.

use marchland_types::exact::Exact;

use super::{Level, Movement, Pose};

/// What happens to the jump button at the start of a step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Button {
    /// It is pressed.
    pub jumps: bool,
    /// It is released. A jump in the same step takes precedence.
    pub releases: bool,
}

/// What a flight remembers of its jumps, as in the protocol's `Gait.jump_state`. It is always 0 on the ground, and with
/// the default [`Movement`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct JumpState(pub u16);

/// The bits for the time that is left for a late jump.
const COYOTE_MS: u16 = 1023;
/// The flight began with a jump, so a release may cut it short.
const HELD: u16 = 1024;
/// The bits from here up count the jumps in the air.
const AIR_JUMP: u16 = 2048;

impl Level {
    pub(crate) fn has_held_jumps(&self) -> bool {
        self.movement.released_speed < Movement::SPEED_MAX
    }

    /// Runs `step`, which lasts for `ms`, with the level's settings for jumps.
    pub fn with_jumps(
        &self,
        from: Pose,
        JumpState(state): JumpState,
        button: Button,
        ms: u32,
        step: impl FnOnce(Pose) -> Pose,
    ) -> (Pose, JumpState) {
        let Movement { released_speed, air_jump_speed, air_jumps, coyote_ms, .. } = self.movement;
        let is_late = state & COYOTE_MS > 0;
        let jumps = button.jumps && (from.rise.is_none() || is_late || u32::from(state / AIR_JUMP) < air_jumps);
        let rise = from.rise.map(|rise| match jumps {
            true => rise.exact_max(if is_late { self.jump_speed as f32 } else { air_jump_speed }),
            false if button.releases && state & HELD != 0 => rise.exact_min(released_speed),
            false => rise,
        });
        let to = step(Pose { rise, ..from });
        let held = if self.has_held_jumps() { HELD } else { 0 };
        let state = match (from.rise, jumps) {
            _ if to.rise.is_none() => 0,
            (None, false) => coyote_ms as u16,
            (Some(_), false) => state - (state & COYOTE_MS).min(ms as u16),
            (Some(_), true) if !is_late => (state + AIR_JUMP) | held,
            (_, true) => held,
        };
        (to, JumpState(state))
    }
}
