/** The checksum of change records: FNV-1a. */

export function checksumOf(bytes: Uint8Array, end: number, seed: number): number {
  let hash = 0x811c9dc5 ^ seed;
  for (let at = 0; at < end; at++) hash = Math.imul(hash ^ (bytes[at] as number), 0x01000193);
  return hash >>> 0;
}
