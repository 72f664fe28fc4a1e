/**
 * One step of a bulk patch or delete: reads a page of matches, writes each of them, and returns the counts and a cursor.
 * The caller loops. A step can be repeated, because each write has an idempotency key that follows from its run and its
 * item (I2915).
 */
import { abridged, fail, ok, type Failure, type FailureCode, type Outcome } from "../../base/failure.js";
import { stampMs } from "../../base/hlc.js";
import { idOf, isConsistentKind, namesOf } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { all, sleep, waitFor, type Task } from "../../base/task.js";
import { bytesOfText } from "../../merging/record/contents.js";
import { EACH } from "../../queries/paths.js";
import { isFixed } from "../../queries/plan.js";
import { selectionText, selectsAll } from "../../queries/selection.js";
import { newestStamp } from "../../versions/key-state.js";
import { asPurging } from "../../versions/operation.js";
import type { PutCommand, PutDone } from "../../wire/messages.js";
import type { NodeApi } from "../api/api.js";
import type { Functions, Ran } from "../api/functions.js";
import { operationTag } from "../api/operation-tag.js";
import type { QueryPage } from "../api/queries.js";
import type { ItemNames } from "../api/ranges.js";
import type { RequestOptions } from "../api/request.js";
import type { RecentPurges } from "../consensus/recent-purges.js";
import type { SystemRegisters } from "../consensus/system-registers.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { ConfiguredIndex } from "../order/configured-indexes.js";
import { demandsOf } from "../plans/demands.js";
import type { Item } from "../ranges/item.js";
import { CHANGE_DOCUMENT, CHANGE_REGISTER, effectIn, type ItemChange, type ItemEffect } from "./bulk-functions.js";
import { bulkOrderOf, type BulkOrder } from "./bulk-order.js";
import { begunRun, runIn, runText, type Run } from "./bulk-runs.js";
import type { Place } from "./cursors.js";
import { planWith, type Chosen } from "./index-choice.js";
import type { Prepared } from "./prepare.js";
import { doubtsOf, rowOf, type Running } from "./results.js";

export interface BulkParts {
  readonly environment: Environment;
  readonly buckets: Pick<Buckets, "config">;
  readonly node: Pick<NodeApi, "request" | "put">;
  readonly functions: Pick<Functions, "run">;
  readonly systemRegisters: SystemRegisters;
  readonly purges: Pick<RecentPurges, "mark">;
  readonly hasRelease07: () => boolean;
}

type Options = RequestOptions & { readonly deadlineAtMs: number };
type Open = (prepared: Prepared) => Task<Outcome<Running & { readonly plan: Chosen }>>;

interface Target {
  readonly id: Uint8Array;
  /** Set for a dry run of a patch. */
  readonly item?: Item | undefined;
  /** Whether the run may have changed the item so long ago that its replicas no longer remember. */
  readonly isInDoubt?: boolean;
  /** Where the next step begins if this is the last item that is written, and how many items were examined up to it. */
  readonly behind?: { readonly place: Place; readonly examined: number };
}

const WRITES_AT_ONCE = 32;
const ATTEMPTS = 3;
const FAILURES_LISTED = 100;
/** The failures that lie in an item. Any other fails the whole step, which its client then repeats. */
const OF_ITEM: readonly FailureCode[] = [
  "unpatchable",
  "bad-value",
  "bad-parameter",
  "too-large",
  "not-unique",
  "siblings",
  "too-many-siblings",
  "outcome-unknown",
];
const IN_DOUBT = fail(
  "outcome-unknown",
  "the item was written since this bulk change began, and its replicas no longer know whether by this change, so it was left alone",
  "unknown",
);

export class BulkStep {
  readonly #counts = { examined: 0, matched: 0, changed: 0, failed: 0 };
  readonly #failures: (ItemNames & Pick<Failure, "code" | "detail">)[] = [];
  /** Whether the patch may move an item ahead in the index that is being read, so that the run meets it again. */
  #mayMeetAgain = false;

  private constructor(
    private readonly parts: BulkParts,
    private readonly prepared: Prepared,
    private readonly order: BulkOrder,
    private readonly run: Run,
    private readonly options: Options,
  ) {}

  static *run(parts: BulkParts, prepared: Prepared, options: Options, open: Open): Task<Outcome<QueryPage>> {
    const { environment, buckets, systemRegisters } = parts;
    const order = bulkOrderOf(environment.primitives, prepared, buckets.config(prepared.scope.bucket));
    if (!order.ok) return order;
    if (parts.hasRelease07())
      return fail("bad-parameter", "a member still runs 0.7.0, which has no bulk changes; upgrade all members first");
    const { run: given } = prepared.query.given;
    const [named, cursor] = prepared.cursor?.split("~") ?? [typeof given === "string" ? given : undefined];
    const run =
      named === undefined
        ? yield* begunRun(environment, systemRegisters, prepared, options.deadlineAtMs)
        : runIn(environment.primitives, named);
    if (!run.ok) return run;
    const step = new BulkStep(parts, { ...prepared, cursor }, order.value, run.value, options);
    return yield* order.value.items === undefined ? step.#ofMatches(open) : step.#ofItems(order.value.items);
  }

  get #limit(): number {
    const { limit = limits.examinedMax, request } = this.prepared;
    return Math.min(limit, request.asker?.isGrant === true ? limits.grantStepItems : limits.examinedMax);
  }

  *#ofMatches(open: Open): Task<Outcome<QueryPage>> {
    const { order, run } = this;
    const opened = yield* open(order.counts ? this.#withStillIndexes() : this.prepared);
    if (!opened.ok) return opened;
    const running = opened.value;
    const { matches, plan, timeAt } = running;
    this.#mayMeetAgain = plan?.accesses.some(({ index }) => this.#isChanged(index)) === true;
    const targets: Target[] = [];
    let bytes = 0;
    const end = yield* matches.read(running.start.place, {
      wanted: order.patch === undefined && selectsAll(this.prepared.selection) ? undefined : {},
      room: () => (bytes >= limits.pageBytesMax ? 0 : this.#limit - targets.length),
      take: (match) => {
        const item = order.isDryRun && order.patch ? rowOf(running, match).item : undefined;
        const behind = { place: match.behind, examined: matches.examined };
        bytes += (item ?? { bytes: match.item.id.length }).bytes;
        targets.push({ id: new Uint8Array(match.item.id), item, isInDoubt: this.#isInDoubt(match.item), behind });
      },
      examinedMax: limits.examinedMax,
      untilMs: timeAt(1 / 4),
    });
    if (!end.ok) return end;
    const written = order.isDryRun ? ok(targets.length) : yield* this.#writeAll(targets, timeAt(1 / 2));
    if (!written.ok) return written;
    const { place, examined } = (written.value < targets.length && targets[written.value - 1]?.behind) || {
      place: end.value,
      examined: matches.examined,
    };
    this.#counts.examined = examined;
    const purged = place === null && !order.isDryRun ? yield* this.#purgePrefix() : ok(undefined);
    if (!purged.ok) return purged;
    // In the order of the keys no item can move, so the run has written none of those ahead until now.
    const isInKeyOrder =
      plan?.accesses.every(
        ({ index, equal }) =>
          equal.length === index.shape.paths.length && index.words === undefined && equal.every(isFixed),
      ) ?? true;
    const isStill = isInKeyOrder && plan?.alternatives === undefined && !run.isRepeat;
    const next = isStill ? { ...run, sinceMs: Math.floor(this.parts.environment.clock.wallMs()) } : run;
    const cursor = place && `${runText(this.parts.environment.primitives, next)}~${running.cursors.at(place)}`;
    return ok(order.isDryRun ? this.#listed(targets, matches.doubtful, cursor) : this.#page(cursor));
  }

  /** The result of a step with `items` says in `done` how many of them it has got to. */
  *#ofItems(items: readonly ItemNames[]): Task<Outcome<QueryPage>> {
    const { primitives, clock } = this.parts.environment;
    const { bucket, kind } = this.prepared.scope;
    const { deadlineAtMs, timeoutMs } = this.options;
    const targets = items
      .slice(0, this.#limit)
      .map(({ key, sort }) => ({ id: idOf(primitives, bucket, key, kind, sort) }));
    this.#mayMeetAgain = this.prepared.indexes.some((index) => this.#isChanged(index)) && !this.order.counts;
    const written = yield* this.#writeAll(targets, Math.max(clock.monotonicMs(), deadlineAtMs - timeoutMs / 2));
    if (!written.ok) return written;
    const page = this.#page(null);
    return ok({ ...page, summary: { ...page.summary, done: String(written.value) } });
  }

  /** An increment must not move an item ahead of the cursor. If only such an index serves, the run reads all items. */
  #withStillIndexes(): Prepared {
    const { prepared } = this;
    const indexes = prepared.indexes.filter((index) => !this.#isChanged(index));
    return { ...prepared, indexes, mayScan: prepared.mayScan || planWith(prepared, prepared.indexes) !== undefined };
  }

  #isChanged({ shape: { paths, words = [] } }: ConfiguredIndex): boolean {
    const overlaps = (a: readonly string[], b: readonly string[]): boolean => {
      const end = a.indexOf(EACH);
      return (end < 0 ? a : a.slice(0, end)).every((name, at) => name === (b[at] ?? name));
    };
    return [...paths, ...words].some((path) => this.order.changed.some((changed) => overlaps(path, changed)));
  }

  #isInDoubt(item: Item): boolean {
    const { sinceMs, isRepeat } = this.run;
    const ageMs = this.parts.environment.clock.wallMs() - sinceMs;
    if (!(isRepeat || this.order.counts) || ageMs < limits.operationMemoryMs - limits.requestTimeoutMaxMs) return false;
    return stampMs(newestStamp(item.state)) >= sinceMs - limits.clockSkewMaxMs;
  }

  /** Writes the targets in their order, but begins none after `untilMs`. Returns how many it has got to. */
  *#writeAll(targets: readonly Target[], untilMs: number): Task<Outcome<number>> {
    const { clock } = this.parts.environment;
    const { request, scope, selectionJson } = this.prepared;
    const change = {
      selection: selectionText(selectionJson),
      patch: this.order.patch,
      isPurge: this.order.isPurge,
      writer: request.writer,
      w: request.w,
      valueBytesMax: Math.min(this.parts.environment.settings.valueBytesMax, request.asker?.valueBytesMax ?? Infinity),
      schema: isConsistentKind(scope.kind) ? demandsOf(this.parts.buckets.config(scope.bucket)).schema : undefined,
    };
    let begun = 0;
    let failure: Failure | undefined;
    const isOver = (): boolean =>
      begun > 0 && (clock.monotonicMs() > untilMs || this.options.hangup?.hasHappened === true);
    const work = function* (this: BulkStep): Task {
      for (let target; failure === undefined && !isOver() && (target = targets[begun]) !== undefined;) {
        begun++;
        const outcome = target.isInDoubt === true ? IN_DOUBT : yield* this.#write(target.id, change);
        if (outcome.ok) this.#count(outcome.value);
        else if (OF_ITEM.includes(outcome.failure.code)) this.#noteFailure(target.id, outcome.failure);
        else failure ??= outcome.failure;
      }
    };
    yield* all(Array.from({ length: WRITES_AT_ONCE }, () => work.call(this)));
    if (failure === undefined) return ok(begun);
    return { ok: false, failure: { ...failure, effect: this.#counts.changed > 0 ? "unknown" : failure.effect } };
  }

  *#write(id: Uint8Array, shared: Omit<ItemChange, "nonce">): Task<Outcome<ItemEffect>> {
    const { environment, node, functions, purges } = this.parts;
    const { primitives, clock, rng } = environment;
    const { request, scope } = this.prepared;
    const { deadlineAtMs, via } = this.options;
    const argument = { ...shared, nonce: rng.u32() };
    const seed = primitives.hash64(bytesOfText(JSON.stringify([request.asker?.name, this.run.name]), primitives.text));
    // The run's record has checked that the idempotency key is not reused, so all writes have the same fingerprint.
    const name = { id: primitives.hash64(id, seed), check: 0x62756c6b };
    const isRegister = isConsistentKind(scope.kind);
    const operation = isRegister
      ? { function: CHANGE_REGISTER, argument, name }
      : { function: CHANGE_DOCUMENT, argument, name, prefersFirstOwner: true };
    if (isRegister && shared.isPurge) {
      const marked = yield* waitFor<Outcome<unknown>>("the mark of a purge", (done) =>
        purges.mark(id, "key", deadlineAtMs, done),
      );
      if (!marked.ok) return marked;
    }
    for (let attempt = 1; ; attempt++) {
      const timeoutMs = (deadlineAtMs - clock.monotonicMs()) * 0.9;
      const ageMs = Math.min(Math.max(0, clock.wallMs() - this.run.sinceMs), limits.operationMemoryMs);
      const ran = yield* waitFor<Outcome<Ran>>("a write", (done) =>
        functions.run(node.request(id, { via, timeoutMs }), operation, ageMs, done),
      );
      if (ran.ok) return ok(effectIn(ran.value.result, argument));
      const pauseMs = ran.failure.retryAfterMs ?? limits.writeRetryMs;
      const isPassing = ran.failure.code === "overloaded" || ran.failure.code === "quorum-not-met";
      if (!isPassing || attempt === ATTEMPTS || clock.monotonicMs() + 2 * pauseMs > deadlineAtMs) return ran;
      yield* sleep(clock, pauseMs, "the next attempt");
    }
  }

  /** A write that had been made before counts only where that was in an attempt whose response was lost. */
  #count(effect: ItemEffect): void {
    const { isRepeat } = this.run;
    if (effect === "missed" || (effect === "repeated" && this.#mayMeetAgain && !isRepeat)) return;
    this.#counts.matched++;
    if (effect === "changed" || (effect === "repeated" && !isRepeat)) this.#counts.changed++;
  }

  #noteFailure(id: Uint8Array, { code, detail }: Failure): void {
    const { key, sort } = namesOf(this.parts.environment.primitives, id);
    this.#counts.matched++;
    if (this.#counts.failed++ < FAILURES_LISTED)
      this.#failures.push({ key, sort, code, detail: abridged(detail, 1_000) });
  }

  /** Keys that were deleted earlier are not listed, but may still have a history. One purge of the prefix erases it. */
  *#purgePrefix(): Task<Outcome<unknown>> {
    const { environment, node } = this.parts;
    const { primitives, clock } = environment;
    const { scope, selection, request } = this.prepared;
    if (!this.order.isPurge || scope.keyPrefix === "" || !selectsAll(selection)) return ok(undefined);
    const id = idOf(primitives, scope.bucket, scope.keyPrefix, scope.kind);
    const write = { id, value: undefined, contentType: "", context: new Uint8Array() };
    const operation = asPurging(operationTag(primitives, `${this.run.name} ${clock.wallMs()}`, write, 1), "prefix");
    const command: PutCommand = {
      kind: "put",
      ...write,
      operation,
      writer: request.writer,
      w: request.w,
      sloppy: true,
      ifAbsent: false,
      hops: 0,
    };
    const options = { via: this.options.via, timeoutMs: this.options.deadlineAtMs - clock.monotonicMs() };
    return yield* waitFor<Outcome<PutDone>>("the purge of the prefix", (done) =>
      node.put(node.request(id, options), command, done),
    );
  }

  #page(cursor: string | null): QueryPage {
    const counts = Object.entries(this.#counts).map(([name, count]) => [name, String(count)] as const);
    return { items: [], summary: { ...Object.fromEntries(counts), failures: JSON.stringify(this.#failures) }, cursor };
  }

  /** The page of a dry run. That of a patch has whole items, and that of a delete only their names. */
  #listed(targets: readonly Target[], doubtful: readonly string[], cursor: string | null): QueryPage {
    const { primitives } = this.parts.environment;
    for (const { id, isInDoubt } of targets) if (isInDoubt === true) this.#noteFailure(id, IN_DOUBT.failure);
    const listed = targets.filter(({ isInDoubt }) => isInDoubt !== true);
    this.#counts.matched += listed.length;
    const names = listed.map(({ id }) => namesOf(primitives, id)).map(({ key, sort }) => ({ key, sort }));
    const summary = {
      ...this.#page(cursor).summary,
      ...doubtsOf(doubtful),
      ...(this.order.patch === undefined && { entries: JSON.stringify(names) }),
      run: JSON.stringify(runText(primitives, this.run)),
    };
    return {
      items: listed.flatMap(({ item }) => (item ? [Object.assign(item, { cursor: "" })] : [])),
      summary,
      cursor,
    };
  }
}
