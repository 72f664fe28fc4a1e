/** A few accounts that compete for fewer addresses, through every kind of write. No two may ever have the same one. */
import type { Kvorum } from "@kvorum/client/internal";
import { decodeRecord, decodeRegister, laterOf, namesOf, SYSTEM_BUCKET } from "@kvorum/core";
import { sleep } from "../applications/virtual-time.js";
import { insisted, tried, type Stage } from "./stage.js";

export const TAKEN = "values that were taken";
export const ADDED = "unique indexes that were added during the writes";
export const SWAPS = "swaps of unique values";

interface Account {
  readonly email?: string | null;
  readonly aliases?: readonly string[];
  readonly visits?: number;
}

const KEYS = ["a", "b", "c", "d", "e", "f"];
const VALUES = ["v", "w", "x", "y"];
const INDEXES = { byEmail: { paths: ["/email"], unique: true }, byAlias: { paths: ["/aliases/*"], unique: true } };

/** Only the judge declares the indexes. */
const accountsOf = (kv: Kvorum, indexes?: typeof INDEXES) =>
  kv.consistentBucket<Account>("accounts", { indexes, timeout: 2_500 });

export class Accounts {
  /** Whether the indexes have been ready, from which moment on no value may repeat. */
  #isUnique = false;

  constructor(private readonly stage: Stage) {}

  /** Unless `isIndexed`, the indexes are added only while the programs write, and nodes hear of them at different times. */
  async prepare(kv: Kvorum, isIndexed: boolean): Promise<void> {
    await insisted(this.stage, "declare the accounts", () => (isIndexed ? this.#index(kv) : accountsOf(kv).get("a")));
  }

  async #index(kv: Kvorum): Promise<void> {
    await accountsOf(kv, INDEXES).indexes({ wait: "2s" });
    this.#isUnique = true;
  }

  async work(kv: Kvorum, name: string, untilMs: number): Promise<void> {
    const { site, count } = this.stage;
    const rng = site.rng(name);
    const accounts = accountsOf(kv);
    for (; site.nowMs < untilMs; await sleep(site.timeline, rng.below(150))) {
      const [key = "", other = ""] = rng.shuffle(KEYS);
      const [email = "", second = ""] = rng.shuffle(VALUES);
      const transaction = (work: Parameters<Kvorum["transaction"]>[0]): Promise<unknown> =>
        kv.transaction(work, { timeout: 4_000 });
      const calls = {
        put: () => accounts.put(key, { email }),
        expiring: () => accounts.put(key, { email, aliases: [email, second] }, { ttl: 1 }),
        patch: () => accounts.patch(key, { email }),
        update: () => accounts.update(key, (old) => ({ ...old, aliases: [email] })),
        visit: () => accounts.patch(key, { increment: { "/visits": 1 } }),
        clear: () => accounts.put(key, { email: null }),
        delete: () => accounts.delete(key),
        deleteWhere: () => accounts.deleteWhere({ where: { email }, scan: true }),
        pair: () =>
          transaction((tx) => {
            tx.put(accounts, key, { email });
            tx.put(accounts, other, { email: second });
          }),
        swap: () =>
          transaction(async (tx) => {
            const [one, two] = await Promise.all([tx.get(accounts, key), tx.get(accounts, other)]);
            tx.put(accounts, key, two ?? {});
            tx.put(accounts, other, one ?? {});
          }),
      };
      const [verb, call] = rng.pick(Object.entries<() => Promise<unknown>>(calls));
      const code = await tried(this.stage, `${name}: ${verb} ${key} ${other} ${email} ${second}`, call);
      if (code === "not-unique") count(TAKEN);
      if (code === undefined && verb === "swap") count(SWAPS);
    }
  }

  async watch(kv: Kvorum, untilMs: number): Promise<void> {
    const { site, count } = this.stage;
    if (!this.#isUnique) await sleep(site.timeline, site.rng("index").below(3_000));
    for (; site.nowMs < untilMs; await sleep(site.timeline, 150)) {
      if (this.#isUnique) await tried(this.stage, "look", () => this.#look(kv));
      else if ((await tried(this.stage, "add the indexes", () => this.#index(kv))) === undefined) count(ADDED);
    }
  }

  /** Every address that no account has must be free, and no lock may be left. */
  async judge(kv: Kvorum): Promise<void> {
    const { report } = this.stage;
    for (const key of this.#locks()) report("no-value-stays-claimed", `the lock ${key} is left`);
    if (!this.#isUnique) {
      await insisted(this.stage, "delete the duplicates", () => accountsOf(kv).deleteWhere({ all: true }));
      await this.prepare(kv, true);
    }
    let all: Account[] = [];
    await insisted(this.stage, "look", async () => (all = await this.#look(kv)));
    for (const email of VALUES) {
      const isTaken = all.some((account) => account.email === email);
      const code = await tried(this.stage, `take ${email}`, () => accountsOf(kv).put(`new-${email}`, { email }));
      if (code !== (isTaken ? "not-unique" : undefined))
        report(
          "no-value-stays-claimed",
          `${email} is ${isTaken ? "taken" : "free"}, but a put of it ends with ${code}`,
        );
    }
  }

  /** Reads all accounts at one moment. */
  async #look(kv: Kvorum): Promise<Account[]> {
    const accounts = accountsOf(kv);
    const found = await kv.transaction((tx) => Promise.all(KEYS.map((key) => tx.get(accounts, key))), {
      timeout: 2_500,
    });
    const all = found.map((each) => each ?? {});
    for (const values of [all.flatMap(({ email }) => email ?? []), all.flatMap(({ aliases = [] }) => aliases)])
      if (new Set(values).size < values.length)
        this.stage.report("values-are-unique", `the accounts are ${JSON.stringify(all)}`);
    return all;
  }

  #locks(): string[] {
    const { site } = this.stage;
    const { primitives } = site;
    const latest = new Map<string, Uint8Array>();
    for (const { key, bytes } of site.standing.flatMap((member) => site.registers(member))) {
      const names = namesOf(primitives, key.id);
      const body =
        names.bucket === SYSTEM_BUCKET && names.key.startsWith("unique/")
          ? decodeRecord(primitives, key.hash, bytes)?.body
          : undefined;
      if (body !== undefined) latest.set(names.key, laterOf(latest.get(names.key) ?? body, body));
    }
    return [...latest]
      .filter(([, body]) => decodeRegister(primitives.text, body).content.value !== undefined)
      .map(([key]) => key);
  }
}
