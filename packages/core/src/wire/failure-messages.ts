/** The response to any request that has failed. */
import type { Failure } from "../base/failure.js";
import { reply } from "./descriptor.js";
import { readFailure, writeFailure } from "./failure-codec.js";

export interface Failed {
  readonly kind: "failed";
  readonly failure: Failure;
}

export const failureMessages = {
  failed: reply<Failed>({
    number: 13,
    size: "any",
    write: (writer, message) => writeFailure(writer, message.failure),
    read: (reader) => ({ kind: "failed", failure: readFailure(reader) }),
  }),
};
