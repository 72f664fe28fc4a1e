/**
 * Clients write one document with the requests that `kv.documents` sends. Each call leaves its name in it, so every read
 * shows which calls were applied, and how often (I643).
 */
import { KVORUM_PATCH_TYPE, showDocument, type DocumentWrite, type OpenPath, type Rng } from "@kvorum/core";
import { type NamedWrite, type NamedWrites, type Place, putOf, type Read } from "../keys/named-writes.js";
import { lasting, someOld } from "../stage.js";

export const RULES = { "/sum": "sum", "/patches": "set" } as const;
/** Forms meet at these fields, which have no rule. */
const FIELDS = ["title", "owner", "note"];
const RUNS_MAX = 6;

interface List {
  /** Counts the updates, without a rule. */
  readonly n?: number;
  readonly sum?: number;
  /** The names of writes. */
  readonly log?: readonly { readonly id: string }[];
  readonly patches?: readonly string[];
  readonly [field: string]: unknown;
}

export interface View extends Read {
  readonly list: List;
  readonly questions: readonly OpenPath[];
}

interface Effect {
  readonly write: NamedWrite;
  /** The same for all runs of an update. */
  readonly call?: number;
  /** What it adds to the sum. Then its name is in the log or among the patches. */
  readonly amount?: number;
  /** The field that it sets to its name, and the values that its client had seen there. */
  readonly field?: string;
  readonly replaces?: readonly unknown[];
}

export class SharedList {
  readonly #effects: Effect[] = [];
  readonly #forms: View[] = [];
  #calls = 0;

  constructor(
    readonly writes: NamedWrites,
    readonly place: Place,
  ) {}

  async step(rng: Rng): Promise<unknown> {
    const action = rng.pick(["update", "update", "update", "put", "put", "patch", "decide"] as const);
    if (action === "update") return this.update(rng);
    if (action === "patch") return this.writes.send(rng, this.#patch(rng));
    if (this.#forms.length === 0) return this.#read(rng);
    const form = rng.pick(this.#forms.slice(-rng.pick([1, 4, 20])));
    const write = action === "put" ? this.#save(rng, form) : this.#decide(rng, form);
    return write && this.writes.send(rng, write);
  }

  /** Counts, appends and sets a timestamp, and runs again while the owner has a version that it had not seen. */
  async update(rng: Rng, send = (write: NamedWrite) => this.writes.send(rng, write)): Promise<void> {
    const { world, taken } = this.writes.stage;
    const call = ++this.#calls;
    const amount = rng.pick([1, 2, -7]);
    const startMs = world.nowMs;
    let losses = 0;
    for (let run = 0; run < RUNS_MAX; run++) {
      const view = await this.#read(rng, losses === 0 ? 0 : Math.ceil(world.nowMs - startMs));
      if (view === undefined) continue;
      const fields = { n: (view.list.n ?? 0) + 1, updatedAt: Math.round(world.nowMs) };
      const document = { action: "update", hasLost: losses > 0 } as const;
      const write = this.#create(document, view, (id) => ({ ...logged(view.list, id, amount), ...fields }));
      this.#effects.push({ write, call, amount });
      await send(write);
      if (write.outcome !== "refused") return;
      losses++;
      taken.mark("an update of a document ran again");
    }
  }

  async readAll(rng: Rng): Promise<View> {
    return this.#viewOf(await this.writes.readAll(rng, this.place));
  }

  async judge(rng: Rng): Promise<void> {
    const { world, report } = this.writes.stage;
    const all = (outcome: NamedWrite["outcome"]): NamedWrite[] =>
      this.#effects.flatMap(({ write }) => (write.outcome === outcome ? write : []));
    for (const write of [...all("unknown").slice(0, 4), ...someOld(rng, all("done"), 2)])
      await this.writes.send(rng, write, 3);
    for (const name of await lasting(world, async () => this.#missingIn(await this.readAll(rng))))
      report("no-acknowledged-write-lost", `${name} is neither in ${this.place.key} nor in its questions`);
  }

  #save(rng: Rng, form: View): NamedWrite {
    const field = rng.pick(FIELDS);
    const amount = rng.pick([0, 100]);
    const write = this.#create({ action: "put" }, form, (id) => ({ ...logged(form.list, id, amount), [field]: id }));
    this.#effects.push({ write, amount, field, replaces: offeredAt(form, field) });
    return write;
  }

  #decide(rng: Rng, form: View): NamedWrite | undefined {
    const field = rng.shuffle(FIELDS).find((each) => offeredAt(form, each).length > 1);
    if (field === undefined) return undefined;
    const write = this.#create({ action: "decide" }, form, (name) => [[`/${field}`, name]]);
    this.#effects.push({ write, field, replaces: offeredAt(form, field) });
    return write;
  }

  #patch(rng: Rng): NamedWrite {
    const amount = rng.pick([1_000, -30]);
    const write = this.#create({ action: "patch" }, undefined, (id) => ({
      increment: { "/sum": amount },
      add: { "/patches": [id] },
    }));
    this.#effects.push({ write, amount });
    return write;
  }

  #create(document: DocumentWrite, read: Read | undefined, bodyOf: (name: string) => object): NamedWrite {
    return this.writes.create(this.place, (name) => ({
      ...putOf(bodyOf(name)),
      ...(read ? { context: read.context } : { contentType: KVORUM_PATCH_TYPE }),
      document: { ...document, r: this.place.quorum, read: read?.body },
    }));
  }

  async #read(rng: Rng, lostForMs?: number): Promise<View | undefined> {
    const read = await this.writes.read(rng, this.place, this.place.quorum, lostForMs);
    const view = read && this.#viewOf(read);
    // A put without a context would replace the whole value.
    if (view !== undefined && view.versions.length > 0) this.#forms.push(view);
    return view;
  }

  /** Also checks what must hold at any time. */
  #viewOf(read: Read): View {
    const { world, report, taken } = this.writes.stage;
    const { value = {}, questions = [] } = showDocument(read.versions, RULES, world.primitives) ?? {};
    const view = { ...read, list: value as List, questions };
    if (questions.length > 0) taken.mark("a document had a question");
    const names = namesIn(view);
    const applied = this.#effects.filter(({ write }) => names.has(write.name));
    const runs = applied.filter(({ call }) => call !== undefined);
    const twice = runs.filter((a) => runs.some((b) => a !== b && a.call === b.call)).map(({ write }) => write.name);
    if (twice.length > 0) report("nothing-takes-effect-twice", `${twice.join(" and ")} are runs of one update`);
    const sum = applied.reduce((all, { amount = 0 }) => all + amount, 0);
    const sums = offeredAt(view, "sum");
    if (sums.length > 1 || (sums[0] ?? 0) !== sum)
      report("a-sum-is-exact", `${this.place.key} has ${JSON.stringify(sums)} instead of ${sum}`);
    return view;
  }

  #missingIn(view: View): string[] {
    const names = namesIn(view);
    const replaced = this.#effects.flatMap(({ write: { name, outcome }, amount, replaces = [] }) =>
      (amount === undefined ? outcome !== "not-done" : names.has(name)) ? replaces : [],
    );
    return this.#effects.flatMap(({ write: { name, outcome }, amount, field }) => {
      if (outcome !== "done") return [];
      if (amount !== undefined && !names.has(name)) return name;
      return field === undefined || [...offeredAt(view, field), ...replaced].includes(name)
        ? []
        : `the ${field} of ${name}`;
    });
  }
}

function logged(list: List, id: string, amount: number): List {
  return { ...list, sum: (list.sum ?? 0) + amount, log: [...(list.log ?? []), { id }] };
}

function offeredAt({ list, questions }: View, field: string): unknown[] {
  return questions.find(({ path }) => path === `/${field}`)?.candidates.map(({ value }) => value) ?? [list[field]];
}

/** Nothing is ever removed from these lists, so no addition may even need a question. */
function namesIn({ list: { log = [], patches = [] } }: View): Set<string> {
  return new Set([...log.map(({ id }) => id), ...patches]);
}
