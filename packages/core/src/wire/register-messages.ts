/** What a proposer or a reader asks the owners of registers, and how an operation reaches the proposer (decision 68). */
import { unreachable } from "../base/assert.js";
import type { Reader, Writer } from "../base/bytes.js";
import type { Failure } from "../base/failure.js";
import { readBallot, readTerm, writeBallot, writeTerm, type Ballot, type Term } from "../consensus/ballot.js";
import { hasFlag, readBits, readList, readOneOf, writeFlags, writeList, writeOneOf } from "./codec-parts.js";
import { declared, reply, request } from "./descriptor.js";
import { readFailure, writeFailure } from "./failure-codec.js";
import { blob, fields, optional, uvarint, type Field, type ValueOf } from "./fields.js";

/** Asks for a promise. */
export interface Prepare {
  readonly kind: "prepare";
  readonly partition: number;
  readonly term: Term;
}

/** Asks what an owner has of a key. */
export interface Survey {
  readonly id: Uint8Array;
  /** The proposer's, in a read round. A plain read has the round 0: it needs no promise, and makes none. */
  readonly term: Term;
  /** The ballot of the state that the asker has, and need not be sent. */
  readonly known: Ballot;
}

export interface Surveys {
  readonly kind: "surveys";
  readonly keys: readonly Survey[];
}

/** The result of the operation with this ballot, if it is too long for a receipt. */
export interface LongResult {
  readonly ballot: Ballot;
  readonly result: Uint8Array;
}

/** Asks for a vote. The state contains its ballot. */
export interface Accept {
  readonly id: Uint8Array;
  readonly body: Uint8Array;
  readonly longResults: readonly LongResult[];
}

export interface Accepts {
  readonly kind: "accepts";
  readonly states: readonly Accept[];
}

/**
 * An owner's answer to a prepare, a survey or an accept.
 * - `agreed`: the promise or the vote is on its disk.
 * - `vote`, `copy`, `nothing`: what it has (consensus/reading.ts). `body` is empty if the asker knows the state.
 * - `outranked`: it has promised `promise`; to `proposer`, unless that is empty.
 * - `fenced`: it has another assignment.
 * - `abstains`: it may have lost promises or votes. `full`: its disk has no space. `again`: the reply had none.
 */
export type OwnerSaid =
  | { readonly kind: "agreed" | "nothing" | "abstains" | "full" | "again" }
  | { readonly kind: "vote" | "copy"; readonly ballot: Ballot; readonly body: Uint8Array }
  | { readonly kind: "outranked"; readonly promise: Term; readonly proposer: string }
  | { readonly kind: "fenced"; readonly records: Uint8Array };

const saidKinds = ["agreed", "nothing", "abstains", "full", "again", "vote", "copy", "outranked", "fenced"] as const;

/** In the order of the questions. */
export interface OwnersSaid {
  readonly kind: "owner-said";
  readonly answers: readonly OwnerSaid[];
}

/** An operation, for the member that the sender takes for the proposer. */
export interface Propose {
  readonly kind: "propose";
  readonly id: Uint8Array;
  readonly function: string;
  readonly argument: Uint8Array;
  readonly name: { readonly id: bigint; readonly check: number } | undefined;
  readonly isRetry: boolean;
  readonly ageMs: number;
  /** The sender has found no other proposer, so the receiver shall become one. */
  readonly insists: boolean;
  /** If the key's table has a stream: the revision of its definition at the sender. */
  readonly revision: number | undefined;
}

/**
 * What has become of the operation. `seen` is a register without receipts, or empty.
 * - `done`, `refused`, `blocked`, `shown`: see consensus/operation.ts.
 * - `elsewhere`: nothing, because another member proposes.
 * - `failed attempt`, `outranked`: no state with it is known to be chosen. The failure's effect tells whether one was proposed.
 */
export type Ending =
  | { readonly kind: "done"; readonly ballot: Ballot; readonly result: Uint8Array; readonly seen: Uint8Array }
  | { readonly kind: "blocked" | "shown"; readonly seen: Uint8Array }
  | { readonly kind: "refused" | "failed" | "outranked"; readonly failure: Failure }
  | { readonly kind: "elsewhere"; readonly proposer: string };

const endingKinds = ["done", "blocked", "shown", "refused", "failed", "outranked", "elsewhere"] as const;

export interface Proposed {
  readonly kind: "proposed";
  readonly ending: Ending;
}

const ballot: Field<Ballot> = { write: writeBallot, read: readBallot };

const rareMessages = declared({
  /** Asks for the receipts that a key has dropped, up to the one with this ballot. Only earlier releases ask and answer. */
  archive: request({
    number: 126,
    size: "small",
    carries: "no-state",
    ...fields({ id: blob, upTo: ballot }),
    check: ({ id }, valid) => valid.id(id),
  }),
  "archive-said": reply({
    number: 127,
    size: "any",
    ...fields({
      /** Empty if the owner has none that lead there. */
      receipts: blob,
      /** The newest receipt that it has forgotten, which was made at least `agoMs` ago. */
      horizon: optional(fields({ ballot, atSeconds: uvarint, agoMs: uvarint })),
    }),
  }),
  /** Asks for a {@link LongResult}. */
  result: request({
    number: 138,
    size: "small",
    carries: "no-state",
    ...fields({ id: blob, ballot }),
    check: ({ id }, valid) => valid.id(id),
  }),
  /** `result`: empty if the owner does not remember it. */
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
    },
    read: (reader) => ({
      kind: "accepts",
      states: readList(reader, () => ({
        id: reader.blob(),
        body: reader.blob(),
        longResults: readList(reader, () => ({ ballot: readBallot(reader), result: reader.blob() })),
      })),
    }),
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
      const { name, revision } = message;
      writer.blob(message.id);
      writer.string(message.function);
      writer.blob(message.argument);
      writer.uvarint(message.ageMs);
      writeFlags(writer, name !== undefined, message.isRetry, message.insists, revision !== undefined);
      if (revision !== undefined) writer.uvarint(revision);
      if (name === undefined) return;
      writer.u64(name.id);
      writer.u32(name.check);
    },
    read(reader) {
      const id = reader.blob();
      const named = reader.string();
      const argument = reader.blob();
      const ageMs = reader.uvarint();
      const bits = readBits(reader, 4);
      const revision = hasFlag(bits, 3) ? reader.uvarint() : undefined;
      const name = hasFlag(bits, 0) ? { id: reader.u64(), check: reader.u32() } : undefined;
      const isRetry = hasFlag(bits, 1);
      const insists = hasFlag(bits, 2);
      return { kind: "propose", id, function: named, argument, name, isRetry, ageMs, insists, revision };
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
    default:
      return unreachable(ending);
  }
}

function readEnding(reader: Reader): Ending {
  const kind = readOneOf(reader, endingKinds);
  if (kind === "done") return { kind, ballot: readBallot(reader), result: reader.blob(), seen: reader.blob() };
  if (kind === "blocked" || kind === "shown") return { kind, seen: reader.blob() };
  return kind === "elsewhere" ? { kind, proposer: reader.string() } : { kind, failure: readFailure(reader) };
}
