/**
 * Judges the order of a list. Each move leaves a trace beside the list, so a read tells which moves it includes, and a write tells which
 * ones its user had seen. If one move has seen all others that a read includes, it has met none and none came after it. Its element must
 * then stand where its user has put it, among the elements that this user saw and that remain. So must the element of any other
 * move, among those that no concurrent or later move has touched.
 */
import { sightText, without, writeText, type Sight, type Write } from "./evidence.js";
import { elementOf, movedBy, type Trace } from "./traces.js";

export interface JudgedMove {
  readonly move: Write;
  /** Undefined if the move is kept. */
  readonly fault: string | undefined;
}

/** Undefined if the read includes no move, or if its last moves have met. */
export function judgeLastMove(sight: Sight, writes: readonly Write[]): JudgedMove | undefined {
  const moves = movesIn(sight, writes);
  const move = moves.find((each) => moves.every((other) => knows(each, other)));
  if (move === undefined) return undefined;
  const element = move.adds.map(movedBy).find(Boolean);
  const moved = move.left.find((trace) => elementOf(trace) === element) as Trace;
  const [passed] = wronglyPassed(moved, move.left, sight.shown);
  const keeps = (order: readonly Trace[]): boolean =>
    order.includes(moved) && wronglyPassed(moved, move.left, order).length === 0;
  // Earlier moves that have met may have left the order in conflict, and then either order may be the one that is shown.
  if (passed === undefined || (haveMet(moves) && sight.questions.flat().some(keeps))) return { move, fault: undefined };
  const side = isBefore(moved, passed, move.left) ? "before" : "behind";
  return {
    move,
    fault: `${writeText(move)} has put ${moved} ${side} ${passed}, and has met no other move, but ${sightText(sight)}`,
  };
}

/** The moves that have met moves of other elements, or were followed by such. The value itself must show them. */
export function judgeMergedMoves(sight: Sight, writes: readonly Write[]): JudgedMove[] {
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
    const touched = new Set([...disputed, ...removed, ...unseen.flatMap(({ elements }) => elements)]);
    const wanted = elementsIn(move.left);
    const order = elementsIn(sight.shown);
    const still = wanted.filter((each) => order.includes(each) && !touched.has(each));
    const moved = move.adds.map(movedBy).find(Boolean) as string;
    if (unseen.length === 0 || !still.includes(moved)) return [];
    const haveSwapped = (one: string, other: string): boolean =>
      isBefore(one, other, wanted) !== isBefore(one, other, order);
    // Two sites may have merged elements that landed at one position in different orders, of which only one can stay.
    const isSteady = (one: string): boolean => still.every((other) => other === moved || !haveSwapped(one, other));
    const passed = still.find((each) => haveSwapped(moved, each) && isSteady(each));
    const fault =
      passed && `${writeText(move)} has put ${moved} on the other side of ${passed}, but ${sightText(sight)}`;
    return { move, fault };
  });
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
