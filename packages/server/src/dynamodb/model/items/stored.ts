/**
 * An item as the value of its record: its canonical JSON, so that a read can send the stored bytes
 * (design/formats/items.md).
 */
import type { Item } from "../values/value.js";

export const ITEM_TYPE = "application/json";

export const encodeItem = (item: Item): Uint8Array => Buffer.from(JSON.stringify(item));

export const decodeItem = (bytes: Uint8Array): Item => JSON.parse(textOf(bytes)) as Item;

export const textOf = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
