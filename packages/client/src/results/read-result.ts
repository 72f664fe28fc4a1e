/**
 * The result of a read: the siblings of a key, decoded on first access, and their context. It refers to the receive buffer, so do not
 * keep it for long. Values taken out of it are copies.
 */
import {
  clockJson,
  decodeState,
  encodeState,
  formatDot,
  mergeSettingsOf,
  racedAmong,
  Reader,
  VersionVector,
  stampMs,
  valued,
  versionsOf,
  withWriters,
  Writer,
  type Got,
  type MergeSettings,
  type Stamp,
  type Sibling as StoredSibling,
  type TextCodec,
  type Trace,
} from "@kvorum/core/client";
import { contextText } from "./context-text.js";
import type { Sibling } from "./sibling.js";

export type { Sibling };

const NO_CONTEXT = new Uint8Array(0);
const NO_SIBLINGS: readonly never[] = [];
const NO_QUORUM: QuorumReport = { needed: 0, received: 0, fallbacks: 0 };

/** How many replies were needed and received, and how many of those came from fallbacks. */
export interface QuorumReport {
  readonly needed: number;
  readonly received: number;
  readonly fallbacks: number;
}

/** A version as bytes. Each field is decoded on first access, because most programs use only the value. */
export class RawSibling implements Sibling<Uint8Array> {
  #value: Uint8Array | undefined;

  constructor(readonly stored: StoredSibling) {}

  /** A copy: a slice would keep the whole receive buffer in memory. */
  get value(): Uint8Array {
    return (this.#value ??= this.stored.value.slice());
  }

  /** The bytes inside the receive buffer. Use them immediately; do not keep or modify them. */
  get received(): Uint8Array {
    return this.stored.value;
  }

  get timestamp(): number {
    return stampMs(this.stored.stamp);
  }

  get expires(): number | undefined {
    return this.stored.expiresAtMs;
  }

  get contentType(): string {
    return this.stored.contentType;
  }

  get origin(): StoredSibling["origin"] {
    return this.stored.origin;
  }

  get dot(): string {
    return formatDot(this.stored.dot);
  }

  get clock(): Readonly<Record<string, number>> {
    return clockJson(this.stored.clock);
  }
}

export class ReadResult {
  readonly #text: TextCodec;
  readonly #answer: Got;
  #isDecoded = false;
  #context: Uint8Array | undefined;
  #contextText: string | undefined;
  #versions: readonly StoredSibling[] = NO_SIBLINGS;
  #deletes: readonly StoredSibling[] = NO_SIBLINGS;
  #vector = VersionVector.EMPTY;
  #siblings: readonly RawSibling[] = NO_SIBLINGS;

  constructor(text: TextCodec, answer: Got) {
    this.#text = text;
    this.#answer = answer;
  }

  /** Covers all versions that were read, deleted ones too. Empty if the key was never written. */
  get context(): Uint8Array {
    return (this.#context ??= this.#answer.context.slice());
  }

  /** The context as text, as programs use it. */
  get contextText(): string {
    return (this.#contextText ??= contextText(this.#answer.context));
  }

  /** Of a register that has a value. */
  get version(): string | undefined {
    return this.#answer.version;
  }

  /** The path of the request, if it was to be explained. */
  get trace(): Trace | undefined {
    return this.#answer.trace;
  }

  /** The bucket's rules, and what its change records keep, as the answering member knew them. */
  get merging(): MergeSettings {
    return mergeSettingsOf(this.#answer.merging);
  }

  /** When the newest of the values was set that have expired; undefined if none has. */
  get expiredStamp(): Stamp | undefined {
    return this.#answer.expiredStamp;
  }

  get quorum(): QuorumReport {
    const { needed, received, fallbacks } = this.#answer;
    return { needed, received, fallbacks };
  }

  /**
   * The current versions without deleted ones, sorted by dot.
   * @throws MalformedError if the member's answer cannot be decoded.
   */
  get siblings(): readonly RawSibling[] {
    if (!this.#isDecoded) this.#decode();
    return this.#siblings;
  }

  /** The same versions, as core's merge takes them. */
  get versions(): readonly StoredSibling[] {
    if (!this.#isDecoded) this.#decode();
    return this.#versions;
  }

  /** The deletes that have raced these versions. */
  get deletes(): readonly StoredSibling[] {
    if (!this.#isDecoded) this.#decode();
    return this.#deletes;
  }

  /** Whether the key was deleted, and the cluster still remembers that. */
  get hasTombstone(): boolean {
    const { body } = this.#answer;
    return body.length > 0 && decodeState(new Reader(this.#text, body)).siblings.some(({ deleted }) => deleted);
  }

  /** `merging` as the JSON that the member has sent. */
  get settings(): string | undefined {
    return this.#answer.merging;
  }

  /** The versions, the bucket's settings and `contextText`, in memory of their own: a copy in a pool would keep its whole block. */
  copy(): ReadResult {
    return ReadResult.of(this.#text, new Uint8Array(this.body), this.contextText, this.settings, this.quorum);
  }

  /** A state that was kept. It has `contextText`, but no `context`. */
  static of(
    text: TextCodec,
    body: Uint8Array,
    context: string,
    merging: string | undefined,
    quorum = NO_QUORUM,
  ): ReadResult {
    const { needed, received, fallbacks } = quorum;
    const read = new ReadResult(text, { kind: "got", body, context: NO_CONTEXT, needed, received, fallbacks, merging });
    read.#contextText = context;
    return read;
  }

  /** For the state after a write with `READ_ON_REQUEST`: puts back the written `value`, if the member has left it out. */
  withValue(value: Uint8Array): ReadResult {
    const state = this.body.length === 0 ? undefined : decodeState(new Reader(this.#text, this.body));
    const own = state?.siblings.length === 1 ? state.siblings[0] : undefined;
    if (state === undefined || own === undefined || own.deleted || own.value.length > 0) return this;
    const writer = new Writer(this.#text);
    encodeState(writer, { siblings: [{ ...own, value }], vector: state.vector });
    return new ReadResult(this.#text, { ...this.#answer, body: writer.view() });
  }

  /** The encoded state inside the receive buffer. Copy it to keep it. */
  get body(): Uint8Array {
    return this.#answer.body;
  }

  /** Covers every write that the read knew of, including replaced and deleted ones. */
  get vector(): VersionVector {
    if (!this.#isDecoded) this.#decode();
    return this.#vector;
  }

  #decode(): void {
    const { body } = this.#answer;
    if (body.length > 0) {
      const state = decodeState(new Reader(this.#text, body));
      this.#vector = state.vector;
      // The member that answered has removed expired versions, so the clock of this process does not matter.
      this.#versions = withWriters(valued(state), this.#answer.merging);
      if (this.#versions.length < state.siblings.length)
        this.#deletes = withWriters(racedAmong(versionsOf(state)), this.#answer.merging);
      this.#siblings = this.#versions.map((sibling) => new RawSibling(sibling));
    }
    this.#isDecoded = true;
  }
}
