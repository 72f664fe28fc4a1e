/** Replicas of one document that take writes while they are apart, and meet again. */
import { KVORUM_PATCH_TYPE } from "../../src/merging/values/patch.js";
import type { ChangesSetting, MergeRules } from "../../src/merging/values/rules.js";
import { merge } from "../../src/versions/merge.js";
import { DocumentKey } from "./document-key.js";

/** Tests reach into documents of any shape. */
type Edited = ReturnType<typeof JSON.parse>;

export class Site extends DocumentKey {
  constructor(
    readonly name: string,
    readonly node: number,
    rules: MergeRules,
    changes: ChangesSetting | undefined,
    clock: { stamp: number },
  ) {
    super(rules, changes, clock);
  }

  get value(): Edited {
    return this.show().value;
  }

  /** The candidates of each question. */
  get questions(): Record<string, unknown[]> {
    return Object.fromEntries(
      this.show().questions.map(({ path, candidates }) => [path, candidates.map(({ value }) => value)]),
    );
  }

  update(change: (value: Edited) => unknown, action: "update" | "put" = "update"): this {
    const value = structuredClone(this.value);
    change(value);
    return this.#wrote(action, value, { read: this.read() });
  }

  /** As a form does, with the context of a read. */
  save(fields: object): this {
    return this.update((value) => Object.assign(value, fields), "put");
  }

  replace(value: unknown): this {
    return this.#wrote("put", value, {});
  }

  patch(operations: object): this {
    return this.#wrote("patch", operations, { contentType: KVORUM_PATCH_TYPE });
  }

  decide(answers: object): this {
    return this.#wrote("decide", answers, {});
  }

  learn(...others: Site[]): this {
    for (const other of others) this.state = merge(this.state, other.state, "siblings");
    return this;
  }

  #wrote(action: Parameters<DocumentKey["edit"]>[0], value: unknown, how: object): this {
    const done = this.edit(action, value, { ...how, node: this.node, writer: this.name });
    if (typeof done === "string") throw new Error(done);
    return this;
  }
}

/** Three sites that all have this value. */
export function sites(first: unknown, rules: MergeRules = {}, changes?: ChangesSetting): [Site, Site, Site] {
  const clock = { stamp: 1_800_000_000_000 * 1024 };
  const [a, b, c] = ["a", "b", "c"].map((name, at) => new Site(name, at + 1, rules, changes, clock)) as [
    Site,
    Site,
    Site,
  ];
  if (first !== undefined) meet(a.replace(first), b, c);
  return [a, b, c];
}

/** Returns the first. */
export function meet(...all: Site[]): Site {
  for (const site of all) site.learn(...all);
  return all[0]!;
}
