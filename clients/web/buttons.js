// @ts-check
// Makes buttons safe in panels that are redrawn at any time. A button is known by its name, which outlasts its element.
//
// A name is *held*, and its button ignores presses, from a press until shortly after its result. It is also held
// shortly after a redraw has put it under the pointer. So a second click neither repeats the first, nor hits the row
// that has moved into its place. Toggles (`aria-pressed`) and buttons with `data-repeats` are never held.

/** The usual limit of a double click. */
const HOLD_MS = 500;
const GUARDED = 'button:not([aria-pressed], [data-repeats])';

/** @type {Set<{ name: string }>} */
const holds = new Set();

/** @param {Element} element */
const nameOf = (element) => element.getAttribute('name') || element.id || element.textContent;
/** @param {Element} button */
const isHeld = (button) => holds.values().some(({ name }) => name === nameOf(button));
/** @param {EventTarget|null} target */
const guardedAt = (target) => (target instanceof Element ? target.closest(GUARDED) : null);
/** @param {Element} element */
const isUsable = (element) => element.checkVisibility() && !element.matches(':disabled');

/** @param {() => void} listener */
function onRedraw(listener) {
  const changes = { subtree: true, childList: true, attributeFilter: ['hidden', 'inert'] };
  new MutationObserver(listener).observe(document.body, changes);
}

/** Unlike `disabled`, this leaves the focus on the button. */
function showHolds() {
  for (const button of document.querySelectorAll(GUARDED)) button.ariaDisabled = isHeld(button) ? 'true' : null;
}

/**
 * @param {Element} button
 * @param {unknown} [work] - a promise extends the hold until it settles
 */
export async function hold(button, work) {
  const entry = { name: nameOf(button) };
  holds.add(entry);
  showHolds();
  try {
    await work;
  } finally {
    setTimeout(() => {
      holds.delete(entry);
      showHolds();
    }, HOLD_MS);
  }
}

/** Call it once. It covers every button of the page. */
export function guardPresses() {
  /** @type {[number, number]|undefined} undefined while the player presses buttons by keyboard */
  let pointer;
  /** @type {string|null} */
  let nameUnderPointer = null;

  /** Returns the button under the pointer, if it is another one than at the last call. */
  function newlyUnderPointer() {
    const button = pointer ? guardedAt(document.elementFromPoint(...pointer)) : null;
    const before = nameUnderPointer;
    nameUnderPointer = button && nameOf(button);
    return nameUnderPointer === before ? null : button;
  }

  for (const type of /** @type {const} */ (['pointermove', 'pointerdown'])) {
    addEventListener(type, ({ clientX, clientY }) => {
      pointer = [clientX, clientY];
      newlyUnderPointer();
    }, true);
  }
  addEventListener('scroll', newlyUnderPointer, true);
  onRedraw(() => {
    const button = newlyUnderPointer();
    if (button) hold(button);
    else if (holds.size > 0) showHolds();
  });
  addEventListener('keydown', (event) => {
    if (event.key !== 'Enter') return;
    if (event.target instanceof HTMLButtonElement) pointer = undefined;
    if (event.repeat) event.preventDefault();
  }, true);
  addEventListener('click', (event) => {
    const button = guardedAt(event.target);
    if (!button) return;
    // The player's system may allow slower double clicks than `HOLD_MS`.
    if (isHeld(button) || event.detail === 2) {
      event.preventDefault();
      event.stopPropagation();
    } else {
      hold(button);
    }
  }, true);
}

/** If a redraw replaces a button while it is down, the browser drops the click. This gives it to the namesake. */
export function keepClicks() {
  /** @param {EventTarget|null} target */
  const buttonAt = (target) => (target instanceof Element ? target.closest('button') : null);
  /** @type {Element|null} */
  let pressed = null;

  /** @param {MouseEvent|KeyboardEvent} event */
  function release(event) {
    const released = buttonAt(event.target);
    if (pressed && !pressed.isConnected && released && nameOf(released) === nameOf(pressed)) {
      // After a long press, the key's repeats have armed the namesake too.
      if (event instanceof KeyboardEvent) event.preventDefault();
      released.dispatchEvent(new MouseEvent('click', event));
    }
    pressed = null;
  }

  addEventListener('mousedown', ({ target, button }) => (pressed = button === 0 ? buttonAt(target) : null), true);
  addEventListener('mouseup', release, true);
  // Space clicks at its release too. By then, `keepFocus` has moved the focus to the namesake.
  addEventListener('keydown', ({ key, repeat, target }) => {
    if (key === ' ' && !repeat) pressed = buttonAt(target);
  }, true);
  addEventListener('keyup', (event) => {
    if (event.key === ' ') release(event);
  }, true);
}

/**
 * When a redraw removes the focused control, the focus goes to its namesake, or else to its panel's open tab. It never
 * goes to another row, where a second Enter would act.
 * @param {HTMLElement} fallback - gets the focus if the panel is gone too
 */
export function keepFocus(fallback) {
  /** @type {{ control: Element, panel: Element|null }|undefined} */
  let last;
  addEventListener('focusin', ({ target }) => {
    const control = /** @type {Element} */ (target);
    if (!control.closest('dialog')) last = { control, panel: control.closest('section') };
  });
  onRedraw(() => {
    if (!last || isUsable(last.control) || document.querySelector('dialog')) return;
    const name = nameOf(last.control);
    const buttons = [...(last.panel?.querySelectorAll('button') ?? [])].filter(isUsable);
    const next = buttons.find((it) => nameOf(it) === name) ?? buttons.find((it) => it.ariaPressed === 'true');
    (next ?? fallback).focus({ preventScroll: true });
  });
}
