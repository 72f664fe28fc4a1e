/**
 * Background work on registers that no client is using. It deletes expired values, so that their tombstones can be
 * removed. It reports intents that linger, so that their transactions are finished. And it makes the proposer publish
 * the stream records that linger in a register's outbox.
 */
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { IDLE, wait, type Task } from "../../base/task.js";
import { READ } from "../../consensus/functions.js";
import type { Seen } from "../../consensus/operation.js";
import { isRecordId } from "../../consensus/transactions/record-id.js";
import { openIn, openKinds, openSpan } from "../../ordering/open-entries.js";
import { entryText, spaces } from "../../ordering/spaces.js";
import { spanAt } from "../../ordering/span.js";
import type { Storage } from "../../ports/storage.js";
import type { EntryCheck } from "../expiry/entry-check.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Build } from "../order/builds.js";
import type { EntryWriter } from "../order/entry-writer.js";
import { Pacing } from "../replica/pacing.js";
import type { RegisterAccess } from "./api.js";

export interface UpkeepOptions {
  readonly environment: Environment;
  readonly membership: Pick<Membership, "seemsAlive">;
  readonly placements: Pick<Placements, "of" | "keyOf">;
  readonly storage: Pick<Storage, "range">;
  readonly entries: Pick<EntryWriter, "listeners" | "builds">;
  readonly entryCheck: EntryCheck;
  readonly registers: Pick<RegisterAccess, "run">;
}

interface Unfinished {
  readonly entry: Uint8Array;
  /**
   * Every few seconds, a node checks for registers in which an intent or an unpublished outbox was left behind. This is
   * how many of those checks have found the register that `entry` names.
   */
  looks: number;
}

const LOOK_MS = 2_000;
/**
 * Every owner of a register periodically checks whether an intent or an unpublished outbox has been left behind in it.
 * So that they do not all clean it up at once, each owner first lets this many checks pass for every live owner that
 * precedes it in the preference list. Each does act in the end, because it may be the only owner that has the intent.
 */
const LOOKS_FOR_EACH_OWNER = 5;
const READS_AT_ONCE = 64;
/**
 * This node cleans up registers that have an expired value, a leftover intent or an unpublished outbox, by reading them
 * through their proposer in the background. At most this many registers are queued for such a read. Any further ones
 * are left out, until a later background scan finds that they still need it.
 */
const WAITING_MAX = 65_536;
const UNFINISHED_MAX = 16_384;

export class Upkeep {
  readonly #options: UpkeepOptions;
  /**
   * The IDs of the registers that wait for a background read through the proposer, keyed by their hashes. Such a read
   * deletes an expired value, publishes an outbox, or finds a leftover intent.
   */
  readonly #waiting = new Map<bigint, Uint8Array>();
  /**
   * The registers that have an intent or an unpublished outbox, as their entries in the sorted index. This copy in
   * memory is updated by each write, so that the periodic check for such registers need not scan the index. Most of
   * these entries are removed within milliseconds, and a scan would have to skip the deletion markers that they all
   * leave behind.
   */
  readonly #unfinished = new Map<string, Unfinished>();
  /**
   * Says whether `#unfinished`, the list in memory of the registers with an intent or an outbox, is complete. If this
   * field is undefined, the list may lack registers, and must be filled by a scan of the sorted index.
   *
   * Otherwise it is the object in which the node tracked the state of the whole sorted index (`builds.base`) when the
   * list was filled. That object is replaced if the index is lost and must be rebuilt. So if it is no longer the
   * current one, the list must be filled again too.
   */
  #loaded: Build | undefined;
  readonly #scope: Scope;
  readonly #pacing: Pacing;
  #reading = 0;
  /**
   * Called for each register that is found to have an intent, and again at later checks for as long as the intent is
   * there.
   */
  onIntent: (id: Uint8Array, seen: Seen) => void = () => {};

  constructor(options: UpkeepOptions, scope: Scope) {
    this.#scope = scope;
    this.#options = options;
    this.#pacing = new Pacing(options.environment.clock);
    options.entries.listeners.add((entry, isAdded) => {
      if (entry[0] !== spaces.open || entry[1] !== openKinds.unfinished) return;
      if (isAdded) this.#note(entry);
      else this.#unfinished.delete(entryText(entry));
    });
  }

  start(): void {
    this.#scope.start(this.#run());
  }

  /**
   * Queues a read of the register through the proposer. If the value has expired, that read deletes it in a consensus
   * round, like any other delete (I365).
   */
  visit(id: Uint8Array): void {
    if (this.#waiting.size < WAITING_MAX) this.#waiting.set(this.#options.placements.keyOf(id).hash, id.slice());
    // Start the reads from a timer, because the caller may be in the middle of a scan of the store.
    if (this.#waiting.size === 1) this.#scope.after(0, () => this.#readOn());
  }

  /**
   * Called when a register's value has just expired. Only the first live owner has it deleted right away. If that
   * fails, the garbage collection of tombstones finds the value later.
   */
  expired(id: Uint8Array): void {
    const { environment, placements } = this.#options;
    if (this.#placeIn(placements.keyOf(id).partition) === 0 && !isRecordId(environment.primitives, id)) this.visit(id);
  }

  /**
   * Makes the next periodic check scan the sorted index for registers with an intent or an unpublished outbox, instead
   * of relying on the list in memory. Call it when those index entries may have changed other than by a write, such as
   * by a rollback on a full disk.
   */
  reload(): void {
    this.#loaded = undefined;
  }

  /** This node's position among the partition's live owners, counted from 0; -1 if it is not an owner. */
  #placeIn(partition: number): number {
    const { environment, membership, placements } = this.#options;
    const { all } = placements.of(partition);
    return all.filter((name) => name === environment.self || membership.seemsAlive(name)).indexOf(environment.self);
  }

  #note(entry: Uint8Array): void {
    const text = entryText(entry);
    if (this.#unfinished.size >= UNFINISHED_MAX) this.reload();
    else if (!this.#unfinished.has(text)) this.#unfinished.set(text, { entry, looks: 0 });
  }

  *#run(): Task {
    for (;;) {
      yield* this.#pacing.rest(LOOK_MS, IDLE);
      yield* this.#load();
      // Iterate over a copy, so that a register which gets an intent or an outbox during this loop is left to the next
      // periodic check.
      for (const each of Array.from(this.#unfinished.values())) yield* this.#attendTo(each);
    }
  }

  /**
   * Loads the entries of intents and outboxes from the sorted index into `#unfinished`, unless that map is already
   * complete.
   */
  *#load(): Task {
    const { storage, entries } = this.#options;
    const { base } = entries.builds;
    if (this.#loaded === base) return;
    this.#loaded = base.isBuilt && base.damaged.size === 0 ? base : undefined;
    const walk = this.#pacing.inOrder(openSpan(openKinds.unfinished), (span, limit, done) =>
      storage.range(span, limit, done),
    );
    for (let step; (step = yield* walk.next());) {
      for (const entry of step.entries) this.#note(entry.slice());
      if (this.#loaded === undefined && this.#unfinished.size >= UNFINISHED_MAX) return yield* walk.end();
    }
    if (!walk.isRead) this.reload();
  }

  *#attendTo(unfinished: Unfinished): Task {
    const { storage, placements, entryCheck } = this.#options;
    const { entry } = unfinished;
    const { id, partition } = openIn(entry);
    const place = this.#placeIn(partition);
    if (place < 0 || unfinished.looks++ <= place * LOOKS_FOR_EACH_OWNER) return;
    this.visit(id);
    if (unfinished.looks % LOOKS_FOR_EACH_OWNER !== 0) return;
    // This node has read the register several times through its proposer. Such a read publishes the register's outbox,
    // or starts the resolution of its intent. That should have removed the register's entry from the sorted index, and
    // from `#unfinished`, the copy of those entries in memory. But it is still in `#unfinished`. Either the entry in
    // the index is stale, or it was removed without this class being told. Check for both.
    yield* entryCheck.removeIfStale(placements.keyOf(id), entry);
    const found = yield* wait<readonly Uint8Array[] | undefined>((done) => storage.range(spanAt(entry), 1, done));
    if (found?.length === 0 && this.#unfinished.delete(entryText(entry))) this.reload();
    yield* this.#pacing.rest(0, "the next step of its scan");
  }

  #readOn(): void {
    const { environment, registers } = this.#options;
    const { clock } = environment;
    for (const [hash, id] of this.#waiting) {
      if (this.#reading >= READS_AT_ONCE) return;
      this.#waiting.delete(hash);
      this.#reading++;
      // Read the register through its proposer, so that a consensus round runs. This node may store a state, for
      // example with an intent, that was proposed but never chosen, and would then find that intent again at every
      // check. A round replaces such a state with the chosen one, whereas a direct read from the owners would leave it
      // in place.
      registers.run(
        id,
        { function: READ, argument: undefined },
        clock.monotonicMs() + limits.requestTimeoutMs,
        (outcome) => {
          const seen = outcome.ok && outcome.value.kind === "shown" ? outcome.value.seen : undefined;
          if (seen?.content.intent !== undefined) this.onIntent(id, seen);
          // Start the next queued read from a timer. A read may complete synchronously, and the stack would then grow
          // with each register that is read.
          this.#scope.after(0, () => {
            this.#reading--;
            this.#readOn();
          });
        },
      );
    }
  }
}
