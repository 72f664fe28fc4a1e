/**
 * Merges a path and those below it, in the steps of decision 62. For example, with the rule `sum` for `/sold`:
 *
 *     ancestor   { "name": "pen", "price": 2, "sold": 10, "tags": ["a"] }
 *     Ada        { "name": "nib", "price": 3, "sold": 11, "tags": ["a", "b"] }
 *     Bob        { "name": "pen", "price": 4, "sold": 12, "tags": ["a", "c"] }
 *
 *     ""         both are objects, so their members are merged (step 2)
 *     /name      "nib": Ada has seen the write that set "pen", and has gone on from it (step 1)
 *     /sold      13 (step 4)
 *     /tags      ["a", "b", "c"] (step 6)
 *     /price     a conflict between 3 and 4 (step 7)
 */
import type { Ancestors } from "./ancestors.js";
import { alikeAmong, branchesAmong, withoutCarrying } from "./branches.js";
import { candidatesOf, markedCandidates } from "./candidates.js";
import { withCarriedSums } from "./carried-sums.js";
import { combined, summed } from "./combining.js";
import { haveOtherIds } from "./derived-values.js";
import { carriedAncestor } from "./earlier.js";
import { isJsonNumber, sameJson, type Json } from "../values/json.js";
import { Judge, withoutReplaced, withoutSuperseded } from "./judging.js";
import { keysOf, mergedOrder } from "./orders.js";
import { carriedBy, carriesAny, isEditedCandidate, marksOfChanges, type Carried } from "../record/carried.js";
import { Cursor } from "../record/cursor.js";
import { joinEqual, joinParts, joinWholes, takenAmong } from "./joining.js";
import { sameMarks, unionOf } from "../record/marks.js";
import { boundOf, leafOf, type ChangeNode, type PathEntry, type CarriedConflict } from "../record/record.js";
import { ORDER } from "../record/trail.js";
import type { PathRule } from "../values/rules.js";
import { mergedSides, sequenceGroups, type SequenceGroup } from "../sequences/groups.js";
import { interleaved, isKeyed, putTogether, type Parts, type Shape } from "../values/shapes.js";
import { hasSeen, hasUnseenEntry, isCarrier, isReadAs05, type Level, type Side, type MergePath } from "./merge-path.js";
import type { MergeOptions, OpenPath, Place } from "../types.js";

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
  /** If set, each question gets the candidate with this place, counted from the newest, or else its oldest. */
  readonly choice?: number;
}

/** A path, and the sides that are still in the running there. The path's other sides only help to find ancestors. */
interface Contest {
  readonly path: MergePath;
  /** At least two. */
  readonly sides: readonly Side[];
  /** Whether they have equal values. */
  readonly isEqual: boolean;
  /** Whether the conflicting values that a write has replaced are out already. That must be judged only once at a path. */
  readonly isSifted: boolean;
}

export class Walk {
  readonly open: OpenPath[] = [];
  /** The same, if a write follows. */
  readonly questions: CarriedConflict[] = [];
  readonly #unequal = new Map<Json, Json>();

  constructor(private readonly options: WalkOptions) {}

  /** The steps in their order. Each gives the outcome, or leaves the path to the next. One that drops sides starts again with the rest. */
  merge(path: MergePath, taking: readonly Side[], isSifted = false): Outcome {
    const sides = this.#dropSuperseded(path, taking, isSifted);
    const [first] = sides as [Side];
    if (sides.length === 1) return this.#take(path, sides);
    const isEqual = sides.every(({ at }) => sameJson(at.value, first.at.value, this.#unequal));
    // Under a sum, equal numbers may hide changes: 10 became 9 twice.
    if (isEqual && !path.trail.rules.maySum) return this.#take(path, sides);
    const contest = { path, sides, isEqual, isSifted };
    return this.#mergeByParts(contest) ?? this.#mergeAsOneValue(contest);
  }

  #mergeAsOneValue(contest: Contest): Outcome {
    const { path, sides } = contest;
    const sequences = sequenceGroups(sides, path.trail, this.#ruleAt(path));
    const judge = new Judge(this.options.ancestors, path, sameJson);
    return (
      this.#followOpenConflict(contest, sequences) ??
      this.#addUp(contest) ??
      this.#dropUnchanged(contest, judge) ??
      this.#applyRuleOrAsk(path, sides, judge, this.#mergeSequences(contest, sequences))
    );
  }

  /** Step 1. A side that has seen all changes of another, and has gone on from there, replaces it. */
  #dropSuperseded({ trail: { rules } }: MergePath, taking: readonly Side[], isSifted: boolean): readonly Side[] {
    const sides = withoutSuperseded(taking);
    return rules.maySum && sides.length > 1 && !isSifted ? withCarriedSums(sides, rules.rule) : sides;
  }

  /** The value that these sides all have. The entries above it will be joined with those of the other sides, so it may need one of its own. */
  #take({ trail, sides: all }: MergePath, sides: readonly Side[]): Outcome {
    const { at } = sides.at(-1) as Side;
    if (!this.options.isRecorded) return plain(at.value, undefined);
    const node = sides.length === 1 ? at.node : joinEqual(sides);
    const isAlike = sides.every((side) => sameMarks(side.at.above.entry.marks, at.above.entry.marks));
    const others = all.map((side) => side.at);
    return plain(
      at.value,
      isAlike ? takenAmong(new Cursor(at.value, node, at.above), others, trail.rules.has("sum")) : node,
    );
  }

  /**
   * Step 2. Objects, sets and lists with ids are merged part by part.
   *
   * That does not work for a carried conflicting value: its clock covers the other values of its conflict, so their parts would
   * count as removed. Only a rule that a list has got meanwhile takes such values apart, while all of them are there.
   */
  #mergeByParts({ path, sides, isSifted }: Contest): Outcome | undefined {
    const { rule } = path.trail.rules;
    const mayPart = !sides.some(isCarrier) || (!isSifted && (rule === "set" || typeof rule === "object"));
    const shape = sides[0]?.at.isWhole === true || !mayPart ? undefined : path.shapeOf(sides);
    return shape === undefined || haveOtherIds(path, sides, shape) ? undefined : this.#mergeParts(path, sides, shape);
  }

  /** Step 3. Where a conflict was open before, a resolution replaces the values that it has seen, and the edits of one value merge. */
  #followOpenConflict(
    { path, sides, isSifted }: Contest,
    sequences: readonly SequenceGroup<Side>[],
  ): Outcome | undefined {
    const branches = branchesAmong(path, sides);
    const groups = [...sequences.map((group) => [...group.keys()]), ...branches];
    const left = isSifted ? sides : withoutReplaced(sides, groups);
    if (left.length < sides.length) return this.merge(path, left, true);
    return branches.length > 0 ? this.#mergeBranches(path, sides, branches) : undefined;
  }

  /** Step 4. A counter gets each side's increments once. Equal values that are no such counter are the result. */
  #addUp({ path, sides, isEqual }: Contest): Outcome | undefined {
    const { rule } = path.trail.rules;
    const isCounter =
      rule === "sum"
        ? sides.every(({ at }) => isJsonNumber(at.value))
        : rule === "count" && sides.some(({ at }) => at.node?.entry?.tally !== undefined);
    const sum = isCounter && !sides.some(isCarrier) ? summed(path, sides, this.options.ancestors) : undefined;
    if (sum !== undefined)
      return this.#made(rule === "count" ? String(sum.value) : sum.value, sides, { tally: sum.tally });
    if (!isEqual) return undefined;
    const isInDoubt = isCounter && (carriesUnknown(sides) || this.#mayHideChanges(path, sides));
    return isInDoubt ? this.#ask(path, sides, "unknown") : this.#take(path, sides);
  }

  /** Step 5. A side that still has the ancestor's value has not changed the path, even if its record cannot tell. */
  #dropUnchanged({ path, sides }: Contest, judge: Judge): Outcome | undefined {
    const changed = judge.withoutUnchanged(sides);
    return changed.length < sides.length ? this.merge(path, changed, true) : undefined;
  }

  /** Step 6. Lists without ids, and texts, are merged item by item. Each group leaves one side, or one for each conflicting value. */
  #mergeSequences({ path, sides }: Contest, sequences: readonly SequenceGroup<Side>[]): readonly Side[] {
    const merged = sequences.flatMap((group) => mergedSides(group, path.trail) ?? []);
    return withMerged(sides, merged);
  }

  #ruleAt({ trail }: MergePath): PathRule | undefined {
    return trail.rules.rule ?? (this.options.isText ? "text" : undefined);
  }

  /** Edits that are in conflict make further candidates. Those of the newest are enough, because the others have the same edits. */
  #mergeBranches(path: MergePath, sides: readonly Side[], branches: readonly (readonly Side[])[]): Outcome {
    if (branches[0]?.length === sides.length) {
      const plainly = withoutCarrying(path, branches[0]);
      return this.#mergeParts(plainly.path, plainly.sides, plainly.path.shapeOf(plainly.sides) as Shape);
    }
    const kind = carriesUnknown(sides) ? "unknown" : "conflict";
    const merged = kind === "conflict" ? this.#mergeAlike(path, sides) : [];
    const others = branches.filter(([first]) => !merged.some(({ group }) => group?.includes(first as Side)));
    for (const group of others) {
      for (let choice = 0, hasMore = true; hasMore && choice < group.length; choice++) {
        const { side, open } = this.#mergeGroup(path, group, choice);
        merged.unshift(side);
        hasMore = group === others.at(-1) && open.some(({ candidates }) => candidates.length > choice + 1);
      }
    }
    return this.#ask(path, withMerged(sides, merged), kind, sides);
  }

  /** Merges sides of one shape into one candidate, which has this `choice` at each of the conflicts `open`. */
  #mergeGroup(path: MergePath, group: readonly Side[], choice: number): { side: Side; open: readonly OpenPath[] } {
    const plainly = withoutCarrying(path, group);
    const shape = plainly.path.shapeOf(plainly.sides) as Shape;
    // A candidate that is being edited keeps its origin and its stamp. Otherwise all changes together make a new one.
    const isEdited = group.some(({ at }) => isEditedCandidate(at.node?.entry));
    const rank = (side: Side): number => (isEdited ? Number(isCarrier(side)) : side.at.stamp);
    const holder = group.toSorted((a, b) => rank(a) - rank(b)).at(-1 - choice) as Side;
    const walk = new Walk({ ...this.options, isRecorded: true, choice });
    const { value, node } = walk.#mergeParts(plainly.path, plainly.sides, shape);
    const marks = unionOf(group.map(({ at }) => marksOfChanges(at)));
    const entry = isEdited ? holder.at.entry : { ...boundOf(marks, marks, holder.at.entry.stamp), isExact: true };
    const at = new Cursor(value, { entry, shape, children: node?.children }, holder.at.above);
    return { side: { ...holder, at, group }, open: walk.open };
  }

  /**
   * Where one writer has removed a value or changed its type, the changes of the others still merge with each other (I1473).
   * If they are in conflict too, each stays a candidate as it was written. Mixed values could not be told apart by their marks.
   */
  #mergeAlike(path: MergePath, sides: readonly Side[]): Side[] {
    const merged = alikeAmong(path, sides)
      .map((group) => this.#mergeGroup(path, group, 0))
      .flatMap(({ side, open }) => (open.length === 0 ? side : []));
    const isSum = path.trail.rules.rule === "sum" && !isReadAs05(path) && !sides.some(isCarrier);
    const group = isSum ? sides.filter(({ at }) => isJsonNumber(at.value)) : [];
    const sum = group.length > 1 && group.length < sides.length && summed(path, group, this.options.ancestors);
    if (sum) {
      const holder = group.reduce((a, b) => (b.at.stamp >= a.at.stamp ? b : a));
      merged.push({ ...holder, at: new Cursor(sum.value, holder.at.node, holder.at.above), group });
    }
    return merged;
  }

  #equal(sides: readonly Side[]): Outcome {
    return plain(sides.at(-1)?.at.value, this.options.isRecorded ? joinEqual(sides) : undefined);
  }

  #made(
    value: Json | undefined,
    sides: readonly Side[],
    details?: Partial<Pick<PathEntry, "tally" | "provenance">>,
  ): Outcome {
    if (!this.options.isRecorded) return plain(value, undefined);
    const entry = joinWholes(
      sides.map(({ at }) => at),
      value === undefined,
    );
    return plain(value, leafOf({ ...entry, ...details }));
  }

  /** Equal decisions about one conflict are one decision. */
  #mayHideChanges(path: MergePath, [first, ...others]: readonly Side[]): boolean {
    const { ancestors } = this.options;
    const one = first as Side;
    const isSettled = (other: Side): boolean =>
      (hasSeen(one, other) && hasSeen(other, one)) ||
      ancestors.between(path, one.version.clock, other.version.clock) === "open";
    return !others.every(isSettled);
  }

  /** Step 7. If each side is known to have changed the path, its rule decides. Otherwise it stays open. `left`: the sides after step 6. */
  #applyRuleOrAsk(path: MergePath, sides: readonly Side[], judge: Judge, left = sides): Outcome {
    const { ancestors, mergeText } = this.options;
    const [{ at, group }] = left as [Side];
    if (left.length === 1) return this.#made(at.value, sides, { provenance: at.entry.provenance });
    if (carriesUnknown(sides)) return this.#ask(path, left, "unknown", sides);
    const isConflict = group?.length === sides.length || judge.isConflict(sides);
    if (path.way?.shape === "[]") {
      // An addition wins, so it does not matter whether the others have removed the element or never had it.
      const lacking = sides.filter(({ at }) => at.value === undefined);
      const isAdded = (side: Side): boolean =>
        side.at.value !== undefined &&
        (isConflict || lacking.every(({ version }) => hasUnseenEntry(side, version.clock)));
      const added = sides.find(isAdded);
      if (added !== undefined) return this.#equal(sides.filter((side) => !lacking.includes(side)));
    }
    const rule = this.#ruleAt(path);
    const isRuled = isConflict && !(rule === "text" && sides.some(isCarrier));
    const result = isRuled ? combined(rule, path, sides, { ancestors, mergeText }) : undefined;
    if (result !== undefined) return this.#made(result.value, sides);
    if (!isConflict) return this.#ask(path, left, "unknown", sides);
    return this.#ask(path, withMerged(left, this.#mergeAlike(path, left)), "conflict", sides);
  }

  /** `all`: the sides of which those were made. */
  #ask(path: MergePath, sides: readonly Side[], kind: OpenPath["kind"], all = sides): Outcome {
    const { ancestors, decide, isRecorded, choice } = this.options;
    const candidates = candidatesOf(sides, path.trail.hashing.text);
    const draft = candidates.findLast(({ value }) => value !== undefined)?.value;
    if (candidates.length === 1 && sides !== all) return this.#made(draft, all);
    const carried = carriedAt(all);
    const ancestor = carried.length > 0 ? carriedAncestor(path, carried) : ancestors.common(path, all);
    const open = Object.assign(placeOf(path), { kind, ancestor, candidates });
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

  #mergeParts(path: MergePath, sides: readonly Side[], shape: Shape): Outcome {
    const places = sides.map((side) => path.sides.indexOf(side));
    const levels = places.map((place) => path.levels(shape)[place] as Level);
    const parts = levels.map((level) => level.parts as Parts);
    const within = (child: MergePath): Side[] => places.map((place) => child.sides[place] as Side);
    const { isRecorded } = this.options;
    const nodes = new Map<string, ChangeNode | undefined>();

    let orders = parts.map((each) => [...each.keys()]);
    if (isKeyed(shape)) {
      const order = path.order(shape);
      const { draft, node } = this.#mergeOrder(order, within(order), (key) => within(path.below(shape, key)));
      orders = [keysOf(draft), ...orders];
      nodes.set(ORDER, node);
    }
    const maySum = path.trail.rules.maySum;
    const values: [string, Json][] = [];
    const drafts: [string, Json][] = [];
    for (const key of interleaved(orders)) {
      const last = parts.at(-1)?.get(key);
      let outcome = plain(last, undefined);
      if (maySum || !parts.every((each) => sameJson(each.get(key), last, this.#unequal))) {
        // An answer about the order may name an element that no version has.
        if (parts.every((each) => !each.has(key))) continue;
        const child = path.below(shape, key);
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

  #mergeOrder(path: MergePath, taking: readonly Side[], element: (key: string) => readonly Side[]): Outcome {
    const { ancestors, mergeText, isRecorded } = this.options;
    const { sides, moved, order, judge } = mergedOrder(path, taking, element, ancestors);
    if (judge !== undefined) return this.#applyRuleOrAsk(path, sides, judge);
    if (moved === undefined) return plain(order, this.#equal(sides).node);
    if (moved.length > 1) {
      const ruled = combined(this.#ruleAt(path), path, moved, { ancestors, mergeText });
      return ruled === undefined ? this.#ask(path, moved, "conflict", sides) : this.#made(ruled.value, sides);
    }
    const { value, entry } = (moved[0] as Side).at;
    const movers = withoutSuperseded(sides).map(({ at }) => at);
    // A single mover's entry keeps the earlier orders, from which a conflict gets its ancestor.
    const own = movers.length === 1 && !carriesAny(movers[0] as Cursor) ? movers[0]?.node?.entry : undefined;
    const { provenance } = entry;
    return plain(value, isRecorded ? leafOf({ ...(own ?? joinWholes(movers, false)), provenance }) : undefined);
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

export function placeOf({ trail: { steps, pointer: path }, way }: MergePath): Place {
  return way?.isOrder === true ? { path, steps, order: { by: way.shape.slice(1) } } : { path, steps };
}
