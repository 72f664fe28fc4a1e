/**
 * The writes of a document other than `update` and `delete`: `put`, `patch`, `touch` and `decide`. The owner merges
 * them with concurrent writes, so they need not wait in the client's queue of updates. The exception is a patch of a
 * document with a schema, which the client normally applies itself, as an update.
 */
import {
  parsePatch,
  patchRulesProblem,
  peekContext,
  READ_ON_REQUEST,
  recordOfRepeat,
  saveIdOf,
  type MergeVersion,
} from "@kvorum/core/client";
import { writingOf } from "../../options/asked.js";
import { fitsUpdate, patchAsUpdate, patchStart, preparePatch, startOr, type Typed } from "../plain/checked-patch.js";
import { tell, writtenOf, type Written } from "../../calls/found.js";
import { keeping } from "../../options/kept.js";
import type { PatchOptions, PutOptions } from "../../options/buckets.js";
import { afterPatch, patchBody } from "../plain/patch.js";
import { encodedAfter } from "../../calls/sources.js";
import { accepted, encoded } from "../../calls/values.js";
import { copyWithOrigins } from "../../values/codecs/edits/origins.js";
import { JSON_TYPE, jsonCodec } from "../../values/codecs/json-codec.js";
import { aidsOf, type ExactFormat } from "../../values/codecs/merge-aids.js";
import { readWith } from "../../values/codecs/rounded.js";
import { strictText } from "../../values/codecs/utf8.js";
import { KvorumError, ValidationError } from "../../base/errors.js";
import { clusterKeyOf, type Key } from "../../base/key.js";
import { recall } from "../../values/merging/memory.js";
import { recentRead, recordOfCreation, rememberState } from "../../values/merging/recent-reads.js";
import { MERGING } from "../../values/merging/conflicted.js";
import { NO_RULES } from "../../values/merging/rules.js";
import {
  BASE_NEEDED,
  CONTEXT_USED,
  newReadName,
  readKinds,
  readNameIn,
  withoutReadName,
} from "../../base/results/read-names.js";
import { contextBytes } from "../../base/results/context-text.js";
import type { ReadResult } from "../../base/results/read-result.js";
import type { UpdateLines } from "../../calls/updating/update-line.js";
import { inTime, type Deadline } from "../../base/waits/deadline.js";
import { asBase, followedBy } from "./bases.js";
import { checkDecision, storedAnswers, type Answered } from "./checked-answers.js";
import { draftContext, draftOf, rebased, writtenContext } from "./drafts.js";
import type { DecideOptions, Document, DocumentPatchOptions, SaveOptions } from "../../options/documents.js";
import { deleting } from "../../calls/own-deletes.js";
import { inDoubt, type DocumentSteps, type Edit } from "./steps.js";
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

  /**
   * Carries out `put`. The client begins the context of each read of a document with a random ID (the read's *name*).
   * If the call has such a context and no idempotency key, the write's idempotency key is derived from that ID, so
   * sending the same put again applies it only once (I1680).
   */
  async put(value: T, options: SaveOptions): Promise<Written> {
    const { steps } = this;
    const { context, json } = followedBy(steps.codec, options);
    const readName = readNameIn(context);
    if (readName?.[0] === readKinds.unstored && json === undefined)
      throw new ValidationError("bad-parameter", BASE_NEEDED);
    const isNamed = readName !== undefined && options.idempotencyKey === undefined;
    const operationId = isNamed ? saveIdOf(steps.transport.primitives, readName) : undefined;
    const token = withoutReadName(context);
    // To tell what this put changes, the owner must know the value that the program has edited. Normally the put
    // carries the versions that were read, which this process has cached. The JSON from the option `base` is sent
    // instead in two cases. One is that those versions are no longer cached. The other (`unstored`) is that the program
    // has edited the value of an earlier put, and no version has that value, because the owner applied that put's
    // changes to a newer document.
    const needsBase = readName?.[0] === readKinds.unstored || recall(token, "state") === undefined;
    try {
      return token === null || token === "" || readName?.[0] === readKinds.nothing
        ? await this.#create(value, options, operationId, options.idempotencyKey ?? readName)
        : await this.#save(value, { ...options, context: token }, operationId, needsBase ? json : undefined);
    } catch (error) {
      if (!isNamed || !(error instanceof KvorumError) || error.code !== "idempotency-mismatch") throw error;
      throw new ValidationError("context-used", CONTEXT_USED, { effect: error.effect, trace: error.trace });
    }
  }

  async patch(
    asked: unknown,
    options: DocumentPatchOptions<boolean>,
    lines: UpdateLines,
  ): Promise<Document<T> | undefined> {
    const { steps, key, deadline } = this;
    const patch = patchBody(steps.codec, asked, options.mergePatch);
    const given = inTime(steps.initial?.(), deadline);
    const initial = given instanceof Promise ? await given : given;
    const edit = { action: "patch", bytes: patch.bytes, contentType: patch.type, initial: initial?.bytes } as const;
    if (!this.#hasSchema) return this.#writePatch(edit, options);
    const read = await this.#read(options);
    const parsed = parsePatch(patch.type, strictText.decode(patch.bytes));
    const problem = parsed.ok
      ? patchRulesProblem(parsed.patch, read.merging.merge ?? NO_RULES, steps.name)
      : parsed.reason;
    const old = await steps.viewOf(read, deadline);
    // The value to patch if the document is missing: the option `initial`, or else `{}`, with the schema's defaults
    // that the patch needs. It is undefined if there is neither an `initial` nor such a default.
    const firstValue = async (): Promise<Typed | undefined> =>
      old === undefined ? startOr(await patchStart(steps, patch, initial, deadline), initial) : initial;
    // If possible, run the patch in the client, as an update, which writes exactly the value that the schema has
    // validated. That is not done if the patch is invalid (`problem`), or has options that an update lacks. Nor is it
    // done if the document has conflicts: a patch resolves the conflict at each path that it assigns, but an update
    // sends only the resulting value, from which the owner could not tell which paths those are.
    if (problem === undefined && !old?.questions.length && fitsUpdate(options)) {
      const defaults = initial === undefined ? await firstValue() : undefined;
      const requests = new DocumentRequests(steps, options, defaults && (() => ({ ...defaults, version: "" })));
      const updated = await lines.update(
        patchAsUpdate<T, Document<T>>(steps, requests, { key, patch, options }, deadline),
      );
      return options.returning === false ? undefined : updated;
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
    return this.#writePatch(sent, options);
  }

  async touch(options: PatchOptions): Promise<Document<T> | undefined> {
    const view = this.#hasSchema ? await this.steps.viewOf(await this.#read(options), this.deadline) : undefined;
    // Decode the current value before the write, only to fail early if the schema rejects it. The write's result is
    // decoded too, and if the schema rejected the value only then, the call would fail although it has changed the
    // expiry.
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
    const { steps, deadline } = this;
    const context = writtenContext(withoutReadName(followedBy(steps.codec, options).context));
    if (context === null || context === "")
      throw new ValidationError("bad-parameter", "the read found no document, so it has shown no conflict to resolve");
    const format = jsonCodec(this.#hasSchema, true);
    const listOf = (all: Answered): unknown =>
      all.map(([path, value]) => (value === undefined ? [path] : [path, value]));
    const isDelete = entries.some(([path, value]) => path === "" && value === undefined);
    const send = async (bytes: Uint8Array): Promise<Document<T> | undefined> => {
      const write = (): Promise<Document<T> | undefined> =>
        this.#write({ action: "decide", bytes, contentType: JSON_TYPE }, { ...options, context });
      if (!isDelete) return standing(await write());
      return deleting(
        steps.transport.state.editors.holdSaves(steps.name, this.key),
        write,
        (found) => found === undefined,
      );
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
    // `view.only` is set, so the program's schema rejects the merge of the siblings, and the client has shown that as a
    // conflict of the whole document. The cluster does not run that schema, and so knows of no such conflict. It is
    // therefore resolved by writing a whole value, normally with a put that replaces all versions.
    if (entries.some(([path, value]) => path !== "" || value === undefined))
      throw new ValidationError(
        "bad-parameter",
        'the schema rejects the merged value, so the only conflict is at "", and it needs a value',
      );
    const whole = { ...view, only: undefined, bytes: bytesOf(stored[0]?.[1]) };
    await accepted(steps.codec, whole, deadline);
    // If one of the concurrent versions is a delete, a put would leave the conflict between the value and that delete
    // unresolved. So send the whole value as a `decide`, which resolves that conflict too.
    if (seen.deletes.length > 0) return send(bytesOf(listOf(stored)));
    const writing = { ...options, ...keeping(view.expires), context: context ?? view.version };
    return standing(await this.#write({ ...whole, action: "put" }, writing));
  }

  /**
   * Writes a document that the caller has found missing, so the write replaces no version. It first reads from any one
   * replica, to learn the bucket's merge rules, which the change record needs. Without a `name`, the write may be a
   * resend that nothing identifies, so it is put in conflict with an equal version (I2651).
   */
  async #create(
    given: T,
    options: PutOptions,
    operationId: Uint8Array | undefined,
    name: string | undefined,
  ): Promise<Written> {
    const { steps, key, deadline } = this;
    const first = inTime(steps.initial?.(), deadline);
    // While an asynchronous schema is awaited, the program continues, and could modify its value. So copy the value.
    if (first instanceof Promise) given = copyWithOrigins(given);
    const initial = (first instanceof Promise ? await first : first)?.bytes;
    const value = await steps.encoded(given, undefined, deadline, initial && { bytes: initial });
    // The write may succeed although this read fails, so ignore its error. The merge rules are then unknown, and the
    // write is sent without a change record. Fewer parts of the value are merged automatically with concurrent writes,
    // but no change is lost.
    const readAny = (): Promise<ReadResult | undefined> =>
      this.#read({ r: 1, sloppy: options.sloppy }).catch(() => undefined);
    const read = await readAny();
    const content = { value, contentType: JSON_TYPE };
    const send = async (context: string | null, changes: Uint8Array | undefined): Promise<Written> => {
      const writing = writingOf({ ...options, context }, steps.options, JSON_TYPE);
      writing.operationId = operationId;
      writing.changes = changes;
      writing.timeoutMs = deadline.left("write");
      return writtenOf(options, await steps.transport.put(steps.name, key, value, writing));
    };
    const asRepeat = (others: readonly MergeVersion[] = []): Uint8Array | undefined =>
      name === undefined ? recordOfRepeat(others, content, MERGING.text) : undefined;
    const repeat = asRepeat(read?.versions);
    let written = await send(null, repeat ?? (read && recordOfCreation(read, content, name, initial)));
    // If the value may contain a list, read the new version and remember it. The next put with this context sends that
    // version along, in case the owner lacks it. Without the version, an edit of the list would conflict with every
    // concurrent edit of that list.
    const after = value.includes(LIST_START) || written.siblings > 1 ? await readAny() : undefined;
    // An equal save may also have arrived between the first read and the write.
    const own = peekContext(MERGING.text, contextBytes(written.context))?.vector;
    const late = repeat ? undefined : asRepeat(after?.versions.filter(({ dot }) => own?.covers(dot) === false));
    if (late !== undefined) written = await send(written.context, late).catch(inDoubt);
    else if (after !== undefined && after.siblings.length > 1)
      written = { ...written, siblings: await steps.writeBack(key, after, deadline) };
    if (after?.contextText === written.context) rememberState(written.context, after);
    return asBase({ ...written, context: newReadName(readKinds.value) + written.context }, steps.codec, value);
  }

  /**
   * Writes `value` as an edit of the document as it was in the read that returned `options.context`. Without a context,
   * it replaces the document. `json` is the value that this earlier read returned. The caller passes it only if the
   * owner needs it to tell what the edit has changed, as when this process no longer has that read's versions to send.
   */
  async #save(
    value: T,
    options: PutOptions,
    operationId: Uint8Array | undefined,
    json: Uint8Array | undefined,
  ): Promise<Written> {
    const { steps, key, deadline } = this;
    const draft = draftOf(options.context);
    const context = writtenContext(options.context) ?? undefined;
    const base = draft ? undefined : json;
    const source = draft?.seen ?? base;
    const given =
      context && !source
        ? this.#encodedAfter(value, context, options)
        : steps.encoded(value, context, deadline, source && { bytes: source });
    const seen = given instanceof Promise ? await given : given;
    const bytes = draft ? rebased(draft, seen) : seen;
    const read = this.#hasSchema && !base ? (this.#lastRead ?? recentRead(context)?.read) : undefined;
    // If the schema rejects the merge, the program has edited one sibling. The others have changes that it has not seen.
    const only = read && read.siblings.length > 1 ? (await steps.viewOf(read, deadline))?.only : undefined;
    const edit = { action: "put", bytes, contentType: JSON_TYPE, only, base, operationId } as const;
    const done = writtenOf(options, await steps.write(key, edit, { ...options, context }, deadline));
    const name = newReadName(done.context === context ? readKinds.unstored : readKinds.value);
    const next = draft ? draftContext(done.context, { ...draft, seen, written: bytes }) : done.context;
    const result = { ...done, context: name + next };
    return asBase(result, steps.codec, only === undefined ? bytes : undefined);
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
   * Sends a write, and returns the whole document as it is afterwards, including concurrent changes, or undefined if it
   * then has no value. So the caller has seen every version that the returned context covers, and a later write with
   * that context replaces nothing unseen.
   */
  async #writePatch(edit: Edit, options: DocumentPatchOptions<boolean>): Promise<Document<T> | undefined> {
    if (options.returning !== false) return standing(await this.#write(edit, options));
    const { trace } = await this.steps.write(this.key, { ...edit, read: READ_ON_REQUEST }, options, this.deadline);
    tell(options, trace);
    return undefined;
  }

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
