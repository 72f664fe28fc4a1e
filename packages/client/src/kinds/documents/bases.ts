/**
 * The option `base`: a result of a read or a write, from which a save starts (I1682). Besides the context, the save
 * needs the value as it was then, because programs change `value` in place. So each result keeps that JSON, and a JSON
 * copy of the result has it in the field `json`, as a result in Python does.
 */
import { textOf } from "../../base/primitives.js";
import type { Codec } from "../../values/codecs/codec.js";
import { same } from "../../values/codecs/edits/trees.js";
import { aidsOf, schemaOf } from "../../values/codecs/merge-aids.js";
import { ValidationError } from "../../base/errors.js";
import { utf8 } from "#platform";
import type { BaseOption, SaveBase } from "../../options/documents.js";

/** Makes a result usable as a `base`. It stays a plain object, whose `toJSON` is not enumerable. */
export function asBase<R extends SaveBase>(result: R, codec: Codec<unknown>, bytes: Uint8Array): R {
  const json = textOf(bytes);
  return Object.defineProperty(result, "toJSON", {
    configurable: true,
    value(this: R): R {
      return isShownAsStored(codec, json) ? { ...this, json } : { ...this };
    },
  });
}

/** The read that a write follows. */
export interface Followed {
  /** Undefined if the write follows no read, and `null` if its read found nothing. */
  readonly context: string | null | undefined;
  /** The value that was read, if the program has passed it along. */
  readonly json?: Uint8Array | undefined;
}

/** @throws ValidationError if `base` is no result, or comes together with `context`. */
export function followedBy(
  codec: Codec<unknown>,
  options: BaseOption & { readonly context?: string | null | undefined },
): Followed {
  if (!("base" in options)) return { context: "context" in options ? (options.context ?? null) : undefined };
  if ("context" in options) throw new ValidationError("bad-parameter", "pass base or context, but not both");
  const base: (SaveBase & { toJSON?(): SaveBase }) | null | undefined = options.base;
  if (base === undefined || base === null) return { context: null };
  const { context, json } = (base.toJSON?.() ?? base) as { context?: unknown; json?: unknown };
  if (typeof context !== "string")
    throw new ValidationError("bad-parameter", "base is what get or put returned, or a JSON copy of it, not its value");
  return { context, json: typeof json === "string" && isShownAsStored(codec, json) ? utf8(json) : undefined };
}

/**
 * Whether the program sees exactly this JSON. A copy of a result may travel to a browser and back, so it must neither
 * reveal nor bring in a field that the schema hides. The save of such a document relies on its context alone.
 */
function isShownAsStored(codec: Codec<unknown>, json: string): boolean {
  try {
    const part = schemaOf(codec)?.partOf(utf8(json));
    if (part instanceof Promise) part.catch(() => {});
    return part === undefined || (!(part instanceof Promise) && same(aidsOf(codec).parse?.(json), part.shown));
  } catch {
    return false;
  }
}
