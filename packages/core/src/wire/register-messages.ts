/**
 * The consensus messages for registers: the requests of a proposer or a reader to the owners, and the request that
 * brings an operation to the proposer (decision 68).
 */
import { unreachable } from "../base/assert.js";
import type { Reader, Writer } from "../base/bytes.js";
import type { Failure } from "../base/failure.js";
import { readBallot, readTerm, writeBallot, writeTerm, type Ballot, type Term } from "../consensus/ballot.js";
import type { NeedsPermit, Permit } from "../consensus/permit.js";
import { hasFlag, readBits, readList, readOneOf, writeFlags, writeList, writeOneOf } from "./codec-parts.js";
import { declared, reply, request } from "./descriptor.js";
import { readFailure, writeFailure } from "./failure-codec.js";
import { blob, fields, flag, list, optional, string, u32, type Field, type ValueOf } from "./fields.js";

/**
 * Phase 1 of Paxos for a whole partition: asks an owner to promise that it will accept nothing from a term lower than
 * `term`.
 */
export interface Prepare {
  readonly kind: "prepare";
  readonly partition: number;
  readonly term: Term;
}

/** Asks an owner for its state of one register. */
export interface Survey {
  readonly id: Uint8Array;
  /**
   * The proposer's consensus term, if the proposer reads in order to write. A plain read sends a term with round 0,
   * which neither requires a promise from the owner nor creates one.
   */
  readonly term: Term;
  /** The ballot of the state that the requester already has. If the owner has the same state, it does not send it. */
  readonly known: Ballot;
}

export interface Surveys {
  readonly kind: "surveys";
  readonly keys: readonly Survey[];
}

/**
 * The result of the operation with this ballot. It is sent and stored separately because it is too long to fit into a
 * receipt.
 */
export interface LongResult {
  readonly ballot: Ballot;
  readonly result: Uint8Array;
}

/**
 * Phase 2 of Paxos: asks an owner to vote for a register's new state, `body`, by storing it. The state contains its own
 * ballot.
 */
export interface Accept {
  readonly id: Uint8Array;
  readonly body: Uint8Array;
  readonly longResults: readonly LongResult[];
  /** A hash of the unique indexes that the proposer enforces in the key's bucket, if there are any. */
  readonly guard?: number | undefined;
}

export interface Accepts {
  readonly kind: "accepts";
  readonly states: readonly Accept[];
}

/**
 * An owner's response to a request of consensus: for a promise (prepare), for its state (survey), or for a vote
 * (accept).
 * - `agreed`: the requested promise or vote is on its disk.
 * - `vote`, `copy`, `nothing`: it has a state that it voted for, a state that does not count as a vote, or no state
 *   (consensus/reading.ts). `body` is empty if the requester already has that state.
 * - `outranked`: it has promised the higher term `promise`. `proposer` names the member that got the promise, or is
 *   empty.
 * - `fenced`: it has a different assignment for the partition, which is in `records`.
 * - `abstains`: it may have lost promises or votes, so it takes no part.
 * - `full`: its disk is full, or the key is new to it and its memory is full.
 * - `again`: the state did not fit into this response, so the requester must ask again.
 */
export type OwnerSaid =
  | { readonly kind: "agreed" | "nothing" | "abstains" | "full" | "again" }
  | { readonly kind: "vote" | "copy"; readonly ballot: Ballot; readonly body: Uint8Array }
  | { readonly kind: "outranked"; readonly promise: Term; readonly proposer: string }
  | { readonly kind: "fenced"; readonly records: Uint8Array };

const saidKinds = ["agreed", "nothing", "abstains", "full", "again", "vote", "copy", "outranked", "fenced"] as const;

/**
 * An owner's response to `prepare`, `surveys` or `accepts`. It has one entry for each item of the request, in the same
 * order.
 */
export interface OwnersSaid {
  readonly kind: "owner-said";
  readonly answers: readonly OwnerSaid[];
}

/** Asks the member that the sender believes to be the proposer to run an operation on a register. */
export interface Propose {
  readonly kind: "propose";
  readonly id: Uint8Array;
  readonly function: string;
  readonly argument: Uint8Array;
  readonly name: { readonly id: bigint; readonly check: number } | undefined;
  readonly isRetry: boolean;
  readonly ageMs: number;
  /**
   * The sender has found no other proposer, so the receiver should become the proposer instead of redirecting the
   * request.
   */
  readonly insists: boolean;
  /**
   * Set if the key is an item of a DynamoDB table that has a change stream: which revision of that table's definition
   * the sender knows.
   */
  readonly revision: number | undefined;
  readonly permit?: Permit | undefined;
}

/**
 * The outcome of an operation on a register. `seen` is the register's encoded state without its receipts, or empty.
 * - `done`: the operation ran, and `result` is for the caller.
 * - `refused`: it changed nothing, for example because its condition failed.
 * - `blocked`: it changed nothing, because the key has a pending write of a transaction (an intent). It must run again
 *   when that is resolved.
 * - `shown`: it changed nothing, and only returns the register's content. consensus/operation.ts has more on these
 *   four.
 * - `needs-permit`: it changed nothing, because it would change unique values (consensus/tickets.ts).
 * - `elsewhere`: nothing was done, because another member is the proposer.
 * - `failed`, `outranked`: no state that includes the operation is known to have been chosen by a majority; with
 *   `outranked`, because of another proposer's higher term. The failure's `effect` tells whether such a state was
 *   proposed, and so may still be chosen.
 */
export type Ending =
  | { readonly kind: "done"; readonly ballot: Ballot; readonly result: Uint8Array; readonly seen: Uint8Array }
  | { readonly kind: "blocked" | "shown"; readonly seen: Uint8Array }
  | { readonly kind: "refused" | "failed" | "outranked"; readonly failure: Failure }
  | { readonly kind: "elsewhere"; readonly proposer: string }
  | NeedsPermit;

const endingKinds = [
  "done",
  "blocked",
  "shown",
  "refused",
  "failed",
  "outranked",
  "elsewhere",
  "needs-permit",
] as const;

export interface Proposed {
  readonly kind: "proposed";
  readonly ending: Ending;
}

const ballot: Field<Ballot> = { write: writeBallot, read: readBallot };
const permitCodec = fields({ ticket: ballot, refusal: optional<Failure>({ write: writeFailure, read: readFailure }) });
const ticketCodec = fields({
  ticket: ballot,
  guard: u32,
  values: list(fields({ index: string, name: string, parts: list(string), isAdded: flag })),
});

const rareMessages = declared({
  /**
   * Asks an owner for the result of the operation that ran on the register `id` with this `ballot`, so that a retry of
   * the operation can get the same response. A result is normally part of the operation's receipt, but a long one is
   * stored separately ({@link LongResult}).
   */
  result: request({
    number: 138,
    size: "small",
    carries: "no-state",
    ...fields({ id: blob, ballot }),
    check: ({ id }, valid) => valid.id(id),
  }),
  /**
   * The response to `result`: what an earlier operation on a register returned, which the owner has kept in its journal
   * for a retry of that operation. It is empty if the owner does not have it, for example because the journal has
   * deleted it as too old.
   */
  "result-said": reply({ number: 139, size: "any", ...fields({ result: blob }) }),
});

export type AskResult = ValueOf<typeof rareMessages.result>;

export const registerMessages = {
  prepare: request<Prepare>({
    number: 120,
    size: "small",
    carries: "no-state",
    check: ({ partition }, valid) => valid.partition(partition),
    write(writer, { partition, term }) {
      writer.uvarint(partition);
      writeTerm(writer, term);
    },
    read: (reader) => ({ kind: "prepare", partition: reader.uvarint(), term: readTerm(reader) }),
  }),
  surveys: request<Surveys>({
    number: 121,
    size: "list",
    carries: "no-state",
    check: ({ keys }, valid) => valid.ids(keys),
    write(writer, { keys }) {
      writeList(writer, keys, ({ id, term, known }) => {
        writer.blob(id);
        writeTerm(writer, term);
        writeBallot(writer, known);
      });
    },
    read: (reader) => ({
      kind: "surveys",
      keys: readList(reader, () => ({ id: reader.blob(), term: readTerm(reader), known: readBallot(reader) })),
    }),
  }),
  accepts: request<Accepts>({
    number: 122,
    size: "any",
    carries: "writes",
    check: ({ states }, valid) => valid.ids(states),
    write(writer, { states }) {
      writeList(writer, states, ({ id, body, longResults }) => {
        writer.blob(id);
        writer.blob(body);
        writeList(writer, longResults, ({ ballot, result }) => {
          writeBallot(writer, ballot);
          writer.blob(result);
        });
      });
      // The guards follow only if there is one, so that buckets without a unique index pay nothing.
      if (states.some(({ guard }) => guard !== undefined)) for (const { guard = 0 } of states) writer.u32(guard);
    },
    read(reader) {
      const states = readList(reader, () => ({
        id: reader.blob(),
        body: reader.blob(),
        longResults: readList(reader, () => ({ ballot: readBallot(reader), result: reader.blob() })),
      }));
      if (reader.remaining === 0) return { kind: "accepts", states };
      return { kind: "accepts", states: states.map((state) => ({ ...state, guard: reader.u32() || undefined })) };
    },
  }),
  "owner-said": reply<OwnersSaid>({
    number: 123,
    size: "any",
    check: ({ answers }, valid) =>
      valid.each(answers, (said) => (said.kind === "fenced" ? valid.assignments(said.records) : undefined)),
    write: (writer, { answers }) => writeList(writer, answers, (said) => writeSaid(writer, said)),
    read: (reader) => ({ kind: "owner-said", answers: readList(reader, () => readSaid(reader)) }),
  }),
  propose: request<Propose>({
    number: 124,
    size: "any",
    carries: "no-state",
    check: ({ id }, valid) => valid.id(id),
    write(writer, message) {
      const { name, revision, permit } = message;
      writer.blob(message.id);
      writer.string(message.function);
      writer.blob(message.argument);
      writer.uvarint(message.ageMs);
      writeFlags(
        writer,
        name !== undefined,
        message.isRetry,
        message.insists,
        revision !== undefined,
        permit !== undefined,
      );
      if (revision !== undefined) writer.uvarint(revision);
      if (permit !== undefined) permitCodec.write(writer, permit);
      if (name === undefined) return;
      writer.u64(name.id);
      writer.u32(name.check);
    },
    read(reader) {
      const id = reader.blob();
      const named = reader.string();
      const argument = reader.blob();
      const ageMs = reader.uvarint();
      const bits = readBits(reader, 5);
      const revision = hasFlag(bits, 3) ? reader.uvarint() : undefined;
      const permit = hasFlag(bits, 4) ? permitCodec.read(reader) : undefined;
      const name = hasFlag(bits, 0) ? { id: reader.u64(), check: reader.u32() } : undefined;
      const isRetry = hasFlag(bits, 1);
      const insists = hasFlag(bits, 2);
      return { kind: "propose", id, function: named, argument, name, isRetry, ageMs, insists, revision, permit };
    },
  }),
  proposed: reply<Proposed>({
    number: 125,
    size: "any",
    write: (writer, { ending }) => writeEnding(writer, ending),
    read: (reader) => ({ kind: "proposed", ending: readEnding(reader) }),
  }),
  ...rareMessages,
};

function writeSaid(writer: Writer, said: OwnerSaid): void {
  writeOneOf(writer, saidKinds, said.kind);
  if (said.kind === "vote" || said.kind === "copy") {
    writeBallot(writer, said.ballot);
    writer.blob(said.body);
  } else if (said.kind === "outranked") {
    writeTerm(writer, said.promise);
    writer.string(said.proposer);
  } else if (said.kind === "fenced") {
    writer.blob(said.records);
  }
}

function readSaid(reader: Reader): OwnerSaid {
  const kind = readOneOf(reader, saidKinds);
  if (kind === "vote" || kind === "copy") return { kind, ballot: readBallot(reader), body: reader.blob() };
  if (kind === "outranked") return { kind, promise: readTerm(reader), proposer: reader.string() };
  return kind === "fenced" ? { kind, records: reader.blob() } : { kind };
}

function writeEnding(writer: Writer, ending: Ending): void {
  writeOneOf(writer, endingKinds, ending.kind);
  switch (ending.kind) {
    case "done":
      writeBallot(writer, ending.ballot);
      writer.blob(ending.result);
      return writer.blob(ending.seen);
    case "blocked":
    case "shown":
      return writer.blob(ending.seen);
    case "refused":
    case "failed":
    case "outranked":
      return writeFailure(writer, ending.failure);
    case "elsewhere":
      return writer.string(ending.proposer);
    case "needs-permit":
      return ticketCodec.write(writer, ending);
    default:
      return unreachable(ending);
  }
}

function readEnding(reader: Reader): Ending {
  const kind = readOneOf(reader, endingKinds);
  if (kind === "done") return { kind, ballot: readBallot(reader), result: reader.blob(), seen: reader.blob() };
  if (kind === "needs-permit") return { kind, ...ticketCodec.read(reader) };
  if (kind === "blocked" || kind === "shown") return { kind, seen: reader.blob() };
  return kind === "elsewhere" ? { kind, proposer: reader.string() } : { kind, failure: readFailure(reader) };
}
