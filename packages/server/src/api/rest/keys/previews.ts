/**
 * A one-line preview of each of several keys, for the console's list of keys. Only the beginning of each value is sent.
 */
import {
  compareAge,
  conflictStory,
  contentKindOf,
  limits,
  stampMs,
  valued,
  type KeyNames,
  type Primitives,
  type Sibling,
} from "@kvorum/core";
import { lastExpiry } from "@kvorum/core/checks";
import { readAsPrograms } from "../../../conflicts/inbox.js";
import { eachOf } from "../../../conflicts/at-once.js";
import { type NodeKeys } from "../../../conflicts/node-keys.js";
import { NodeFailure } from "../../../base/node-failure.js";
import type { Preview } from "../console/overview-schemas.js";

/**
 * Reads each key, and returns the beginning and the size of its newest value and, if it has siblings that merge, of
 * their merge. A key that cannot be read gets the error in its own preview, and does not fail the others.
 */
export function previewsOf(keys: NodeKeys, names: readonly KeyNames[]): Promise<Preview[]> {
  return eachOf(names, async (name) => {
    const { bucket, ...named } = name;
    try {
      const { state } = await keys.read(name);
      const versions = valued(state).toSorted(compareAge);
      const newest = versions.at(-1);
      if (newest === undefined) return { ...named, siblings: 0 };
      const preview = { ...named, siblings: versions.length, newest: described(newest, keys.primitives) };
      const reading = await readAsPrograms(keys, bucket, conflictStory(bucket, state, keys.nowMs()).versions);
      if (reading === undefined) return preview;
      const { value, contentType, questions } = reading;
      const expires = lastExpiry(versions.map(({ expiresAtMs }) => ({ expires: expiresAtMs })));
      const merged = value && { ...described({ ...newest, value, contentType }, keys.primitives), expires };
      return { ...preview, merged, questions };
    } catch (error) {
      if (!(error instanceof NodeFailure)) throw error;
      return { ...named, siblings: 0, problem: error.message };
    }
  });
}

function described(version: Sibling, primitives: Primitives): NonNullable<Preview["newest"]> {
  const { contentType, value, stamp, expiresAtMs } = version;
  const kind = contentKindOf([version], primitives.text);
  return {
    kind,
    contentType,
    bytes: value.length,
    timestamp: stampMs(stamp),
    text: kind === "json" || kind === "text" ? beginningOf(value) : "",
    ...(expiresAtMs !== undefined && { expires: expiresAtMs }),
  };
}

function beginningOf(value: Uint8Array): string {
  // The bytes are decoded as a stream, so that a character which the limit cuts in two is left out, and not shown as
  // U+FFFD.
  const text = new TextDecoder().decode(value.subarray(0, limits.previewBytesMax), { stream: true });
  return `${text.replaceAll(/\s*[\r\n]\s*/g, " ").trim()}${value.length > limits.previewBytesMax ? "…" : ""}`;
}
