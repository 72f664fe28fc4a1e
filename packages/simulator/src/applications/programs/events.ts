/**
 * Events that look alike, appended to a list of strings or to a text. A sale is a run of three entries, such as `#7`, `pizza`, `paid`.
 * The ticket tells the oracle which sales a read includes, and the other entries are only counted. A list's tickets are kept beside it, so
 * that concurrent runs are equal as a whole.
 */
import type { Rng } from "@kvorum/core";
import type { Trace } from "../oracle/traces.js";
import { numberedIn, numbering, type Application } from "./application.js";
import { edit } from "./editing.js";

interface Journal {
  readonly list: string[];
  text: string;
  readonly tickets: Record<string, Trace>;
}

const ARTICLES = ["pizza", "pizza", "pizza", "salad"];
const PAYMENTS = ["paid", "unpaid"];

export function events(): Application<Journal> {
  const next = numbering();
  const change = (journal: Journal, key: string, rng: Rng): void => {
    const sale = [rng.pick(ARTICLES), rng.pick(PAYMENTS)];
    const ticket = next();
    if (key === "list") {
      journal.list.push(...sale);
      journal.tickets[ticket] = ticket;
    } else {
      // The ticket stands anywhere, so that runs begin alike, end alike, or both.
      journal.text += `${sale.toSpliced(rng.below(3), 0, ticket).join("\n")}\n`;
    }
  };
  const blank: Journal = { list: [], text: "", tickets: {} };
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
