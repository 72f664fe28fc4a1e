/** All checkers. To add one: write a file beside this one, name it here, and describe its invariant in design/invariants.md and in the README's table. */
import { acknowledgements } from "./acknowledgements.js";
import { agreement } from "./agreement.js";
import { assignments } from "./assignments.js";
import { bounds } from "./bounds.js";
import type { MakeChecker } from "./checker.js";
import { contexts } from "./contexts.js";
import { convergence } from "./convergence.js";
import { counts } from "./counts.js";
import { departures } from "./departures.js";
import { dots } from "./dots.js";
import { expiry } from "./expiry.js";
import { forgetting } from "./forgetting.js";
import { hints } from "./hints.js";
import { lists } from "./lists.js";
import { lostWrites } from "./lost-writes.js";
import { members } from "./members.js";
import { observation } from "./observation.js";
import { order } from "./order.js";
import { phantoms } from "./phantoms.js";
import { quiet } from "./quiet.js";
import { rarePathsTaken } from "./rare-paths.js";
import { resurrections } from "./resurrections.js";
import { retries } from "./retries.js";
import { rings } from "./rings.js";
import { sessions } from "./sessions.js";
import { siblings } from "./siblings.js";
import { staleReads } from "./stale-reads.js";
import { trees } from "./trees.js";

export const checkers: readonly MakeChecker[] = [
  lostWrites,
  departures,
  resurrections,
  phantoms,
  staleReads,
  lists,
  sessions,
  expiry,
  acknowledgements,
  dots,
  contexts,
  siblings,
  retries,
  forgetting,
  convergence,
  hints,
  trees,
  rings,
  assignments,
  members,
  quiet,
  bounds,
  rarePathsTaken,
  agreement,
  order,
  counts,
  // Must be last, because it lets time pass and checks that nothing changes.
  observation,
];
