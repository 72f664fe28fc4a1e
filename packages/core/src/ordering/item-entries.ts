/** The two entries by which ranges, scans and lists find an item: one in the order of scans, and one by its name alone. */
import type { KeyId } from "../base/key-id.js";
import { groupOfHash } from "./item-positions.js";
import { bucketEntry, gapOf, spaces } from "./spaces.js";

export function itemEntries({ id, hash }: KeyId): Uint8Array[] {
  const item = bucketEntry(spaces.item, id, 2);
  const [gap, group] = [gapOf(id), groupOfHash(hash)];
  item[gap] = group >>> 8;
  item[gap + 1] = group;
  return [item, bucketEntry(spaces.name, id)];
}
