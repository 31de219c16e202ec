// What the player wants: a direction to walk in, and actions. Keys, pointer and touch alike.
//
// Keys act only while the player is not typing; a lost focus lets go of all of them.

const WALK = {
  KeyW: [0, -1],
  ArrowUp: [0, -1],
  KeyS: [0, 1],
  ArrowDown: [0, 1],
  KeyA: [-1, 0],
  ArrowLeft: [-1, 0],
  KeyD: [1, 0],
  ArrowRight: [1, 0],
};
const ACTIONS = {
  Space: 'gather', KeyG: 'gather', KeyE: 'pickUp', KeyB: 'borders', KeyP: 'people', Enter: 'talk',
  KeyF: 'strike', KeyI: 'economy', Equal: 'nearer', Minus: 'farther', KeyQ: 'dash', KeyO: 'door',
};

export class Controls {
  // `toWorld(x, y)` gives metres for a point of the window; `act(name)` performs an action.
  // `client()` gives the client that is steered. `click(position)` returns true if a click must not walk.
  constructor(canvas, { toWorld, act, client, click }) {
    this.down = new Set();
    this.client = client;
    this.pointer = undefined;
    this.hover = undefined; // the pointer's last place over the canvas, pressed or not
    this.enabled = false;
    this.isSprinting = false;
    this.act = act;
    this.toWorld = toWorld;
    window.addEventListener('keydown', (event) => this.keyDown(event));
    window.addEventListener('keyup', (event) => this.down.delete(event.code) && this.steer());
    window.addEventListener('keyup', (event) => event.shiftKey || this.sprint(false));
    window.addEventListener('keyup', (event) => event.code === 'Space' && this.enabled && client().releaseJump());
    window.addEventListener('blur', () => this.release());
    canvas.addEventListener('pointerdown', (event) => {
      if (!this.enabled || event.button !== 0) return;
      canvas.focus();
      this.hover = [event.clientX, event.clientY];
      if (click(this.hovered())) return;
      canvas.setPointerCapture(event.pointerId);
      this.pointer = [event.clientX, event.clientY];
      this.followPointer();
      event.preventDefault();
    });
    canvas.addEventListener('pointermove', (event) => {
      this.hover = [event.clientX, event.clientY];
      if (this.pointer) this.pointer = this.hover;
    });
    for (const end of ['pointerup', 'pointercancel']) {
      canvas.addEventListener(end, () => {
        this.pointer = undefined;
      });
    }
    canvas.addEventListener('wheel', (event) => {
      if (!this.enabled) return;
      act(event.deltaY < 0 ? 'nearer' : 'farther');
      event.preventDefault();
    }, { passive: false });
  }

  // The position under the pointer in metres, or else the character's.
  hovered() {
    if (!this.hover) return this.client().position;
    const [x, y] = this.toWorld(...this.hover);
    return { x, y };
  }

  sprint(isOn) {
    if (isOn !== this.isSprinting && this.enabled) this.act(isOn ? 'sprint' : 'walk');
    this.isSprinting = isOn;
  }

  release() {
    this.sprint(false);
    if (this.down.size > 0) this.client().walk({ x: 0, y: 0 });
    this.down.clear();
    this.pointer = undefined;
  }

  keyDown(event) {
    const typing = event.target instanceof HTMLInputElement || event.target instanceof HTMLSelectElement;
    if (!this.enabled || typing || event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.key === 'Shift') this.sprint(true);
    if (event.code in WALK) {
      this.down.add(event.code);
      this.steer();
      if (WALK[event.code][1] > 0 && !event.repeat && this.client().currentLevel?.isSideView) this.act('drop');
      event.preventDefault();
      return;
    }
    const onButton = event.target instanceof HTMLButtonElement || event.target.tagName === 'SUMMARY';
    if (event.code in ACTIONS && !(onButton && (event.code === 'Space' || event.code === 'Enter'))) {
      const action = event.code === 'Space' && this.client().isInLevel ? 'jump' : ACTIONS[event.code];
      if (!event.repeat || action === 'gather') this.act(action);
      event.preventDefault();
    }
  }

  // Walks in the direction of the keys that are down.
  steer() {
    const [x, y] = [0, 1].map((axis) => Math.sign([...this.down].reduce((sum, key) => sum + WALK[key][axis], 0)));
    const length = this.client().currentLevel?.isSideView ? 1 : Math.hypot(x, y) || 1;
    this.client().walk({ x: x / length, y: y / length });
  }

  // A pointer that stays down leads the way. Called for every picture, because the view moves under it.
  followPointer() {
    if (!this.pointer || this.down.size > 0) return;
    const [x, y] = this.toWorld(...this.pointer);
    this.client().walkTo({ x, y });
  }
}
