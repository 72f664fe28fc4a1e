/** Polls whose options have no IDs, and whose votes have the rule `sum`. Each vote adds 1. Some polls begin with their first vote, from `initial`. */
import type { Application } from "./application.js";
import { edit } from "./editing.js";

interface Poll {
  readonly options: { readonly label: string; votes: number }[];
}

const LABELS = ["pizza", "salad"];
/** Each poll gets only a few votes, so that both sides of a network partition often end with the same ones. */
const POLLS = 7;

export function polls(): Application<Poll> {
  const initial: Poll = { options: LABELS.map((label) => ({ label, votes: 0 })) };
  return {
    bucket: "polls",
    settings: { merge: { "/options/*/votes": "sum" } },
    initial,
    keys: ["old", "new"].flatMap((age) => Array.from({ length: POLLS }, (_, at) => `${age}-${at}`)),
    showsInsertions: false,
    pauseMs: 2_000,
    tracesIn: () => [],
    alikeIn: ({ options }) => [
      ...options.flatMap(({ label, votes }) => Array.from({ length: votes }, () => label)),
      // No user adds an option, so the oracle reports each of these.
      ...options.slice(LABELS.length).map(() => "a further option"),
    ],
    create: async (user, key) => !key.startsWith("new") && user.replace(key, initial),
    visit(user, key, rng) {
      const change = ({ options }: Poll): void => {
        const chosen = options[Number(rng.chance(0.15))];
        if (chosen !== undefined) chosen.votes++;
      };
      return edit(user, key, rng, { change, blank: initial });
    },
  };
}
