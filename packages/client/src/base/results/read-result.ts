/**
 * The result of a read: the siblings of a key, which are decoded on first access, and their causal context. A result
 * refers to the connection's receive buffer, and keeps all of that in memory, so do not hold on to it for long. Its
 * `context` and each sibling's `value` are copies, and may be kept.
 */
import {
  clockJson,
  decodeState,
  encodeState,
  formatDot,
  mergeSettingsOf,
  peekContext,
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

/** How many responses a request needed and received, and how many of those came from fallbacks. */
export interface QuorumReport {
  readonly needed: number;
  readonly received: number;
  readonly fallbacks: number;
}

/**
 * One version of a key, with its value as bytes. Its fields are computed only when they are accessed, because most
 * programs use only the value.
 */
export class RawSibling implements Sibling<Uint8Array> {
  #value: Uint8Array | undefined;

  constructor(readonly stored: StoredSibling) {}

  /** The version's bytes. They are a copy, because a view would keep the whole receive buffer in memory. */
  get value(): Uint8Array {
    return (this.#value ??= this.stored.value.slice());
  }

  /**
   * The version's value as a view of the connection's receive buffer, which saves a copy. Do not keep it, because that
   * holds the whole buffer in memory. Do not modify it, because this version has no other copy of its bytes.
   */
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

  /**
   * The read's causal context. It covers all versions that were read, including tombstones, and is empty if the cluster
   * has no record of the key.
   */
  get context(): Uint8Array {
    return (this.#context ??= this.#answer.context.slice());
  }

  /** The read's causal context in base64url, the form in which programs get it and pass it to a write. */
  get contextText(): string {
    return (this.#contextText ??= contextText(this.#answer.context));
  }

  /**
   * The ID of the value's current version, which a conditional write passes as `ifVersion`. It is set only if the key
   * is in a strongly consistent bucket and has a value.
   */
  get version(): string | undefined {
    return this.#answer.version;
  }

  /**
   * The coordinator's report of which replicas it asked and how they responded, if the read had the option `explain`.
   */
  get trace(): Trace | undefined {
    return this.#answer.trace;
  }

  /** The bucket's settings for merging, such as its merge rules, as the responding member knew them. */
  get merging(): MergeSettings {
    return mergeSettingsOf(this.#answer.merging);
  }

  /**
   * Set if the key has expired values: the timestamp of the newest of them. With last write wins, the key has no value
   * unless a sibling is at least this new, so that an older value does not reappear. If the response still includes
   * that expired value as its newest, the member adds 1, so that the value is hidden too.
   */
  get expiredStamp(): Stamp | undefined {
    return this.#answer.expiredStamp;
  }

  get quorum(): QuorumReport {
    const { needed, received, fallbacks } = this.#answer;
    return { needed, received, fallbacks };
  }

  /**
   * The current versions without deleted ones, sorted by dot.
   * @throws MalformedError if the member's response cannot be decoded.
   */
  get siblings(): readonly RawSibling[] {
    if (!this.#isDecoded) this.#decode();
    return this.#siblings;
  }

  /** The same versions as `siblings`, in the form that the core's merge takes. */
  get versions(): readonly StoredSibling[] {
    if (!this.#isDecoded) this.#decode();
    return this.#versions;
  }

  /**
   * The tombstones that conflict with the current versions. Each comes from a delete of a value that another writer had
   * read, and has updated concurrently.
   */
  get deletes(): readonly StoredSibling[] {
    if (!this.#isDecoded) this.#decode();
    return this.#deletes;
  }

  /** Whether the key's state contains a tombstone, that is, a delete that the cluster has not garbage collected yet. */
  get hasTombstone(): boolean {
    const { body } = this.#answer;
    return body.length > 0 && decodeState(new Reader(this.#text, body)).siblings.some(({ deleted }) => deleted);
  }

  /** The bucket's settings for merging, as the JSON text that the member has sent. `merging` is the parsed form. */
  get settings(): string | undefined {
    return this.#answer.merging;
  }

  /**
   * Returns a copy for long-term use, which does not keep the connection's receive buffer in memory. It has the
   * versions, the bucket's settings and `contextText`. Its bytes get a buffer of their own, because a copy in Node's
   * buffer pool would keep a whole block of the pool in memory.
   */
  copy(): ReadResult {
    return ReadResult.of(this.#text, new Uint8Array(this.body), this.contextText, this.settings, this.quorum);
  }

  /**
   * Builds a read's result from a key's encoded state (`body`) that was cached or stored. The parameter `context`
   * becomes the result's `contextText`. It is not converted to bytes, so the result's getter `context` returns an empty
   * array.
   */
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

  /**
   * The state that a delete has left, without the concurrent versions of this read. `context` is from the delete's
   * response. Undefined if this read lacks the tombstone.
   */
  leftBy(context: Uint8Array): ReadResult | undefined {
    const vector = peekContext(this.#text, context)?.vector;
    const all = this.body.length === 0 ? [] : decodeState(new Reader(this.#text, this.body)).siblings;
    const siblings = all.filter(({ deleted, dot }) => deleted && vector?.covers(dot));
    if (vector === undefined || siblings.length === 0) return undefined;
    const writer = new Writer(this.#text);
    encodeState(writer, { siblings, vector });
    return ReadResult.of(this.#text, writer.view(), contextText(context), this.settings);
  }

  /**
   * Puts back the value that a member has left out of its response to a document's save, because the client has just
   * sent that `value` itself. If this result has a single version, whose bytes are empty, it returns a new result in
   * which that version has `value`. Otherwise it returns this result unchanged.
   */
  withValue(value: Uint8Array): ReadResult {
    const state = this.body.length === 0 ? undefined : decodeState(new Reader(this.#text, this.body));
    const own = state?.siblings.length === 1 ? state.siblings[0] : undefined;
    if (state === undefined || own === undefined || own.deleted || own.value.length > 0) return this;
    const writer = new Writer(this.#text);
    encodeState(writer, { siblings: [{ ...own, value }], vector: state.vector });
    return new ReadResult(this.#text, { ...this.#answer, body: writer.view() });
  }

  /** The key's encoded state, as a view of the connection's receive buffer. Copy it if you need it for long. */
  get body(): Uint8Array {
    return this.#answer.body;
  }

  /** The key's version vector. It covers every write that the read knew of, including replaced and deleted ones. */
  get vector(): VersionVector {
    if (!this.#isDecoded) this.#decode();
    return this.#vector;
  }

  #decode(): void {
    const { body } = this.#answer;
    if (body.length > 0) {
      const state = decodeState(new Reader(this.#text, body));
      this.#vector = state.vector;
      // Expiry is not checked here. The member has already decided by its own clock which versions to leave out as
      // expired, so the clock of this process does not matter.
      this.#versions = withWriters(valued(state), this.#answer.merging);
      if (this.#versions.length < state.siblings.length)
        this.#deletes = withWriters(racedAmong(versionsOf(state)), this.#answer.merging);
      this.#siblings = this.#versions.map((sibling) => new RawSibling(sibling));
    }
    this.#isDecoded = true;
  }
}
