/**
 * Implements the options `merge` and `indexes`, by which a program declares a bucket's merge rules and indexes. The
 * first request waits while the client adds those that the bucket lacks. They are added again if the bucket was deleted
 * and is then reused (I1200, I1203).
 */
import {
  applyPatch,
  indexText,
  isBulk,
  parseJson,
  parsePatch,
  showDocument,
  type Json,
  type PatchType,
} from "@kvorum/core/client";
import { textOf } from "../base/primitives.js";
import { differAt } from "./disputed-rules.js";
import { MERGING } from "../values/merging/conflicted.js";
import { NO_RULES } from "../values/merging/rules.js";
import type { Declaration, Need } from "./declaration.js";
import { KvorumError, ValidationError } from "../base/errors.js";
import type { Key } from "../base/key.js";
import type { ReadResult } from "../base/results/read-result.js";
import type { CallOptions, GetOptions, PutOptions, WriteResult } from "../port/request-options.js";
import { now } from "../base/waits/time.js";
import { PreparingTransport } from "./preparing.js";
import type { FindPage, FindQuery, QueryPage, QueryRequest, Transport } from "../port/transport.js";

/**
 * If a response suggests that someone else has deleted the bucket, the client adds the merge rules that the program has
 * declared once more. If that fails, as during a network partition, the bucket object makes no new attempt for this
 * long, so that not every write waits for one to fail. Writes continue without the rules meanwhile.
 */
const RESTORE_PAUSE_MS = 30_000;

export class DeclaringTransport extends PreparingTransport {
  #restoreFromMs = 0;

  constructor(
    inner: Transport,
    readonly declaration: Declaration,
  ) {
    super(inner);
  }

  /**
   * Reads a key. If the read begins an update (it has `lostForMs`), the merge rules that the program has declared are
   * first added to the bucket, as for a write, because the update uses the rules that the response reports. If that
   * response has no rules, the bucket may have been deleted. The declared rules are then added again, and the read is
   * repeated.
   */
  override get(bucket: string, key: Key, options: GetOptions): Promise<ReadResult> {
    const send = (each: GetOptions): Promise<ReadResult> => this.inner.get(bucket, key, each);
    if (options.lostForMs === undefined) return this.run("read", bucket, options, send);
    return this.run("write", bucket, options, send).then(async (read) => {
      this.declaration.see(read.merging);
      return read.merging.merge === undefined && (await this.#restore("write", options)) ? send(options) : read;
    });
  }

  override put(bucket: string, key: Key, value: Uint8Array, options: PutOptions): Promise<WriteResult> {
    return this.run("write", bucket, options, (each) =>
      this.declaration.disputes.length === 0
        ? this.inner.put(bucket, key, value, each)
        : this.#putUnlessDisputed(bucket, key, value, each),
    );
  }

  /**
   * Sends a write, unless it changes a path for which the bucket has another rule than the program declares (I1737).
   * The key is read first, to see what the write changes, and whether the bucket still has that rule.
   */
  async #putUnlessDisputed(bucket: string, key: Key, value: Uint8Array, options: PutOptions): Promise<WriteResult> {
    const { document, patch, touch, contentType, signal, sloppy } = options;
    // Three kinds of write are sent without a check, because another merge rule cannot distort them. One stores again
    // what a read has found (`touch`). One has no bytes, such as a document's update that has changed nothing. And one
    // resolves a conflict, where a person chooses a value that they have seen.
    if (touch !== undefined || value.length === 0 || document?.action === "decide")
      return this.inner.put(bucket, key, value, options);
    const deadline = this.deadlineOf(options);
    const reading = { signal, sloppy, r: (document ?? patch)?.r, timeoutMs: deadline.left("read"), isNextStep: true };
    const { versions, merging } = await this.inner.get(bucket, key, reading);
    this.declaration.see(merging);
    const shown = versions.length === 0 ? undefined : showDocument(versions, merging.merge ?? NO_RULES, MERGING);
    const before = jsonIn(shown?.bytes ?? document?.initial);
    const isPatch = patch !== undefined || document?.action === "patch";
    const after = isPatch ? patched(before, contentType as PatchType, value) : jsonIn(value);
    const dispute = this.declaration.disputes.find(({ path }) => differAt(path, before, after));
    if (dispute === undefined)
      return this.inner.put(bucket, key, value, { ...options, timeoutMs: deadline.left("read") });
    const remedy = `declare what the bucket has, or change the bucket with configure() or ${dispute.command}`;
    throw new ValidationError("bad-parameter", `${dispute.text}, so this change was not written: ${remedy}`);
  }

  /**
   * Sends the declared definition of the index with the query, so that the member rejects the query if the bucket
   * defines that index differently. The client's own check at first use is not enough, because an operator may change
   * the index at any time.
   */
  override find(bucket: string, query: FindQuery, options: GetOptions): Promise<FindPage> {
    const { index } = query;
    const declared = indexText(this.declaration.model.indexes, index);
    return this.run({ index }, bucket, options, (each) => this.inner.find(bucket, { ...query, declared }, each));
  }

  override query(bucket: string, request: QueryRequest, options: CallOptions): Promise<QueryPage> {
    const { index, action } = request;
    const declared = index === undefined ? undefined : indexText(this.declaration.model.indexes, index);
    const send = (each: CallOptions): Promise<QueryPage> => this.inner.query(bucket, { ...request, declared }, each);
    return this.run({ index }, bucket, options, (each) =>
      isBulk(action) ? this.run("write", bucket, each, send) : send(each),
    );
  }

  protected run<O extends CallOptions, R>(
    need: Need,
    _: string,
    options: O,
    send: (options: O) => Promise<R>,
  ): Promise<R> {
    if (this.declaration.isReady(need)) return this.#send(need, options, send);
    const deadline = this.deadlineOf(options);
    return this.declaration
      .prepare(need, deadline)
      .then(() => this.#send(need, { ...options, timeoutMs: deadline.left("read") }, send));
  }

  #send<O extends CallOptions, R>(need: Need, options: O, send: (options: O) => Promise<R>): Promise<R> {
    if (need === "read") return send(options);
    return send(options).then(
      (result) => {
        const { after } = result as { readonly after?: ReadResult };
        if (after !== undefined) this.declaration.see(after.merging);
        if (after === undefined || after.merging.merge !== undefined) return result;
        return this.#restore(need, options).then(() => result);
      },
      async (error: unknown) => {
        // Members use the error codes below for an increment whose merge rule is missing, and for a query whose
        // index is missing. The bucket may have been deleted, or the member may have learned of the new settings a
        // moment too late. So add what the program has declared again, and if the bucket then has it, retry once.
        const code = need === "write" ? "bad-parameter" : need.index === undefined ? "needs-index" : "not-found";
        this.declaration.noteFailure(error);
        const mayLack = error instanceof KvorumError && error.code === code && error.effect === "none";
        if (mayLack && (await this.#restore(need, options))) return send(options);
        throw error;
      },
    );
  }

  /**
   * Adds the merge rules and indexes that the program has declared to the bucket again, after a response has suggested
   * that the bucket was deleted. Resolves with whether the bucket now has those that the call needs (`need`). It
   * resolves with false without a request if the settings that were last read had none of them either, or for
   * `RESTORE_PAUSE_MS` after an attempt for a write has failed.
   */
  async #restore(need: Need, options: CallOptions): Promise<boolean> {
    const { declaration } = this;
    if (!declaration.expects(need) || now() < this.#restoreFromMs) return false;
    try {
      await declaration.prepare(need, this.deadlineOf(options));
      return declaration.expects(need);
    } catch {
      if (need === "write") this.#restoreFromMs = now() + RESTORE_PAUSE_MS;
      return false;
    }
  }
}

/**
 * Parses a value, in order to compare it at the paths of merge rules. A value that is not JSON counts as one string, to
 * which only a rule for the whole value applies.
 */
function jsonIn(bytes: Uint8Array | undefined): Json | undefined {
  if (bytes === undefined) return undefined;
  const parsed = parseJson(textOf(bytes));
  return parsed.ok ? parsed.value : textOf(bytes);
}

/**
 * Predicts the result of the patch in `bytes` on `value`, so that the caller can see which paths it changes. If the
 * patch is invalid or does not fit, this returns `value` unchanged. The caller then finds no change to refuse and sends
 * the write, and the member reports what is wrong.
 */
function patched(value: Json | undefined, type: PatchType, bytes: Uint8Array): Json | undefined {
  const parsed = parsePatch(type, textOf(bytes));
  const result = parsed.ok ? applyPatch(value, parsed.patch) : parsed;
  return result.ok ? result.value : value;
}
