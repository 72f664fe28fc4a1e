/** Runs the checkers: passes them the events of the run, lets the healers work at its end, and collects the violations. */
import type { ExcuseName } from "../excuses.js";
import { heal, makeEqual } from "../heal/all.js";
import { recordsToMend } from "../heal/records.js";
import type * as parts from "../run/parts.js";
import type { Violation } from "../run/result.js";
import { Violations } from "../run/violations.js";
import { Sometimes } from "../sometimes.js";
import type { Tally } from "../tally.js";
import type { Clients } from "../workload/clients.js";
import type { Callers } from "../workload/consistent/callers.js";
import type { Healers } from "../world/healers.js";
import type { World } from "../world/world.js";
import { checkers } from "./all.js";
import type { Bench, Checker } from "./checker.js";
import { judgeRegisters } from "./consistent/judge.js";
import { Ends } from "./ends.js";
import { readFinals } from "./finals.js";
import { Past } from "./past.js";

/** Twice the delay after which a node builds a dropped hash tree again. */
const REBUILD_MS = 200;
/** Enough for one attempt to repair a record, on the slowest network. */
const MEND_MS = 2_000;

/** The facts about the world that are known before the run begins. */
export interface Expectations {
  readonly healers: Healers;
  readonly clockErrorMs: number;
  readonly clockDrift: number;
}

/** Longer than clients are active in any run, for the largest drift of a clock. */
const DRIFTING_MS = 60_000;

export class Judge implements parts.Judge {
  readonly #taken = new Sometimes();
  readonly #violations = new Violations();
  readonly #checkers: readonly Checker[];
  readonly #bench: Bench;
  #converged = false;

  constructor(
    readonly world: World,
    readonly expectations: Expectations,
    readonly clients: Clients,
    /** Keys of which nothing is demanded. */
    isSpoiled: (id: Uint8Array) => boolean = () => false,
  ) {
    const { record: history, lens } = clients;
    this.#bench = {
      world,
      history,
      lens,
      past: new Past(history),
      heals: makeEqual(expectations.healers),
      ends: new Ends(world, 2 * (expectations.clockErrorMs + expectations.clockDrift * DRIFTING_MS)),
      report: this.#violations.report,
      skip: this.#violations.skip,
      mark: (path) => this.#taken.mark(path),
    };
    this.#checkers = checkers.map((make) => make(this.#bench));
    const listening = this.#checkers.filter((checker) => "attempt" in checker);
    clients.onAttempt((attempt) => {
      for (const checker of listening) checker.attempt?.(attempt);
    });
    const watching = this.#checkers.filter((checker) => "event" in checker);
    world.on((event) => {
      this.#bench.ends.event(event);
      const id = "id" in event ? event.id : "message" in event ? event.message.id : undefined;
      if (id !== undefined && isSpoiled(id)) return;
      for (const checker of watching) checker.event?.(event);
    });
  }

  get sometimes(): ReadonlyMap<string, number> {
    return this.#taken.counts;
  }

  get excused(): Tally<ExcuseName> {
    return this.#violations.excused;
  }

  get ends(): Ends {
    return this.#bench.ends;
  }

  get converged(): boolean {
    return this.#converged;
  }

  /** Call it when all faults are healed, before `converge`. Lets time pass. */
  judgeRegisters(callers: Callers): void {
    judgeRegisters(this.#bench, callers);
  }

  /** Starts the healers that are enabled, and returns at once. */
  converge(): void {
    const { world, clients, expectations } = this;
    const { history, lens } = this.#bench;
    const stage = { world, history, lens, nodeAt: (place: number) => clients.nodeAt(place) };
    heal(expectations.healers, stage, () => (this.#converged = true));
  }

  verdict(): readonly Violation[] {
    const trees = countTrees(this.world);
    const finals = readFinals(this.world, this.#bench.lens, this.#bench.history.keys);
    // These reads may be the first to find a damaged record. Its node then repairs it, drops a tree and builds it again.
    this.world.until(() => this.world.standing.every((name) => recordsToMend(this.#bench, name) === 0), MEND_MS);
    this.world.until(() => countTrees(this.world) >= trees, REBUILD_MS);
    for (const checker of this.#checkers) checker.end?.(finals);
    return this.#violations.list;
  }
}

function countTrees(world: World): number {
  return world.names.flatMap((name) => Object.keys(world.node(name)?.digests().partitions ?? {})).length;
}
