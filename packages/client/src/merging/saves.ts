/**
 * A form that is saved twice with the context of one read would make two siblings, whose merge counts the first save again, or
 * brings back what the second has undone. So the second is sent with the context of the first one's answer (SPEC, I629).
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
  /** Those of the resolver. */
  readonly rules?: MergeRules | undefined;
  readonly deadline: Deadline;
}

/** `instead`: the context to write with, if not the program's. */
type Send<R> = (instead: string | undefined) => Promise<R>;

const CONTEXTS_MAX = 32_768;
/** By the signal of a client's end, which all its transports share. */
const ofClients = new WeakMap<AbortSignal, Saves>();
let clients = 0;

export class Saves {
  /** From how many results the program has taken each context. */
  readonly #holders = new Recent<number>(CONTEXTS_MAX);
  /** Saves through different clients are those of different forms. */
  readonly #name = ++clients;

  static of({ closed }: Transport): Saves {
    let saves = ofClients.get(closed);
    if (saves === undefined) ofClients.set(closed, (saves = new Saves()));
    return saves;
  }

  /**
   * One client may serve many users, whose equal contexts are those of separate forms (I630). Most results are used only for their
   * value, so one counts when the program takes its context.
   */
  handOut<R extends { readonly context: string } | undefined>(result: R): R {
    return result && withWatchedContext(result, this.#count);
  }

  /** Saves with this context never replace each other: it stands for several values. */
  share(context: string): void {
    this.#count(context, 2);
  }

  /** A save with an idempotency key is sent as it is, because another process may repeat it. */
  isOfOneForm({ context, idempotencyKey }: { context?: string | null | undefined; idempotencyKey?: unknown }): boolean {
    return typeof context === "string" && idempotencyKey === undefined && this.#holders.get(context) === 1;
  }

  /** Only for a save that {@link isOfOneForm}. */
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

/** The answer to a write has no rules. A token that may only write cannot learn them, and must still be able to save. */
function rulesOf({ target: { name, transport }, deadline }: Save): Promise<MergeRules | undefined> {
  const asking = { timeoutMs: Math.ceil(deadline.timeoutMs / 2), signal: deadline.ends.signal };
  return transport.bucketConfig(name, asking).then(
    ({ merge }) => merge,
    () => undefined,
  );
}
