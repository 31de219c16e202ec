// @ts-check
// Held, late and repeated jumps. It repeats the server's `level/jumps.rs`.

/** @import { Level } from './level-file.js' */
/** @import { Pose } from './level-step.js' */

/** Added to `Move.yaw`. */
export const [JUMP, RELEASE] = [4096, 8192];
export const SPEED_MAX = 150;
/** The parts of `Gait.jump_state`. */
const [COYOTE_MS, HELD, AIR_JUMP] = [1023, 1024, 2048];

/** @type {(level: Level, pose: Pose) => boolean} */
export const canJump = ({ airJumps }, { rise, jumpState = 0 }) =>
  rise === undefined || (jumpState & COYOTE_MS) > 0 || jumpState < airJumps * AIR_JUMP;

/**
 * Runs `step`, which lasts for `ms`, with the level's settings for jumps.
 * @type {(level: Level, from: Pose, buttons: number, ms: number, step: (pose: Pose, jumps: boolean) => Pose) => Pose}
 */
export function withJumps(level, from, buttons, ms, step) {
  let { rise, jumpState = 0 } = from;
  const jumps = (buttons & JUMP) !== 0 && canJump(level, from);
  const held = level.releasedSpeed < SPEED_MAX ? HELD : 0;
  if (rise === undefined) {
    jumpState = jumps ? held : level.coyoteMs;
  } else if (jumps) {
    const isLate = (jumpState & COYOTE_MS) > 0;
    rise = Math.max(rise, isLate ? level.jumpSpeed : level.airJumpSpeed);
    jumpState = isLate ? held : (jumpState + AIR_JUMP) | held;
  } else {
    if (buttons & RELEASE && jumpState & HELD) rise = Math.min(rise, level.releasedSpeed);
    jumpState -= Math.min(jumpState & COYOTE_MS, ms);
  }
  const to = step({ position: from.position, rise }, jumps);
  return { ...to, jumpState: to.rise === undefined ? 0 : jumpState };
}
