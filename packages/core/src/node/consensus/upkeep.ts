/**
 * Attends to registers that no client asks for: has expired values deleted, so that they can be reaped, reports
 * intents that stay, so that their transactions are finished, and has the proposer publish outboxes that stay.
 */
import { limits } from "../../base/limits.js";
import { READ } from "../../consensus/functions.js";
import type { Seen } from "../../consensus/operation.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placements.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { RegisterAccess } from "./api.js";

export interface UpkeepOptions {
  readonly environment: Environment;
  readonly membership: Pick<Membership, "seemsAlive">;
  readonly placements: Pick<Placements, "of" | "keyOf">;
  readonly stats: Pick<PartitionStats, "claimed">;
  readonly registers: Pick<RegisterAccess, "run">;
}

const LOOK_MS = 2_000;
/** An owner leaves an intent to each live one before it for so many looks. It may be the only one that has it. */
const LOOKS_FOR_EACH_OWNER = 5;
const READS_AT_ONCE = 16;
/** Further registers are found again later. */
const WAITING_MAX = 65_536;

export class Upkeep {
  readonly #options: UpkeepOptions;
  /** The ids of the registers to read, by hash. */
  readonly #waiting = new Map<bigint, Uint8Array>();
  /** For how many looks in a row each intent was there, by the id that the counts have made for it. */
  #looks = new Map<Uint8Array, number>();
  #reading = 0;
  #cancel: (() => void) | undefined;
  #isStopped = false;
  /** Gets a register that has an intent, again and again while it has. */
  onIntent: (id: Uint8Array, seen: Seen) => void = () => {};

  constructor(options: UpkeepOptions) {
    this.#options = options;
  }

  start(): void {
    if (!this.#isStopped) this.#cancel = this.#options.environment.clock.after(LOOK_MS, () => this.#look());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  /** Reads the register soon. That deletes a value which has expired, by a round like any other delete (I365). */
  visit(id: Uint8Array): void {
    if (this.#waiting.size < WAITING_MAX) this.#waiting.set(this.#options.placements.keyOf(id).hash, id.slice());
    // Later, because the caller may be in the middle of a scan.
    if (this.#waiting.size === 1) this.#options.environment.clock.after(0, () => this.#readOn());
  }

  #look(): void {
    const { environment, membership, placements, stats } = this.#options;
    const before = this.#looks;
    this.#looks = new Map();
    for (const [partition, ids] of stats.claimed()) {
      const { all } = placements.of(partition);
      const place = all
        .filter((name) => name === environment.self || membership.seemsAlive(name))
        .indexOf(environment.self);
      for (const id of place < 0 ? [] : ids) {
        const looks = before.get(id) ?? 0;
        this.#looks.set(id, looks + 1);
        if (looks > place * LOOKS_FOR_EACH_OWNER) this.visit(id);
      }
    }
    this.start();
  }

  #readOn(): void {
    const { environment, registers } = this.#options;
    const { clock } = environment;
    for (const [hash, id] of this.#waiting) {
      if (this.#reading >= READS_AT_ONCE || this.#isStopped) return;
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
          clock.after(0, () => {
            this.#reading--;
            this.#readOn();
          });
        },
      );
    }
  }
}
