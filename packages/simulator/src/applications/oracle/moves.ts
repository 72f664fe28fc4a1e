/**
 * Judges the order of a list. Each move leaves a trace beside the list, so a read tells which moves it includes, and a write tells which
 * ones its user had seen. If one move has seen all others that a read includes, it has met none and none came after it. Its element must
 * then stand where its user has put it, among the elements that this user saw and that remain. So must the element of any other
 * move, among those that no concurrent or later move has touched.
 */
import { sightText, without, writeText, type Evidence, type Sight, type Write } from "./evidence.js";
import { elementOf, movedBy, type Trace } from "./traces.js";

/** For this long after a network partition, members may still take each other for dead. */
const HEALING_MS = 1_000;

export interface JudgedMove {
  readonly move: Write;
  /** Undefined if the move is kept. */
  readonly fault: string | undefined;
}

/** Undefined if the read includes no move, or if its last moves have met. */
export function judgeLastMove(
  sight: Sight,
  writes: readonly Write[],
  { forgetsReads = false, cuts }: Pick<Evidence, "forgetsReads" | "cuts">,
): JudgedMove | undefined {
  const moves = movesIn(sight, writes);
  const move = moves.find((each) => moves.every((other) => knows(each, other)));
  if (move === undefined || moves.some((other) => other !== move && mayRunAgain(other, move, cuts))) return undefined;
  const element = move.adds.map(movedBy).find(Boolean);
  const moved = move.left.find((trace) => elementOf(trace) === element) as Trace;
  const [passed] = wronglyPassed(moved, move.left, sight.shown);
  const keeps = (order: readonly Trace[]): boolean =>
    order.includes(moved) && wronglyPassed(moved, move.left, order).length === 0;
  // Earlier moves that have met, or a forgotten read, may have left the order in conflict. Either order may then be shown.
  const mayConflict = forgetsReads || haveMet(moves);
  if (passed === undefined || (mayConflict && sight.questions.flat().some(keeps))) return { move, fault: undefined };
  const side = isBefore(moved, passed, move.left) ? "before" : "behind";
  return {
    move,
    fault: `${writeText(move)} has put ${moved} ${side} ${passed}, and has met no other move, but ${sightText(sight)}`,
  };
}

/**
 * The moves that have met other moves, or were followed by moves of other elements. The value itself must show them. If moves of one
 * element have met (`isDisputed`), a conflict must show that.
 */
export function judgeMergedMoves(sight: Sight, writes: readonly Write[]): (JudgedMove & { isDisputed: boolean })[] {
  const moves = movesIn(sight, writes).map((move) => ({ move, elements: mayHaveMoved(move) }));
  const disputed = moves.flatMap((one) =>
    moves.flatMap((other) =>
      haveMet([one.move, other.move]) ? one.elements.filter((each) => other.elements.includes(each)) : [],
    ),
  );
  // Such an element is shown only because its removal conflicts with an edit, and the versions that lack it cannot tell its place.
  const removed = writes.flatMap(({ saw, left }) => without(elementsIn(saw), elementsIn(left)));
  return moves.flatMap(({ move }) => {
    const unseen = moves.filter((other) => !knows(move, other.move));
    const moved = move.adds.map(movedBy).find(Boolean) as string;
    const isOvertaken = unseen.some((other) => knows(other.move, move) && other.elements.includes(moved));
    if (unseen.length === 0 || isOvertaken || removed.includes(moved) || !elementsIn(sight.shown).includes(moved))
      return [];
    const touched = new Set([...disputed, ...removed, ...unseen.flatMap(({ elements }) => elements)]);
    const wanted = elementsIn(move.left);
    const passedIn = (order: readonly string[]): string | undefined => {
      const still = wanted.filter((each) => order.includes(each) && !touched.has(each));
      const haveSwapped = (one: string, other: string): boolean =>
        isBefore(one, other, wanted) !== isBefore(one, other, order);
      // Two sites may have merged elements that landed at one position in different orders, of which only one can stay.
      const isSteady = (one: string): boolean => still.every((other) => other === moved || !haveSwapped(one, other));
      return still.find((each) => haveSwapped(moved, each) && isSteady(each));
    };
    const isDisputed = touched.has(moved);
    if (isDisputed && !isPlainDispute(move, moves)) return [];
    const passed = passedIn(elementsIn(sight.shown));
    const fault =
      passed && `${writeText(move)} has put ${moved} on the other side of ${passed}, but ${sightText(sight)}`;
    return { move, fault, isDisputed };
  });
}

/**
 * Whether `move` has met just one other move, both past several elements, and no user has ordered the list after seeing both. Only
 * then is a conflict certain: a swap of neighbors may be a move of either, and a later move resolves the conflict.
 */
function isPlainDispute(move: Write, moves: readonly { move: Write; elements: string[] }[]): boolean {
  const rival = moves.find((other) => !knows(move, other.move))?.move as Write;
  const since = moves.filter((other) => !knows(move, other.move) || !knows(rival, other.move));
  return since.length === 2 && since.every(({ elements }) => elements.length === 1);
}

export function hasOrderConflict({ questions }: Sight): boolean {
  return questions.some((values) => values.length > 1 && values.every((each) => elementsIn(each).length > 1));
}

function movesIn(sight: Sight, writes: readonly Write[]): Write[] {
  return writes.filter((write) => isMove(write) && without(write.adds, sight.shown).length === 0);
}

function elementsIn(traces: readonly Trace[]): string[] {
  return [...new Set(traces.flatMap((trace) => elementOf(trace) ?? []))];
}

/** The element of a move. If it has passed only one other, the values cannot tell which of the two was moved. */
function mayHaveMoved({ adds, saw, left }: Write): string[] {
  const after = elementsIn(left);
  const displaced = elementsIn(saw).filter((element, at) => element !== after[at]);
  return displaced.length === 2 ? displaced : adds.flatMap((trace) => movedBy(trace) ?? []);
}

export function isMove({ adds }: Write): boolean {
  return adds.some(movedBy);
}

/** Whether two of the moves were made without knowledge of each other. */
export function haveMet(moves: readonly Write[]): boolean {
  return moves.some((one) => moves.some((other) => !knows(one, other) && !knows(other, one)));
}

/** Whether a repeat of `earlier` has come after `move`, when a member may have lacked both. It then meets `move` (SPEC, Once). */
function mayRunAgain({ repeatedMs = 0 }: Write, move: Write, cuts: Evidence["cuts"]): boolean {
  return (
    move.startMs < repeatedMs && cuts.some(({ fromMs, toMs }) => fromMs < repeatedMs && repeatedMs < toMs + HEALING_MS)
  );
}

/** Whether `other` is the move itself, or one that its user had seen. */
function knows(move: Write, other: Write): boolean {
  return without(other.adds, move.left).length === 0;
}

/**
 * The elements that are on one side of `moved` in `wanted`, and on the other in `order`. Two sites may have merged concurrent insertions
 * in different orders, of which only one can stay. So the check skips elements that have swapped places without a move.
 */
function wronglyPassed(moved: Trace, wanted: readonly Trace[], order: readonly Trace[]): Trace[] {
  if (!order.includes(moved)) return [];
  const remaining = wanted.filter((trace) => elementOf(trace) !== undefined && order.includes(trace));
  const haveSwapped = (one: Trace, other: Trace): boolean =>
    isBefore(one, other, wanted) !== isBefore(one, other, order);
  const everMoved = new Set(wanted.map(movedBy));
  const unmoved = remaining.filter((trace) => !everMoved.has(elementOf(trace)));
  const isSteady = (trace: Trace): boolean =>
    !unmoved.includes(trace) || !unmoved.some((other) => haveSwapped(trace, other));
  return remaining.filter((trace) => haveSwapped(moved, trace) && isSteady(trace));
}

function isBefore(one: Trace, other: Trace, order: readonly Trace[]): boolean {
  return order.indexOf(one) < order.indexOf(other);
}
