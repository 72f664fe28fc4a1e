/**
 * The writes of a document other than `update` and `delete`: `put`, `patch`, `touch` and `decide`. The owner merges
 * them with concurrent writes, so they need not wait in the client's queue of updates. Only a patch may run as an
 * update.
 */
import { parsePatch, patchRulesProblem } from "@kvorum/core/client";
import { writingOf } from "../buckets/asked.js";
import { fitsUpdate, patchAsUpdate, patchStart, preparePatch, startOr, type Typed } from "../buckets/checked-patch.js";
import { tell, writtenOf, type Written } from "../buckets/found.js";
import { keeping } from "../buckets/kept.js";
import type { PatchOptions, PutOptions } from "../buckets/options.js";
import { afterPatch, patchBody } from "../buckets/patch.js";
import { encodedAfter } from "../buckets/sources.js";
import { accepted, encoded } from "../buckets/values.js";
import { copyWithOrigins } from "../codecs/edits/origins.js";
import { JSON_TYPE, jsonCodec } from "../codecs/json-codec.js";
import { aidsOf, type ExactFormat } from "../codecs/merge-aids.js";
import { readWith } from "../codecs/rounded.js";
import { strictText } from "../codecs/utf8.js";
import { KvorumError, ValidationError } from "../errors.js";
import { clusterKeyOf, type Key } from "../base/key.js";
import { recentRead, recordOfCreation, rememberState } from "../merging/recent-reads.js";
import { NO_RULES } from "../merging/rules.js";
import type { ReadResult } from "../results/read-result.js";
import type { UpdateLines } from "../updating/update-line.js";
import { inTime, type Deadline } from "../waits/deadline.js";
import { checkDecision, storedAnswers, type Answered } from "./checked-answers.js";
import { draftContext, draftOf, rebased, writtenContext } from "./drafts.js";
import { isRefusalOfInitial, refusePatch } from "./initial.js";
import type { DecideOptions, Document } from "./options.js";
import { holdSaves } from "./open-editors.js";
import { deleting } from "./own-deletes.js";
import { editedAlone } from "./refused-merge.js";
import type { DocumentSteps, Edit, Edited } from "./steps.js";
import { DocumentRequests } from "./update-requests.js";

const LIST_START = /* @__PURE__ */ "[".charCodeAt(0);

/** Carries out one call of `put`, `patch`, `touch` or `decide` on one key. */
export class Editing<T> {
  #lastRead: ReadResult | undefined;

  constructor(
    readonly steps: DocumentSteps<T>,
    readonly key: Key,
    readonly deadline: Deadline,
  ) {}

  async put(value: T, options: PutOptions): Promise<Written> {
    const { steps, deadline } = this;
    const draft = draftOf(options.context);
    const context = writtenContext(options.context);
    const given =
      context && !draft
        ? this.#encodedAfter(value, context, options)
        : steps.encoded(value, context ?? undefined, deadline, draft && { bytes: draft.seen });
    const seen = given instanceof Promise ? await given : given;
    if (context === null || context === "") return this.#create(seen, options);
    const bytes = draft ? rebased(draft, seen) : seen;
    const read = this.#hasSchema ? (this.#lastRead ?? recentRead(context)?.read) : undefined;
    const only =
      read && read.siblings.length > 1 ? editedAlone(read, await steps.viewOf(read, deadline), bytes) : undefined;
    const done = writtenOf(options, await this.#save(bytes, only, options));
    return draft ? { ...done, context: draftContext(done.context, { ...draft, seen, written: bytes }) } : done;
  }

  async patch(asked: unknown, options: PatchOptions, lines: UpdateLines): Promise<Document<T>> {
    const { steps, key, deadline } = this;
    const patch = patchBody(steps.codec, asked, options.mergePatch);
    const given = inTime(steps.initial?.(), deadline);
    const initial = given instanceof Promise ? await given : given;
    const edit = { action: "patch", bytes: patch.bytes, contentType: patch.type, initial: initial?.bytes } as const;
    if (!this.#hasSchema && !patch.isSuspect) {
      try {
        return standing(await this.#write(edit, options));
      } catch (error) {
        // A node of release 0.3 rejects a patch that has an initial value. The patch then runs below as an update, in
        // which the client applies `initial` itself.
        if (!isRefusalOfInitial(error) || !fitsUpdate(options)) refusePatch(error);
      }
    }
    const read = await this.#read(options);
    const parsed = parsePatch(patch.type, strictText.decode(patch.bytes));
    const problem = parsed.ok
      ? patchRulesProblem(parsed.patch, read.merging.merge ?? NO_RULES, steps.name)
      : parsed.reason;
    const old = await steps.viewOf(read, deadline);
    // A missing document starts from `initial` and the schema's defaults.
    const firstValue = async (): Promise<Typed | undefined> =>
      old === undefined ? startOr(await patchStart(steps, patch, initial, deadline), initial) : initial;
    // Run the patch in the client, as an update, unless the document has conflicts. An update sends only the resulting
    // value, from which the owner could not tell that the patch assigns a conflicting path, and so resolves its
    // conflict.
    if (problem === undefined && !old?.questions.length && fitsUpdate(options)) {
      const defaults = initial === undefined ? await firstValue() : undefined;
      const requests = new DocumentRequests(steps, options, defaults && (() => ({ ...defaults, version: "" })));
      return lines.update(patchAsUpdate<T, Document<T>>(steps, requests, { key, patch, options }, deadline));
    }
    const { r, w, sloppy, idempotencyKey } = options;
    const storeStart = async (start: Typed): Promise<unknown> => {
      if (old === undefined || problem !== undefined) return undefined;
      const writing = { r, w, sloppy, context: old.version, ...keeping(old.expires) };
      return steps.write(key, { ...start, action: "put", only: old.only, read: read.body }, writing, deadline);
    };
    const first = await firstValue();
    const bytes =
      old === undefined && options.ifExists
        ? patch.bytes
        : await preparePatch(steps, key, { patch, old: old ?? first, idempotencyKey, storeStart }, deadline);
    const sent = { ...edit, bytes, initial: first?.bytes, only: old?.only };
    return standing(await this.#write(sent, options).catch(refusePatch));
  }

  async touch(options: PatchOptions): Promise<Document<T> | undefined> {
    const view = this.#hasSchema ? await this.steps.viewOf(await this.#read(options), this.deadline) : undefined;
    // Decode before the write. The result is decoded too, and a call that fails on the schema must not have written
    // anything.
    if (view !== undefined) await this.steps.decoded(view, this.deadline);
    return this.#write({ action: "touch", bytes: new Uint8Array(), contentType: JSON_TYPE, only: view?.only }, options);
  }

  async decide(answers: object, options: DecideOptions): Promise<Document<T> | undefined> {
    const isObject = typeof answers === "object" && answers !== null && !Array.isArray(answers);
    const entries: [string, unknown][] = isObject ? Object.entries(answers) : [];
    if (entries.length === 0)
      throw new ValidationError(
        "bad-parameter",
        'decide takes the paths of conflicts with the values to keep, such as { "/title": "Rome" }',
      );
    const context = writtenContext(options.context);
    const { steps, deadline } = this;
    const format = jsonCodec(this.#hasSchema, true);
    const listOf = (all: Answered): unknown =>
      all.map(([path, value]) => (value === undefined ? [path] : [path, value]));
    const isDelete = entries.some(([path, value]) => path === "" && value === undefined);
    const send = async (bytes: Uint8Array): Promise<Document<T> | undefined> => {
      const write = (): Promise<Document<T> | undefined> =>
        this.#write({ action: "decide", bytes, contentType: JSON_TYPE }, { ...options, context });
      if (!isDelete) return standing(await write());
      return deleting(holdSaves(steps.transport.closed, steps.name, this.key), write, (found) => found === undefined);
    };
    const asGiven = encoded(format, listOf(entries), context) as Uint8Array;
    if (!this.#hasSchema) return send(asGiven);

    const given = copyWithOrigins(entries);
    const current = await this.#read(options);
    const seen = recentRead(context)?.read ?? current;
    const view = await steps.viewOf(seen, deadline);
    if (view === undefined || (isDelete && seen.deletes.length > 0)) return send(asGiven);
    const stored = await deadline.within("codec", storedAnswers(steps.codec, seen, view, given));
    const bytesOf = (value: unknown): Uint8Array =>
      (aidsOf(format).exact as ExactFormat).encode(value, readWith(context));
    if (view.only === undefined) {
      const bytes = bytesOf(listOf(stored));
      for (const read of new Set([seen, current])) await checkDecision(steps.codec, read, bytes, deadline);
      return send(bytes);
    }
    // The schema rejects the merged value. The cluster has no schema, and so does not know of this conflict. It is
    // resolved by a put that replaces all versions.
    if (entries.some(([path, value]) => path !== "" || value === undefined))
      throw new ValidationError(
        "bad-parameter",
        'the schema rejects the merged value, so the only conflict is at "", and it needs a value',
      );
    const whole = { ...view, only: undefined, bytes: bytesOf(stored[0]?.[1]) };
    await accepted(steps.codec, whole, deadline);
    // One of the versions is a delete, and a put would leave the conflict with it open.
    if (seen.deletes.length > 0) return send(bytesOf(listOf(stored)));
    const writing = { ...options, ...keeping(view.expires), context: context ?? view.version };
    return standing(await this.#write({ ...whole, action: "put" }, writing));
  }

  /**
   * Writes a document that the caller has found missing, so the write replaces no version. It first reads from any one
   * replica, only to learn the bucket's merge rules, which the change record needs.
   */
  async #create(value: Uint8Array, options: PutOptions): Promise<Written> {
    const { steps, key, deadline } = this;
    // A write may succeed where a read fails, so go on without a change record then. Fewer parts of the value merge
    // automatically, but none is lost.
    const readAny = (): Promise<ReadResult | undefined> =>
      this.#read({ r: 1, sloppy: options.sloppy }).catch(() => undefined);
    const read = await readAny();
    const writing = writingOf(options, steps.options, JSON_TYPE);
    writing.changes = read && recordOfCreation(read, { value, contentType: JSON_TYPE }, options.idempotencyKey);
    writing.timeoutMs = deadline.left("write");
    const written = writtenOf(options, await steps.transport.put(steps.name, key, value, writing));
    // If the value may contain a list, read the new version and remember it. The next save sends it along, in case the
    // owner lacks it. Otherwise an edit of the list would conflict with every concurrent edit of it.
    const after = value.includes(LIST_START) ? await readAny() : undefined;
    if (after?.contextText === written.context) rememberState(written.context, after);
    return written;
  }

  #save(bytes: Uint8Array, only: string | undefined, options: PutOptions): Promise<Edited> {
    const { steps, key, deadline } = this;
    const send = (context = writtenContext(options.context)): Promise<Edited> =>
      steps.write(key, { action: "put", bytes, contentType: JSON_TYPE, only }, { ...options, context }, deadline);
    if (!steps.saves.isOfOneForm(options)) return send();
    const context = options.context as string;
    return steps.saves.send({ target: steps, context, bytes, contentType: JSON_TYPE, deadline }, send);
  }

  get #hasSchema(): boolean {
    return aidsOf(this.steps.codec).schema !== undefined;
  }

  async #read({ r, sloppy }: PatchOptions): Promise<ReadResult> {
    return (this.#lastRead = await this.steps.read(this.key, { r, sloppy }, this.deadline));
  }

  #encodedAfter(value: T, context: string, { sloppy }: PutOptions): Uint8Array | Promise<Uint8Array> {
    const { steps, key, deadline } = this;
    const read = (r?: number): Promise<ReadResult> => this.#read({ r, sloppy });
    const shown = async (now: ReadResult): Promise<Uint8Array | undefined> =>
      now.versions.length > 1 ? (await steps.viewOf(now, deadline))?.bytes : undefined;
    return encodedAfter(steps, value, { context, key: clusterKeyOf(steps, key), read, shown }, deadline);
  }

  /**
   * Sends a write, and returns the whole document as it is afterwards. The caller has then seen every version that the
   * returned context covers.
   */
  async #write(edit: Edit, options: PutOptions): Promise<Document<T> | undefined> {
    const { steps, key, deadline } = this;
    const { after, trace } = await steps.write(key, edit, options, deadline);
    tell(options, trace);
    return afterPatch(() => steps.foundOf(after, deadline, trace));
  }
}

function standing<T>(document: Document<T> | undefined): Document<T> {
  if (document !== undefined) return document;
  throw new KvorumError("not-found", "the write was applied, but the document was deleted or has expired since", {
    effect: "unknown",
  });
}
