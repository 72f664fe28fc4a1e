/** Merges a path and those below it (decision 62 has the steps). */
import type { Stamp } from "../base/hlc.js";
import type { Ancestors } from "./ancestors.js";
import { combined, summed } from "./combining.js";
import { carriedAncestor } from "./earlier.js";
import { canonicalJson, isJsonList, isJsonNumber, sameJson, type Json } from "./json.js";
import { Judge, withoutDecided, withoutRepeatedOrders, withoutSuperseded, type Same } from "./judging.js";
import { CANDIDATE_MARKS_MAX, carriedBy, marksOfChanges, type Carried } from "./record/carried.js";
import { joinEqual, joinParts, joinWholes, takenAmong } from "./record/joining.js";
import { coversAll, unionOf, type Marks } from "./record/marks.js";
import { leafOf, type ChangeNode, type Question, type Tally } from "./record/record.js";
import { ORDER } from "./record/trail.js";
import { setterOf } from "./setter.js";
import { siteField } from "./settings.js";
import { inSameOrder, interleaved, isKeyed, putTogether, type Parts, type Shape } from "./shapes.js";
import { hasSeen, hasUnseenEntry, type Level, type Side, type Site } from "./site.js";
import type { Candidate, MergeOptions, OpenPath, Place } from "./types.js";

export interface Outcome {
  /** Without open paths. */
  readonly value: Json | undefined;
  /** With a candidate at each open path. */
  readonly draft: Json | undefined;
  /** The record of `draft`, if the walk makes one. */
  readonly node: ChangeNode | undefined;
}

export interface WalkOptions extends Pick<MergeOptions, "mergeText" | "decide"> {
  readonly ancestors: Ancestors;
  /** Whether the whole value is a text. */
  readonly isText: boolean;
  /** Whether a write follows, which needs the record of the merged value. */
  readonly isRecorded: boolean;
}

export class Walk {
  readonly open: OpenPath[] = [];
  /** The same, if a write follows. */
  readonly questions: Question[] = [];
  readonly #unequal = new Map<Json, Json>();

  constructor(private readonly options: WalkOptions) {}

  /**
   * `taking`: the sides that are still in the running. The others only help to find ancestors. `isSifted`: the decided
   * candidates are out already.
   */
  merge(site: Site, taking: readonly Side[], isSifted = false): Outcome {
    const sides = withoutSuperseded(taking);
    const [first] = sides as [Side];
    const { rules } = site.trail;
    if (sides.length === 1) {
      const others = taking.map(({ at }) => at);
      return plain(
        first.at.value,
        this.options.isRecorded ? takenAmong(first.at, others, rules.has("sum")) : undefined,
      );
    }
    const isEqual = sides.every(({ at }) => sameJson(at.value, first.at.value, this.#unequal));
    // Equal numbers may hide changes: 10 became 9 twice.
    if (isEqual && !rules.maySum) return this.#equal(sides);

    // A carrier's clock covers the other candidates, which its value lacks. So its parts, lines and increments cannot be
    // merged with those of others. Only a rule that a list has got meanwhile takes its candidates apart, while all are there.
    const isCarried = sides.some(isCarrier);
    const mayPart = !isCarried || (!isSifted && (rules.rule === "set" || typeof rules.rule === "object"));
    const shape = first.at.isWhole || !mayPart ? undefined : site.shapeOf(sides);
    if (shape !== undefined) return this.#mergeParts(site, sides, shape);
    const undecided = isSifted ? sides : withoutDecided(sides);
    if (undecided.length < sides.length) return this.merge(site, undecided, true);
    const isSum = rules.rule === "sum" && sides.every(({ at }) => isJsonNumber(at.value));
    const isCount = rules.rule === "count" && sides.some(({ at }) => at.node?.entry?.tally !== undefined);
    const sum = (isSum || isCount) && !isCarried ? summed(site, sides, this.options.ancestors) : undefined;
    if (sum !== undefined) return this.#made(isCount ? String(sum.value) : sum.value, sides, sum.tally);
    if (isEqual) {
      return (isSum || isCount) && (carriesUnknown(sides) || this.#mayHideChanges(site, sides))
        ? this.#ask(site, sides, "unknown")
        : this.#equal(sides);
    }
    const judge = new Judge(this.options.ancestors, site, sameJson);
    const changed = judge.withoutUnchanged(sides);
    return changed.length < sides.length ? this.merge(site, changed, true) : this.#settle(site, sides, judge);
  }

  #equal(sides: readonly Side[]): Outcome {
    return plain(sides.at(-1)?.at.value, this.options.isRecorded ? joinEqual(sides) : undefined);
  }

  #made(value: Json | undefined, sides: readonly Side[], tally?: Tally): Outcome {
    if (!this.options.isRecorded) return plain(value, undefined);
    const entry = joinWholes(
      sides.map(({ at }) => at),
      value === undefined,
    );
    return plain(value, leafOf({ ...entry, tally }));
  }

  /** Equal decisions about one conflict are one decision. */
  #mayHideChanges(site: Site, [first, ...others]: readonly Side[]): boolean {
    const { ancestors } = this.options;
    const one = first as Side;
    const isSettled = (other: Side): boolean =>
      (hasSeen(one, other) && hasSeen(other, one)) ||
      ancestors.between(site, one.version.clock, other.version.clock) === "open";
    return !others.every(isSettled);
  }

  /** The sides differ, and none of them is known to be unchanged. */
  #settle(site: Site, sides: readonly Side[], judge: Judge): Outcome {
    const { ancestors, mergeText, isText } = this.options;
    if (carriesUnknown(sides)) return this.#ask(site, sides, "unknown");
    const isConflict = judge.isConflict(sides);
    if (site.way?.shape === "[]") {
      // An addition wins, so it does not matter whether the others have removed the element or never had it.
      const lacking = sides.filter(({ at }) => at.value === undefined);
      const isAdded = (side: Side): boolean =>
        side.at.value !== undefined &&
        (isConflict || lacking.every(({ version }) => hasUnseenEntry(side, version.clock)));
      const added = sides.find(isAdded);
      if (added !== undefined) return this.#equal(sides.filter((side) => !lacking.includes(side)));
    }
    const rule = site.trail.rules.rule ?? (isText ? "text" : undefined);
    const isRuled = isConflict && !(rule === "text" && sides.some(isCarrier));
    const result = isRuled ? combined(rule, site, sides, { ancestors, mergeText }) : undefined;
    if (result !== undefined) return this.#made(result.value, sides);
    return this.#ask(site, sides, isConflict ? "conflict" : "unknown");
  }

  #ask(site: Site, sides: readonly Side[], kind: OpenPath["kind"]): Outcome {
    const { ancestors, decide, isRecorded } = this.options;
    const candidates = candidatesOf(sides);
    const draft = candidates.findLast(({ value }) => value !== undefined)?.value;
    const carried = carriedAt(sides);
    const ancestor = carried.length > 0 ? carriedAncestor(site, carried) : ancestors.common(site, sides);
    const open = Object.assign(placeOf(site), { kind, ancestor, candidates });
    if (isRecorded) {
      const { node } = this.#made(draft, sides);
      const question = {
        ...open,
        candidates: candidates.map((each) => ({ ...each, marks: marksOf(each, sides), setter: setterOf(each, sides) })),
      };
      this.questions.push(question);
      return { value: undefined, draft, node: { ...(node as ChangeNode), open: "here", question } };
    }
    const decided = decide?.(open);
    if (decided !== undefined) return plain(decided.value, undefined);
    this.open.push(open);
    return { value: undefined, draft, node: undefined };
  }

  #mergeParts(site: Site, sides: readonly Side[], shape: Shape): Outcome {
    const places = sides.map((side) => site.sides.indexOf(side));
    const levels = places.map((place) => site.levels(shape)[place] as Level);
    const parts = levels.map((level) => level.parts as Parts);
    const within = (child: Site): Side[] => places.map((place) => child.sides[place] as Side);
    const { isRecorded } = this.options;
    const nodes = new Map<string, ChangeNode | undefined>();

    let orders = parts.map((each) => [...each.keys()]);
    if (isKeyed(shape)) {
      const order = site.order(shape);
      const { draft, node } = this.#mergeOrder(order, within(order), (key) => within(site.below(shape, key)));
      orders = [keysOf(draft), ...orders];
      nodes.set(ORDER, node);
    }
    const maySum = site.trail.rules.maySum;
    const [values, drafts]: [[string, Json][], [string, Json][]] = [[], []];
    for (const key of interleaved(orders)) {
      const last = parts.at(-1)?.get(key);
      let outcome = plain(last, undefined);
      if (maySum || !parts.every((each) => sameJson(each.get(key), last, this.#unequal))) {
        // An answer about the order may name an element that no version has.
        if (parts.every((each) => !each.has(key))) continue;
        const child = site.below(shape, key);
        outcome = this.merge(child, within(child));
        if (isRecorded) nodes.set(child.trail.token, outcome.node);
      }
      if (outcome.value !== undefined) values.push([key, outcome.value]);
      if (outcome.draft !== undefined) drafts.push([key, outcome.draft]);
    }
    const value = putTogether(shape, values);
    const isComplete = values.length === drafts.length && values.every(([, part], at) => part === drafts[at]?.[1]);
    const shaped = sides.map(({ version }, at) => ({ version, at: (levels[at] as Level).at }));
    const node = isRecorded ? joinParts(shaped, shape, nodes) : undefined;
    return { value, draft: isComplete ? value : putTogether(shape, drafts), node };
  }

  /** The order is one more field, but two orders are the same as long as the elements that both have are. */
  #mergeOrder(site: Site, taking: readonly Side[], element: (key: string) => readonly Side[]): Outcome {
    let sides = taking;
    const keys = new Map(taking.map(({ at }) => [at.value, keysOf(at.value)]));
    const orders = (): string[][] => sides.map(({ at }) => keys.get(at.value) as string[]);
    const all = interleaved(orders());
    if (!orders().every((order) => inSameOrder(all, order))) {
      sides = withoutRepeatedOrders(withoutDecided(withoutSuperseded(sides)));
      // Where an element was put when it was added is no change of the order.
      const added = new Set(sides.every(isCarrier) ? [] : all.filter((key) => comesOrGoes(element(key), sides)));
      const settled = (ids: Json | undefined): string[] =>
        (keys.get(ids) ?? keysOf(ids)).filter((key) => !added.has(key));
      const same: Same = (a, b) => inSameOrder(settled(a), settled(b));
      const judge = new Judge(this.options.ancestors, site, same);
      sides = judge.withoutUnchanged(sides);
      const differ = sides.some((a, at) => sides.slice(0, at).some((b) => !same(a.at.value, b.at.value)));
      if (differ) return this.#settle(site, sides, judge);
    }
    const ids = new Map(
      sides.flatMap(({ at }) => (at.value as Json[]).map((id, place) => [keys.get(at.value)?.[place], id])),
    );
    const order = interleaved(orders()).map((key) => ids.get(key) as Json);
    return plain(order, this.#equal(sides).node);
  }
}

/** Whether one of `sides` has missed the element's addition, or a removal that is not in question. */
function comesOrGoes(element: readonly Side[], sides: readonly Side[]): boolean {
  return element.some(({ at: { entry }, version: { clock } }) => {
    if (!entry.isExact || entry.earlier[0]?.kept.kind === "open") return false;
    if (sides.every(({ version }) => coversAll(version.clock, entry.marks))) return false;
    return !entry.isAbsent || !element.some((other) => other.at.value !== undefined && hasUnseenEntry(other, clock));
  });
}

/** Whether the side's value is a carried candidate, of which no later write has changed a part. */
function isCarrier({ at: { node } }: Side): boolean {
  return carriedBy(node?.entry) !== undefined && node?.children === undefined;
}

function carriedAt(sides: readonly Side[]): Carried[] {
  return sides.flatMap(({ at }) => carriedBy(at.node?.entry) ?? []);
}

/** Carried candidates look like changes, which they may not be. */
function carriesUnknown(sides: readonly Side[]): boolean {
  return carriedAt(sides).some(({ kind }) => kind === "unknown");
}

/** If there are many, the dots of the versions stand for them. */
function marksOf({ versions }: Candidate, sides: readonly Side[]): Marks {
  const holders = sides.filter(({ index }) => versions.includes(index));
  const marks = unionOf(holders.map(({ at }) => marksOfChanges(at)));
  return marks.length <= CANDIDATE_MARKS_MAX ? marks : unionOf(holders.map(({ version }) => [version.dot]));
}

function plain(value: Json | undefined, node: ChangeNode | undefined): Outcome {
  return { value, draft: value, node };
}

export function keysOf(ids: Json | undefined): string[] {
  return isJsonList(ids) ? ids.map(canonicalJson) : [];
}

export function placeOf({ trail: { steps, pointer: path }, way }: Site): Place {
  return way?.isOrder === true ? { path, steps, order: { by: way.shape.slice(1) } } : { path, steps };
}

function candidatesOf(sides: readonly Side[]): Candidate[] {
  const candidates: { value: Json | undefined; versions: number[]; stamp: Stamp }[] = [];
  for (const { at, index } of sides) {
    const same = candidates.find(({ value }) => sameJson(value, at.value));
    if (same === undefined) candidates.push({ value: at.value, versions: [index], stamp: at.stamp as Stamp });
    else {
      same.versions.push(index);
      same.stamp = Math.max(same.stamp, at.stamp) as Stamp;
    }
  }
  for (const { versions } of candidates) versions.sort((a, b) => a - b);
  const sites = sides[0]?.version.sites;
  if (sites) for (const each of candidates) Object.assign(each, siteField(sites[setterOf(each, sides) ?? -1]));
  return candidates.sort((a, b) => a.stamp - b.stamp);
}
