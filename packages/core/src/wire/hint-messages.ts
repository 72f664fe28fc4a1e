/** Requests of a coordinator to a fallback: to store a state for an owner, and to read what it holds of a key (Dynamo §4.6). */
import { request } from "./descriptor.js";

/**
 * Sends a state that a fallback must store, together with a hint that names the owner for which it is meant. The
 * response is the same as for `store`.
 */
export interface StoreHint {
  readonly kind: "store-hint";
  readonly id: Uint8Array;
  readonly body: Uint8Array;
  /** The name of the owner for which the hint is meant. `instance` is that owner's current instance id. */
  readonly name: string;
  readonly instance: number;
}

/**
 * Asks for a member's state of a key, whether or not it owns the key. The response is the same as for `fetch`, but
 * `absent` does not prove that the key does not exist.
 */
export interface Peek {
  readonly kind: "peek";
  readonly id: Uint8Array;
}

export const hintMessages = {
  "store-hint": request<StoreHint>({
    number: 40,
    size: "any",
    carries: "writes",
    check: ({ id, name }, valid) => valid.id(id) ?? valid.member(name),
    write(writer, message) {
      writer.blob(message.id);
      writer.blob(message.body);
      writer.string(message.name);
      writer.u48(message.instance);
    },
    read: (reader) => ({
      kind: "store-hint",
      id: reader.blob(),
      body: reader.blob(),
      name: reader.string(),
      instance: reader.u48(),
    }),
  }),
  peek: request<Peek>({
    number: 41,
    size: "small",
    carries: "no-state",
    check: ({ id }, valid) => valid.id(id),
    write: (writer, message) => writer.blob(message.id),
    read: (reader) => ({ kind: "peek", id: reader.blob() }),
  }),
};
