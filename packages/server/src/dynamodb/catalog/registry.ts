/**
 * Serializes the changes of tables. Each table name has a register (a strongly consistent key) that holds the table's
 * definition and tags, so only one of two simultaneous creations wins (I446).
 *
 * A change is first *decided*, by a write to that register, and then *published* as a bucket setting, from which every
 * member learns it. In between, the register carries a flag (a *mark*). The register's owners look for such flags, and
 * finish the change if the member that made it has died.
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
  /**
   * The idempotency key of the request that changes a table, which is the same for all its attempts. Without it, a
   * random one is used.
   */
  readonly name?: OperationName;
  /**
   * Set if the request may be a retry: an upper bound for how long ago its first attempt began. If deduplication
   * records of the table's register may have been lost, this tells whether that attempt's record can be among them.
   */
  readonly ageMs?: number | undefined;
  /** Until when temporary failures are retried, on the monotonic clock. */
  readonly deadlineAtMs: number;
  /**
   * Called before each retry, to ask whether there is a reason to stop, such as a client that has disconnected. If it
   * returns a failure, the request ends with that, even before its deadline.
   */
  readonly obstacle?: (() => Failure | undefined) | undefined;
  /**
   * Tells when the request arrived, and whether its sender is still waiting. The table is not changed if the sender has
   * disconnected or timed out, or if the request may have waited through a long pause of this process, during which the
   * sender may have given up unnoticed (I1140).
   */
  readonly requester?: Requester | undefined;
}

export interface RegistryOptions {
  readonly node: Node;
  readonly clock: Clock;
  readonly catalog: Catalog;
  /** The timeout for each single read or write of a table's register. */
  readonly timeoutMs: number;
}

interface Stored {
  readonly entry: CatalogEntry;
  readonly version: Ballot | undefined;
}

/** The state of one request to create, change or delete a table. It is kept while this member retries the request. */
interface Change {
  /** The table's name. */
  readonly name: string;
  readonly operation: OperationName;
  readonly isRetry: boolean;
  readonly requester: Requester | undefined;
  /**
   * When the first attempt began, on the monotonic clock. An SDK's retry does not say that, and gets the earliest
   * possible time. A deduplication record that was made before then cannot be this request's, so its loss does not keep
   * the change from being applied.
   */
  readonly beganAtMs: number;
  mayBeDecided: boolean;
}

const NO_ENTRY: CatalogEntry = { table: undefined, tags: [], dropped: undefined };
const ONLY_ASKING: TableChange = { ...replacing(undefined, undefined), answer: new Uint8Array() };
const OVERTAKEN = fail("condition-failed", "another attempt of this change has come first").failure;
const FORGOTTEN = "An earlier attempt of this call was answered, but that answer is not remembered: describe the table";
/**
 * How long the register that held a table's definition is kept once the table's deletion has been published, so that
 * retries of the deletion are recognized. After that it expires, unless a new table has taken the name.
 */
const DROPPED_MS = 600_000;
const PAUSE_MS_MAX = 50;
const FINISH_AGAIN_MS = 1_000;
/**
 * The failures after which the read or change of a table's definition is tried again: another change of the table came
 * first, or the cluster has a problem that may pass.
 */
const PASSING: readonly FailureCode[] = [
  "exists",
  "condition-failed",
  "outcome-unknown",
  "quorum-not-met",
  "overloaded",
  "not-owner",
];
/**
 * A table's definition is gossiped, compressed, in a fact of limited size. A change that makes the definition longer is
 * accepted only if it would still fit with this padding appended, which is never stored. That reserves room for later
 * changes that must not fail, such as activating or deleting an index, or turning off deletion protection: any change
 * can make a definition compress a little worse.
 */
const SPARE_ROOM = "A".repeat(96);

/**
 * Thrown instead of changing a table if the request's sender may have given up waiting. It has its own class so that
 * this member does not retry the change, even if the error's code is one of the temporary failures in `PASSING`.
 */
class TooLate extends NodeFailure {}

export class Registry {
  readonly #options: RegistryOptions;
  readonly #cluster: string;
  /**
   * The names of the tables for which this node is finishing a change in the background. Such a change may be written
   * to the table's register, but not yet spread to the members as a bucket setting. The set keeps this work from being
   * started twice for one table.
   */
  readonly #unfinished = new Set<string>();

  constructor(options: RegistryOptions) {
    this.#options = options;
    this.#cluster = options.node.cluster().cluster;
    // A change of a table is first written to the table's register, and then published to all members as a bucket
    // setting. The register carries a flag (a *mark*) in between, because the member that makes the change may die.
    // While the flag is there, this callback runs every few seconds on an owner of the register, and finishes the
    // change.
    options.node.functions.watchMarks(TABLE_KEY_PREFIX, (name) => this.#finishSoon(name));
  }

  read(name: string, pending: PendingOperation): Promise<CatalogEntry> {
    return this.#held(pending, async () => (await this.#read(name)).entry);
  }

  /**
   * Applies `edit` to the current definition and tags of the table `name`. It resolves when the table's register has
   * the result, and all members that are up know the new definition. The tags stay in the register alone. `edit` may
   * run several times. It may throw to refuse, or return its argument to change nothing.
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
      // The error's effect becomes `unknown`. The original failure may say that nothing was changed, but that is true
      // only of the step that failed.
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
      // An earlier attempt has written this change to the table's register, but its member may have died before it
      // published the change to the others, so that is done here. The register is read again, because the write may
      // have come after the read above.
      const { entry: newest } = await this.#read(change.name);
      await this.#publish(newest, newest.table, newest.dropped);
      return first;
    }
    await this.#finish(change.name, entry);
    let edited: Named;
    try {
      edited = edit(entry);
    } catch (error) {
      // If `edit` refuses the change, as when a table to delete does not exist, that is stored as the outcome too.
      // Otherwise a delayed attempt could still be applied later, and delete a table that its caller has created since.
      // Even a first attempt may have such a delayed duplicate, because a browser repeats a request without marking it
      // as a retry.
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
    // Before a new definition or a deletion is written to the table's register, this checks that a majority of all
    // members is reachable. The write needs only a majority of the register's owners. These could be on the smaller
    // side of a network partition, where the change could not be published to the members afterwards.
    if (isDefined) await asked((reply) => this.#options.node.tableBuckets.learn(reply));
    const late = this.#options.node.attempts.refusalOfChange(change.requester);
    if (late?.ok === false) throw new TooLate(late.failure);
    const { ballot } = await this.#decide(change, stored, next, answer).catch((error: unknown) => {
      change.mayBeDecided ||= error instanceof NodeFailure && error.problem.effect === "unknown";
      throw error;
    });
    change.mayBeDecided = true;
    await this.#publish(next, isDefined ? next.table : undefined, isDropped ? next.dropped : undefined);
    // The write has flagged the table's register as not yet published (the *mark*). The client does not wait for that
    // flag to be removed. If the removal fails, an owner of the register finds the flag later, and removes it.
    this.#unmark(change.name, next, ballot).catch(() => {});
    return answer;
  }

  /**
   * The outcome that an earlier attempt of this request has stored in the deduplication record of the table's register;
   * undefined if none has got that far. Throws if an earlier attempt has run, but its outcome is no longer stored.
   */
  async #firstAnswer(change: Change): Promise<Answer | undefined> {
    try {
      const { result } = await this.#runChange(change, ONLY_ASKING);
      if (result.length === 0) throw new DynamoError("InternalServerError", FORGOTTEN);
      return JSON.parse(Buffer.from(result).toString()) as Answer;
    } catch (error) {
      if (!(error instanceof NodeFailure)) throw error;
      if (error.problem.code === "condition-failed") return undefined;
      // This call only asks, and changes nothing even if it arrives late. So its failure is reported with the effect
      // `none`, unless the request is a retry, whose earlier attempt may have changed the table.
      throw change.isRetry ? error : new NodeFailure({ ...error.problem, effect: "none" });
    }
  }

  /**
   * Commits a change in the table's register, if that still has the `version` that was read. `next` becomes the table's
   * entry (its definition and tags), and `answer` is stored as the outcome that retries will get. Without `next`, only
   * the outcome is stored. Throws if another attempt has already stored a different one.
   */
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

  /**
   * Finishes, in the background, a change that may be written to the table's register but not yet published to the
   * members as a bucket setting. It publishes the register's content, removes the flag that says this is still to do,
   * and tries again after temporary failures and disk errors. Otherwise a change whose request has failed would take
   * effect only with the table's next change, perhaps months later.
   */
  #finishSoon(name: string): void {
    if (this.#unfinished.has(name)) return;
    this.#unfinished.add(name);
    const attempt = async (): Promise<void> => {
      const { entry, version } = await this.#read(name);
      // This member first fetches the table definitions that a majority has. If the change is a deletion, and this
      // member had missed the table's creation, it would otherwise find no table to remove.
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

  /**
   * The content of the table's register after an edit has produced `table` and `tags`. A definition that has changed,
   * or the one of a deleted table, gets a new revision, which is higher than all earlier ones of this name.
   * @throws NodeFailure if the definition could not be gossiped as a bucket setting, for example because it is too
   * large
   */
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

  /**
   * Publishes `entry`, the content of a table's register, to the members as bucket settings, as far as this node's
   * catalog shows that to be missing: a newer definition, or the deletion of older tables of this name. The member that
   * wrote the register may have died before it could do so.
   */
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
    // Whether the register's entry was restored from a backup (another cluster ID has written it), and disagrees with
    // `known`, the definition that was published to the members as a bucket setting. Members may be backed up at
    // different moments, so a restored register may be behind the bucket settings, or ahead of them.
    const isRestoredApart = entry.cluster !== this.#cluster && known?.revision !== entry.table?.revision;
    // Whether the register records the table's deletion, and still has the flag (`intent`) which says that the members
    // may not have been told. Even after a restore, the register is then trusted over the bucket settings, so that the
    // deletion is completed. Otherwise the deleted table would come back, and without its tags, which only the register
    // held.
    const isDeleting = entry.table === undefined && content.intent !== undefined;
    if (!isLost && (!isRestoredApart || isDeleting)) return { entry, version };
    // The register has lost a change, or was restored from another moment. The definition that the members know from
    // the bucket settings then takes the place of the register's, because clients have been using that table (I408).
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

/**
 * Whether the failure is a full or broken disk. This member does not retry a client's request after such a failure,
 * because the client does better to ask another member. It does retry the background work that finishes a committed
 * change of a table.
 */
function isOfDisk(error: unknown): boolean {
  return error instanceof NodeFailure && ["storage-full", "storage-failed"].includes(error.problem.code);
}

function revisionOf({ table, dropped }: CatalogEntry): number {
  return Math.max(table?.revision ?? 0, dropped?.revision ?? 0);
}

/**
 * Whether a table is new, or its definition's JSON gets longer. Only such changes must leave some room below the size
 * limit for definitions. That room is for later changes that must not fail, such as turning off deletion protection.
 * One character is ignored, so that changing `true` to `false` does not count.
 */
function grows(before: Table | undefined, after: Table): boolean {
  return before === undefined || JSON.stringify(after).length > JSON.stringify(before).length + 1;
}

function bucketOf(table: Table): TableBucket {
  const settings = table.isAvailable ? { merge: ITEM_RULES } : { consistency: "consistent" as const };
  const { bucket, revision } = table;
  return { bucket, revision, settings: { ...settings, ordered: true }, definition: encodeTable(table) };
}
