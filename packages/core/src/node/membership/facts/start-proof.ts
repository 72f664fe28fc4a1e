/**
 * Proves that a process runs on this very data folder or on a copy of it (I161). The folder has a key that never leaves
 * it. Each start publishes a mark that only a holder of the key can make. So a member that merely claims to speak for
 * this node, by mistake or on purpose, ends no process; a real copy of the folder still does.
 */
import { equalBytes } from "../../../base/bytes.js";
import { Reader, Writer } from "../../../base/bytes.js";
import type { Primitives } from "../../../base/primitives.js";
import type { StartMark, Tick, TickMark } from "../../../wire/start-messages.js";

const HASH_BYTES = 16;
export const PROOF_BYTES = 4 + 6 + HASH_BYTES;

export interface StartProofOptions {
  readonly primitives: Primitives;
  /** The data folder's own key. */
  readonly key: Uint8Array;
  /** The random number of this process in its greetings. */
  readonly process: number;
  /** This start, after the earlier ones that no other member has confirmed. */
  readonly starts: readonly StartMark[];
  /** The folder's latest starts, also the confirmed ones. */
  readonly history?: readonly StartMark[];
}

export class StartProof {
  readonly #options: StartProofOptions;
  readonly #current: StartMark;

  constructor(options: StartProofOptions) {
    this.#options = options;
    this.#current = options.starts.at(-1) ?? { boot: 0, start: 0 };
  }

  /** What this start publishes. `boot`: its number now, which grows when the node contradicts a false claim. */
  entry(boot: number): Uint8Array {
    return this.#sign({ boot, start: this.#current.start });
  }

  /**
   * Who published a mark in this node's name: this process itself, another one on a copy of the data folder that was
   * started later or as often, or a process without the folder's key.
   */
  judge(mark: Uint8Array | undefined): "own" | "copy" | "forged" {
    return this.#judge(mark, this.#options.starts);
  }

  /** Whether a process on a copy of this folder has made the mark, however often this folder was started since. */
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

  /** Tells another process that greets as this instance that it runs on a copy. */
  answerTo(process: number): string {
    return this.#hashOf(process).reduce((text, byte) => text + byte.toString(16).padStart(2, "0"), "");
  }

  /** Whether such an answer came from a holder of this folder's key, and was meant for this process. */
  isAnswer(text: string): boolean {
    return text.includes(this.answerTo(this.#options.process));
  }

  /** A restored cluster has another id, so the marks in its members' backups prove nothing there. */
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
