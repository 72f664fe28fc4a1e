/** The two sides of a broken network. */
import type { Rng } from "@kvorum/core";
import type { FaultShape, Target } from "./family.js";

export interface Sides {
  readonly from: readonly Target[];
  readonly to: readonly Target[];
}

/** Draws two groups of members, sometimes with the clients on one side. */
export function drawSides(rng: Rng, shape: FaultShape): Sides {
  const members = rng.shuffle(Array.from({ length: shape.nodes }, (_, i) => `n${i + 1}`));
  const clients = Array.from({ length: shape.clients }, (_, i) => `c${i + 1}`);
  const cut = 1 + rng.below(Math.max(1, shape.nodes - 1));
  const from = members.slice(0, cut);
  const to = members.slice(cut);
  // A lone member can only be cut off from its clients.
  if (to.length === 0 || rng.chance(0.3)) to.push(...clients);
  return rng.chance(0.5) ? { from, to } : { from: to, to: from };
}
