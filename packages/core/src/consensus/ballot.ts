/**
 * Terms and ballots, which order all proposals for a register (CASPaxos: Rystsov, 2018), and a ballot as the version
 * that clients see.
 */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";

/**
 * The time during which one owner proposes for a partition. An owner promises each term to one candidate only, so at
 * most one wins it, and a term needs no name of a member.
 */
export interface Term {
  /** The epoch of the partition's assignment. A new assignment ends all terms. */
  readonly epoch: number;
  readonly round: number;
}

/** Names one proposal, or one operation in it. `n` counts them in the whole partition, from 1 in each term. */
export interface Ballot extends Term {
  readonly n: number;
}

/** Below every term and ballot: the promise of an owner that has made none, and the version of a key that was never written. */
export const NO_BALLOT: Ballot = { epoch: 0, round: 0, n: 0 };

export function compareTerms(a: Term, b: Term): number {
  return a.epoch - b.epoch || a.round - b.round;
}

export function compareBallots(a: Ballot, b: Ballot): number {
  return a.epoch - b.epoch || a.round - b.round || a.n - b.n;
}

/** The lowest term of `epoch` above `highest`, which must not be of a later epoch. */
export function termAfter(highest: Term, epoch: number): Term {
  return { epoch, round: highest.epoch === epoch ? highest.round + 1 : 1 };
}

export function writeTerm(writer: Writer, { epoch, round }: Term): void {
  writer.uvarint(epoch);
  writer.uvarint(round);
}

export function writeBallot(writer: Writer, ballot: Ballot): void {
  writeTerm(writer, ballot);
  writer.uvarint(ballot.n);
}

/** @throws MalformedError */
export function readTerm(reader: Reader): Term {
  return { epoch: readBelow(reader, 2 ** 32), round: readBelow(reader, 2 ** 32) };
}

/** @throws MalformedError */
export function readBallot(reader: Reader): Ballot {
  return { epoch: readBelow(reader, 2 ** 32), round: readBelow(reader, 2 ** 32), n: readBelow(reader, 2 ** 48) };
}

/** Checks the ballot without making an object of it. @throws MalformedError */
export function skipBallot(reader: Reader): void {
  readBelow(reader, 2 ** 32);
  readBelow(reader, 2 ** 32);
  readBelow(reader, 2 ** 48);
}

function readBelow(reader: Reader, end: number): number {
  const number = reader.uvarint();
  if (number >= end) throw new MalformedError(`a ballot with the number ${number}`);
  return number;
}

const VERSION = /^([0-9a-f]{8})-([0-9a-f]{8})-([0-9a-f]{8})-([0-9a-f]{12})$/;

/**
 * Versions as text, for ETags and fencing tokens: cluster, epoch, round and n, in hex digits of fixed width. So the
 * later of two versions of a key is the greater string. A version of another cluster matches none of this one.
 */
export class VersionTexts {
  readonly #cluster: string;
  /** The codes of the last text. Joining padded parts would make a string for each of them, in every write. */
  readonly #codes: number[];

  constructor(clusterId: bigint) {
    this.#cluster = BigInt.asUintN(32, clusterId).toString(16).padStart(8, "0");
    this.#codes = Array.from(`${this.#cluster}-00000000-00000000-000000000000`, (each) => each.charCodeAt(0));
  }

  format({ epoch, round, n }: Ballot): string {
    writeHex(this.#codes, 9, 8, epoch);
    writeHex(this.#codes, 18, 8, round);
    writeHex(this.#codes, 27, 12, n);
    return String.fromCharCode(...this.#codes);
  }

  /** Undefined for a text that is no version of this cluster. */
  parse(text: string): Ballot | undefined {
    const [, cluster, epoch = "", round = "", n = ""] = VERSION.exec(text) ?? [];
    if (cluster !== this.#cluster) return undefined;
    return { epoch: Number.parseInt(epoch, 16), round: Number.parseInt(round, 16), n: Number.parseInt(n, 16) };
  }
}

function writeHex(codes: number[], from: number, digits: number, number: number): void {
  for (let at = from + digits - 1, rest = number; at >= from; at--, rest = Math.floor(rest / 16))
    codes[at] = "0123456789abcdef".charCodeAt(rest & 15);
}
