/**
 * Handles a form that is saved twice with the causal context of one read. The two puts would become siblings, and their
 * merge would count the first one's changes twice, or bring back what the second has undone. So the second put is sent
 * with the context that the first one returned, and replaces it (I629).
 */
import { contentOf, continuesSave, mergeVersions, type Json, type MergeRules } from "@kvorum/core/client";
import { startOf } from "../codecs/edits/start.js";
import { contextText } from "../results/context-text.js";
import type { WriteResult } from "../connection/request-options.js";
import { Recent } from "../transports/recent.js";
import type { Transport } from "../transports/transport.js";
import type { Deadline } from "../waits/deadline.js";
import { MERGING } from "./conflicted.js";
import { ofEdits, recall, type Facts } from "./memory.js";
import { recentRead } from "./recent-reads.js";
import { joinedRules, NO_RULES } from "./rules.js";
import { withWatchedContext } from "./watched-context.js";

/** A put with a context. */
export interface Save {
  readonly target: { readonly name: string; readonly transport: Transport };
  readonly context: string;
  readonly bytes: Uint8Array;
  readonly contentType: string;
  /** The merge rules of the bucket's resolver. */
  readonly rules?: MergeRules | undefined;
  readonly deadline: Deadline;
}

/** Sends the put. If `instead` is set, it uses that context in place of the one that the program passed. */
type Send<R> = (instead: string | undefined) => Promise<R>;

const CONTEXTS_MAX = 32_768;
/** The `Saves` of each client. The key is the client's `closed` signal, which all its transports share. */
const ofClients = new WeakMap<AbortSignal, Saves>();
let clients = 0;

export class Saves {
  /**
   * For each context, the number of results from which the program has read it. More than one means that several forms
   * may have it.
   */
  readonly #holders = new Recent<number>(CONTEXTS_MAX);
  /**
   * Distinguishes this client's entries in the process-wide cache. Puts through different clients never count as saves
   * of the same form.
   */
  readonly #name = ++clients;

  static of({ closed }: Transport): Saves {
    let saves = ofClients.get(closed);
    if (saves === undefined) ofClients.set(closed, (saves = new Saves()));
    return saves;
  }

  /**
   * Wraps a result before it is returned to the program, to count who holds its context. One client may serve many
   * users, who get equal contexts for separate forms, and whose puts must not replace each other (I630). Most results
   * are used only for their value, so a result counts only when the program reads its `context`.
   */
  handOut<R extends { readonly context: string } | undefined>(result: R): R {
    return result && withWatchedContext(result, this.#count);
  }

  /**
   * Declares that a context was handed out for several different values, so that puts with it never replace each other.
   */
  share(context: string): void {
    this.#count(context, 2);
  }

  /**
   * Whether a put may replace an earlier put with the same context. That requires that only one result has handed out
   * the context. A put with an idempotency key is always sent unchanged, because another process may retry it.
   */
  isOfOneForm({ context, idempotencyKey }: { context?: string | null | undefined; idempotencyKey?: unknown }): boolean {
    return typeof context === "string" && idempotencyKey === undefined && this.#holders.get(context) === 1;
  }

  /**
   * Sends a put for which {@link isOfOneForm} is true. If it continues the previous put with the same context, it waits
   * for that one, and uses the context that it returned.
   */
  send<R extends WriteResult>(save: Save, send: Send<R>): Promise<R> {
    const { context, bytes, deadline } = save;
    const name = `${this.#name} ${context}`;
    const last = recall(name, "save");
    const written = startOf(bytes)?.whole() ?? recall(context, "draft")?.written ?? recall(context, "written");
    const start = last?.start ?? { basis: recentRead(context), written };
    const before = last?.answer;
    const isForm = last && this.#continues(last, save);
    const sent = isForm
      ? isForm.then(async (is) => send(is && before ? await deadline.within("write", before) : undefined))
      : send(undefined);
    const answer = sent.then(
      (done) => contextText(done.context),
      async () => ((await isForm) ? before : undefined),
    );
    const startBytes = (start.basis?.read.body.length ?? 0) + (start.written?.length ?? 0);
    ofEdits.remember(name, "save", { bytes, start, answer, isForm }, bytes.length + startBytes);
    return sent;
  }

  async #continues(last: Facts["save"], save: Save): Promise<boolean> {
    if (await last.isForm) return true;
    const { contentType } = save;
    const { basis, written } = last.start;
    if (written === undefined && !basis?.read.versions.length) return false;
    const ofBucket = basis === undefined ? await rulesOf(save) : basis.read.merging.merge;
    const rules = joinedRules(ofBucket ?? NO_RULES, basis?.rules ?? save.rules);
    const parsed = (value: Uint8Array): Json | undefined => {
      const content = contentOf({ value, contentType }, MERGING.text);
      return content.kind === "bytes" ? undefined : content.value;
    };
    const read = written
      ? parsed(written)
      : mergeVersions(basis?.read.versions ?? [], rules, { ...MERGING, decide: ({ candidates }) => candidates.at(-1) })
          .value;
    const values = [read, parsed(last.bytes), parsed(save.bytes)] as const;
    return !values.includes(undefined) && continuesSave(values, rules);
  }

  readonly #count = (context: string, more = 1): void => {
    this.#holders.set(context, (this.#holders.get(context) ?? 0) + more);
  };
}

/**
 * Fetches the bucket's merge rules, which the response to a write does not include. Errors are ignored, because a token
 * that may only write cannot read the rules, and must still be able to save.
 */
function rulesOf({ target: { name, transport }, deadline }: Save): Promise<MergeRules | undefined> {
  const asking = { timeoutMs: Math.ceil(deadline.timeoutMs / 2), signal: deadline.ends.signal };
  return transport.bucketConfig(name, asking).then(
    ({ merge }) => merge,
    () => undefined,
  );
}
