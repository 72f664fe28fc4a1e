/**
 * The value of a segment's first record, which names the previous segment and its final length. With that length,
 * recovery can tell a segment that has lost its end from one whose last write was torn and never acknowledged.
 */

export interface Predecessor {
  readonly id: number;
  /**
   * The previous segment's fsynced length. It can be relied on only once the record that contains it is fsynced too.
   */
  readonly end: number;
}

const BYTES = 12;

export function encodePredecessor({ id, end }: Predecessor): Uint8Array {
  const bytes = new Uint8Array(BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, id);
  view.setBigUint64(4, BigInt(end));
  return bytes;
}

export function decodePredecessor(bytes: Uint8Array): Predecessor | undefined {
  if (bytes.length !== BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return { id: view.getUint32(0), end: Number(view.getBigUint64(4)) };
}
