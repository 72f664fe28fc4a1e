/** The applications, and which of them a seed runs. */
import type { Rng } from "@kvorum/core";
import type { Application } from "./application.js";
import { bills } from "./bills.js";
import { boards } from "./boards.js";
import { cart } from "./cart.js";
import { comments } from "./comments.js";
import { events } from "./events.js";
import { forms } from "./forms.js";
import { notes } from "./notes.js";
import { orders } from "./orders.js";
import { polls } from "./polls.js";
import { ranking } from "./ranking.js";
import { seats } from "./seats.js";
import { stock } from "./stock.js";
import { todos } from "./todos.js";
import { typing } from "./typing.js";

/** The time of a run grows with each application. */
const APPLICATIONS_A_RUN = 4;

/**
 * Seeds take turns instead of drawing, so that any five in a row run each of ten applications twice. Each seed also runs one of the three
 * whose users make equal changes, and even seeds run the boards.
 */
export function applicationsOf(seed: number, rng: Rng): Application<unknown>[] {
  const all = [
    cart(),
    stock(),
    notes(rng.fork("notes")),
    forms(rng.fork("forms")),
    todos(),
    ranking(),
    comments(),
    orders(),
    events(),
    typing(),
  ] as unknown[] as Application<unknown>[];
  const first = (seed * APPLICATIONS_A_RUN) % all.length;
  const equal = [bills(), polls(), seats()][seed % 3] as unknown as Application<unknown>;
  const chosen = [...[...all, ...all].slice(first, first + APPLICATIONS_A_RUN), equal];
  return seed % 2 === 0 ? [...chosen, boards() as unknown as Application<unknown>] : chosen;
}
