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
  /** The data directory's secret key. */
  readonly key: Uint8Array;
  /** The random id of this process, which it sends in the handshake of each connection. */
  readonly process: number;
  /**
   * The node's current start (last), preceded by the earlier starts for which the cluster has not confirmed that the
   * data directory is not an old copy.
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
   * Returns the number and the random id of this start of the node, signed with its data directory's key, for
   * publishing by gossip. The number is passed as `boot` because it can change: the node raises it to override another
   * member's false claim that it has had a later start.
   */
  entry(boot: number): Uint8Array {
    return this.#sign({ boot, start: this.#current.start });
  }

  /**
   * Says who created a signed mark of a start that was published in this node's name. `own`: this data directory, at
   * this start or an earlier one. `copy`: a process on a copy of the directory, which was started more often, or has a
   * different start with the same number. `forged`: a process without the directory's key.
   */
  judge(mark: Uint8Array | undefined): "own" | "copy" | "forged" {
    return this.#judge(mark, this.#options.starts);
  }

  /**
   * Whether `mark`, the signed number and random id of a start in this node's name, comes from a process on another
   * copy of this data directory. {@link judge} compares it only with the current start and the unconfirmed ones before
   * it. This method also compares it with the directory's older starts.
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
   * Returns a proof that this node has the data directory's key, for another process that has connected under this
   * node's instance id. That process learns from it that the two run on copies of one directory. `process` is its
   * random id.
   */
  answerTo(process: number): string {
    return this.#hashOf(process).reduce((text, byte) => text + byte.toString(16).padStart(2, "0"), "");
  }

  /**
   * Whether the text of a refusal contains a proof from {@link answerTo} that was made with this data directory's key,
   * and for this process.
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
