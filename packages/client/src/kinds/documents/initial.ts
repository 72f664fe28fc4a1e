/** The option `initial`: the value from which the edits of a missing document start (I926). */
import { encoded } from "../../calls/values.js";
import type { Codec } from "../../values/codecs/codec.js";
import { copyWithOrigins } from "../../values/codecs/edits/origins.js";
import { JSON_TYPE } from "../../values/codecs/json-codec.js";
import { schemaOf } from "../../values/codecs/merge-aids.js";
import { reasonOf, ValidationError } from "../../base/errors.js";
import type { Held, Initial } from "../../calls/updating/target.js";
import { after } from "../../base/waits/after.js";

/**
 * Returns a function that encodes the option `initial` (`value`), from which the edits of a missing document start, or
 * undefined if there is no `value`. The encoding leaves out the schema's defaults that differ each time, such as random
 * IDs. So each document generates its own, and clients that create one concurrently start from the same bytes.
 * @throws ValidationError if a synchronous codec rejects the value. It is checked right here, because the mistake would
 * otherwise stay hidden until a key is missing.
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

function heldOf(bytes: Uint8Array): Held {
  return { bytes, contentType: JSON_TYPE, version: "" };
}

function refuse(error: unknown): never {
  const cause = error instanceof ValidationError ? error.cause : error;
  throw new ValidationError("bad-value", `initial is not a valid document: ${reasonOf(cause)}`, { cause });
}
