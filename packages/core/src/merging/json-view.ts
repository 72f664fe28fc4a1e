/** How a function sees the versions of a key as one JSON value, although they may conflict, and how it writes one. */
import type { Primitives } from "../base/primitives.js";
import type { Sibling } from "../versions/sibling.js";
import { printJson, type Json } from "./json.js";
import { mergeVersions } from "./merge.js";
import { recordChanges } from "./recording.js";
import type { Held, OpenPath, Place } from "./types.js";
import { bytesOfText } from "./values.js";
import { countingOf, type FunctionInput, type NewVersion } from "./versions-function.js";

export type Spot = Pick<Place, "steps" | "order">;

export interface Shown {
  /** Undefined if the versions have no JSON value. */
  readonly value: Json | undefined;
  /** Where they conflict, each place once. */
  readonly open: readonly Spot[];
}

export interface JsonView {
  /** `choose` gives the value of a conflict, instead of the one that readers get. */
  show(versions: readonly Sibling[], choose?: (open: OpenPath) => Held | undefined): Shown;
  /** The bytes and the change record of a value that replaces these versions. A touch has no increments of its own. */
  version(replaced: readonly Sibling[], value: Json, isTouch: boolean): NewVersion;
}

/** Merges by the bucket's rules, and shows the newest candidate of each conflict. */
export function jsonView(input: FunctionInput<unknown>, { text, keyedHash, mergeText }: Primitives): JsonView {
  const options = { text, keyedHash, mergeText, changes: input.changes };
  return {
    show(versions, choose = ({ candidates }) => candidates.at(-1)) {
      const open: OpenPath[] = [];
      const decide = (path: OpenPath): Held | undefined => (open.push(path), choose(path));
      const merge = versions.every(({ deleted }) => deleted)
        ? undefined
        : mergeVersions(versions, input.rules, { ...options, decide });
      return merge?.kind === "json" ? { value: merge.value, open } : { value: undefined, open: [] };
    },
    version(replaced, value, isTouch) {
      const written = { value: bytesOfText(printJson(value), text), contentType: "application/json" };
      const counting = isTouch ? {} : countingOf(input);
      return { ...written, changes: recordChanges(replaced, written, input.rules, { ...options, ...counting }) };
    },
  };
}
