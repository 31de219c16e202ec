// @ts-check
// The first click of a double click opens or closes a dialog, or leads to another page. The second one would press
// whatever is under the pointer by then, so it is ignored.

const DOUBLE_CLICK_MS = 500;
const DOUBLE_CLICK_PX = 8;

let last = { timeStamp: -Infinity, x: 0, y: 0 };

export function ignoreSecondClicks() {
  document.addEventListener('click', ignoreSecondClick, { capture: true });
  // Two clicks with a changed field between them are both meant.
  document.addEventListener('input', () => (last.timeStamp = -Infinity), { capture: true });
}

/** @param {MouseEvent} event */
function ignoreSecondClick(event) {
  const { detail, timeStamp, x, y, target } = event;
  // The keyboard's clicks have no place.
  if (detail === 0) return;
  // A browser does not count the taps on a touch screen.
  const isSecond = timeStamp - last.timeStamp < DOUBLE_CLICK_MS && Math.hypot(x - last.x, y - last.y) < DOUBLE_CLICK_PX;
  last = { timeStamp, x, y };
  const pressed = target instanceof Element ? target.closest('a, button') : null;
  // The map's buttons zoom, and stay where they are.
  if ((detail > 1 || isSecond) && pressed && !pressed.closest('.viewport')) {
    event.preventDefault();
    event.stopPropagation();
  }
}
