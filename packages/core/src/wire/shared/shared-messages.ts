/**
 * Batched calls: what several concurrent requests ask of the same owner is sent in one message, and gets one response
 * (decision 36). The replica serves only what it has in memory. For the other keys, the coordinator sends a separate
 * `digest`, `fetch` or `store`.
 */
import { readList, readOneOf, writeList, writeOneOf } from "../codec-parts.js";
import { reply, request, type Described } from "../descriptor.js";
import { readByAssignment, writeByAssignment, type ByAssignment } from "../ring-messages.js";
import { replicaStatuses, storedStatuses, type ReplicaStatus, type StoredStatus } from "./statuses.js";

/**
 * A key in a batched call, with the epoch and phase that its partition's assignment had when the key's request began.
 */
export interface KeyAsked extends ByAssignment {
  /** `bucket/key` in UTF-8. */
  readonly id: Uint8Array;
}

/** Asks a replica for the digests of several keys at once, instead of one `digest` message for each key. */
export interface Digests {
  readonly kind: "digests";
  readonly keys: readonly KeyAsked[];
}

/**
 * The coordinator of several concurrent reads may ask a replica for the digests of all their keys in one request,
 * `digests`. This is the replica's result for one of those keys.
 */
export interface DigestSaid {
  /**
   * Whether the replica has a state of the key, as in the response to a single `digest` request. In a batch, the
   * replica also reports `unknown` if it would have to read its disk to tell.
   */
  readonly status: ReplicaStatus;
  readonly digest: bigint;
}

/** The response to `digests`, with one entry for each key, in the same order. */
export interface DigestsSaid {
  readonly kind: "digests-said";
  readonly digests: readonly DigestSaid[];
}

export interface StateGiven extends KeyAsked {
  readonly body: Uint8Array;
}

/** Asks a replica to store several states at once, instead of one `store` message for each state. */
export interface Stores {
  readonly kind: "stores";
  readonly states: readonly StateGiven[];
}

/**
 * The response to `stores`, with one status for each state, in the same order. It is sent once every state is on disk
 * or has been refused.
 */
export interface StoresSaid {
  readonly kind: "stores-said";
  readonly statuses: readonly StoredStatus[];
}

export const sharedMessages = {
  digests: request<Digests>({
    number: 105,
    size: "list",
    carries: "no-state",
    check: ({ keys }, valid) => valid.ids(keys),
    write(writer, message) {
      writeList(writer, message.keys, (key) => {
        writer.blob(key.id);
        writeByAssignment(writer, key);
      });
    },
    read: (reader) => ({
      kind: "digests",
      keys: readList(reader, () => {
        const id = reader.blob();
        const { epoch, phase } = readByAssignment(reader);
        return { id, epoch, phase };
      }),
    }),
  }),
  "digests-said": reply<DigestsSaid>({
    number: 106,
    size: "list",
    write(writer, message) {
      writeList(writer, message.digests, ({ status, digest }) => {
        writeOneOf(writer, replicaStatuses, status);
        writer.u64(digest);
      });
    },
    read: (reader) => ({
      kind: "digests-said",
      digests: readList(reader, () => ({ status: readOneOf(reader, replicaStatuses), digest: reader.u64() })),
    }),
  }),
  stores: request<Stores>({
    number: 107,
    size: "any",
    carries: "writes",
    check: ({ states }, valid) => valid.ids(states),
    write(writer, message) {
      writeList(writer, message.states, (state) => {
        writer.blob(state.id);
        writer.blob(state.body);
        writeByAssignment(writer, state);
      });
    },
    read: (reader) => ({
      kind: "stores",
      states: readList(reader, () => {
        const id = reader.blob();
        const body = reader.blob();
        const { epoch, phase } = readByAssignment(reader);
        return { id, body, epoch, phase };
      }),
    }),
  }),
  "stores-said": reply<StoresSaid>({
    number: 108,
    size: "list",
    write(writer, message) {
      writeList(writer, message.statuses, (status) => writeOneOf(writer, storedStatuses, status));
    },
    read: (reader) => ({
      kind: "stores-said",
      statuses: readList(reader, () => readOneOf(reader, storedStatuses)),
    }),
  }),
};

export type SharedRequest = Described<typeof sharedMessages, "handler">;
