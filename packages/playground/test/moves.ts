/** What a reader does in each chapter, as data, so that the same can be played in Node.js and in a browser. */
import type { Rng } from "@kvorum/core";
import type { Chapter, ChapterId } from "../src/index.js";

/** Presses the button with this name, or sets the slider. */
export type Move = string | readonly [slider: string, value: number];

export const W = "Write quorum W";
export const R = "Read quorum R";
/** The one button that lets time pass in free play while no client waits. */
export const STEP = "Next message";

export const plays: Readonly<Record<ChapterId, readonly Move[]>> = {
  partition: ["Add a node"],
  "preference-list": ["Put milk in the cart", "Kill n6", "Start n6"],
  quorums: [[W, 1], "Write, then read", [W, 2], "Write, then read"],
  "vector-clocks": [
    "Write both at once",
    "Merge",
    "Last write wins",
    "Use a rule",
    "By hand",
    ["milk", 4],
    "Write it back",
  ],
  gossip: ["Kill n5", "Start n5"],
  "merkle-trees": ["Change three carts", "Compare the trees"],
  "free-play": [
    "Cut off n2",
    "Alice: more eggs",
    "Reconnect n2",
    "Kill n1",
    "Wipe n4",
    "Start n4",
    "Add a node",
    "Bob: more milk",
  ],
};

/** In free play: Alice and Bob write on two sides of a cut. */
export function apart(bobsNode: string): Move[] {
  return [[W, 1], [R, 1], `Cut off ${bobsNode}`, "Alice: more milk", "Alice: more bread", "Bob: more milk"];
}

/** A move in free play. Most shop, resolve or repair, since a cluster that is mostly dead has no conflicts. */
export function randomMove(chapter: Chapter, rng: Rng): Move {
  const kind = rng.pick([
    /: (more|less) /,
    /: (Read|Close)$/,
    /: (Merge|Last|Use|By|milk|bread|eggs)/,
    /: Write it back/,
    /^(Start|Reconnect) /,
    rng.pick([/^Cut off /, /^Cut off /, /^(Kill|Wipe|Add) /, / quorum /]),
  ]);
  const controls = chapter.controls().filter(({ name, isOff }) => kind.test(name) && isOff !== true);
  if (controls.length === 0) return STEP;
  const control = rng.pick(controls);
  return control.kind === "button" ? control.name : [control.name, control.min + rng.below(2)];
}

/** Makes a move, and does not wait for what it has begun. */
export function start(chapter: Chapter, move: Move): void {
  if (move === STEP) return chapter.cluster.step(() => false);
  const name = typeof move === "string" ? move : move[0];
  const control = chapter.controls().find((each) => each.name === name);
  if (control === undefined) throw new Error(`there is no control "${name}"`);
  if (control.kind === "button") control.press();
  else control.set(move[1] as number);
}

/** Makes each move, and lets time pass until what it has begun is over. */
export function play(chapter: Chapter, ...moves: readonly Move[]): void {
  for (const move of moves) {
    start(chapter, move);
    chapter.cluster.finish();
  }
}
