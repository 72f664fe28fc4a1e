/** Programs that edit one document in every way at once, and count their edits, so that a lost or repeated one shows. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Documents, Kvorum } from "@kvorum/client";
import { expect } from "vitest";
import { count } from "../../packages/core/test/counts.js";

interface Tally {
  readonly updates: number;
  readonly patches: number;
  readonly saves: number;
  /** An element for each update and each save. */
  readonly log: readonly { readonly id: string }[];
}

const KEY = "tally";
const MERGE = { "/updates": "sum", "/patches": "sum", "/saves": "sum" } as const;

const talliesOf = (kv: Kvorum, bucket: string): Documents<Tally> => kv.documents<Tally>(bucket, { merge: MERGE });

export class DocumentLoad {
  readonly #stop = new AbortController();
  readonly #programs: Promise<void>[] = [];
  readonly #failures: unknown[] = [];
  readonly #ids: string[] = [];
  readonly #roundsOf = new Map<string, number>();

  constructor(readonly bucket: string) {}

  async create(kv: Kvorum): Promise<void> {
    await talliesOf(kv, this.bucket).put(KEY, { updates: 0, patches: 0, saves: 0, log: [] }, { w: "all" });
  }

  async existsAt(kv: Kvorum): Promise<boolean> {
    return (await talliesOf(kv, this.bucket).get(KEY)) !== undefined;
  }

  /** Starts a program. It repeats no call itself. */
  add(name: string, kv: Kvorum): void {
    this.#roundsOf.set(name, 0);
    const program = this.#edit(name, talliesOf(kv, this.bucket));
    this.#programs.push(program.catch((error: unknown) => void this.#failures.push({ name, error })));
  }

  /** Returns a function that tells whether each program has since run a whole round. */
  mark(): () => boolean {
    const before = [...this.#roundsOf];
    return () => this.#failures.length > 0 || before.every(([name, n]) => Number(this.#roundsOf.get(name)) > n + 1);
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#programs);
    expect(this.#failures).toEqual([]);
  }

  async expectEachEditOnce(kv: Kvorum): Promise<void> {
    const rounds = [...this.#roundsOf.values()].reduce((a, b) => a + b);
    const found = await talliesOf(kv, this.bucket).get(KEY, { r: "all" });
    expect(found).toMatchObject({ value: { updates: rounds, patches: rounds, saves: rounds }, questions: [] });
    expect(found?.value.log.map(({ id }) => id).toSorted()).toEqual(this.#ids.toSorted());
  }

  async #edit(name: string, tallies: Documents<Tally>): Promise<void> {
    for (let round = 1; !this.#stop.signal.aborted; round++, await sleep(count(300, 50))) {
      const updated = { id: `${name} update ${round}` };
      const saved = { id: `${name} save ${round}` };
      // The save's read comes first, so that it is concurrent with at least the two other edits.
      const { value, context } = (await tallies.get(KEY))!;
      await tallies.update(KEY, (now) => ({ ...now!, updates: now!.updates + 1, log: [...now!.log, updated] }));
      await tallies.patch(KEY, { increment: { "/patches": 1 } });
      await tallies.put(KEY, { ...value, saves: value.saves + 1, log: [...value.log, saved] }, { context });
      this.#ids.push(updated.id, saved.id);
      this.#roundsOf.set(name, round);
    }
  }
}
