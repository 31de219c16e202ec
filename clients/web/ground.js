// The ground of the world, and how one walks on it: the same rule as the server's, so that movement can be predicted.
//
// A walker is a square to the ground. It is swept first east or west, then north or south, stops a hair before what is
// solid and so slides along it. Everything outside the map is solid.

export const WALKER_RADIUS_M = 0.3;
export const GAP_M = 1 / 1024;
const SIDE_MAX = 4096;

/** @type {(a: number[], b: number[]) => number} */
export const distance = (a, b) => Math.hypot(a[0] - b[0], a[1] - b[1]);
/** @type {(a: number[], b: number[]) => number[]} */
export const minus = (a, b) => [a[0] - b[0], a[1] - b[1]];

/** @type {import('./index.js').Ground} */
export const NO_WALLS = { walk: ([x, y], [east, south]) => [x + east, y + south] };

// From what `/play/map.json` says: `{ open: true, side_m }`, or `{ width, height, tile_m, solid, kinds, kind_names }`
// and how often that lies side by side: `columns` and `rows`. Where two copies meet, the outermost tiles of both are
// free.
export function groundFrom(map) {
  if (map.open === true) {
    if (!(map.side_m > 1)) throw new Error(`map.json: side_m is ${map.side_m}`);
    return new OpenGround(map.side_m);
  }
  return new TileGround(map);
}

/** @type {(walls: import('./codec.js').client_Walls) => number} 0 for a level, and if the edge cannot describe them */
export const widthOf = (walls) => walls.width || walls.shifted_width;

/**
 * Unpacks the protocol's `Walls`. Rejects if they are malformed.
 * @param {import('./codec.js').client_Walls} walls
 */
export async function groundFromWalls(walls) {
  const { height, solid: packed } = walls;
  const width = widthOf(walls);
  const stream = new Blob([packed.slice()]).stream().pipeThrough(new DecompressionStream('deflate'));
  const bits = new Uint8Array(await new Response(stream).arrayBuffer());
  if (Math.max(width, height) > SIDE_MAX || bits.length !== Math.ceil((width * height) / 8)) {
    throw new Error(`${width} × ${height} tiles with ${bits.length} bytes in solid`);
  }
  const solid = new Uint8Array(width * height).map((_, at) => (bits[at >> 3] >> (at & 7)) & 1);
  return new TileGround({ ...walls, width, solid });
}

export class OpenGround {
  constructor(sideM) {
    this.open = true;
    this.widthM = sideM;
    this.depthM = sideM;
  }

  walk([x, z], [dx, dz]) {
    const clamp = (value) => Math.min(Math.max(value, WALKER_RADIUS_M), this.widthM - WALKER_RADIUS_M);
    return [clamp(x + dx), clamp(z + dz)];
  }
}

export class TileGround {
  /**
   * @param {{ width: number, height: number, tile_m: number, solid: (number|boolean)[]|Uint8Array,
   *   kinds?: (number|string)[], kind_names?: string[], columns?: number, rows?: number,
   *   first_column?: number, first_row?: number }} map
   */
  constructor(map) {
    const { width, height, tile_m: tileM, solid, kinds = [], kind_names: kindNames = [], columns = 1, rows = 1 } = map;
    if (!(width > 0 && height > 0 && tileM > 0) || solid?.length !== width * height) {
      throw new Error(`map.json: ${width} × ${height} tiles of ${tileM} m with ${solid?.length} entries in solid`);
    }
    this.open = false;
    this.width = width;
    this.height = height;
    this.tileM = tileM;
    // The north-west tile. Tile (0, 0) always begins at the origin.
    this.firstColumn = map.first_column ?? 0;
    this.firstRow = map.first_row ?? 0;
    // Tiles of all copies.
    this.wide = width * columns;
    this.deep = height * rows;
    this.widthM = this.wide * tileM;
    this.depthM = this.deep * tileM;
    this.solid = new Uint8Array(solid);
    this.kinds = kinds.length === solid.length ? kinds : [];
    this.kindNames = kindNames;
  }

  /** @type {(column: number, row: number) => boolean} */
  contains(column, row) {
    const [x, z] = [column - this.firstColumn, row - this.firstRow];
    return x >= 0 && z >= 0 && x < this.wide && z < this.deep;
  }

  isSolid(x, z) {
    if (!this.contains(x, z)) return true;
    return !this.isJoint(x, z) && this.solid[this.inCopy(x, z)] !== 0;
  }

  // Where a tile of any copy stands in the lists.
  inCopy(x, z) {
    return ((z - this.firstRow) % this.height) * this.width + ((x - this.firstColumn) % this.width);
  }

  // Whether a tile is an outermost one of its copy, and not of the whole.
  isJoint(column, row) {
    const [x, z] = [column - this.firstColumn, row - this.firstRow];
    const [inX, inZ] = [x % this.width, z % this.height];
    const rim = inX === 0 || inZ === 0 || inX === this.width - 1 || inZ === this.height - 1;
    const outer = x === 0 || z === 0 || x === this.wide - 1 || z === this.deep - 1;
    return rim && !outer;
  }

  // The name of a tile's kind; `ground` or `wall` where the map does not say.
  kind(x, z) {
    if (this.contains(x, z) && this.isJoint(x, z)) return 'ground';
    const kind = this.kinds[this.inCopy(x, z)];
    if (typeof kind === 'string') return kind;
    return this.kindNames[kind] ?? (this.isSolid(x, z) ? 'wall' : 'ground');
  }

  walk([x, z], [dx, dz]) {
    const east = this.slide(x, dx, z, (along, across) => this.isSolid(along, across));
    return [east, this.slide(z, dz, east, (along, across) => this.isSolid(across, along))];
  }

  slide(from, by, across, isSolid) {
    const tile = (metres) => Math.floor(metres / this.tileM);
    const first = tile(across - WALKER_RADIUS_M);
    const last = tile(across + WALKER_RADIUS_M);
    const blocked = (along) => {
      for (let at = first; at <= last; at++) if (isSolid(along, at)) return true;
      return false;
    };
    const to = from + by;
    if (by > 0) {
      const end = tile(to + WALKER_RADIUS_M);
      for (let along = tile(from + WALKER_RADIUS_M) + 1; along <= end; along++) {
        if (blocked(along)) return Math.max(from, along * this.tileM - WALKER_RADIUS_M - GAP_M);
      }
    } else if (by < 0) {
      const end = tile(to - WALKER_RADIUS_M);
      for (let along = tile(from - WALKER_RADIUS_M) - 1; along >= end; along--) {
        if (blocked(along)) return Math.min(from, (along + 1) * this.tileM + WALKER_RADIUS_M + GAP_M);
      }
    }
    return to;
  }
}
