/**
 * Encodes and decodes the value under which an item is stored. That is its DynamoDB JSON in canonical form, so a read
 * can copy the stored bytes into its response without parsing them (design/formats/items.md).
 */
import type { Item } from "../values/value.js";

export const ITEM_TYPE = "application/json";

export const encodeItem = (item: Item): Uint8Array => Buffer.from(JSON.stringify(item));

export const decodeItem = (bytes: Uint8Array): Item => JSON.parse(textOf(bytes)) as Item;

export const textOf = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
