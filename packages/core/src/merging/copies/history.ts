/**
 * An exported version's *history* is what a merge needs besides the value: its vector clock and its change record
 * (design/formats/history.md). Both are *renamed*: their real actors are replaced by made-up ones, so that they can be
 * imported into any key without reusing real dots. For two siblings, an export has:
 *
 *     value 1   format, family, renamed clock 1, renamed record 1, hash of all this and value 1
 *     value 2   format, family, renamed clock 2, renamed record 2, hash of all this and value 2
 *
 * The family is a hash of all siblings. An import uses the histories only if the families are equal and each hash is
 * right, so it notices a value that was edited in the file, or that comes from another export.
 */
import { equalBytes, MalformedError, Reader, Writer } from "../../base/bytes.js";
import type { Stamp } from "../../base/hlc.js";
import { sharedLimits } from "../../base/limits.js";
import { decodeVector, encodeVector, vectorBytes } from "../../versions/vector-codec.js";
import type { Hashing, MergeVersion } from "../types.js";
import { bytesOfText } from "../record/contents.js";
import { renamed } from "./renaming.js";

export interface Exported extends Pick<MergeVersion, "value" | "contentType"> {
  readonly history?: Uint8Array | undefined;
}

const FORMAT = 1;
const HASH_BYTES = 8;

/**
 * Encodes each version's history (its clock and change record) for an export. The result is empty if histories would
 * not help a later merge, as for a single version. `versions` has the versions of one read that are not tombstones, the
 * oldest first. Exporting an imported copy gives the same histories as exporting its original.
 */
export function historiesOf(versions: readonly MergeVersion[], hashing: Hashing): Uint8Array[] {
  const all = versions.length < 2 ? undefined : renamed(versions, { boot: 0, birth: 0 }, hashing);
  if (all === undefined) return [];
  const exported = all.map(({ changes }, at) => ({ ...(versions[at] as MergeVersion), history: changes }));
  const family = hashOf(exported, hashing);
  return all.map(({ past, changes }, at) => {
    const writer = new Writer(hashing.text, changes.length + 64);
    writer.u8(FORMAT);
    writer.raw(family);
    encodeVector(writer, past);
    writer.blob(changes);
    writer.raw(hashOf([{ ...(exported[at] as Exported), history: writer.view() }], hashing));
    return writer.take();
  });
}

/**
 * Turns exported versions back into input for a merge. Each needs its `history`: the vector clock and change record
 * that were exported with it, and a hash that ties them to its value. Undefined if a history is missing, if the
 * versions do not all come from one read, or if a hash is wrong. A wrong hash means that the value may have been edited
 * after the export. It then has changes that no record mentions, and a merge could lose them.
 */
export function withHistories(given: readonly Exported[], hashing: Hashing): MergeVersion[] | undefined {
  const versions: MergeVersion[] = [];
  let family: Uint8Array | undefined;
  for (const { value, contentType, history } of given) {
    if (history?.[0] !== FORMAT) return undefined;
    const body = history.subarray(0, -HASH_BYTES);
    if (!equalBytes(history.subarray(-HASH_BYTES), hashOf([{ value, contentType, history: body }], hashing)))
      return undefined;
    try {
      const reader = new Reader(hashing.text, body, 1);
      const own = reader.raw(HASH_BYTES);
      const past = decodeVector(reader);
      const changes = reader.blob();
      reader.finish();
      if (!equalBytes(own, (family ??= own)) || vectorBytes(past) > sharedLimits.vectorBytesMax) return undefined;
      // A merge needs a dot and a timestamp for each version, but any will do for an exported one. A change record
      // normally has placeholders for its version's dot and timestamp. An exported record has none, because it spells
      // out all its dots and times.
      const dot = { actor: { instance: 0, boot: 0, birth: versions.length, chain: 0 }, n: 1 };
      versions.push({ value, contentType, changes, dot, clock: past.with(dot), stamp: versions.length as Stamp });
    } catch (error) {
      if (error instanceof MalformedError) return undefined;
      throw error;
    }
  }
  return versions;
}

export function hashOf(versions: readonly Exported[], { text, keyedHash }: Hashing): Uint8Array {
  return versions
    .flatMap(({ value, contentType, history = new Uint8Array() }) => [bytesOfText(contentType, text), value, history])
    .reduce((key, part) => keyedHash(key, part).slice(0, HASH_BYTES), Uint8Array.of(FORMAT));
}
