/** The writes of a document that need no turn, because its owner merges them. */
import { writingOf } from "../buckets/asked.js";
import { tell, writtenOf, type Written } from "../buckets/found.js";
import { keeping } from "../buckets/kept.js";
import type { PatchOptions, PutOptions } from "../buckets/options.js";
import { afterPatch, patchBody } from "../buckets/patch.js";
import { encoded } from "../buckets/values.js";
import { JSON_TYPE, jsonCodec } from "../codecs/json-codec.js";
import { aidsOf } from "../codecs/merge-aids.js";
import { KvorumError, ValidationError } from "../errors.js";
import type { Key } from "../key.js";
import { recentRead } from "../merging/recent-reads.js";
import type { Deadline } from "../waits/deadline.js";
import { draftContext, draftOf, rebased, writtenContext } from "./drafts.js";
import type { DecideOptions, Document } from "./options.js";
import type { DocumentSteps, Edit } from "./steps.js";
import type { View } from "./view.js";

/** One call on one key. */
export class Editing<T> {
  constructor(
    readonly steps: DocumentSteps<T>,
    readonly key: Key,
    readonly deadline: Deadline,
  ) {}

  async put(value: T, options: PutOptions): Promise<Written> {
    const { steps, key, deadline } = this;
    const draft = draftOf(options.context);
    const context = writtenContext(options.context);
    const given = steps.encoded(value, context ?? undefined, deadline);
    const seen = given instanceof Promise ? await given : given;
    // This writer has found nothing, so it replaces nothing.
    if (context === null || context === "")
      return writtenOf(
        options,
        await steps.transport.put(steps.name, key, seen, writingOf(options, steps.options, JSON_TYPE)),
      );
    const bytes = draft ? rebased(draft, seen) : seen;
    const edit = { action: "put", bytes, contentType: JSON_TYPE } as const;
    const done = writtenOf(options, await steps.write(key, edit, { ...options, context }, deadline));
    return draft ? { ...done, context: draftContext(done.context, { ...draft, seen, written: bytes }) } : done;
  }

  async patch(patch: unknown, options: PatchOptions): Promise<Document<T>> {
    const { bytes, type } = patchBody(this.steps.codec, patch, options.mergePatch);
    const view = this.#hasSchema ? await this.#view(options) : undefined;
    return standing(await this.#write({ action: "patch", bytes, contentType: type, only: view?.only }, options));
  }

  async touch(options: PatchOptions): Promise<Document<T> | undefined> {
    const view = this.#hasSchema ? await this.#view(options) : undefined;
    // The result is decoded, and a call that the schema refuses must write nothing.
    if (view !== undefined) await this.steps.decoded(view, this.deadline);
    return this.#write({ action: "touch", bytes: new Uint8Array(), contentType: JSON_TYPE, only: view?.only }, options);
  }

  async decide(answers: object, options: DecideOptions): Promise<Document<T>> {
    const isObject = typeof answers === "object" && answers !== null && !Array.isArray(answers);
    const entries: [string, unknown][] = isObject ? Object.entries(answers) : [];
    if (entries.length === 0)
      throw new ValidationError(
        "bad-parameter",
        'decide takes the paths of questions with their values, such as { "/title": "Rome" }',
      );
    const context = writtenContext(options.context);
    const bytesOf = (value: unknown): Uint8Array =>
      encoded(jsonCodec(this.#hasSchema, true), value, context) as Uint8Array;
    const bytes = bytesOf(entries.map(([path, value]) => (value === undefined ? [path] : [path, value])));
    const view = this.#hasSchema ? await this.#view(options, context) : undefined;
    if (view?.only === undefined)
      return standing(await this.#write({ action: "decide", bytes, contentType: JSON_TYPE }, { ...options, context }));
    // The cluster knows no schema, and so not this question. Its answer is an edit that replaces all versions.
    if (entries.some(([path]) => path !== ""))
      throw new ValidationError("bad-parameter", 'the schema refuses the merged value, so the only question is at ""');
    const whole = { ...view, only: undefined, bytes: bytesOf(entries[0]?.[1]) };
    await this.steps.decoded(whole, this.deadline);
    const writing = { ...options, ...keeping(view.expires), context: context ?? view.version };
    return standing(await this.#write({ ...whole, action: "put" }, writing));
  }

  get #hasSchema(): boolean {
    return aidsOf(this.steps.codec).check !== undefined;
  }

  /** What the read of `context` has shown, if that is remembered; otherwise the document as it is now. */
  async #view({ r, sloppy }: PatchOptions, context?: string): Promise<View | undefined> {
    const { steps, key, deadline } = this;
    return steps.viewOf(recentRead(context)?.read ?? (await steps.read(key, { r, sloppy }, deadline)), deadline);
  }

  /** Returns the whole document, so the caller has seen all that the context covers. */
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
