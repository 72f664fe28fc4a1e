/** Merges a path and those below it (decision 62 has the steps). */
import type { Ancestors } from "./ancestors.js";
import { branchesAmong, withoutCarrying } from "./branches.js";
import { candidatesOf, markedCandidates } from "./candidates.js";
import { withCarriedSums } from "./carried-sums.js";
import { combined, summed } from "./combining.js";
import { carriedAncestor } from "./earlier.js";
import { isJsonNumber, sameJson, type Json } from "../values/json.js";
import { Judge, withoutDecided, withoutReplaced, withoutSuperseded } from "./judging.js";
import { keysOf, mergedOrder } from "./orders.js";
import { carriedBy, type Carried } from "../record/carried.js";
import { Cursor } from "../record/cursor.js";
import { joinEqual, joinParts, joinWholes, takenAmong } from "./joining.js";
import { leafOf, type ChangeNode, type Entry, type Question } from "../record/record.js";
import { ORDER } from "../record/trail.js";
import type { PathRule } from "../values/rules.js";
import { sequenceGroups, wovenSides } from "../sequences/strands.js";
import { interleaved, isKeyed, putTogether, type Parts, type Shape } from "../values/shapes.js";
import { hasSeen, hasUnseenEntry, isCarrier, type Level, type Side, type Site } from "./merge-path.js";
import type { MergeOptions, OpenPath, Place } from "../types.js";

export interface Outcome {
  /** Without open paths. */
  readonly value: Json | undefined;
  /** With a candidate at each open path. */
  readonly draft: Json | undefined;
  /** The record of `draft`, if the walk makes one. */
  readonly node: ChangeNode | undefined;
}

export interface WalkOptions extends Pick<MergeOptions, "mergeText" | "decide" | "isOfRelease03"> {
  readonly ancestors: Ancestors;
  /** Whether the whole value is a text. */
  readonly isText: boolean;
  /** Whether a write follows, which needs the record of the merged value. */
  readonly isRecorded: boolean;
  /** If set, each question gets the candidate with this place, counted from the newest, or else its oldest. */
  readonly choice?: number;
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
    const { rules } = site.trail;
    const { isOfRelease03 = false } = this.options;
    let sides = withoutSuperseded(taking);
    if (rules.maySum && sides.length > 1 && !isSifted && !isOfRelease03) sides = withCarriedSums(sides, rules.rule);
    const [first] = sides as [Side];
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
    const sequences = isOfRelease03 ? [] : sequenceGroups(sides, this.#ruleAt(site));
    const branches = isOfRelease03 ? [] : branchesAmong(site, sides);
    const groups = [...sequences.map((group) => [...group.keys()]), ...branches];
    const undecided = isSifted ? sides : isOfRelease03 ? withoutDecided(sides) : withoutReplaced(sides, groups);
    if (undecided.length < sides.length) return this.merge(site, undecided, true);
    if (branches.length > 0) return this.#mergeBranches(site, sides, branches);
    const isSum = rules.rule === "sum" && sides.every(({ at }) => isJsonNumber(at.value));
    const isCount = rules.rule === "count" && sides.some(({ at }) => at.node?.entry?.tally !== undefined);
    const sum = (isSum || isCount) && !isCarried ? summed(site, sides, this.options.ancestors) : undefined;
    if (sum !== undefined) return this.#made(isCount ? String(sum.value) : sum.value, sides, { tally: sum.tally });
    if (isEqual) {
      return (isSum || isCount) && (carriesUnknown(sides) || this.#mayHideChanges(site, sides))
        ? this.#ask(site, sides, "unknown")
        : this.#equal(sides);
    }
    const judge = new Judge(this.options.ancestors, site, sameJson);
    const changed = judge.withoutUnchanged(sides);
    if (changed.length < sides.length) return this.merge(site, changed, true);
    const woven = sequences.flatMap((group) => wovenSides(group) ?? []);
    return this.#settle(site, sides, judge, withMerged(sides, woven));
  }

  #ruleAt({ trail }: Site): PathRule | undefined {
    return trail.rules.rule ?? (this.options.isText ? "text" : undefined);
  }

  /** Edits that are in conflict make further candidates. Those of the newest are enough, because the others have the same edits. */
  #mergeBranches(site: Site, sides: readonly Side[], branches: readonly (readonly Side[])[]): Outcome {
    const merged: Side[] = [];
    for (const group of branches) {
      const plainly = withoutCarrying(site, group);
      const shape = plainly.site.shapeOf(plainly.sides) as Shape;
      if (group.length === sides.length) return this.#mergeParts(plainly.site, plainly.sides, shape);
      const holders = group.toSorted((a, b) => Number(isCarrier(a)) - Number(isCarrier(b))).reverse();
      for (const [choice, holder] of holders.entries()) {
        const walk = new Walk({ ...this.options, isRecorded: true, choice });
        const { value, node } = walk.#mergeParts(plainly.site, plainly.sides, shape);
        const at = new Cursor(value, { entry: holder.at.entry, shape, children: node?.children }, holder.at.above);
        merged.unshift({ ...holder, at, group });
        if (group !== branches.at(-1) || walk.open.every(({ candidates }) => candidates.length <= choice + 1)) break;
      }
    }
    return this.#ask(site, withMerged(sides, merged), carriesUnknown(sides) ? "unknown" : "conflict", sides);
  }

  #equal(sides: readonly Side[]): Outcome {
    return plain(sides.at(-1)?.at.value, this.options.isRecorded ? joinEqual(sides) : undefined);
  }

  #made(
    value: Json | undefined,
    sides: readonly Side[],
    details?: Partial<Pick<Entry, "tally" | "provenance">>,
  ): Outcome {
    if (!this.options.isRecorded) return plain(value, undefined);
    const entry = joinWholes(
      sides.map(({ at }) => at),
      value === undefined,
    );
    return plain(value, leafOf({ ...entry, ...details }));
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

  /** The sides differ, and none of them is known to be unchanged. `left`: what remains of them once their sequences are merged. */
  #settle(site: Site, sides: readonly Side[], judge: Judge, left = sides): Outcome {
    const { ancestors, mergeText } = this.options;
    const [{ at, group }] = left as [Side];
    if (left.length === 1) return this.#made(at.value, sides, { provenance: at.entry.provenance });
    if (carriesUnknown(sides)) return this.#ask(site, left, "unknown", sides);
    const isConflict = group?.length === sides.length || judge.isConflict(sides);
    if (site.way?.shape === "[]") {
      // An addition wins, so it does not matter whether the others have removed the element or never had it.
      const lacking = sides.filter(({ at }) => at.value === undefined);
      const isAdded = (side: Side): boolean =>
        side.at.value !== undefined &&
        (isConflict || lacking.every(({ version }) => hasUnseenEntry(side, version.clock)));
      const added = sides.find(isAdded);
      if (added !== undefined) return this.#equal(sides.filter((side) => !lacking.includes(side)));
    }
    const rule = this.#ruleAt(site);
    const isRuled = isConflict && !(rule === "text" && sides.some(isCarrier));
    const result = isRuled ? combined(rule, site, sides, { ancestors, mergeText }) : undefined;
    if (result !== undefined) return this.#made(result.value, sides);
    return this.#ask(site, left, isConflict ? "conflict" : "unknown", sides);
  }

  /** `all`: the sides of which those were made. */
  #ask(site: Site, sides: readonly Side[], kind: OpenPath["kind"], all = sides): Outcome {
    const { ancestors, decide, isRecorded, choice } = this.options;
    const candidates = candidatesOf(sides, site.trail.hashing.text);
    const draft = candidates.findLast(({ value }) => value !== undefined)?.value;
    if (candidates.length === 1 && sides !== all) return this.#made(draft, all);
    const carried = carriedAt(all);
    const ancestor = carried.length > 0 ? carriedAncestor(site, carried) : ancestors.common(site, all);
    const open = Object.assign(placeOf(site), { kind, ancestor, candidates });
    if (choice !== undefined) {
      this.open.push(open);
      return this.#made(candidates[Math.max(0, candidates.length - 1 - choice)]?.value, all);
    }
    if (isRecorded) {
      const { node } = this.#made(draft, all);
      const totals = sides.find((side) => side.totals)?.totals ?? [];
      const question = { ...open, candidates: markedCandidates(candidates, sides), totals };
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

  #mergeOrder(site: Site, taking: readonly Side[], element: (key: string) => readonly Side[]): Outcome {
    const { sides, order, judge } = mergedOrder(site, taking, element, this.options);
    return judge === undefined ? plain(order, this.#equal(sides).node) : this.#settle(site, sides, judge);
  }
}

/** The merged sides in the place of those that they were made of. */
function withMerged(sides: readonly Side[], merged: readonly Side[]): readonly Side[] {
  if (merged.length === 0) return sides;
  return [...sides.filter((side) => !merged.some(({ group }) => group?.includes(side))), ...merged];
}

function carriedAt(sides: readonly Side[]): Carried[] {
  return sides.flatMap(({ at }) => carriedBy(at.node?.entry) ?? []);
}

/** Carried candidates look like changes, which they may not be. */
function carriesUnknown(sides: readonly Side[]): boolean {
  return carriedAt(sides).some(({ kind }) => kind === "unknown");
}

function plain(value: Json | undefined, node: ChangeNode | undefined): Outcome {
  return { value, draft: value, node };
}

export function placeOf({ trail: { steps, pointer: path }, way }: Site): Place {
  return way?.isOrder === true ? { path, steps, order: { by: way.shape.slice(1) } } : { path, steps };
}
