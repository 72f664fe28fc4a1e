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
import { byChanges, hasCounted, mayHideChanges, partsInDoubt } from "./equal-changes.js";
import { isJsonList, isJsonNumber, sameJson, type Json } from "../values/json.js";
import { Judge, withoutReplaced, withoutSuperseded } from "./judging.js";
import { keysOf, mergedOrder } from "./orders.js";
import type { Recreations } from "./recreations.js";
import type { RivalMoves } from "./rival-moves.js";
import { carriedBy, carriesAny, isEditedCandidate, marksOfChanges, type Carried } from "../record/carried.js";
import { Cursor } from "../record/cursor.js";
import { joinEqual, joinParts, joinWholes, takenAmong } from "./joining.js";
import { sameMarks, unionOf } from "../record/marks.js";
import { boundOf, leafOf, type ChangeNode, type PathEntry, type CarriedConflict } from "../record/record.js";
import { ORDER } from "../record/trail.js";
import { takesNewest, type PathRule } from "../values/rules.js";
import { mergedSides, sequenceGroups, type SequenceGroup } from "../sequences/groups.js";
import { interleaved, isKeyed, putTogether, stepTo, type Parts, type Shape } from "../values/shapes.js";
import { hasSeen, hasUnseenEntry, isCarrier, type Level, type Side, type MergePath } from "./merge-path.js";
import type { MergeOptions, OpenPath, Place } from "../types.js";
import { withoutRepeatedInsertions } from "./repeated-insertions.js";
import { hasReplacement } from "./replacements.js";

/** The result of merging one path. */
export interface Outcome {
  /** The merged value, without the paths that are in conflict. */
  readonly value: Json | undefined;
  /** The merged value, with one of the conflicting values filled in at each conflict. */
  readonly draft: Json | undefined;
  /** The change record of `draft`. It is built only if the option `isRecorded` is set. */
  readonly node: ChangeNode | undefined;
}

export interface WalkOptions extends Pick<MergeOptions, "mergeText" | "decide"> {
  readonly ancestors: Ancestors;
  readonly recreations: Recreations;
  readonly rivalMoves: RivalMoves | undefined;
  /** Whether the versions are plain text, and not JSON. The rule `text` then applies by default. */
  readonly isText: boolean;
  /** Whether to also build the merged value's change record, which a write that follows the merge needs. */
  readonly isRecorded: boolean;
  /**
   * If set, each conflict is given one of its conflicting values: 0 chooses the newest, 1 the second newest, and so on.
   * A conflict with too few values gets its oldest.
   */
  readonly choice?: number;
}

/**
 * The state of the merge at one path: the sides that no step has dropped yet. The dropped sides are still in
 * `path.sides`, where they help to find the common ancestor.
 */
interface Contest {
  readonly path: MergePath;
  /**
   * The sides that still take part in the merge of this path, because no step has dropped them as superseded or
   * unchanged. There are at least two.
   */
  readonly sides: readonly Side[];
  /** Whether all of `sides`, the sides that still take part in the merge of this path, have the same value. */
  readonly isEqual: boolean;
  /**
   * Whether the path has passed the step that drops needless copies of conflicting values (`#followOpenConflict`).
   * Several writes may each have stored the values of an open conflict again, and that step keeps only one copy of
   * each. It must run only once for a path, because a second run could drop that last copy too.
   */
  readonly isSifted: boolean;
}

export class Walk {
  /**
   * The conflicts that the merge has found. If the merge is made for a write (the option `isRecorded`), they go into
   * `questions` instead.
   */
  readonly open: OpenPath[] = [];
  /**
   * If the option `isRecorded` is set, the merge is made for a write, and collects its conflicts here instead of in
   * `open`. Each comes with the history that the write needs to store the conflicting values again, and so keep the
   * conflict open.
   */
  readonly questions: CarriedConflict[] = [];
  readonly #unequal = new Map<Json, Json>();

  constructor(private readonly options: WalkOptions) {}

  /**
   * Merges the sides `taking` at one path, by trying the seven steps of the merge in order. Each step either returns
   * the result, or leaves the path to the next step. A step that only drops some sides calls this method again with the
   * rest, and with `isSifted` set.
   */
  merge(path: MergePath, taking: readonly Side[], isSifted = false): Outcome {
    const sides = this.#dropSuperseded(path, taking, isSifted);
    const moved = this.options.rivalMoves?.areWithin(sides) ? this.#mergeMoved(path, taking, sides) : undefined;
    if (moved !== undefined) return moved;
    const [first] = sides as [Side];
    if (sides.length === 1) return this.#take(path, sides);
    const isEqual = sides.every(({ at }) => sameJson(at.value, first.at.value, this.#unequal));
    // Equal values need no merge, unless they may stand for different changes: two writers may each have changed 10 to 9.
    if (isEqual && !path.trail.rules.maySum && !mayHideChanges(sides)) return this.#take(path, sides);
    const contest = { path, sides, isEqual, isSifted };
    return this.#keepCreationsApart(contest) ?? this.#mergeByParts(contest) ?? this.#mergeAsOneValue(contest);
  }

  /**
   * If a side has changed a document or an object that another has removed and created again, the two conflict as
   * wholes (recreations.ts). The sides that have the same one are still merged with each other.
   */
  #keepCreationsApart({ path, sides, isEqual }: Contest): Outcome | undefined {
    const { recreations } = this.options;
    const outlived = recreations.outlivedAmong(path, sides);
    if (outlived.length === 0 || sides.some(isCarrier)) return undefined;
    const current = sides.filter((side) => !outlived.includes(side));
    // An upper bound may name a write that has changed something else. A merge by parts asks about no more than differs.
    const hasChanged = (side: Side): boolean => current.some(({ version }) => hasUnseenEntry(side, version.clock));
    if (path.way !== undefined && !outlived.some(hasChanged)) return undefined;
    if (isEqual || takesNewest(path.trail.rules.rule)) return this.merge(path, current);

    const merged: Side[] = [];
    for (let left = sides; left.length > 1;) {
      const older = recreations.outlivedAmong(path, left);
      const group = left.filter((side) => !older.includes(side) && side.at.value !== undefined);
      const result = group.length > 1 && path.shapeOf(group) ? this.#mergeGroup(path, group, 0) : undefined;
      if (result?.open.length === 0) merged.push(result.side);
      left = older;
    }
    return this.#ask(path, withMerged(sides, merged), "conflict", sides);
  }

  /**
   * Merges a path at or above an element that writers have moved to different lists. The merge must go down to that
   * element, even where only one side has changed anything, and report a conflict there.
   */
  #mergeMoved(path: MergePath, taking: readonly Side[], sides: readonly Side[]): Outcome | undefined {
    const contest = { path, sides, isEqual: false, isSifted: false };
    const merge = (): readonly Side[] =>
      this.#mergeSequences(contest, sequenceGroups(sides, path.trail, this.#ruleAt(path)));
    const rivals = this.options.rivalMoves?.conflictAt(path, sides, merge);
    if (rivals !== undefined) return this.#ask(path, rivals, "conflict", [...new Set([...sides, ...rivals])]);
    return (
      this.#keepCreationsApart(contest) ??
      this.#mergeByParts({ ...contest, sides: taking }) ??
      this.#mergeByParts(contest)
    );
  }

  #mergeAsOneValue(contest: Contest): Outcome {
    const { path, sides } = contest;
    const sequences = sequenceGroups(sides, path.trail, this.#ruleAt(path));
    const judge = new Judge(this.options.ancestors, path, sameJson);
    return (
      this.#followOpenConflict(contest, sequences) ??
      this.#addUp(contest) ??
      (contest.isEqual ? this.#mergeEqual(contest, judge, sequences) : undefined) ??
      this.#dropUnchanged(contest, judge) ??
      this.#applyRuleOrAsk(path, sides, judge, this.#mergeSequences(contest, sequences))
    );
  }

  /**
   * Step 1 of merging a path. Drops each side whose changes another side has seen and built on. If the path is a
   * counter with an open conflict, each remaining side then gets the increments that were made during the conflict, and
   * that it lacks.
   */
  #dropSuperseded(path: MergePath, taking: readonly Side[], isSifted: boolean): readonly Side[] {
    const { rules } = path.trail;
    const sides = withoutRepeatedInsertions(path, withoutSuperseded(taking));
    return rules.maySum && sides.length > 1 && !isSifted ? withCarriedSums(sides, rules.rule) : sides;
  }

  /**
   * The result for a path whose remaining `sides` all have the same value, after earlier steps have dropped any others.
   * The path may get its own entry in the merged change record. Without one it would inherit the entry of the enclosing
   * object or list, which names the writes of all versions, and so would seem to have been changed by the dropped sides
   * too.
   */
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
   * Step 2 of merging a path. Objects, sets and lists with ids are merged member by member, or element by element.
   *
   * This step is normally skipped if a side is a carried conflicting value, one that a write has stored again to keep
   * its conflict open. That write had read the other conflicting values. A merge by parts would therefore conclude
   * that the write has removed every field or element that the carried value lacks.
   *
   * Carried values are merged all the same if the path has the merge rule `set`, or a rule that names its elements' ID
   * field, such as `{ by: "sku" }`. An operator may have added the rule after two lists came into conflict, and merging
   * them by that rule can end the conflict. This is tried only while all conflicting values still take part, and not
   * after a later step has dropped some and has started the merge of the path again (`isSifted`).
   */
  #mergeByParts({ path, sides, isSifted }: Contest): Outcome | undefined {
    const { rule } = path.trail.rules;
    const mayPart = !sides.some(isCarrier) || (!isSifted && (rule === "set" || typeof rule === "object"));
    const shape = sides[0]?.at.isWhole === true || !mayPart ? undefined : path.shapeOf(sides);
    if (shape === undefined || haveOtherIds(path, sides, shape) || hasReplacement(path, sides, shape)) return undefined;
    return this.#mergeParts(path, sides, shape);
  }

  /**
   * Step 3 of merging a path, for one that was already in conflict before the latest writes. It drops the conflicting
   * values that a resolution has seen, and merges concurrent edits of the same conflicting value.
   */
  #followOpenConflict(
    { path, sides, isSifted }: Contest,
    sequences: readonly SequenceGroup<Side>[],
  ): Outcome | undefined {
    const branches = branchesAmong(path, sides, this.options.recreations);
    const groups = [...sequences.map((group) => [...group.keys()]), ...branches];
    const left = isSifted ? sides : withoutReplaced(sides, groups);
    if (left.length < sides.length) return this.merge(path, left, true);
    return branches.length > 0 ? this.#mergeBranches(path, sides, branches) : undefined;
  }

  /**
   * Step 4 of merging a path. If the path is a counter, this adds up the sides' increments, so that each counts once.
   *
   * Equal counters that cannot be added up may still stand for different increments: two writers may each have changed
   * 10 to 9. If that cannot be ruled out, they are reported as a conflict.
   */
  #addUp({ path, sides, isEqual }: Contest): Outcome | undefined {
    const { rule } = path.trail.rules;
    const isCounter =
      rule === "sum"
        ? sides.every(({ at }) => isJsonNumber(at.value))
        : rule === "count" && sides.some(({ at }) => at.node?.entry?.tally !== undefined);
    const sum = isCounter && !sides.some(isCarrier) ? summed(path, sides, this.options.ancestors) : undefined;
    if (sum !== undefined)
      return this.#made(rule === "count" ? String(sum.value) : sum.value, sides, { tally: sum.tally });
    const isInDoubt = isEqual && isCounter && (carriesUnknown(sides) || this.#mayHideIncrements(path, sides));
    return isInDoubt ? this.#ask(path, sides, "unknown") : undefined;
  }

  /**
   * The last step for sides that all have the same value. That value is the result, unless the sides have reached it by
   * different changes. Elements that each has added to a list are then all kept, and anything else is a conflict.
   */
  #mergeEqual(contest: Contest, judge: Judge, sequences: readonly SequenceGroup<Side>[]): Outcome {
    const { path, sides } = contest;
    const value = sides[0]?.at.value;
    if (!mayHideChanges(sides) && !sides.some((side) => hasCounted(path, side, sides))) return this.#take(path, sides);
    const left = isJsonList(value) ? this.#mergeSequences(contest, sequences) : sides;
    if (left.some(({ at }) => !sameJson(at.value, value))) return this.#applyRuleOrAsk(path, sides, judge, left);
    const groups = byChanges(path, left);
    return groups.length > 1 ? this.#ask(path, left, "conflict", sides, groups) : this.#take(path, sides);
  }

  /**
   * Step 5 of merging a path. Drops each side that still has the common ancestor's value. Such a side has not changed
   * the path, even if it has no record to prove that.
   */
  #dropUnchanged({ path, sides }: Contest, judge: Judge): Outcome | undefined {
    const changed = judge.withoutUnchanged(sides);
    return changed.length < sides.length ? this.merge(path, changed, true) : undefined;
  }

  /**
   * Step 6 of merging a path. Merges texts line by line, and lists without ids element by element. Each of `sequences`
   * is a group of sides whose records identify the items in the same way, so that they can be lined up. The group is
   * replaced by one side with its merged value, or by one side for each conflicting value.
   */
  #mergeSequences({ path, sides }: Contest, sequences: readonly SequenceGroup<Side>[]): readonly Side[] {
    const merged = sequences.flatMap((group) => mergedSides(group, path.trail) ?? []);
    return withMerged(sides, merged);
  }

  #ruleAt({ trail }: MergePath): PathRule | undefined {
    return trail.rules.rule ?? (this.options.isText ? "text" : undefined);
  }

  /**
   * Merges concurrent edits that were made inside the values of an open conflict. Suppose that the objects X and Y are
   * in conflict, and that Ada and Bob concurrently edit a field of that path. Each of their writes stores both X and Y
   * again, so there are two copies of each. A group in `branches` has the copies of one conflicting value, and is
   * merged into one value again.
   *
   * Ada's and Bob's edits may conflict with each other. The group of the newest conflicting value then gives two
   * conflicting values, one with each edit. A writer's edit is applied to every conflicting value that it fits, so
   * another group normally has the same two edits, and just takes the newer one.
   */
  #mergeBranches(path: MergePath, sides: readonly Side[], branches: readonly (readonly Side[])[]): Outcome {
    if (branches[0]?.length === sides.length) {
      const plainly = withoutCarrying(path, branches[0]);
      return this.#mergeParts(plainly.path, plainly.sides, plainly.path.shapeOf(plainly.sides) as Shape);
    }
    const kind = carriesUnknown(sides) ? "unknown" : "conflict";
    const merged = kind === "conflict" ? this.#mergeAlike(path, sides) : [];
    const others = branches.filter(([first]) => !merged.some(({ group }) => group?.includes(first as Side)));
    const offered: OpenPath[] = [];
    const isOffered = ({ path: inner, candidates }: OpenPath): boolean =>
      candidates.every(({ value }) =>
        offered.some((each) => each.path === inner && each.candidates.some((one) => sameJson(one.value, value))),
      );
    const results = others.toReversed().flatMap((group) => {
      const { side, open } = this.#mergeGroup(path, group, 0);
      const further = open.filter((each) => !isOffered(each));
      offered.push(...further);
      const length = Math.min(group.length, Math.max(1, ...further.map(({ candidates }) => candidates.length)));
      return Array.from({ length }, (_, at) => (at === 0 ? side : this.#mergeGroup(path, group, at).side)).reverse();
    });
    merged.unshift(...results);
    return this.#ask(path, withMerged(sides, merged), kind, sides);
  }

  /**
   * Merges a group of objects or lists part by part, into one side. Where they conflict with each other, `choice`
   * selects the value: 0 for the newest, 1 for the second newest, and so on. Those inner conflicts are returned as
   * `open`.
   */
  #mergeGroup(path: MergePath, group: readonly Side[], choice: number): { side: Side; open: readonly OpenPath[] } {
    const plainly = withoutCarrying(path, group);
    const shape = plainly.path.shapeOf(plainly.sides) as Shape;
    // The objects or lists in `group` are merged into one new side. Later steps of the merge read from a side's entry
    // when and by which write its value was set, so the new side needs an entry too.
    //
    // The sides in `group` may be copies of one conflicting value, which different writers have edited while its
    // conflict was open (`isEdited`). The result is then still that conflicting value, and keeps its entry. Otherwise
    // the result is a new value, whose entry names the changes of all sides in `group`.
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
   * If one writer has removed a value or changed its type, that is a conflict, but the other writers' edits of the
   * value should still merge with each other (I1473). This merges those edits, and returns the resulting sides.
   *
   * If the edits also conflict with each other, they are not merged, and each stays a conflicting value as it was
   * written. Merging them would give several values, each with parts from all those writers, and so each with the same
   * marks. Later merges recognize a conflicting value by its marks, and could not tell these values apart.
   */
  #mergeAlike(path: MergePath, sides: readonly Side[]): Side[] {
    const merged = alikeAmong(path, sides)
      .filter((group) => this.options.recreations.outlivedAmong(path, group).length === 0)
      .map((group) => this.#mergeGroup(path, group, 0))
      .flatMap(({ side, open }) => (open.length === 0 ? side : []));
    const isSum = path.trail.rules.rule === "sum" && !sides.some(isCarrier);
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

  /**
   * Whether the sides of a counter, which all have the same number, may still stand for different increments. For
   * example, two writers have each changed 10 to 9, and the right result is 8. That is ruled out if the sides have seen
   * each other's changes, or have resolved the same conflict with the same number.
   */
  #mayHideIncrements(path: MergePath, [first, ...others]: readonly Side[]): boolean {
    const { ancestors } = this.options;
    const one = first as Side;
    const isSettled = (other: Side): boolean =>
      (hasSeen(one, other) && hasSeen(other, one)) ||
      ancestors.between(path, one.version.clock, other.version.clock) === "open";
    return !others.every(isSettled);
  }

  /**
   * Step 7 of merging a path. If each side is known to have changed the path, the path's merge rule decides. If not, or
   * if no rule applies, this reports a conflict. `left` has the sides after step 6 has merged their lists and texts.
   */
  #applyRuleOrAsk(path: MergePath, sides: readonly Side[], judge: Judge, left = sides): Outcome {
    const { ancestors, mergeText } = this.options;
    const [{ at, group }] = left as [Side];
    if (left.length === 1) return this.#made(at.value, sides, { provenance: at.entry.provenance });
    // The merge of some lists may equal another list, and still stand for other changes.
    const equal =
      left !== sides && left.every((side) => sameJson(side.at.value, at.value)) ? byChanges(path, left) : [];
    if (equal.length > 1) return this.#ask(path, left, "conflict", sides, equal);
    if (carriesUnknown(sides)) return this.#ask(path, left, "unknown", sides);
    const isConflict = group?.length === sides.length || judge.isConflict(sides);
    if (path.way?.shape === "[]") {
      // The path is an element of a set, where an addition wins over a concurrent removal. So if one side has added the
      // element, it does not matter whether the sides that lack it have removed it or never had it.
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

  /**
   * Reports a conflict between `sides`, unless the option `choice` or `decide` picks a value. Some of `sides` may be
   * results of partial merges. `all` has the original sides, from which the ancestor and the record are computed. Sides
   * with equal values make one conflicting value, unless they are in different `groups`.
   */
  #ask(path: MergePath, sides: readonly Side[], kind: OpenPath["kind"], all = sides, groups = [sides]): Outcome {
    const { ancestors, decide, isRecorded, choice } = this.options;
    const outlived = new Set(this.options.recreations.outlivedAmong(path, all).map(({ index }) => index));
    const candidates = groups
      .flatMap((group) => candidatesOf(group, path.trail.hashing.text))
      .map((each) => (each.versions.every((index) => outlived.has(index)) ? { ...each, isOutlived: true } : each))
      .sort((a, b) => Number(b.isOutlived === true) - Number(a.isOutlived === true) || a.stamp - b.stamp);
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
    const visitsAll = path.trail.rules.maySum || this.options.rivalMoves?.areWithin(sides) === true;
    const isInDoubt = visitsAll ? undefined : partsInDoubt(sides, levels);
    const values: [string, Json][] = [];
    const drafts: [string, Json][] = [];
    for (const key of interleaved(orders)) {
      const last = parts.at(-1)?.get(key);
      let outcome = plain(last, undefined);
      const isEqual = !visitsAll && parts.every((each) => sameJson(each.get(key), last, this.#unequal));
      if (!isEqual || (last !== undefined && isInDoubt?.(path.trail.below(stepTo(shape, key, last)).token) === true)) {
        // Skip an ID that no version has an element for. It can come from the list's order, if a caller has resolved a
        // conflict about the order with that ID in it.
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
    // A list with ids has a separate entry in the change record for the order of its elements. If only one side has
    // reordered the list, the merged record takes over that side's entry. It keeps the earlier orders of the elements,
    // which a later merge needs to find the common ancestor.
    const own = movers.length === 1 && !carriesAny(movers[0] as Cursor) ? movers[0]?.node?.entry : undefined;
    const { provenance } = entry;
    return plain(value, isRecorded ? leafOf({ ...(own ?? joinWholes(movers, false)), provenance }) : undefined);
  }
}

/**
 * Replaces the sides that were merged with each other by the results of those merges, `merged`. Each result lists the
 * sides that it replaces in its `group`.
 */
function withMerged(sides: readonly Side[], merged: readonly Side[]): readonly Side[] {
  if (merged.length === 0) return sides;
  return [...sides.filter((side) => !merged.some(({ group }) => group?.includes(side))), ...merged];
}

function carriedAt(sides: readonly Side[]): Carried[] {
  return sides.flatMap(({ at }) => carriedBy(at.node?.entry) ?? []);
}

/**
 * Whether a side carries a value of a conflict of the kind `unknown`, in which the versions differed and it was not
 * known which had changed the path. A write that stores such a value again looks as if it had really changed the path.
 * Without this check, the next merge would turn `unknown` into an ordinary conflict, which a merge rule may decide.
 */
function carriesUnknown(sides: readonly Side[]): boolean {
  return carriedAt(sides).some(({ kind }) => kind === "unknown");
}

function plain(value: Json | undefined, node: ChangeNode | undefined): Outcome {
  return { value, draft: value, node };
}

export function placeOf({ trail: { steps, pointer: path }, way }: MergePath): Place {
  return way?.isOrder === true ? { path, steps, order: { by: way.shape.slice(1) } } : { path, steps };
}
