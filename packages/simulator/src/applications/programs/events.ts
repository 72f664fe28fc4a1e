/**
 * Events that look alike, appended to a list of strings or to a text. A sale is a run of three entries, such as `#7`, `pizza`, `paid`.
 * Two concurrent runs that are equal as a whole may count once, so one entry is a ticket that no other run has. The others are only counted.
 */
import type { Rng } from "@kvorum/core";
import { numberedIn, numbering, type Application } from "./application.js";
import { edit } from "./editing.js";

interface Journal {
  readonly list: string[];
  text: string;
}

const ARTICLES = ["pizza", "pizza", "pizza", "salad"];
const PAYMENTS = ["paid", "unpaid"];

export function events(): Application<Journal> {
  const next = numbering();
  // The ticket stands anywhere, so that runs begin alike, end alike, or both.
  const sale = (rng: Rng): string[] => [rng.pick(ARTICLES), rng.pick(PAYMENTS)].toSpliced(rng.below(3), 0, next());
  const change = (journal: Journal, key: string, rng: Rng): void => {
    if (key === "list") journal.list.push(...sale(rng));
    else journal.text += `${sale(rng).join("\n")}\n`;
  };
  const blank: Journal = { list: [], text: "" };
  return {
    bucket: "events",
    settings: { merge: { "/text": "text" } },
    keys: ["list", "text"],
    showsInsertions: true,
    pauseMs: 1_300,
    tracesIn: numberedIn,
    alikeIn: ({ list, text }) =>
      [...list, ...text.split("\n")].filter((entry) => ARTICLES.includes(entry) || PAYMENTS.includes(entry)),
    create: (user, key) => user.replace(key, blank),
    visit: (user, key, rng) => edit(user, key, rng, { change: (draft) => change(draft, key, rng), blank }),
  };
}
