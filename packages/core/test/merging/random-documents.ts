/** Random histories of a document with parts of every kind, at three sites. Each value is written once, as `SECRET7`. */
import { Rng } from "../../src/base/rng.js";
import type { ChangesSetting } from "../../src/merging/values/rules.js";
import { meet, sites, type Site } from "./sites.js";
import type { Read } from "./support.js";

type Value = Site["value"];

export const RULES = { "/set": "set", "/text": "text", "/sum": "sum" } as const;
const FIELDS = ["title", "salary", "diagnosis"];
const STEPS = 14;

export function firstDocument(fresh: () => string): Value {
  return {
    title: fresh(),
    salary: fresh(),
    nested: { title: fresh() },
    byName: { [fresh()]: true },
    set: [fresh(), fresh()],
    list: [fresh(), fresh(), fresh()],
    items: [1, 2, 3].map(() => ({ id: fresh(), title: fresh() })),
    text: [fresh(), "", fresh(), "", fresh(), ""].join("\n"),
    sum: 0,
  };
}

/** Adds, replaces, moves or removes one part of the document. */
export function editAtRandom(document: Value, rng: Rng, fresh: () => string): void {
  const editFields = (object: Value): void => {
    const name = rng.pick(FIELDS);
    if (rng.chance(0.35)) delete object[name];
    else object[name] = fresh();
  };
  const editList = (list: Value[], make: () => Value, change?: (element: Value) => Value): void => {
    const at = rng.below(Math.max(1, list.length));
    const verb = list.length === 0 ? "insert" : rng.pick(["insert", "remove", ...(change ? ["change", "move"] : [])]);
    if (verb === "insert") list.splice(at, 0, make());
    else if (verb === "change") list[at] = change!(list[at]);
    else if (verb === "move") list.splice(rng.below(list.length), 0, ...list.splice(at, 1));
    else list.splice(at, 1);
  };
  rng.pick([
    () => editFields(document),
    () => (rng.chance(0.25) ? delete document.nested : editFields((document.nested ??= {}))),
    () => {
      const [name] = Object.keys(document.byName);
      if (name !== undefined && rng.chance(0.5)) delete document.byName[name];
      else document.byName[fresh()] = true;
    },
    () => editList(document.set, fresh),
    () => editList(document.list, fresh, fresh),
    () =>
      editList(
        document.items,
        () => ({ id: fresh(), title: fresh() }),
        (item) => ({ ...item, title: fresh() }),
      ),
    () => {
      const lines = document.text.split("\n");
      editList(lines, fresh, fresh);
      document.text = lines.join("\n");
    },
    () => document.sum++,
  ])();
}

/**
 * Plays a history, in which some saves come from forms that were opened earlier. `look` gets a site after each step.
 */
export function playHistory(seed: number, changes: ChangesSetting | undefined, look: (site: Site) => void): void {
  const rng = new Rng(seed);
  let count = 0;
  const fresh = (): string => `SECRET${++count}`;
  const all = sites(firstDocument(fresh), RULES, changes);
  const forms = new Map<Site, Read>();
  for (let step = 0; step < STEPS; step++) {
    const site = rng.pick(all);
    if (rng.chance(0.3)) site.learn(rng.pick(all));
    else {
      const read = (rng.chance(0.3) && forms.get(site)) || site.read();
      if (rng.chance(0.5)) forms.set(site, site.read());
      const value = structuredClone(site.show(read).value);
      do editAtRandom(value, rng, fresh);
      while (rng.chance(0.4));
      site.edit("put", value, { read, node: site.node });
    }
    look(site);
  }
  look(meet(...all));
}
