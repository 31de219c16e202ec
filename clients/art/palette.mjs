// The colour of each character in `grids.txt`, as RGB or RGBA in hex. A dot is transparent.

/** @type {Record<string, string>} */
export const PALETTE = {
  '#': '2b2433', // outlines and eyes
  '-': '1d243040', // shadows
  w: 'fdf6e3', W: 'd5ccc0', // white
  s: 'f5c9a0', S: 'd99e78', // skin
  h: '7a4a2b', H: '5a3420', // hair
  c: '4a7fd6', C: '3559a3', // clothes, coats and ore; variants replace these
  p: '4d4766', // trousers
  y: 'f7d154', Y: 'd19a35', // gold and straw
  r: 'e0524a', R: 'a83440', // red
  o: 'f0903a', // orange
  v: 'b79bef', // violet
  t: 'd1a269', u: 'b07f4c', U: '875a36', b: '5c3d2a', // wood, light to dark
  l: 'a3d46a', m: '8cc45e', g: '79b556', G: '5f9e4b', f: '45823f', F: '2f6340', // plants, light to dark
  i: 'c5c4c4', j: 'a5a3ab', k: '85828f', K: '625f70', // stone, light to dark
  a: 'ecdba6', A: 'dcc68c', // sand
  d: 'd3b380', D: 'bd9a69', // earth
  x: 'bfe6f2', z: '6fb9e3', Z: '54a0d6', // water, light to dark
};
