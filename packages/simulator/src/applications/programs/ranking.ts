/** Ranked lists of plain strings. Users move, insert and remove them. */
import type { Rng } from "@kvorum/core";
import { elementOf, traceOfMove, type Trace } from "../oracle/traces.js";
import { elementNumbering, numberedIn, numbering, type Application } from "./application.js";
import { edit, placeIn } from "./editing.js";

interface Ranking {
  readonly ranks: Trace[];
  /** A trace of each move. An object, so that it does not depend on how lists merge. */
  readonly moves: Record<string, Trace>;
}

export function ranking(): Application<Ranking> {
  const next = elementNumbering();
  const nextMove = numbering();
  const move = ({ ranks, moves }: Ranking, rng: Rng): void => {
    const from = rng.below(ranks.length);
    const to = (from + 1 + rng.below(ranks.length - 1)) % ranks.length;
    const [moved] = ranks.splice(from, 1) as [Trace];
    ranks.splice(to, 0, moved);
    const number = nextMove();
    moves[number] = traceOfMove(elementOf(moved) as string, number);
  };
  const change = (draft: Ranking, moveShare: number, rng: Rng): void => {
    const { ranks } = draft;
    if (ranks.length > 1 && rng.chance(moveShare)) move(draft, rng);
    else if (rng.chance(ranks.length / 24)) ranks.splice(rng.below(ranks.length), 1);
    else ranks.splice(placeIn(ranks, rng), 0, next());
  };
  // Only one user moves anything in the curated list. So its moves meet insertions and removals, but rarely another move.
  let curator: string | undefined;
  return {
    bucket: "ranking",
    settings: {},
    keys: ["curated", "shared"],
    showsInsertions: true,
    pauseMs: 1_100,
    tracesIn: numberedIn,
    create: (user, key) => user.replace(key, { ranks: Array.from({ length: 6 }, () => next()), moves: {} }),
    visit(user, key, rng) {
      curator ??= user.name;
      const moveShare = key === "shared" ? 0.4 : user.name === curator ? 0.8 : 0;
      const blank = { ranks: [], moves: {} };
      return edit(user, key, rng, { change: (draft) => change(draft, moveShare, rng), blank });
    },
  };
}
