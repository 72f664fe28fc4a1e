/**
 * Makes the change record for a put when the node no longer has the versions that the writer had read. Without them,
 * the node cannot tell what the put has changed.
 *
 * Records keep no earlier values (decision 111), so a merge cannot find the value that the writer read either. Each path
 * that others have changed since, and at which the put has another value than theirs, is then in doubt:
 *
 * ```
 * read, and forgotten   { "phone": 1, "city": "Rome" }
 * since then            { "phone": 1, "city": "Oslo" }
 * the put               { "phone": 2, "city": "Rome" }
 * ```
 *
 * `/city` is a conflict. Readers are shown its newest value, which would be Rome, although the writer has probably not
 * touched that field. So the node merges the put with the other versions in advance, to find such conflicts. At each,
 * the record gives the put's value the timestamp of the read, which is in the put's context, and Oslo is shown.
 *
 * The record also gives identities to the elements of a list without ids (sequences/forgotten-lists.ts). It keeps
 * an object apart from one that was created in its place, and a list apart from an equal one of another writer.
 */
import { fail, type Outcome } from "../../base/failure.js";
import { stampMs, type Stamp } from "../../base/hlc.js";
import type { CausalContext } from "../../versions/context.js";
import { mergeVersions } from "../read/merge.js";
import { objectsRecreatedSince } from "../read/recreations.js";
import { bornAt } from "../record/births.js";
import { withFront } from "../record/codec.js";
import { contentOf, recordOf } from "../record/contents.js";
import { fitted } from "../record/fitting.js";
import { coversAll, NO_MARKS, OWN, OWN_STAMP } from "../record/marks.js";
import { UNNAMED } from "../record/notes.js";
import { boundOf, FORGOTTEN, leafOf, type ChangeNode } from "../record/record.js";
import { ORDER, Trail } from "../record/trail.js";
import { provenanceOfForgotten } from "../sequences/forgotten-lists.js";
import { hasCounter } from "../sequences/groups.js";
import { contentsOf, sequenceOf, type Sequence } from "../sequences/sequence.js";
import type { MergeVersion, Place, RecordOptions } from "../types.js";
import { valueAt } from "../values/answers.js";
import { isJsonList, isJsonObject, sameJson, type Json } from "../values/json.js";
import { asksAbout, RulesAt, type MergeRules } from "../values/rules.js";
import { stepTo, takeApart, type Parts, type Shape } from "../values/shapes.js";
import { DOCUMENT_GONE, HANDOFF_MS } from "./outlived-reads.js";
import type { FunctionInput } from "./versions-function.js";

export interface ForgottenSave extends Pick<MergeVersion, "value" | "contentType"> {
  readonly context: CausalContext;
  readonly writer: string | undefined;
}

/**
 * If the node no longer has the versions that a writer had read, it merges the written value with all concurrent
 * versions on trial. That shows at which paths they will conflict, and the write's change record describes only those.
 * With more concurrent versions than this, the merge would be too slow, and the write gets no record.
 */
const VERSIONS_MAX = 32;
/**
 * The write has no dot yet, but it is merged with the key's other versions in advance, to see which conflicts it will
 * cause. This made-up dot stands for it there. No real node has the instance ID 0.
 */
const DOT = { actor: { instance: 0, boot: 0, birth: 0, chain: 0 }, n: 1 };

/**
 * Refuses a save whose read has returned writes that this node has never received (I1722). The node knows neither the
 * conflicts nor the expiry that the writer has seen, and the save would replace them all the same.
 *
 * A key of which a quorum has no trace is not refused. It was deleted or has expired, and the save brings it back.
 */
export function unreachedRead(input: FunctionInput<unknown>, read: CausalContext): Outcome<never> | undefined {
  const { vector, isFromQuorum, isSearchComplete, nowMs } = input;
  if (vector.dominates(read.vector) || (vector.isEmpty && isFromQuorum)) return undefined;
  return isFromQuorum && isSearchComplete === true && nowMs - stampMs(read.stamp) > HANDOFF_MS
    ? DOCUMENT_GONE
    : fail("quorum-not-met", "no replica that responds has the version that this save has read; try again");
}

/**
 * Makes the change record for a write whose writer had read versions that the node no longer has. `standing` has the
 * key's versions before the write. The record describes only paths at which the write may conflict with other
 * versions, and is undefined if it has nothing to say.
 *
 * Without the versions that were read, the node cannot tell whether this writer has changed such a path, or has only
 * written back the old value that it had read. If another writer is known to have changed the path, the second is
 * likely. So the record dates this write's value back to the time of its read, and before the other writer's change.
 * Readers are shown the newest value of a conflict, and so get the other writer's.
 *
 * For a list, the record has the elements' identities, so that the list can be merged element by element.
 */
export function recordOfForgottenRead(
  standing: readonly MergeVersion[],
  { value, contentType, context, writer }: ForgottenSave,
  rules: MergeRules,
  options: RecordOptions,
): Uint8Array | undefined {
  const others = standing.filter(({ deleted, dot }) => deleted !== true && !context.vector.covers(dot));
  if (options.changes === "off" || others.length > VERSIONS_MAX || !others.some(({ changes }) => changes))
    return undefined;
  const newest = Math.max(...others.map(({ stamp }) => stamp));
  const save = { dot: DOT, clock: context.vector.with(DOT), stamp: (newest + 1) as Stamp, value, contentType };
  const merge = mergeVersions([...others, { ...save, origin: { context: true } }], rules, options);
  const unknown = merge.open.filter(({ kind }) => kind === "unknown");
  const changed = unknown.length === 0 ? [] : merge.changed().map((paths) => new Set(paths.map(({ path }) => path)));

  const root = leafOf(boundOf(OWN, OWN, OWN_STAMP));
  const trail = Trail.root(RulesAt.root(rules), options);
  let latest: number | undefined;
  for (const { candidates, ...place } of unknown) {
    const own = candidates.find(({ versions }) => versions.includes(others.length));
    const known = candidates.findLast(
      (each) => each !== own && each.versions.some((at) => changed[at]?.has(place.path)),
    );
    if (own === undefined || known === undefined) continue;
    const stamp = Math.min(context.stamp, known.stamp - 1);
    nodeAt(root, trail, place).entry = { ...boundOf(OWN, OWN, stamp), isAbsent: own.value === undefined };
    latest = Math.max(latest ?? 0, stamp);
  }
  // The node no longer has the versions that this writer had read, so it does not know which write inserted each
  // element of a written list (the list's provenance). Such a list cannot be merged element by element, and conflicts
  // as a whole with concurrent versions. So try to reconstruct the provenance from those concurrent versions, `others`.
  //
  // That is done only if they are the key's only versions with a value. A version that the write replaces may hold a
  // conflicting value of the list, which a reconstruction from `others` would miss.
  const mayIdentify = others.length === standing.filter(({ deleted }) => deleted !== true).length;
  let hasList = false;
  for (const { steps, order, candidates } of mayIdentify ? merge.open : []) {
    const list = candidates.find(({ versions }) => versions.includes(others.length))?.value;
    if (order !== undefined || !isJsonList(list)) continue;
    const witnesses = others.filter(({ clock }) => clock.dominates(context.vector));
    const sequences = witnesses.flatMap((version) => sequenceAt(version, trail, steps) ?? []);
    const provenance = provenanceOfForgotten(sequences, context.vector, contentsOf(list));
    if (provenance === undefined || sequences.length < witnesses.length) continue;
    nodeAt(root, trail, { steps }).entry = { ...boundOf(OWN, OWN, OWN_STAMP), provenance };
    hasList = true;
  }
  // The writer cannot have read an object that was created after its read. So it has saved that object's predecessor,
  // which was born in the writes that it has seen, and the two must not be merged member by member (I2701).
  const saved = contentOf({ value, contentType }, options.text);
  const [birth] = Array.from(context.vector.entries(), ([actor, n]) => ({ actor, n })).filter((dot) =>
    others.every(({ clock }) => clock.covers(dot)),
  );
  const recreated = objectsRecreatedSince(context.vector, others, rules, options).filter(
    (steps) => birth !== undefined && saved.kind === "json" && isJsonObject(valueAt(saved.value, steps)),
  );
  for (const steps of recreated) {
    const entry = { ...boundOf(OWN, OWN, OWN_STAMP), isExact: true, earlier: bornAt(birth && [birth]) };
    Object.assign(nodeAt(root, trail, { steps }), leafOf(entry));
  }
  const hasDoubt = saved.kind === "json" && doubtLists(root, trail, saved.value, others, context);
  if (latest === undefined && !hasList && !hasDoubt && recreated.length === 0) return undefined;
  const encoding = { newest, valueBytes: value.length, text: options.text };
  const writers = writer === undefined || latest === undefined ? [] : [{ stamp: latest, writer }];
  return withFront(root, fitted(root, { ...encoding, read: NO_MARKS }), writers, encoding);
}

/**
 * Gives an entry to each list without ids in `value` that has none at or above it, and returns whether there was one.
 * `node` is the value's part of the record, and is modified.
 *
 * Such a list may equal that of a concurrent write because both writers have appended a beer, or have added a vote. Only
 * the forgotten read could tell. A merge takes an entry without an earlier value for a change whose note is lost, and
 * so reports a conflict with an equal list that has a note (I2710). That also holds for a write that arrives later.
 *
 * The other list has no note either if its own read was forgotten. So if a list with counters equals one that has
 * changed since the read, its entry notes a computation.
 */
function doubtLists(
  node: ChangeNode,
  trail: Trail,
  value: Json,
  others: readonly MergeVersion[],
  read: CausalContext,
): boolean {
  const isRoot = trail.parent === undefined;
  if (typeof value !== "object" || (!isRoot && node.entry !== undefined)) return false;
  const apart = takeApart([value], trail.rules.rule);
  if (apart === undefined) {
    if (!isJsonList(value) || value.length === 0 || !asksAbout(trail.rules.rule)) return false;
    if (node.children !== undefined || node.entry?.provenance !== undefined) return false;
    const isRival = (version: MergeVersion): boolean => {
      const other = partAt(version, trail);
      return !coversAll(read.vector, other.node?.entry?.marks ?? NO_MARKS) && sameJson(other.value, value);
    };
    const isCounting = trail.rules.has("sum") && value.some((each) => hasCounter(each, trail.rules.below("*")));
    const entry = node.entry ?? boundOf(OWN, OWN, OWN_STAMP);
    const earlier = [{ since: NO_MARKS, kept: FORGOTTEN, at: UNNAMED }];
    node.entry = isCounting && others.some(isRival) ? { ...entry, isExact: true, earlier } : entry;
    return true;
  }
  if (apart.shape === "[]" || (node.shape ?? apart.shape) !== apart.shape) return false;
  let isFound = false;
  for (const [key, part] of apart.parts[0] as Parts) {
    if (typeof part !== "object") continue;
    const below = trail.below(stepTo(apart.shape, key, part));
    const child = node.children?.get(below.token) ?? { entry: undefined, shape: undefined, children: undefined };
    if (!doubtLists(child, below, part, others, read)) continue;
    node.shape = apart.shape;
    (node.children ??= new Map()).set(below.token, child);
    isFound = true;
  }
  return isFound;
}

/** The version's value at this path, and the path's node in its record. */
function partAt(version: MergeVersion, trail: Trail): { value: Json | undefined; node: ChangeNode | undefined } {
  const { text } = trail.hashing;
  const nodeOf = ({ parent, token }: Trail): ChangeNode | undefined =>
    parent === undefined ? recordOf(version, text) : nodeOf(parent)?.children?.get(token);
  const content = contentOf(version, text);
  return { value: content.kind === "json" ? valueAt(content.value, trail.steps) : undefined, node: nodeOf(trail) };
}

/**
 * The version's list at this path, with the identities of its elements. Undefined if there is no list, or if the
 * version's record has no identities for it.
 */
function sequenceAt(version: MergeVersion, from: Trail, steps: Place["steps"]): Sequence | undefined {
  const trail = steps.reduce<Trail>((above, step) => above.below(step), from);
  const { value: list, node } = partAt(version, trail);
  const provenance = node?.children === undefined ? node?.entry?.provenance : undefined;
  return isJsonList(list) ? sequenceOf(contentsOf(list), provenance) : undefined;
}

/** Returns the record's node for this path, and creates it and its ancestors if they are missing. */
function nodeAt(root: ChangeNode, from: Trail, { steps, order }: Omit<Place, "path">): ChangeNode {
  let node = root;
  let trail = from;
  const enter = (shape: Shape, token: string): void => {
    const child = node.children?.get(token) ?? { entry: undefined, shape: undefined, children: undefined };
    Object.assign(node, { shape, children: (node.children ?? new Map<string, ChangeNode>()).set(token, child) });
    node = child;
  };
  for (const step of steps) {
    trail = trail.below(step);
    enter(typeof step === "string" ? "{}" : step.by === undefined ? "[]" : `=${step.by}`, trail.token);
  }
  if (order !== undefined) enter(`=${order.by}`, ORDER);
  return node;
}
