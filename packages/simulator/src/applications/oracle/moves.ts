/**
 * Judges the order of a list. Each move leaves a trace beside the list, so a read tells which moves it includes, and a write tells which
 * ones its user had seen. If one move has seen all others that a read includes, it has met none and none came after it. Its element must
 * then stand where its user has put it, among the elements that this user saw and that remain.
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
  const moves = writes.filter((write) => isMove(write) && without(write.adds, sight.shown).length === 0);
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
