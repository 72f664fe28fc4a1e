/** What a coordinator asks of a replica about one key: its state or digest, to store a state, or what it remembers of a write. */
import { MalformedError } from "../base/bytes.js";
import { OPERATION_ID_BYTES, readFlags, readOneOf, writeFlags, writeOneOf } from "./codec-parts.js";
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
  /** The encoded state: always present with `state`, and with `unknown` if the replica holds an incomplete one. */
  readonly body: Uint8Array | undefined;
  /**
   * With `unknown`: the key's record is damaged, though its partition is synced. `body`, if present, is all that this
   * replica can still read of it.
   */
  readonly isDamaged?: boolean;
  /** The state is a register's, and this replica has voted for it. Only shown to people: it may not be on disk yet. */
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
  /** The state contains those of all other owners, so a record that may lack writes is complete after merging it. */
  readonly complete: boolean;
  /** Replaced writes that the state does not name, encoded by versions/past-operation.ts. Never empty. */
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
    read: (reader, protocol) => ({
      kind: "store",
      id: reader.blob(),
      body: reader.blob(),
      complete: readFlags(reader, 1)(0),
      ...readByAssignment(reader),
      ...(protocol > 1 && rememberedIn(reader.blob())),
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
     * Asks a replica what it remembers of a write whose version was replaced. Sent for a retry of a write that the key's
     * state shows no trace of. Only earlier releases ask and answer.
     */
    recall: request({
      number: 28,
      size: "small",
      carries: "no-state",
      ...fields({ id: blob, operationId: blob }),
      check: ({ id, operationId }, valid) =>
        operationId.length === OPERATION_ID_BYTES ? valid.id(id) : "no id of an operation",
    }),
    /** `operations`: encoded by versions/past-operation.ts; empty if it remembers nothing. */
    recalled: reply({ number: 29, size: "list", ...fields({ operations: blob }) }),
    /** Asks a member to remember the receipts in its state of a key, which may be dropped next. Answered like `peek`. */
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
