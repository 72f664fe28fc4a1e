/**
 * Splits a merge of JSON values into the rows that a person sees: fields, and elements of lists. A subtree that no
 * version has changed is one row. An *open* path is one with an unresolved conflict.
 */
import {
  RulesAt,
  takesNewest,
  canonicalJson,
  inSameOrder,
  isJsonList,
  isJsonObject,
  limits,
  partsOf,
  pointerOf,
  printJson,
  stampMs,
} from "@kvorum/core";
import {
  sameJson,
  type Held,
  type Json,
  type Merge,
  type MergeRules,
  type OpenPath,
  type PathStep,
} from "@kvorum/core";
import { identityOf, labelsOf, timestampPath, type Group, type Part, type PartValue } from "@kvorum/core/checks";
import { isWoven, wovenOffers } from "./offers.js";
import { joinedLists } from "./rules.js";

/**
 * One path in a JSON value whose concurrent versions are being compared, with what each version, the merge and the
 * common ancestor have there.
 */
interface Place {
  readonly id: string;
  readonly steps: readonly PathStep[];
  readonly rules: RulesAt;
  readonly label?: string | undefined;
  readonly values: readonly (Json | undefined)[];
  /** The merged value at this path. If the path has a conflict, one of the conflicting values stands in for it. */
  readonly result: Json | undefined;
  readonly ancestor: Held | undefined;
}

export class JsonParts {
  /**
   * Whether some conflict in the rows built so far offers *woven* values: ones that combine the changes of several
   * versions (offers.ts). The values offered for it then differ from what the versions themselves hold, so taking a
   * stored version in their place would lose the others' changes.
   */
  isWoven = false;
  readonly #open = new Map<string, OpenPath>();
  readonly #openOrders = new Map<string, OpenPath>();
  /**
   * The paths that have an unresolved conflict somewhere below them. These are split into rows for their children if
   * possible, so that the conflict gets a row of its own.
   */
  readonly #aboveOpen = new Set<string>();
  /**
   * For each path, the indexes of the versions that are known to have changed it, or something below it, since their
   * common ancestor. If the path has no conflict, its row in the displayed comparison names them as having changed it.
   */
  readonly #changers = new Map<string, Set<number>>();
  readonly #ancestors = new Map<string, Held>();
  readonly #unequal = new Map<Json, Json>();
  readonly #isNew: boolean;
  #pathCharsLeft = 4 * limits.mergeViewBytesMax;

  constructor(
    readonly merge: Merge,
    readonly rules: MergeRules,
    readonly ancestor: Held | undefined,
  ) {
    this.#isNew = ancestor !== undefined && ancestor.value === undefined;
    for (const open of merge.open) {
      this.#spend(open.path);
      (open.order === undefined ? this.#open : this.#openOrders).set(open.path, open);
      addWithParents(this.#aboveOpen, open.order === undefined ? parentOf(open.path) : open.path);
    }
    for (const [version, changes] of merge.changed().entries()) {
      const paths = new Set<string>();
      for (const { path, order, ancestor } of changes) {
        this.#spend(path);
        addWithParents(paths, path);
        if (order === undefined && ancestor !== undefined) this.#ancestors.set(path, ancestor);
      }
      for (const path of paths) this.#changers.getOrInsertComputed(path, () => new Set()).add(version);
    }
  }

  root(values: readonly Json[]): Part | Group {
    const { rules, merge, ancestor } = this;
    return this.#node({ id: "", steps: [], rules: RulesAt.root(rules), values, result: merge.draft, ancestor });
  }

  /**
   * Charges a JSON path against the limit for the total length of the paths that are handled while the versions are
   * split into rows for display. The size of the versions does not bound that, because each field below a long name
   * repeats the name in its path. Long paths cost more than their length: V8 hashes very long strings by their length
   * alone, which makes maps of them slow.
   * @throws RangeError if the limit is exceeded
   */
  #spend({ length }: string): void {
    if ((this.#pathCharsLeft -= length * (1 + length / 4096)) < 0)
      throw new RangeError("the paths of this value are too long for a view");
  }

  #node(place: Place): Part | Group {
    const { id, values, result } = place;
    this.#spend(id);
    const placed = Object.assign(placedOf(place), place.label !== undefined && { label: place.label });
    const open = this.#open.get(id);
    const ancestor = open?.ancestor ?? place.ancestor ?? this.#ancestors.get(id);
    if (open !== undefined) {
      const rulePath =
        place.rules.rule === undefined && this.rules[""] !== "attributes" ? timestampPath(open) : undefined;
      const offers = isWoven(open, values) ? wovenOffers(open, values) : values;
      this.isWoven ||= offers !== values;
      return Object.assign(
        placed,
        question(open, offers.map(textOf), ancestor),
        rulePath !== undefined && { rulePath },
      );
    }
    // If the key had no common earlier value, because the writers have each created it (`#isNew`), `#changers` lists
    // every path as added by them. That is ignored, so that a path at which they all agree is shown as one unchanged
    // row.
    const isChanged = this.#aboveOpen.has(id) || (this.#changers.has(id) && !this.#isNew);
    if (!isChanged && values.every((value) => sameJson(value, result, this.#unequal))) {
      return Object.assign(placed, { state: "same" as const, values: [], changedBy: [], result: textOf(result) });
    }
    const group = this.#group({ ...place, ancestor }, id);
    if (group !== undefined) return Object.assign(placed, group);
    const differs = (at: number): boolean => ancestor !== undefined && !sameJson(values[at], ancestor.value);
    const changedBy = [...values.keys()].filter((at) => differs(at) || this.#changers.get(id)?.has(at) === true);
    const rule = takesNewest(place.rules.rule) ? "newest" : place.rules.rule;
    const isRuled = typeof rule === "string" && changedBy.some((at) => !sameJson(values[at], result));
    return {
      ...placed,
      ...(isRuled ? { state: "ruled", rule } : { state: "merged" }),
      ...(ancestor !== undefined && { ancestor: textOf(ancestor.value) }),
      values: values.map(textOf),
      changedBy,
      result: textOf(result),
    };
  }

  /**
   * Splits an object or a list into one row of the displayed comparison for each child. Undefined if the path stays a
   * single row, as for a scalar, an empty object, or something that was added or removed as a whole.
   */
  #group(place: Place, id: string): Pick<Group, "of" | "parts" | "order"> | undefined {
    const { steps, rules, values, result, ancestor } = place;
    const isAlike = isJsonList(result) ? isJsonList : isJsonObject;
    if (!isAlike(result)) return undefined;
    const isWhole = !values.every(isAlike) && values.some((value) => sameJson(value, result));
    if (isWhole && !this.#aboveOpen.has(id)) return undefined;
    const lists = [result, ...values].map((value) => (isAlike(value) ? value : undefined));
    const children = partsOf(lists, this.rules, steps);
    if (children === undefined || children.length === 0) return undefined;
    const before = ancestor && childrenOf(ancestor.value, children[0]?.step);
    const labels = labelsOf(children);
    const parts = children.map(({ step, values: [inResult, ...inVersions] }, at) =>
      this.#node({
        id: id + pointerOf([step]),
        steps: [...steps, step],
        rules: rules.below(step),
        label: labels[at],
        values: inVersions,
        result: inResult,
        ancestor: before && { value: before.get(keyOf(step)) },
      }),
    );
    if (!isJsonList(result)) return { of: "object", parts };
    const order = this.#order({ ...place, values: lists.slice(1) }, id, children[0]?.step);
    if (order === undefined) return { of: "list", parts };
    const named = parts.flatMap(({ identity = "", label }) =>
      label === undefined ? [] : [[identity, label] as const],
    );
    return { of: "list", parts, order: named.length === 0 ? order : { ...order, labels: Object.fromEntries(named) } };
  }

  /**
   * The extra row of the displayed comparison that shows the order of a list's elements. `like` is the last step in the
   * path of any one element, and its `by` names the field that identifies elements, such as `id`. Undefined if there is
   * no such field, as in a set, or if the order has no conflict and each version agrees with the merged order.
   */
  #order({ values, result, ancestor }: Place, id: string, like: PathStep | undefined): Part | undefined {
    if (typeof like !== "object" || like.by === undefined) return undefined;
    const idsOf = (list: Json | undefined): readonly string[] => [...childrenOf(list, like).keys()];
    const orders = values.map(idsOf);
    const listed = (ids: readonly string[]): string => `[${ids.join(",")}]`;
    const placed = { id: `${id}/~order`, name: "order", isOrder: true } as const;
    const open = this.#openOrders.get(id);
    if (open !== undefined) {
      const own = values.map((list) =>
        [...childrenOf(list, like).values()].map((each) => identityOf(each, like.by) ?? null),
      );
      const offers = isWoven(open, own) ? wovenOffers(open, own) : own;
      this.isWoven ||= offers !== own;
      return { ...placed, ...question(open, offers.map(textOf), open.ancestor), joined: undefined };
    }
    const merged = idsOf(result);
    if (orders.every((order) => inSameOrder(order, merged))) return undefined;
    const old = ancestor && idsOf(ancestor.value);
    return {
      ...placed,
      state: "merged",
      values: orders.map(listed),
      result: listed(merged),
      ...(old !== undefined && { ancestor: listed(old) }),
      changedBy: [...orders.keys()].filter((at) => old !== undefined && !inSameOrder(orders[at] ?? [], old)),
    };
  }
}

function question(open: OpenPath, values: readonly PartValue[], ancestor: Held | undefined): Omit<Part, "id" | "name"> {
  const { kind, candidates } = open;
  const joined = joinedLists(candidates.flatMap(({ value }) => (value === undefined ? [] : [value])));
  const times = new Map(candidates.flatMap(({ versions, stamp }) => versions.map((at) => [at, stampMs(stamp)])));
  const sites = new Map(candidates.flatMap(({ versions, site }) => (site ? versions.map((at) => [at, site]) : [])));
  const writers = new Map(
    candidates.flatMap(({ versions, writer }) => (writer ? versions.map((at) => [at, writer]) : [])),
  );
  return {
    state: kind,
    newest: candidates.at(-1)?.versions.at(-1) ?? 0,
    setAt: values.map((_, at) => times.get(at) ?? null),
    ...(writers.size > 0 && { writers: values.map((_, at) => writers.get(at) ?? null) }),
    ...(sites.size > 0 && { sites: values.map((_, at) => sites.get(at) ?? null) }),
    ...(ancestor !== undefined && { ancestor: textOf(ancestor.value) }),
    values,
    changedBy: kind === "unknown" ? [] : candidates.flatMap(({ versions }) => versions).sort((a, b) => a - b),
    ...(joined !== undefined && { joined: printJson(joined) }),
  };
}

function placedOf({ id, steps }: Place): Pick<Part, "id" | "name" | "identity"> {
  const step = steps.at(-1) ?? "";
  if (typeof step === "string") return { id, name: step };
  const identity = keyOf(step);
  return { id, name: typeof step.id === "string" ? step.id : `${step.by ?? ""} ${identity}`.trim(), identity };
}

/**
 * The members of an object by name, or the elements of a list by identity. `like` is the last step in the path of any
 * one child: a string for an object's member, and an object for a list's element. An element's identity is the JSON of
 * its field `like.by`, or without `by` of the whole element.
 */
function childrenOf(value: Json | undefined, like: PathStep | undefined): ReadonlyMap<string, Json> {
  if (typeof like !== "object") return new Map(isJsonObject(value) ? Object.entries(value) : []);
  const { by } = like;
  const idOf = (element: Json): Json => (by !== undefined && isJsonObject(element) ? (element[by] ?? null) : element);
  return new Map(isJsonList(value) ? value.map((element) => [canonicalJson(idOf(element)), element]) : []);
}

function keyOf(step: PathStep): string {
  return typeof step === "string" ? step : canonicalJson(step.id);
}

function parentOf(path: string): string | undefined {
  return path === "" ? undefined : path.slice(0, path.lastIndexOf("/"));
}

function addWithParents(paths: Set<string>, first: string | undefined): void {
  for (let path = first; path !== undefined && !paths.has(path); path = parentOf(path)) paths.add(path);
}

function textOf(value: Json | undefined): PartValue {
  return value === undefined ? null : printJson(value);
}
