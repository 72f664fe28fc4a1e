/** Edits a document on two sides of a split, merges them, and counts the questions about paths that only one side has changed. */
import { createPrimitives } from "@kvorum/client/internal";
import { mergeVersions, recordChanges, Rng, VersionVector, type MergeVersion, type Stamp } from "@kvorum/core";

/** Todos by their ids, or numbers by their names. */
type Item = Record<string, unknown> | number;
type Items = Map<string, Item>;
/** Returns the paths that it has changed, each as an id and perhaps a field. */
type Edit = (items: Items, rng: Rng, now: string) => string[];

interface Workload {
  readonly items: number;
  /** Before the split, and on each side. */
  readonly writes: number;
  readonly make: (rng: Rng) => [string, Item];
  readonly edit: Edit;
}

const WEEK_MS = 7 * 86_400_000;
const RESTARTS_A_WEEK = 20;
const primitives = await createPrimitives();

const newTodo: Workload["make"] = (rng) => {
  const id = Array.from({ length: 4 }, () => rng.u32().toString(16).padStart(8, "0")).join("-");
  return [id, { id, title: `Call number ${rng.below(1_000)}`, done: false }];
};
const newNumber: Workload["make"] = (rng) => [`n${rng.u32().toString(36)}`, 0];

function set(items: Items, ids: readonly string[], field: string, value: unknown): string[] {
  return ids.flatMap((id) => {
    const old = items.get(id) as Item;
    if (typeof old === "object" && old[field] === value) return [];
    items.set(id, typeof old === "number" ? old + 1 : { ...old, [field]: value });
    return typeof old === "number" ? id : `${id}/${field}`;
  });
}

function anyField(rng: Rng, now: string): [string, unknown] {
  const values = {
    done: rng.chance(0.8),
    title: `Call ${rng.u32()}`,
    due: now,
    who: rng.pick(["Ada", "Bo", undefined]),
  };
  return rng.pick(Object.entries(values));
}

const bulk: Edit = (items, rng, now) => {
  const ids = [...items.keys()].filter(() => rng.chance(0.7));
  return rng.chance(0.2) ? ids.filter((id) => items.delete(id)) : set(items, ids, ...anyField(rng, now));
};

/** Most edits concern recent items, so that some old ones last. */
function daily(size: number, make: Workload["make"]): Workload {
  const edit: Edit = (items, rng, now) => {
    const ids = [...items.keys()];
    const id = rng.pick(rng.chance(0.02) ? ids : ids.slice(-size / 3));
    if (make === newTodo && rng.chance(0.002)) return set(items, ids, ...anyField(rng, now));
    if (rng.chance(0.6)) return set(items, [id], ...anyField(rng, now));
    if (ids.length > size && items.delete(id)) return [id];
    const added = make(rng);
    items.set(...added);
    return [added[0]];
  };
  return { items: size, writes: 2_000, make, edit };
}

const WORKLOADS: Record<string, Workload> = {
  "20 todos, a bulk edit": { items: 20, writes: 1, make: newTodo, edit: bulk },
  "1,000 todos, 3 bulk edits": { items: 1_000, writes: 3, make: newTodo, edit: bulk },
  "1,000 numbers, a bulk edit": { items: 1_000, writes: 1, make: newNumber, edit: bulk },
  "30 todos, 2,000 edits": daily(30, newTodo),
  "60 numbers, 2,000 edits": daily(60, newNumber),
};

interface Side {
  readonly items: Items;
  readonly version: MergeVersion | undefined;
}

export function measureSplits(splits: number): Record<string, string>[] {
  return Object.entries(WORKLOADS).map(([name, workload]) => {
    const sizes = { records: 0, compact: 0, beyond: -Infinity };
    let needless = 0;
    for (let seed = 1; seed <= splits; seed++) {
      const rng = new Rng(seed);
      const items = new Map(Array.from({ length: workload.items }, () => workload.make(rng)));
      const start = week(
        { ...workload, writes: Math.ceil(workload.writes / 10) },
        { items, version: undefined },
        0,
        rng,
        sizes,
      );
      const sides = [1, 2].map((instance) => week(workload, start, instance, rng, sizes));
      const { open, value } = mergeVersions(
        sides.map(({ version }) => version),
        { "/updatedAt": "newest" },
        primitives,
      );
      const paths = open.map(({ path }) => path.replace(/^\/items\/(id=)?/, ""));
      if (paths.some((path) => !sides.every(({ changed }) => changed.has(path)))) needless++;
      checkNoneLost(value, sides);
    }
    return {
      "on each side": name,
      "merges with a needless question": `${needless} of ${splits}`,
      "largest record beyond its value, bytes": String(sizes.beyond),
      "compact records, %": ((100 * sizes.compact) / sizes.records).toFixed(0),
    };
  });
}

/** Instance 0 writes in the week before the split. */
function week(
  { writes, edit, make }: Workload,
  from: Side,
  instance: number,
  rng: Rng,
  sizes: Record<"records" | "compact" | "beyond", number>,
) {
  const [items, changed] = [new Map(from.items), new Set<string>()];
  let { version } = from;
  for (let write = 0; write < writes; write++) {
    const ms = 1_800_000_000_000 + Math.floor(WEEK_MS * (Math.sign(instance) + write / writes)) + instance;
    const updatedAt = new Date(ms).toISOString();
    for (const path of version === undefined ? [] : edit(items, rng, updatedAt))
      changed.add(path).add(path.split("/")[0] as string);
    const document = { updatedAt, items: make === newTodo ? [...items.values()] : Object.fromEntries(items) };
    const written = { value: Buffer.from(JSON.stringify(document)), contentType: "application/json" };
    const changes = recordChanges(version === undefined ? [] : [version], written, {}, primitives) as Uint8Array;
    const actor = {
      instance: instance + 1,
      boot: 1 + Math.floor((RESTARTS_A_WEEK * write) / writes),
      birth: 1,
      chain: 0,
    };
    const seen = version?.clock ?? VersionVector.EMPTY;
    const dot = { actor, n: seen.get(actor) + 1 };
    version = { ...written, changes, dot, clock: seen.with(dot), stamp: (ms * 1024) as Stamp };
    sizes.records++;
    sizes.compact += Number(changes[0] === 3);
    sizes.beyond = Math.max(sizes.beyond, changes.length - written.value.length);
  }
  return { items, changed, version: version as MergeVersion };
}

/** Few questions would prove nothing if the merge dropped changes. */
function checkNoneLost(merged: unknown, sides: readonly ReturnType<typeof week>[]): void {
  const { items: all } = merged as { items: { id: string }[] | Record<string, Item> };
  const result: Items = new Map(
    Array.isArray(all) ? all.map((todo): [string, Item] => [todo.id, todo]) : Object.entries(all),
  );
  for (const { items, changed } of sides) {
    for (const path of changed) {
      const [id = "", field] = path.split("/");
      const at = (some: Items): unknown =>
        field === undefined ? some.get(id) : (some.get(id) as Record<string, unknown> | undefined)?.[field];
      const isRemoved = field !== undefined && sides.some((side) => !side.items.has(id));
      if (isRemoved || sides.every((side) => side.changed.has(path))) continue;
      if (JSON.stringify(at(result)) !== JSON.stringify(at(items)))
        throw new Error(`the merge has lost a change of ${path}`);
    }
  }
}
