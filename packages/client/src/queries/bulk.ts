/**
 * Runs `patchWhere` and `deleteWhere` as a series of steps, in each of which a node reads a page and writes its matches
 * (decision 127). Only the client knows the program's schema. So with one, a step first only lists its matches, and the
 * client sends back those that it has checked.
 */
import { MERGE_PATCH_TYPE, type BucketConfig, type Json } from "@kvorum/core/client";
import { msOf } from "../base/durations.js";
import type { ItemKey } from "../base/key.js";
import { textOf } from "../base/primitives.js";
import type { Held } from "../calls/updating/target.js";
import type { Place } from "../calls/values.js";
import { preparePatch, type PatchBody, type Typed } from "../kinds/plain/checked-patch.js";
import { TransportAround } from "../port/around.js";
import type { CallOptions } from "../port/request-options.js";
import { schemaOf } from "../values/codecs/merge-aids.js";
import { rewrite } from "./backfill.js";
import { parsed } from "./json.js";
import { Model } from "./model.js";
import type { BulkQuery, BulkResult, DeleteWhereOptions } from "./options.js";
import { Progress } from "./progress.js";
import { bodyOf, type Body } from "./reads.js";
import type { Said, Scope } from "./source.js";

/** The most items that the client checks in one step. Their names must fit into a request. */
const LISTED_MAX = 256;
const NAMES_CHARS_MAX = 64 * 1024;

/** A schema asks for the bucket's settings for each item that lacks a default. One response serves a whole step. */
class KnownSettings extends TransportAround {
  #config: Promise<BucketConfig> | undefined;

  override bucketConfig(bucket: string, options: CallOptions): Promise<BucketConfig> {
    return (this.#config ??= this.inner.bucketConfig(bucket, options));
  }
}

export class BulkChange {
  readonly #progress: Progress;
  readonly #body: Body;
  #hasBegun = false;

  /** Without `patch`, it deletes. */
  constructor(
    private readonly scope: Scope,
    private readonly options: BulkQuery & DeleteWhereOptions,
    private readonly patch?: PatchBody,
  ) {
    this.#progress = new Progress(scope, options);
    this.#body = {
      ...bodyOf(options, ["where", "search", "scan", "all", "idempotencyKey", "purge"]),
      // By this name, a node recognizes the first step if the client has to send it again.
      runId: crypto.getRandomValues(new Uint32Array(4)).join(),
      ...(patch && { patch: parsed(textOf(patch.bytes)), mergePatch: patch.type === MERGE_PATCH_TYPE }),
    };
  }

  run(): Promise<BulkResult> {
    return this.#progress.resultOf(this.#steps());
  }

  async #steps(): Promise<void> {
    const { scope, patch } = this;
    const { dryRun = false } = this.options;
    const model = await Model.of(scope, this.#body);
    this.#body["model"] = model?.json;
    const isChecked =
      !dryRun &&
      (model?.isCertain === false || (patch !== undefined && schemaOf(scope.source.place.codec) !== undefined));
    for (let cursor: string | null | undefined; cursor !== null;) {
      // A dry run must not use up the idempotency key of the real one.
      const step = dryRun
        ? { dryRun, idempotencyKey: undefined }
        : isChecked
          ? { dryRun: true, limit: LISTED_MAX }
          : {};
      const said: Said = await this.#ask(step, cursor);
      await model?.check(said.summary["doubtful"] as string[] | undefined);
      // The node has counted the items that it lists, and counts them again when it writes them.
      this.#progress.add(isChecked ? { ...said.summary, matched: said.summary["failed"] ?? 0 } : said.summary);
      if (isChecked) await this.#changeListed(said);
      this.#progress.report();
      ({ cursor } = said);
    }
  }

  async #changeListed({ items, summary: { run, entries = [] } }: Said): Promise<void> {
    const { patch, scope } = this;
    if (patch === undefined) return this.#send(entries as unknown as ItemKey[], { run });
    const { name, codec, transport, options } = scope.source.place;
    const place = { name, codec, options, transport: new KnownSettings(transport) };
    // The schema may convert the patch's values, or add defaults to them, differently for each item.
    const byPatch = new Map<string, ItemKey[]>();
    await this.#progress.forEach(items, async ({ key, sort, read }) => {
      const item = sort === undefined ? { key } : { key, sort };
      const held = await scope.source.heldIn(read, scope.source.place.deadline(this.options));
      if (held === undefined) return;
      const text = textOf(await this.#checked(place, item, held, patch));
      if (byPatch.get(text)?.push(item) === undefined) byPatch.set(text, [item]);
    });
    for (const [text, some] of byPatch) await this.#send(some, { run, patch: parsed(text) });
  }

  /** Returns the patch to send for an item. If it needs a migration or a default, that is stored first. */
  async #checked(place: Place<unknown>, item: ItemKey, listed: Held, patch: PatchBody): Promise<Uint8Array> {
    let sent = patch.bytes;
    const startOf = async (old: Held): Promise<Uint8Array | undefined> => {
      let start: Typed | undefined;
      const storeStart = (needed: Typed): Promise<unknown> => Promise.resolve((start = needed));
      sent = await preparePatch(
        place,
        item,
        { patch, old, idempotencyKey: undefined, storeStart },
        this.scope.source.place.deadline(this.options),
      );
      return start?.bytes;
    };
    if ((await startOf(listed)) !== undefined) await rewrite(this.scope, item, startOf);
    return sent;
  }

  async #send(items: readonly ItemKey[], more: Body): Promise<void> {
    for (let from = 0; from < items.length;) {
      let chars = 0;
      const fitting = items
        .slice(from)
        .filter(({ key, sort = "" }, at) => (chars += key.length + sort.length) <= NAMES_CHARS_MAX || at === 0);
      const { summary } = await this.#ask({ ...more, items: fitting as unknown as Json }, undefined);
      this.#progress.add(summary);
      from += (summary["done"] as number | undefined) ?? fitting.length;
    }
  }

  #ask(more: Body, cursor: string | undefined): Promise<Said> {
    const { signal, timeout } = this.options;
    const each = { timeoutMs: msOf(timeout), signal, isNextStep: this.#hasBegun };
    signal?.throwIfAborted();
    this.#hasBegun = true;
    return this.scope.ask(this.patch === undefined ? "delete" : "patch", { ...this.#body, ...more }, { cursor }, each);
  }
}
