/**
 * A coordinator's requests to a replica about one key: to send its state or digest, to store a state, or to look up an
 * earlier write.
 */
import { MalformedError } from "../base/bytes.js";
import { readFlags, readOneOf, writeFlags, writeOneOf } from "./codec-parts.js";
import { declared, reply, request } from "./descriptor.js";
import { blob, fields, type ValueOf } from "./fields.js";
import { readByAssignment, writeByAssignment, type ByAssignment } from "./ring-messages.js";
import { replicaStatuses, storedStatuses, type ReplicaStatus, type StoredStatus } from "./shared/statuses.js";

/** Asks a replica for its state of a key. `id` is `bucket/key` in UTF-8. */
export interface Fetch extends ByAssignment {
  readonly kind: "fetch";
  readonly id: Uint8Array;
}

export interface Fetched {
  readonly kind: "fetched";
  readonly status: ReplicaStatus;
  /**
   * The encoded state. It is always present with the status `state`. With `unknown`, it is present if the replica has a
   * state that may lack writes.
   */
  readonly body: Uint8Array | undefined;
  /**
   * Only with the status `unknown`: the key's record is damaged, although its partition is fully copied. `body`, if
   * present, is all that this replica can still read of it.
   */
  readonly isDamaged?: boolean;
  /**
   * True if the key is a register, and this replica has voted for the state. This is only for display: the vote may not
   * be on disk yet, so consensus must not count it.
   */
  readonly isVote?: boolean;
}

/** Asks a replica for the digest of its state. */
export interface Digest extends ByAssignment {
  readonly kind: "digest";
  readonly id: Uint8Array;
}

export interface Digested {
  readonly kind: "digested";
  readonly status: ReplicaStatus;
  readonly digest: bigint;
}

/** Sends a state that a replica must merge into its own and store. */
export interface Store extends ByAssignment {
  readonly kind: "store";
  readonly id: Uint8Array;
  readonly body: Uint8Array;
  /**
   * True if `body` is the merge of the states of all other owners. A replica whose record may lack writes can then
   * treat it as complete after merging.
   */
  readonly complete: boolean;
  /**
   * Receipts that the sender remembers of earlier writes of this key, whose versions were replaced, and which the state
   * in `body` does not contain. They are encoded by versions/past-operation.ts. If there are none, the field is absent
   * rather than empty.
   */
  readonly remembered?: Uint8Array;
}

export interface Stored {
  readonly kind: "stored";
  readonly status: StoredStatus;
}

const NOTHING = new Uint8Array();

function rememberedIn(remembered: Uint8Array): Pick<Store, "remembered"> {
  return remembered.length === 0 ? {} : { remembered };
}

export const replicaMessages = {
  fetch: request<Fetch>({
    number: 3,
    size: "small",
    carries: "no-state",
    check: ({ id }, valid) => valid.id(id),
    write(writer, message) {
      writer.blob(message.id);
      writeByAssignment(writer, message);
    },
    read: (reader) => ({ kind: "fetch", id: reader.blob(), ...readByAssignment(reader) }),
  }),
  fetched: reply<Fetched>({
    number: 4,
    size: "any",
    write(writer, message) {
      writeOneOf(writer, replicaStatuses, message.status);
      writeFlags(writer, message.body !== undefined, message.isDamaged === true, message.isVote === true);
      if (message.body !== undefined) writer.blob(message.body);
    },
    read(reader) {
      const status = readOneOf(reader, replicaStatuses);
      const flag = readFlags(reader, 3);
      const body = flag(0) ? reader.blob() : undefined;
      const isDamaged = flag(1);
      if (status !== "unknown" && (body !== undefined) !== (status === "state")) {
        throw new MalformedError(`a fetched ${status} ${body === undefined ? "without" : "with"} a body`);
      }
      if (isDamaged && status !== "unknown") throw new MalformedError(`a fetched ${status} that is damaged`);
      return { kind: "fetched", status, body, ...(isDamaged && { isDamaged }), ...(flag(2) && { isVote: true }) };
    },
  }),
  digest: request<Digest>({
    number: 5,
    size: "small",
    carries: "no-state",
    check: ({ id }, valid) => valid.id(id),
    write(writer, message) {
      writer.blob(message.id);
      writeByAssignment(writer, message);
    },
    read: (reader) => ({ kind: "digest", id: reader.blob(), ...readByAssignment(reader) }),
  }),
  digested: reply<Digested>({
    number: 6,
    size: "small",
    write(writer, message) {
      writeOneOf(writer, replicaStatuses, message.status);
      writer.u64(message.digest);
    },
    read: (reader) => ({ kind: "digested", status: readOneOf(reader, replicaStatuses), digest: reader.u64() }),
  }),
  store: request<Store>({
    number: 7,
    size: "any",
    carries: "writes",
    check: ({ id }, valid) => valid.id(id),
    write(writer, message) {
      writer.blob(message.id);
      writer.blob(message.body);
      writeFlags(writer, message.complete);
      writeByAssignment(writer, message);
      writer.blob(message.remembered ?? NOTHING);
    },
    read: (reader) => ({
      kind: "store",
      id: reader.blob(),
      body: reader.blob(),
      complete: readFlags(reader, 1)(0),
      ...readByAssignment(reader),
      ...rememberedIn(reader.blob()),
    }),
  }),
  stored: reply<Stored>({
    number: 8,
    size: "small",
    write: (writer, message) => writeOneOf(writer, storedStatuses, message.status),
    read: (reader) => ({ kind: "stored", status: readOneOf(reader, storedStatuses) }),
  }),
  ...declared({
    /**
     * Asks a member for its state of a key. A coordinator sends this to find out which writes every owner has.
     * Whichever owner gets a retry of such a write recognizes it, and does not apply it again. So a counter in the
     * value can drop the receipts by which it would count two applications of that write once. The response is the same
     * as for `peek`, which reads a member's copy whether or not it is an owner.
     */
    settle: request({
      number: 113,
      size: "small",
      carries: "no-state",
      ...fields({ id: blob }),
      check: ({ id }, valid) => valid.id(id),
    }),
  }),
};

export type Settle = ValueOf<typeof replicaMessages.settle>;
