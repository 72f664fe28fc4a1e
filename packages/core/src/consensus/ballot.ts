/**
 * Terms and ballots, which order all proposals for a register (CASPaxos: Rystsov, 2018), and a ballot as the version
 * that clients see.
 */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";

/**
 * A period during which one replica is the proposer for a partition, like a term in Raft. A replica promises each term
 * to only one candidate, so at most one can win it. That is why a term need not include a node's name.
 */
export interface Term {
  /** The version number of the partition's list of replicas. When that list changes, all earlier terms end. */
  readonly epoch: number;
  readonly round: number;
}

/**
 * Identifies one operation on a register. A proposal has the ballot of its last operation. `n` counts the operations in
 * the whole partition, and starts at 1 in each term.
 */
export interface Ballot extends Term {
  readonly n: number;
}

/**
 * Lower than every real term and ballot. It stands for the promise of a replica that has made none, and for the version
 * of a key that was never written.
 */
export const NO_BALLOT: Ballot = { epoch: 0, round: 0, n: 0 };

export function compareTerms(a: Term, b: Term): number {
  return a.epoch - b.epoch || a.round - b.round;
}

export function compareBallots(a: Ballot, b: Ballot): number {
  return a.epoch - b.epoch || a.round - b.round || a.n - b.n;
}

/** The next term after `highest` in the given `epoch`. `highest` must not be from a later epoch. */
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

/**
 * Decodes a proposer's term.
 * @throws MalformedError if the bytes are cut off, or a number does not fit into 32 bits
 */
export function readTerm(reader: Reader): Term {
  return { epoch: readBelow(reader, 2 ** 32), round: readBelow(reader, 2 ** 32) };
}

/**
 * Decodes a ballot.
 * @throws MalformedError if the bytes are cut off, or one of the ballot's three numbers is too large
 */
export function readBallot(reader: Reader): Ballot {
  return { epoch: readBelow(reader, 2 ** 32), round: readBelow(reader, 2 ** 32), n: readBelow(reader, 2 ** 48) };
}

/**
 * Validates an encoded ballot and moves past it, without allocating an object.
 * @throws MalformedError if the bytes are cut off, or one of the ballot's three numbers is too large
 */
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
 * Formats ballots as the version strings that clients use as ETags and fencing tokens. A string has four numbers in hex
 * digits of fixed width: the cluster's ID, the partition's `epoch`, the number of the proposer's term within that epoch
 * (`round`), and the number of the operation within that term (`n`). So the later of two versions of a key is the
 * greater string, and a version from another cluster never matches.
 */
export class VersionTexts {
  readonly #cluster: string;
  /**
   * A reusable buffer with the character codes of a version string. Every write formats a version, and joining padded
   * parts would allocate a string for each part.
   */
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

  /** Parses a version string into a ballot. Undefined if the text is malformed, or is from another cluster. */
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
