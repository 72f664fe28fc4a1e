/** A line about each of some keys, for a table of them. The values stay in the cluster: only their beginnings are sent. */
import {
  compareAge,
  contentKindOf,
  limits,
  stampMs,
  valued,
  type KeyNames,
  type Primitives,
  type Sibling,
} from "@kvorum/core";
import { eachOf } from "../../../inbox/at-once.js";
import { type NodeKeys } from "../../../inbox/node-keys.js";
import { NodeFailure } from "../../../node-failure.js";
import type { Preview } from "../console/overview-schemas.js";

/** A key that can't be read says so itself, and the others are shown. */
export function previewsOf(keys: NodeKeys, names: readonly KeyNames[]): Promise<Preview[]> {
  return eachOf(names, async (name) => {
    const { bucket: _bucket, ...named } = name;
    try {
      const versions = valued((await keys.read(name)).state).toSorted(compareAge);
      const newest = versions.at(-1);
      return { ...named, siblings: versions.length, ...(newest && { newest: described(newest, keys.primitives) }) };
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
    ...{ kind, contentType, bytes: value.length, timestamp: stampMs(stamp) },
    text: kind === "json" || kind === "text" ? beginningOf(value) : "",
    ...(expiresAtMs !== undefined && { expires: expiresAtMs }),
  };
}

function beginningOf(value: Uint8Array): string {
  // As a stream, so that a character which is cut in two is left out.
  const text = new TextDecoder().decode(value.subarray(0, limits.previewBytesMax), { stream: true });
  return `${text.replaceAll(/\s*[\r\n]\s*/g, " ").trim()}${value.length > limits.previewBytesMax ? "…" : ""}`;
}
