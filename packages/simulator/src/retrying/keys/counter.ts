/** Clients increment one key, of an available or a consistent bucket. In the end each increment counts once (I292, I348). */
import { mergeVersions, type Rng } from "@kvorum/core";
import type { Excuse } from "../../excuses.js";
import { TOTALS } from "../../world/world.js";
import { lasting, mayHaveLostReceipts, someOld } from "../stage.js";
import { type NamedWrite, type NamedWrites, patchOf, type Place, putOf } from "./named-writes.js";

export const RULES = { "/n": "sum" } as const;
const AMOUNTS = [1, 1, 2, -3, 1_000];
const AT_ONCE = 70;
/** More refusals than a register's state names. */
const CLAIMS_AT_ONCE = 40;
/** So many receipts stay in an available counter's value, also if the journals lose theirs. */
const RECEIPTS_KEPT = 300;

type Finding = [invariant: string, what: string, excuse?: Excuse];

export class Counter {
  readonly #amounts = new Map<NamedWrite, number>();
  /** Puts that demand a register's absence, while it exists. */
  readonly #claims: NamedWrite[] = [];

  constructor(
    readonly writes: NamedWrites,
    readonly place: Place,
  ) {}

  async step(rng: Rng): Promise<unknown> {
    const { writes, place } = this;
    const done = this.#with("done");
    if (done.length === 0 || rng.chance(0.7)) return writes.send(rng, this.#increment(rng.pick(AMOUNTS)));
    if (place.bucket !== TOTALS || rng.chance(0.5)) return writes.send(rng, rng.pick(done));
    const claim = this.#claim();
    await writes.send(rng, claim);
    return writes.send(rng, claim);
  }

  /** Pushes earlier writes out of the key's state. Increments that arrive together share a round, which is cheap. */
  async burst(rng: Rng, count: number): Promise<void> {
    for (let left = count; left > 0; left -= AT_ONCE) {
      // Waits for a time at which writes succeed.
      await this.writes.send(rng, this.#increment(1), 12);
      const member = this.writes.anyMember(rng);
      await Promise.all(Array.from({ length: AT_ONCE }, () => this.writes.attempt(this.#increment(1), member)));
    }
    if (this.place.bucket !== TOTALS || this.#with("done").length === 0) return;
    const member = this.writes.anyMember(rng);
    const claims = Array.from({ length: CLAIMS_AT_ONCE }, () => this.#claim());
    const twice = (claim: NamedWrite): Promise<unknown> =>
      this.writes.attempt(claim, member).then(() => this.writes.attempt(claim, member));
    await Promise.all(claims.map(twice));
  }

  async judge(rng: Rng): Promise<void> {
    const { writes } = this;
    const { world, report } = writes.stage;
    const retried = [...this.#with("unknown"), ...someOld(rng, this.#with("done"))];
    await Promise.all(retried.map((write) => writes.demand(rng, write)));
    let findings: Finding[] = [];
    await lasting(world, async () => (findings = await this.#compare(rng)).filter(([, , excuse]) => !excuse));
    for (const found of findings) report(...found);
    const refused = this.#claims.filter(({ outcome }) => outcome === "refused");
    if (refused.length === 0) return;
    // Their condition holds from now on.
    await writes.demand(
      rng,
      writes.create(this.place, () => ({})),
    );
    for (const claim of someOld(rng, refused)) await writes.demand(rng, claim);
  }

  async #compare(rng: Rng): Promise<Finding[]> {
    const { writes, place } = this;
    const { world } = writes.stage;
    const { versions } = await writes.readAll(rng, place);
    const merge = versions.length === 0 ? undefined : mergeVersions(versions, RULES, world.primitives);
    const { n = 0 } = (merge?.value ?? {}) as { n?: number };
    const name = `${place.bucket}/${place.key}`;
    if (merge !== undefined && merge.open.length > 0) return [["a-sum-is-exact", `${name} has a conflict`]];
    const [least, most] = this.#bounds(false);
    if (least <= n && n <= most) return [];
    const mayRunAgain = place.bucket !== TOTALS && this.#amounts.size > RECEIPTS_KEPT && mayHaveLostReceipts(world);
    const [leastAgain, mostAgain] = this.#bounds(mayRunAgain);
    return [
      [
        n > most ? "nothing-takes-effect-twice" : "no-acknowledged-write-lost",
        `${name} counts ${n} instead of ${least} to ${most}`,
        leastAgain <= n && n <= mostAgain && "increment-receipt-dropped",
      ],
    ];
  }

  /** The least and the most that the increments can add up to. */
  #bounds(mayEachAttemptCount: boolean): [number, number] {
    let least = 0;
    let most = 0;
    for (const [{ outcome, attempts }, amount] of this.#amounts) {
      if (outcome === "not-done") continue;
      const bounds = [outcome === "done" ? amount : 0, amount, mayEachAttemptCount ? attempts * amount : amount];
      least += Math.min(...bounds);
      most += Math.max(...bounds);
    }
    return [least, most];
  }

  #increment(amount: number): NamedWrite {
    const write = this.writes.create(this.place, () => patchOf(this.place, { increment: { "/n": amount } }));
    this.#amounts.set(write, amount);
    return write;
  }

  #claim(): NamedWrite {
    const claim = this.writes.create(this.place, () => ({ ...putOf({}), ifAbsent: true }));
    this.#claims.push(claim);
    return claim;
  }

  #with(outcome: NamedWrite["outcome"]): NamedWrite[] {
    return [...this.#amounts.keys()].filter((write) => write.outcome === outcome);
  }
}
