/**
 * Implements the option `base` of a document's `put`: the result of an earlier read or write, of which the put's value
 * is an edit. Besides that result's context, the put needs the value as it was then, because programs change `value` in
 * place. So a result keeps the JSON of its original value, and a copy made by `JSON.stringify` has that in the field
 * `json`, like a result of the Python client (I1682). With a schema, that is so only if the schema is synchronous, and
 * shows the stored value unchanged.
 */
import { textOf } from "../../base/primitives.js";
import type { Codec } from "../../values/codecs/codec.js";
import { same } from "../../values/codecs/edits/trees.js";
import { aidsOf, schemaOf } from "../../values/codecs/merge-aids.js";
import { ValidationError } from "../../base/errors.js";
import { withNewReadName } from "../../base/results/read-names.js";
import { utf8 } from "#platform";
import type { BaseOption, SaveBase } from "../../options/documents.js";

/**
 * Makes `result`, which a read or write of a document returns, usable as the option `base` of a later `put`. That put
 * needs the value as it was before the program edited it, so this attaches the value's JSON (`bytes`). The JSON is kept
 * in a non-enumerable method `toJSON`, so the program sees no extra field, but a copy made by `JSON.stringify` has it
 * as the field `json`. That field is left out if a schema hides or changes a part of the stored value, or is
 * asynchronous, or if `bytes` is undefined.
 *
 * A server may hand one read to many users, so each copy gets a read name of its own (I2652).
 */
export function asBase<R extends SaveBase>(result: R, codec: Codec<unknown>, bytes: Uint8Array | undefined): R {
  const json = bytes && textOf(bytes);
  return Object.defineProperty(result, "toJSON", {
    configurable: true,
    value(this: R): R {
      const copy = { ...this, context: withNewReadName(this.context) };
      return json !== undefined && isShownAsStored(codec, json) ? { ...copy, json } : copy;
    },
  });
}

/** The earlier read that a write of a document is based on, as the option `base` or `context` gives it. */
export interface Followed {
  /**
   * The causal context of that earlier read. Undefined if the write is based on no read, and `null` if the read found
   * no document.
   */
  readonly context: string | null | undefined;
  /**
   * The JSON of the value as it was read, which shows what the write changes. It can only be set if the program has
   * passed the read's result as the option `base`.
   */
  readonly json?: Uint8Array | undefined;
}

/**
 * Finds the read that a write is based on, from its option `base` or `context`.
 * @throws ValidationError if `base` is not the result of a read or write, or if both options are given.
 */
export function followedBy(
  codec: Codec<unknown>,
  options: BaseOption & { readonly context?: string | null | undefined },
): Followed {
  if (!("base" in options)) return { context: "context" in options ? (options.context ?? null) : undefined };
  if ("context" in options) throw new ValidationError("bad-parameter", "pass base or context, but not both");
  const base: (SaveBase & { toJSON?(): SaveBase }) | null | undefined = options.base;
  if (base === undefined || base === null) return { context: null };
  const { context } = base as { context?: unknown };
  const { json } = (base.toJSON?.() ?? base) as { json?: unknown };
  if (typeof context !== "string")
    throw new ValidationError("bad-parameter", "base is what get or put returned, or a JSON copy of it, not its value");
  return { context, json: typeof json === "string" && isShownAsStored(codec, json) ? utf8(json) : undefined };
}

/**
 * Whether the value that the schema shows the program equals the stored `json`, so that a result may carry that JSON. A
 * copy of a result may travel to a browser and back, so it must neither reveal a field that the schema hides, nor let
 * the browser set one. It is false too if the schema throws or is asynchronous. If it is false, a put that is based on
 * the result uses only its context.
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
