/**
 * Proves that a process runs on this node's data directory or on a copy of it (I161). The directory has a secret key
 * that is never sent. Each start of the node publishes a *mark*: the start's number and random id, signed with that
 * key.
 *
 * A node exits when it learns that a copy of its directory was started later. Because it demands a valid mark, a member
 * that merely claims this, by mistake or on purpose, cannot make it exit.
 */
import { equalBytes } from "../../../base/bytes.js";
import { Reader, Writer } from "../../../base/bytes.js";
import type { Primitives } from "../../../base/primitives.js";
import type { StartMark, Tick, TickMark } from "../../../wire/start-messages.js";

const HASH_BYTES = 16;
export const PROOF_BYTES = 4 + 6 + HASH_BYTES;

export interface StartProofOptions {
  readonly primitives: Primitives;
  /**
   * The secret key that is stored in the data directory, and never sent. The node signs its starts and ticks with it,
   * so a valid signature can only come from this directory or a copy of it.
   */
  readonly key: Uint8Array;
  /** The random id of this process, which it sends in the handshake of each connection. */
  readonly process: number;
  /**
   * The node's unconfirmed earlier starts, oldest first, followed by its current start. A start is unconfirmed if the
   * other members never ruled out that it ran on an old copy of the data directory.
   */
  readonly starts: readonly StartMark[];
  /** The most recent starts of the data directory, including the confirmed ones. */
  readonly history?: readonly StartMark[];
}

export class StartProof {
  readonly #options: StartProofOptions;
  readonly #current: StartMark;

  constructor(options: StartProofOptions) {
    this.#options = options;
    this.#current = options.starts.at(-1) ?? { boot: 0, start: 0 };
  }

  /**
   * Returns the number and the random id of this node's current start, signed with its data directory's key, for
   * publishing by gossip.
   *
   * The number is passed as `boot` because it can change while the node runs. A faulty or hostile member may gossip
   * that this node has had a start with a higher number. This node then raises its own number above the claimed one, so
   * that its gossip prevails.
   */
  entry(boot: number): Uint8Array {
    return this.#sign({ boot, start: this.#current.start });
  }

  /**
   * At each start, a node publishes a *mark*: that start's number and random id, signed with a secret key that is
   * stored in its data directory. This says who created a mark that was published in this node's name:
   *
   * - `own`: this data directory, at this start or an earlier one.
   * - `copy`: a process on a copy of the directory, which was started more often, or has a different start with the
   *   same number.
   * - `forged`: a process without the secret key.
   */
  judge(mark: Uint8Array | undefined): "own" | "copy" | "forged" {
    return this.#judge(mark, this.#options.starts);
  }

  /**
   * Whether `mark` shows that this node has also been started from another copy of its data directory. At each start, a
   * node publishes a *mark*: that start's number and random id, signed. A mark comes from a copy if its number is above
   * that of the current start, or if this directory has had a start with the same number but another id.
   *
   * {@link judge} looks for such a start only among the current one and the unconfirmed ones before it. This method
   * also searches the directory's older starts, so it recognizes a copy that branched off several starts ago.
   */
  isOfCopy(mark: Uint8Array): boolean {
    const { starts, history = [] } = this.#options;
    return this.#judge(mark, history.length > starts.length ? history : starts) === "copy";
  }

  #judge(mark: Uint8Array | undefined, starts: readonly StartMark[]): "own" | "copy" | "forged" {
    if (mark?.length !== PROOF_BYTES) return "forged";
    const reader = new Reader(this.#options.primitives.text, mark);
    const said: StartMark = { boot: reader.u32(), start: reader.u48() };
    if (!equalBytes(this.#sign(said), mark)) return "forged";
    if (said.start === this.#current.start) return "own";
    const isTwin = starts.some(({ boot, start }) => boot === said.boot && start !== said.start);
    return said.boot > this.#current.boot || isTwin ? "copy" : "own";
  }

  /**
   * Called when another process has connected under this node's instance id. `process` is the random id that it sent in
   * its handshake. Returns that id, signed with the secret key that is stored in this node's data directory. If the
   * other process computes the same signature with its own key, it knows that the two run on copies of one directory.
   */
  answerTo(process: number): string {
    return this.#hashOf(process).toHex();
  }

  /**
   * Called with the text with which another process has refused this node's connection, claiming to be the same member.
   * Returns whether the text proves that claim: whether it contains this process's random id, signed with this data
   * directory's secret key ({@link answerTo}). Only a process on a copy of the directory can have made that signature.
   */
  isAnswer(text: string): boolean {
    return text.includes(this.answerTo(this.#options.process));
  }

  /**
   * Signs a *tick*, the counter that this node raises when its data changes (boot/ticks.ts). The signature covers the
   * cluster's id. A cluster that is restored from a backup gets a new id, so signed ticks from the original do not make
   * its members look like old copies.
   */
  tickMark(clusterId: bigint, { boot, tick }: Tick): TickMark {
    const { primitives, key } = this.#options;
    const writer = new Writer(primitives.text, PROOF_BYTES);
    writer.u64(clusterId);
    writer.u32(boot);
    writer.uvarint(tick);
    return { boot, tick, signature: new Reader(primitives.text, primitives.keyedHash(key, writer.take())).u64() };
  }

  isTickMark(clusterId: bigint, mark: TickMark): boolean {
    return this.tickMark(clusterId, mark).signature === mark.signature;
  }

  #sign({ boot, start }: StartMark): Uint8Array {
    const { primitives, key } = this.#options;
    const writer = new Writer(primitives.text, PROOF_BYTES);
    writer.u32(boot);
    writer.u48(start);
    writer.raw(primitives.keyedHash(key, writer.take()));
    return writer.take();
  }

  #hashOf(process: number): Uint8Array {
    const { primitives, key } = this.#options;
    const writer = new Writer(primitives.text, PROOF_BYTES);
    writer.u48(process);
    return primitives.keyedHash(key, writer.take());
  }
}
