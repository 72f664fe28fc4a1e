/**
 * Orders the changes of tables. Each name has a register with the table of that name and its tags, so of two
 * simultaneous creations one wins (I446). What the register has decided is then published for all catalogs.
 */
import { randomBytes, randomInt } from "node:crypto";
import { fail, SYSTEM_BUCKET, TABLE_KEY_PREFIX, UNMARK } from "@kvorum/core";
import type {
  Ballot,
  Clock,
  Content,
  Failure,
  FailureCode,
  Node,
  OperationName,
  Ran,
  RegisterOperation,
  Reply,
  Requester,
  TableBucket,
} from "@kvorum/core";
import { DynamoError } from "../model/errors.js";
import { ITEM_RULES } from "../model/items/merging.js";
import type { Table } from "../model/table.js";
import { asked, NodeFailure } from "../../base/node-failure.js";
import { encodeTable, type Catalog } from "./catalog.js";
import { CHANGE_TABLE, replacing, type Answer, type CatalogEntry, type Named, type TableChange } from "./entry.js";

export interface PendingOperation {
  /** The same for each attempt of one change. */
  readonly name?: OperationName;
  /** Of a retry: at most how long ago the first attempt began. */
  readonly ageMs?: number | undefined;
  /** Until then, on the monotonic clock, failures that may pass are waited out. */
  readonly deadlineAtMs: number;
  /** If it returns a failure, the request ends with that before its deadline. */
  readonly obstacle?: (() => Failure | undefined) | undefined;
  /** A change is not decided once its requester has given up (I1140). */
  readonly requester?: Requester | undefined;
}

export interface RegistryOptions {
  readonly node: Node;
  readonly clock: Clock;
  readonly catalog: Catalog;
  /** For each request to the node. */
  readonly timeoutMs: number;
}

interface Stored {
  readonly entry: CatalogEntry;
  readonly version: Ballot | undefined;
}

/** One request's change, through all of this member's tries. */
interface Change {
  /** The table's. */
  readonly name: string;
  readonly operation: OperationName;
  readonly isRetry: boolean;
  readonly requester: Requester | undefined;
  /** Of the first attempt, on the monotonic clock. */
  readonly beganAtMs: number;
  mayBeDecided: boolean;
}

const NO_ENTRY: CatalogEntry = { table: undefined, tags: [], dropped: undefined };
const ONLY_ASKING: TableChange = { ...replacing(undefined, undefined), answer: new Uint8Array() };
const OVERTAKEN = fail("condition-failed", "another attempt of this change has come first").failure;
const FORGOTTEN = "An earlier attempt of this call was answered, but that answer is not remembered: describe the table";
/** A register without a table is kept for retries, and then goes. */
const DROPPED_MS = 600_000;
const PAUSE_MS_MAX = 50;
const FINISH_AGAIN_MS = 1_000;
/** A lost race for the register, or a cluster that may recover. */
const PASSING: readonly FailureCode[] = [
  "exists",
  "condition-failed",
  "outcome-unknown",
  "quorum-not-met",
  "overloaded",
  "not-owner",
];
/**
 * A definition that grows must leave this much of its fact unused. Any change can make it compress a little worse, and a
 * full table must still be able to activate or delete an index, and to lose its protection.
 */
const SPARE_ROOM = "A".repeat(96);

/** No further try can help. */
class TooLate extends NodeFailure {}

export class Registry {
  readonly #options: RegistryOptions;
  readonly #cluster: string;
  /** The names with a change that may be decided and not published, while this node attends to them. */
  readonly #unfinished = new Set<string>();

  constructor(options: RegistryOptions) {
    this.#options = options;
    this.#cluster = options.node.cluster().cluster;
    // A change marks its register until it is published, because its member may die in between.
    options.node.functions.watchMarks((key) => this.#finishSoon(key.slice(TABLE_KEY_PREFIX.length)));
  }

  read(name: string, pending: PendingOperation): Promise<CatalogEntry> {
    return this.#held(pending, async () => (await this.#read(name)).entry);
  }

  /**
   * Applies `edit` to the newest state of the name, and resolves when all members that are up know the result. `edit`
   * may run several times. It may throw to refuse, or return its argument to change nothing.
   */
  async change(
    name: string,
    pending: PendingOperation,
    edit: (before: Named) => Named,
  ): Promise<Omit<Answer, "refusal">> {
    const { name: operation = newName(), ageMs, requester } = pending;
    const beganAtMs = this.#options.clock.monotonicMs() - (ageMs ?? 0);
    const change: Change = {
      name,
      operation,
      isRetry: ageMs !== undefined,
      requester,
      beganAtMs,
      mayBeDecided: false,
    };
    try {
      const answer = await this.#held(pending, () => this.#try(change, edit));
      if (answer.refusal !== undefined) throw new DynamoError(answer.refusal.type, answer.refusal.message);
      return answer;
    } catch (error) {
      if (!change.mayBeDecided || !(error instanceof NodeFailure)) throw error;
      this.#finishSoon(name);
      // The failure may say that nothing was changed, which is true only of its own step.
      const cause = error.problem.code === "quorum-not-met" ? "too few members have responded" : error.message;
      const detail = `the change of the table ${name} may be decided, and then takes effect as soon as it can: ${cause}`;
      throw new NodeFailure({ ...error.problem, detail, effect: "unknown" });
    }
  }

  async #try(change: Change, edit: (before: Named) => Named): Promise<Answer> {
    const stored = await this.#read(change.name);
    const { entry } = stored;
    const first = await this.#firstAnswer(change);
    if (first?.refusal !== undefined) return first;
    if (first !== undefined) {
      change.mayBeDecided = true;
      // The other attempt may have been decided after the read, and its member may have died before it could publish.
      const { entry: newest } = await this.#read(change.name);
      await this.#publish(newest, newest.table, newest.dropped);
      return first;
    }
    await this.#finish(change.name, entry);
    let edited: Named;
    try {
      edited = edit(entry);
    } catch (error) {
      // Otherwise a delayed attempt could still be applied, and delete a table that its caller has created since. Even
      // a first attempt may have one, because a browser repeats a request without marking it as a retry.
      if (error instanceof DynamoError)
        await this.#decide(change, stored, undefined, { refusal: { type: error.type, message: error.message } });
      throw error;
    }
    return edited === entry ? entry : this.#apply(change, stored, this.#following(entry, edited));
  }

  async #apply(change: Change, stored: Stored, next: CatalogEntry): Promise<Answer> {
    const { entry } = stored;
    const isDefined = next.table !== entry.table;
    const isDropped = next.dropped !== entry.dropped;
    const table = next.table ?? next.dropped;
    const deletedIndexes = entry.table?.globalIndexes.filter(({ id }) =>
      table?.globalIndexes.every((kept) => kept.id !== id),
    );
    const answer = { table, deletedIndexes };
    // Two owners of the name can decide on the smaller side of a split, where nothing can be published.
    if (isDefined) await asked((reply) => this.#options.node.tableBuckets.learn(reply));
    const late = this.#options.node.attempts.refusalOfChange(change.requester);
    if (late?.ok === false) throw new TooLate(late.failure);
    const { ballot } = await this.#decide(change, stored, next, answer).catch((error: unknown) => {
      change.mayBeDecided ||= error instanceof NodeFailure && error.problem.effect === "unknown";
      throw error;
    });
    change.mayBeDecided = true;
    await this.#publish(next, isDefined ? next.table : undefined, isDropped ? next.dropped : undefined);
    // The client need not wait for this. If it fails, the mark is reported.
    this.#unmark(change.name, next, ballot).catch(() => {});
    return answer;
  }

  /** Undefined if no attempt was decided so far. */
  async #firstAnswer(change: Change): Promise<Answer | undefined> {
    try {
      const { result } = await this.#runChange(change, ONLY_ASKING);
      if (result.length === 0) throw new DynamoError("InternalServerError", FORGOTTEN);
      return JSON.parse(Buffer.from(result).toString()) as Answer;
    } catch (error) {
      if (!(error instanceof NodeFailure)) throw error;
      if (error.problem.code === "condition-failed") return undefined;
      // The question changes nothing, even if it arrives late.
      throw change.isRetry ? error : new NodeFailure({ ...error.problem, effect: "none" });
    }
  }

  /** Makes `answer` that of all attempts, if the register is still as it was read. Without `next`, the entry stays. */
  async #decide(
    change: Change,
    { entry, version }: Stored,
    next: CatalogEntry | undefined,
    answer: Answer,
  ): Promise<Ran> {
    const written = { ...(next ?? entry), cluster: this.#cluster };
    const bytes = Buffer.from(JSON.stringify(answer));
    const write = replacing(version, next && written);
    const ran = await this.#runChange(change, { ...write, answer: bytes });
    if (!bytes.equals(ran.result)) throw new NodeFailure(OVERTAKEN);
    return ran;
  }

  /** Otherwise a change that has failed would take effect with the next one of its name, perhaps months later. */
  #finishSoon(name: string): void {
    if (this.#unfinished.has(name)) return;
    this.#unfinished.add(name);
    const attempt = async (): Promise<void> => {
      const { entry, version } = await this.#read(name);
      // A member that has missed the table would find nothing to delete.
      await asked((reply) => this.#options.node.tableBuckets.learn(reply));
      if (version !== undefined) await this.#unmark(name, entry, version);
    };
    this.#options.clock.after(FINISH_AGAIN_MS, () => {
      attempt()
        .finally(() => this.#unfinished.delete(name))
        .catch((error: unknown) => (isPassing(error) || isOfDisk(error)) && this.#finishSoon(name));
    });
  }

  async #unmark(name: string, entry: CatalogEntry, version: Ballot): Promise<void> {
    await this.#finish(name, entry);
    const lifeMs = entry.table === undefined ? DROPPED_MS : 0;
    await this.#run(name, { function: UNMARK, argument: { version, lifeMs } });
  }

  /** @throws NodeFailure if no member could publish it */
  #following(before: CatalogEntry, { table, tags }: Named): CatalogEntry {
    const { tableBuckets } = this.#options.node;
    const next = { ...before, tags };
    if (table === before.table) return next;
    const revision = tableBuckets.revisionAfter(revisionOf(before));
    if (table === undefined) return { ...next, table, dropped: before.table && { ...before.table, revision } };
    const bucket = bucketOf({ ...table, revision });
    const spare = grows(before.table, table) ? SPARE_ROOM : "";
    const refusal = tableBuckets.refusalOf({ ...bucket, definition: bucket.definition + spare });
    if (refusal?.ok === false) throw new NodeFailure(refusal.failure);
    return { ...next, table: { ...table, revision } };
  }

  /** Publishes what another node has decided, if this one has not heard of it: that node may have died in between. */
  async #finish(name: string, entry: CatalogEntry): Promise<void> {
    const { table } = entry;
    const known = this.#options.catalog.allNamed(name);
    const isUnknown = table !== undefined && !known.some(({ revision }) => revision >= table.revision);
    if (isUnknown) await this.#publish(entry, table, undefined);
    for (const each of known)
      if (each.bucket !== table?.bucket && each.revision < revisionOf(entry))
        await this.#publish(entry, undefined, each);
  }

  async #publish(entry: CatalogEntry, defined: Table | undefined, dropped: Table | undefined): Promise<void> {
    const { tableBuckets } = this.#options.node;
    if (defined !== undefined) await asked((reply) => tableBuckets.define(bucketOf(defined), reply));
    if (dropped !== undefined) await asked((reply) => tableBuckets.drop(dropped.bucket, revisionOf(entry), reply));
  }

  async #read(name: string): Promise<Stored> {
    const { node, catalog } = this.#options;
    const known = catalog.find(name);
    const { content } = await this.#ask<{ readonly content: Content }>(name, (request, reply) =>
      node.functions.read(request, reply),
    );
    const { value } = content;
    const version = value && content.version;
    const entry = { ...NO_ENTRY, ...(value && (JSON.parse(Buffer.from(value.bytes).toString()) as CatalogEntry)) };
    const isLost = known !== undefined && known.revision > revisionOf(entry);
    // Members may be backed up at different moments, so a restored register may be behind the facts or ahead of them.
    const isRestoredApart = entry.cluster !== this.#cluster && known?.revision !== entry.table?.revision;
    // A deletion that still has its mark is finished, as after a power cut. Otherwise the table would return without its tags.
    const isDeleting = entry.table === undefined && content.intent !== undefined;
    if (!isLost && (!isRestoredApart || isDeleting)) return { entry, version };
    // Then the facts count, because clients have been using the table that these define (I408).
    await asked((reply) => node.tableBuckets.learn(reply));
    const table = catalog.find(name);
    return { entry: { ...NO_ENTRY, table, tags: table?.bucket === entry.table?.bucket ? entry.tags : [] }, version };
  }

  #runChange({ name, operation, isRetry, mayBeDecided, beganAtMs }: Change, argument: TableChange): Promise<Ran> {
    const ageMs = isRetry || mayBeDecided ? this.#options.clock.monotonicMs() - beganAtMs : undefined;
    return this.#run(name, { function: CHANGE_TABLE, argument, name: operation }, ageMs);
  }

  #run<Argument>(name: string, operation: RegisterOperation<Argument>, ageMs?: number): Promise<Ran> {
    return this.#ask(name, (request, reply) => this.#options.node.functions.run(request, operation, ageMs, reply));
  }

  #ask<T>(name: string, question: (request: ReturnType<Node["request"]>, reply: Reply<T>) => void): Promise<T> {
    const { node, timeoutMs } = this.#options;
    const { id } = node.keyOf(SYSTEM_BUCKET, TABLE_KEY_PREFIX + name, "consistent");
    return asked<T>((reply) => question(node.request(id, { via: "node", timeoutMs }), reply));
  }

  async #held<T>({ deadlineAtMs, obstacle }: PendingOperation, attempt: () => Promise<T>): Promise<T> {
    const { clock } = this.#options;
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        if (!isPassing(error) || clock.monotonicMs() >= deadlineAtMs) throw error;
        await new Promise<void>((resolve) => clock.after(randomInt(PAUSE_MS_MAX), resolve));
        const failure = obstacle?.();
        if (failure !== undefined) throw new NodeFailure(failure);
      }
    }
  }
}

function newName(): OperationName {
  return { id: randomBytes(8).readBigUInt64LE(), check: 0 };
}

function isPassing(error: unknown): boolean {
  return error instanceof NodeFailure && !(error instanceof TooLate) && PASSING.includes(error.problem.code);
}

/** A client does better to ask another member than to wait for the disk. But a change that is decided has to wait. */
function isOfDisk(error: unknown): boolean {
  return error instanceof NodeFailure && ["storage-full", "storage-failed"].includes(error.problem.code);
}

function revisionOf({ table, dropped }: CatalogEntry): number {
  return Math.max(table?.revision ?? 0, dropped?.revision ?? 0);
}

/** By more than `false` is longer than `true`. */
function grows(before: Table | undefined, after: Table): boolean {
  return before === undefined || JSON.stringify(after).length > JSON.stringify(before).length + 1;
}

function bucketOf(table: Table): TableBucket {
  const settings = table.isAvailable ? { merge: ITEM_RULES } : { consistency: "consistent" as const };
  const { bucket, revision } = table;
  return { bucket, revision, settings: { ...settings, ordered: true }, definition: encodeTable(table) };
}
