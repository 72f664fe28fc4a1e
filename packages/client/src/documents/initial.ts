/** The option `initial`: the value from which the edits of a missing document start (I926). */
import { encoded } from "../buckets/values.js";
import type { Codec } from "../codecs/codec.js";
import { copyWithOrigins } from "../codecs/edits/origins.js";
import { JSON_TYPE } from "../codecs/json-codec.js";
import { schemaOf } from "../codecs/merge-aids.js";
import { failureReasonOf, reasonOf, ValidationError } from "../errors.js";
import type { Held, Initial } from "../updating/target.js";
import { after } from "../waits/after.js";

/**
 * Returns a function that encodes `value` as the initial value, or undefined if there is no `value`. The encoding
 * leaves out defaults that differ each time, such as random IDs. So each document generates its own, and clients that
 * create one concurrently start from the same bytes.
 * @throws ValidationError if a synchronous codec rejects the value. Otherwise the mistake would stay hidden until a key
 * is missing.
 */
export function initialOf<T>(codec: Codec<T>, value: T | undefined): Initial | undefined {
  if (value === undefined) return undefined;
  let copy: T | undefined;
  const initial: Initial = () => {
    try {
      const own = (copy ??= copyWithOrigins(value));
      const stable = (bytes: Uint8Array): Uint8Array | Promise<Uint8Array> =>
        schemaOf(codec)?.withoutVarying(own, bytes) ?? bytes;
      const held = after(after(encoded(codec, own, undefined), stable), heldOf);
      return held instanceof Promise ? held.catch(refuse) : held;
    } catch (error) {
      return refuse(error);
    }
  };
  const checked = initial();
  if (checked instanceof Promise) checked.catch(() => {});
  return initial;
}

/**
 * Whether the error comes from a node of release 0.3 that was sent a patch with an initial value. Such a node misreads
 * the request as one with the flag `isRemembered`, which only updates may have, and rejects it (docs/formats/frame.md).
 */
export function isRefusalOfInitial(error: unknown): boolean {
  return error instanceof ValidationError && error.effect === "none" && failureReasonOf(error) === "not-an-update";
}

/**
 * Rethrows the error of a patch. If a node was too old for the option `initial`, it throws an error that says so
 * instead.
 */
export function refusePatch(error: unknown): never {
  if (!isRefusalOfInitial(error)) throw error;
  throw new ValidationError("bad-parameter", "with initial, this patch needs every member to run release 0.4 or later");
}

function heldOf(bytes: Uint8Array): Held {
  return { bytes, contentType: JSON_TYPE, version: "" };
}

function refuse(error: unknown): never {
  const cause = error instanceof ValidationError ? error.cause : error;
  throw new ValidationError("bad-value", `initial is not a valid document: ${reasonOf(cause)}`, { cause });
}
