/** The value from which the edits of a missing document start (SPEC, I926). */
import { encoded } from "../buckets/values.js";
import type { Codec } from "../codecs/codec.js";
import { copyWithOrigins } from "../codecs/edits/origins.js";
import { JSON_TYPE } from "../codecs/json-codec.js";
import { schemaOf } from "../codecs/merge-aids.js";
import { failureReasonOf, reasonOf, ValidationError } from "../errors.js";
import type { Held, Initial } from "../updating/target.js";
import { after } from "../waits/after.js";

/**
 * Undefined without a value. It lacks the defaults that vary, so that each document draws its own, and concurrent creations agree on it.
 * @throws ValidationError if the codec refuses it at once: otherwise the mistake would stay hidden until a key is missing.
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

/** Release 0.3 takes a patch with an initial value for a remembered one, and refuses it (docs/formats/frame.md). */
export function isRefusalOfInitial(error: unknown): boolean {
  return error instanceof ValidationError && error.effect === "none" && failureReasonOf(error) === "not-an-update";
}

/** Throws the error of a patch, and names the cause of such a refusal. */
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
