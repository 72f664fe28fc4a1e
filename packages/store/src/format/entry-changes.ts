/**
 * Encodes the value of a log record of the kind `entries`: the entries that one batch has removed from the sorted
 * index, and then those that it has added.
 */
import { noText, Reader, Writer, type EntryChanges } from "@kvorum/core";

const writer = new Writer(noText);

/**
 * Encodes a batch's changes to the sorted index. The result is in a shared buffer, and is valid only until the next
 * call.
 */
export function encodeEntryChanges({ removed, added }: EntryChanges): Uint8Array {
  writer.reset();
  writer.uvarint(removed.length);
  for (const entry of removed) writer.blob(entry);
  for (const entry of added) writer.blob(entry);
  return writer.view();
}

/**
 * Decodes a batch's changes to the sorted index. The returned entries are views of `bytes`, whose checksum must already
 * have been verified.
 */
export function decodeEntryChanges(bytes: Uint8Array): EntryChanges {
  const reader = new Reader(noText, bytes);
  const removed = Array.from({ length: reader.uvarint() }, () => reader.blob());
  const added: Uint8Array[] = [];
  while (reader.remaining > 0) added.push(reader.blob());
  return { removed, added };
}
