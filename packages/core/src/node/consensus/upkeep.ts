/**
 * Attends to registers that no client asks for: has expired values deleted, so that they can be reaped, reports
 * intents that stay, so that their transactions are finished, and has the proposer publish outboxes that stay.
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
  /** For how many looks it was there. */
  looks: number;
}

const LOOK_MS = 2_000;
/** An owner leaves an intent to each live one before it for so many looks. It may be the only one that has it. */
const LOOKS_FOR_EACH_OWNER = 5;
const READS_AT_ONCE = 64;
/** Further registers are found again later. */
const WAITING_MAX = 65_536;
const UNFINISHED_MAX = 16_384;

export class Upkeep {
  readonly #options: UpkeepOptions;
  /** The ids of the registers to read, by hash. */
  readonly #waiting = new Map<bigint, Uint8Array>();
  /**
   * The entries of intents and outboxes, as writes tell them. Most last for milliseconds, and a walk at each look would
   * have to pass all their removals.
   */
  readonly #unfinished = new Map<string, Unfinished>();
  /** The order of which that map has all such entries, if any. */
  #loaded: Build | undefined;
  readonly #scope: Scope;
  readonly #pacing: Pacing;
  #reading = 0;
  /** Gets a register that has an intent, again and again while it has. */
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

  /** Reads the register soon. That deletes a value which has expired, by a round like any other delete (I365). */
  visit(id: Uint8Array): void {
    if (this.#waiting.size < WAITING_MAX) this.#waiting.set(this.#options.placements.keyOf(id).hash, id.slice());
    // Later, because the caller may be in the middle of a scan.
    if (this.#waiting.size === 1) this.#scope.after(0, () => this.#readOn());
  }

  /** The register's value has just expired. If the first live owner fails to delete it now, the reaper finds it. */
  expired(id: Uint8Array): void {
    const { environment, placements } = this.#options;
    if (this.#placeIn(placements.keyOf(id).partition) === 0 && !isRecordId(environment.primitives, id)) this.visit(id);
  }

  /** Entries have changed without a write. */
  reload(): void {
    this.#loaded = undefined;
  }

  /** Among the live owners; -1 if this node is not an owner. */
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
      // A copy, because entries that appear during this look belong to the next one.
      for (const each of Array.from(this.#unfinished.values())) yield* this.#attendTo(each);
    }
  }

  /** Reads the entries of intents and outboxes from the order, unless writes have told all of them. */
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
    // Visits have not helped, so the entry may be stale, or gone without a write.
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
      // By a round: what this node has may never have been chosen, and a plain read would leave it here.
      registers.run(
        id,
        { function: READ, argument: undefined },
        clock.monotonicMs() + limits.requestTimeoutMs,
        (outcome) => {
          const seen = outcome.ok && outcome.value.kind === "shown" ? outcome.value.seen : undefined;
          if (seen?.content.intent !== undefined) this.onIntent(id, seen);
          // Later, because a read may end at once, and the stack would grow with each.
          this.#scope.after(0, () => {
            this.#reading--;
            this.#readOn();
          });
        },
      );
    }
  }
}
