/**
 * Shows whose free seats are a plain number, without a merge rule. Each sale takes one by `update`. A show has only a few sales, because the
 * oracle cannot tell how many of them one conflict stands for.
 */
import type { Application } from "./application.js";

interface Show {
  readonly free: number;
}

const SEATS = 100;
const SHOWS = 12;

export function seats(): Application<Show> {
  return {
    bucket: "seats",
    settings: {},
    keys: Array.from({ length: SHOWS }, (_, at) => `show-${at}`),
    showsInsertions: false,
    pauseMs: 1_600,
    tracesIn: () => [],
    alikeIn: ({ free }) => Array.from({ length: SEATS - free }, () => "a sale"),
    create: (user, key) => user.replace(key, { free: SEATS }),
    async visit(user, key) {
      // The read lets the oracle see a conflict that the sale must not end.
      await user.get(key);
      await user.update(key, (show) => show && { free: show.free - 1 });
    },
  };
}
