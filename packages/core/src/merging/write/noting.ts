/**
 * Notes in a write's record which of its changes are additions, computations and arrivals (record/notes.ts). That
 * needs all changes of the write, because an element is new only if the write has not taken it from somewhere else:
 *
 *     old    { "todo": ["a", "b"], "done": [],    "log": [],       "left": 2 }
 *     next   { "todo": ["b"],      "done": ["a"], "log": ["done"], "left": 1 }
 *
 *     /done   "a" has arrived from /todo
 *     /log    "done" is an addition
 *     /left   a computation, if the write is an update
 */
import { u32At } from "../../base/bytes.js";
import { isBirth } from "../record/births.js";
import type { Cursor } from "../record/cursor.js";
import { ARRIVED, computationName, PLACED, withNote, withWriteName } from "../record/notes.js";
import { OWN } from "../record/marks.js";
import { hashOf, runsOf, tagOf, type Provenance, type Run } from "../record/provenance.js";
import { leafOf, type ChangeNode, type PathEntry } from "../record/record.js";
import { ORDER, type Trail } from "../record/trail.js";
import { sequenceAt } from "../sequences/edits.js";
import type { Item } from "../sequences/sequence.js";
import type { RecordOptions, Start } from "../types.js";
import { valueAt } from "../values/answers.js";
import { countsOf } from "../values/containment.js";
import { canonicalJson, isJsonList, isJsonNumber, isJsonObject, memberOf, sameJson } from "../values/json.js";
import type { Json } from "../values/json.js";
import type { PathStep } from "../values/paths.js";
import { asksAbout, isWholeRule, type RulesAt } from "../values/rules.js";
import { identityIn, isKeyed, possibleShapes, stepTo, takeApart, type Parts } from "../values/shapes.js";
import { withCounters, withLists } from "./creations.js";

/** A path that a write has given a new entry, with its values before and after the write. */
export interface Change {
  readonly trail: Trail;
  readonly old: Cursor;
  readonly next: Json | undefined;
}

/**
 * Adds the notes for these changes to `root`, the write's record, which it modifies. `start` says what the writer's schema
 * has made of the stored value.
 */
export function noteChanges(root: ChangeNode, changes: readonly Change[], options: RecordOptions, start?: Start): void {
  const nodeAt = ({ parent, token }: Trail): ChangeNode | undefined =>
    parent === undefined ? root : nodeAt(parent)?.children?.get(token);
  const notes = new Notes(changes, options, start);
  for (const change of changes) {
    const node = change.next === undefined ? undefined : nodeAt(change.trail);
    if (node?.entry !== undefined) notes.add(node, change);
  }
  const { writeId = options.receipt } = options;
  if (notes.hasInsertedId && writeId !== undefined) root.inserters = [u32At(writeId, 0)];
}

/**
 * The name under which a write notes that it has computed `next` from `old`, or 0 if it has assigned `next`. Both are
 * values that a merge does not look into, such as numbers, or the elements of a list without ids.
 */
export function computationOf(old: Json | undefined, next: Json, rules: RulesAt, options: RecordOptions): number {
  const { purpose, isBlind, writeId = options.receipt } = options;
  const isComputed = (was: Json | undefined, is: Json, at: RulesAt): boolean => {
    if (isJsonNumber(is)) {
      const isRelative = at.rule === "sum" ? isBlind !== true : purpose === "compute" && asksAbout(at.rule);
      return isRelative && !sameJson(was ?? 0, is);
    }
    if (typeof is === "string") {
      const isExtended = typeof was === "string" && was !== "" && was !== is && is.startsWith(was);
      return isExtended && purpose === "compute" && asksAbout(at.rule);
    }
    if (isJsonObject(is) && isJsonObject(was))
      return Object.entries(is).some(([name, part]) => isComputed(memberOf(was, name), part, at.below(name)));
    if (!isJsonList(is) || !isJsonList(was ?? []) || !asksAbout(at.rule)) return false;
    const before = (was ?? []) as readonly Json[];
    if (is.length !== before.length)
      return is.length > before.length && (purpose === "compute" || (purpose !== "assign" && !isWholeRule(at.rule)));
    return is.some((element, place) => isComputed(before[place], element, at.below("*")));
  };
  return isComputed(old, next, rules) ? computationName(writeId) : 0;
}

class Notes {
  /** Whether the write has inserted an element with an id. */
  hasInsertedId = false;
  /**
   * The elements that the write has taken out of a list, by their ids or contents. Each has a function that returns its
   * `source`, the number by which a merge recognizes the element wherever concurrent writers have put it.
   */
  #departures: Map<string, (() => number)[]> | undefined;

  constructor(
    private readonly changes: readonly Change[],
    private readonly options: RecordOptions,
    private readonly start: Start | undefined,
  ) {}

  add(node: ChangeNode, { trail, old, next }: Change): void {
    const entry = node.entry as PathEntry;
    const isOpen = old.node?.open !== undefined;
    if (trail.token === ORDER) {
      node.entry = { ...entry, provenance: entry.provenance && withMovesNoted(entry.provenance) };
    } else if (entry.provenance !== undefined) {
      if (isJsonList(next)) this.#noteElements(trail, node, old.value, next);
    } else if (isOpen || old.isWhole) {
      return;
    } else if ((old.value ?? null) === null) {
      this.#noteCreated(trail, node, next as Json, entry);
      if (this.#startsCount(trail, next as Json) && !this.#hasArrived(trail.step)) this.#noteComputed(node);
      this.#nameInsertion(trail, node);
    } else if ((this.options.purpose === "compute" || trail.rules.has("sum")) && asksAbout(trail.rules.rule)) {
      if (computationOf(old.value, next as Json, trail.rules, this.options) !== 0) this.#noteComputed(node);
    }
  }

  /**
   * Whether an update may have counted from nothing by creating this value, as `(votes ?? 0) + 1` does. If the bucket
   * declares counters in the value, its other numbers are taken for constants, such as the price beside a quantity.
   */
  #startsCount({ rules }: Trail, value: Json): boolean {
    return this.options.purpose === "compute" && !rules.maySum && hasNumber(value);
  }

  #noteComputed(node: ChangeNode): void {
    const { writeId = this.options.receipt } = this.options;
    const entry = node.entry as PathEntry;
    const [last] = entry.earlier;
    if (last !== undefined && !isBirth(last.kept)) node.entry = withNote(entry, computationName(writeId));
  }

  /**
   * An id normally tells that two attempts of a write have inserted one element. But if a concurrent write repeats any
   * id, the list is merged as one without ids, and only the write's name tells that (I2711).
   */
  #nameInsertion({ step }: Trail, node: ChangeNode): void {
    const { writeId = this.options.receipt } = this.options;
    const entry = node.entry as PathEntry;
    const isInsertion = typeof step === "object" && step.by !== undefined && entry.earlier[0]?.kept.kind === "absent";
    if (!isInsertion || writeId === undefined) return;
    node.entry = withWriteName(entry, computationName(writeId));
    this.hasInsertedId = true;
  }

  /** Notes the additions and arrivals in a value that the write has created. `creation` is the entry that says so. */
  #noteCreated(trail: Trail, node: ChangeNode, value: Json, creation: PathEntry): void {
    const [absence] = creation.earlier;
    if (absence?.kept.kind === "absent" && this.#hasArrived(trail.step)) {
      // The element's counters and lists are not new. They are recorded as by a put without a context, so that they do
      // not double if another writer moves the element to the same list.
      const assigning = { ...this.options, isBlind: true, hasNoContext: true };
      const bare = leafOf(withNote({ ...creation, tally: undefined, provenance: undefined }, ARRIVED));
      Object.assign(
        node,
        withLists(trail, withCounters(trail, bare, value, assigning), value, absence.since, assigning),
      );
      return;
    }
    if (node.entry?.provenance !== undefined) return this.#noteElements(trail, node, undefined, value as Json[]);
    const mayHaveArrivals = this.#departed().size > 0;
    const apart = mayHaveArrivals || node.children !== undefined ? takeApart([value], trail.rules.rule) : undefined;
    if (apart === undefined || apart.shape === "[]") return;
    for (const [key, part] of apart.parts[0] as Parts) {
      if (!isJsonObject(part) && !isJsonList(part)) continue;
      const below = trail.below(stepTo(apart.shape, key, part));
      const child = node.children?.get(below.token) ?? { entry: undefined, shape: undefined, children: undefined };
      this.#noteCreated(below, child, part, creation);
      if ((child.entry ?? child.children) === undefined) continue;
      node.shape = apart.shape;
      (node.children ??= new Map()).set(below.token, child);
    }
  }

  #hasArrived(step: PathStep | undefined): boolean {
    return typeof step === "object" && step.by !== undefined && this.#departed().has(keyOfStep(step));
  }

  /** Notes which of the elements that the write has put into a list without ids are additions, and which arrivals. */
  #noteElements(trail: Trail, node: ChangeNode, old: Json | undefined, next: readonly Json[]): void {
    const entry = node.entry as PathEntry;
    const provenance = withMovesNoted(entry.provenance as Provenance);
    const added = this.options.purpose === "assign" ? 0 : PLACED;
    const [before, after] = differing(isJsonList(old) ? old : [], next);
    const isWritten = (run: Run): boolean =>
      run.disputed.length === 0 && run.gap !== OWN && (isInserted(run) || run.changed === OWN);
    this.hasInsertedId ||=
      isJsonList(old) && provenance.runs.some(isInserted) && after.some((each) => hasId(each, trail));
    const derived = this.#derivedIn(trail);
    const isPlain = after.length === 0 || (before.length === 0 && derived === undefined && this.#departed().size === 0);
    // An inserted element is not new if the write has removed an equal one, for example by sorting the list.
    const gains = isPlain ? undefined : surplus(after, before);
    const noted = (item: Run, key: string): Run => {
      if (!takeOne(gains, key)) return item;
      if (isInserted(item) && takeOne(derived, key)) {
        // Every writer's schema adds this element. Its tag comes from its content, so that a merge keeps it once.
        const tag = hashOf(`${derived?.get(key)} ${key}`);
        return { ...item, name: (tag - item.index) >>> 0 };
      }
      return { ...item, source: this.#departed().get(key)?.shift()?.() ?? (isInserted(item) ? added : item.source) };
    };
    let end = 0;
    const runs = provenance.runs.flatMap((run): Run | Run[] => {
      const start = (end += run.count) - run.count;
      if (!isWritten(run)) return run;
      if (isPlain) return isInserted(run) ? { ...run, source: added } : run;
      return Array.from({ length: run.count }, (_, at) =>
        noted({ ...run, index: run.index + at, count: 1 }, canonicalJson(next[start + at] ?? null)),
      );
    });
    node.entry = { ...entry, provenance: { ...provenance, runs: isPlain ? runs : runsOf(runs) } };
  }

  /** Counts the elements that the writer's schema has put into this list, by a migration or as a default. */
  #derivedIn({ steps }: Trail): Map<string, number> | undefined {
    const [stored, shown] = this.start?.map((whole) => valueAt(whole, steps)) ?? [];
    return isJsonList(shown) ? surplus(shown, isJsonList(stored) ? stored : []) : undefined;
  }

  #departed(): Map<string, (() => number)[]> {
    if (this.#departures !== undefined) return this.#departures;
    const all = (this.#departures = new Map<string, (() => number)[]>());
    const add = (key: string, source: () => number = () => PLACED): unknown =>
      all.get(key)?.push(source) ?? all.set(key, [source]);
    const addAllIn = (trail: Trail, value: Json | undefined, old: Cursor): void => {
      const { step } = trail;
      if (typeof step === "object" && step.by !== undefined) add(keyOfStep(step));
      const apart = takeApart([value], trail.rules.rule);
      if (apart === undefined && isJsonList(value))
        for (const [at, element] of value.entries())
          add(canonicalJson(element), () => sourceFrom(trail, `${trail.salt(old.marks)} ${at}`));
      else if (apart !== undefined && (apart.shape === "{}" || isKeyed(apart.shape)))
        for (const [key, part] of apart.parts[0] as Parts)
          if (typeof part === "object") addAllIn(trail.below(stepTo(apart.shape, key, part)), part, old);
    };
    // Only a write that changes several paths can move an element from one to another.
    for (const { trail, old, next } of this.changes.length > 1 ? this.changes : []) {
      if (old.isWhole || old.node?.open !== undefined || typeof old.value !== "object") continue;
      if (!isJsonList(old.value) || !isJsonList(next)) {
        addAllIn(trail, old.value, old);
        continue;
      }
      const [before, after, start] = differing(old.value, next);
      const losses = before.length === 0 ? undefined : surplus(before, after);
      let items: readonly Item[] | undefined;
      for (const [at, element] of before.entries()) {
        const key = canonicalJson(element);
        if (!takeOne(losses, key)) continue;
        add(key, () => {
          const item = (items ??= sequenceAt(trail, old).items)[start + at] as Item;
          return item.source > PLACED ? item.source : sourceFrom(trail, String(tagOf(item)));
        });
      }
    }
    return all;
  }
}

function hasId(element: Json, { rules }: Trail): boolean {
  return possibleShapes([[]], rules.rule).some((shape) => isKeyed(shape) && identityIn(element, shape) !== undefined);
}

/** The `source` of an element that leaves the list at `trail`, in which `identity` tells it from the others. */
function sourceFrom(trail: Trail, identity: string): number {
  return Math.max(PLACED + 1, hashOf(`${trail.salt([])} ${identity}`));
}

function keyOfStep({ by, id }: Exclude<PathStep, string>): string {
  return `=${by} ${canonicalJson(id)}`;
}

function isInserted({ born, firstBorn }: Run): boolean {
  return born === OWN && firstBorn === undefined;
}

/** Notes the write's moves within a list. Only a move with a note conflicts with one that contradicts it. */
function withMovesNoted(provenance: Provenance): Provenance {
  const isMove = (run: Run): boolean => run.born === OWN && (provenance.revision === 1 || run.firstBorn !== undefined);
  const runs = provenance.runs.map((run) => (isMove(run) && run.source === 0 ? { ...run, source: PLACED } : run));
  return { ...provenance, runs };
}

/** The two lists without their common start and end, and the length of that start. */
function differing(old: readonly Json[], next: readonly Json[]): [readonly Json[], readonly Json[], number] {
  const shorter = Math.min(old.length, next.length);
  let start = 0;
  let end = 0;
  while (start < shorter && sameJson(old[start], next[start])) start++;
  while (start + end < shorter && sameJson(old[old.length - 1 - end], next[next.length - 1 - end])) end++;
  return [old.slice(start, old.length - end), next.slice(start, next.length - end), start];
}

/** For each content in `one`, how many more elements have it there than in `other`. */
function surplus(one: readonly Json[], other: readonly Json[]): Map<string, number> {
  const counts = new Map(countsOf(one.map(canonicalJson)));
  for (const key of other.map(canonicalJson)) counts.set(key, (counts.get(key) ?? 0) - 1);
  return counts;
}

/** Lowers the count of `key`, and returns whether it was above 0. */
function takeOne(counts: Map<string, number> | undefined, key: string): boolean {
  const count = counts?.get(key) ?? 0;
  if (count > 0) counts?.set(key, count - 1);
  return count > 0;
}

function hasNumber(value: Json): boolean {
  if (isJsonNumber(value)) return !sameJson(value, 0);
  return (isJsonList(value) || isJsonObject(value)) && Object.values<Json>(value as never).some(hasNumber);
}
