// The parts of Node.js that the scripts use, so that checking their types needs no package.

interface Buffer extends Uint8Array {
  subarray(from: number, to?: number): Buffer & Uint8Array<ArrayBuffer>;
  equals(other: Buffer): boolean;
  copy(target: Buffer, at: number): number;
}
declare const Buffer: {
  alloc(size: number): Buffer;
  from(content: string | number[], encoding?: 'hex'): Buffer;
  concat(parts: Buffer[]): Buffer;
};
declare const process: { argv: string[]; exitCode: number };

declare module 'node:fs' {
  function readFileSync(file: URL): Buffer;
  function readFileSync(file: URL, encoding: 'utf8'): string;
  function writeFileSync(file: URL, content: Buffer): void;
}
declare module 'node:zlib' {
  function crc32(bytes: Buffer): number;
  function deflateSync(bytes: Buffer, options: { level: number }): Buffer;
  function inflateSync(bytes: Buffer): Buffer;
}
