/** Typing on in a text with the rule `text`. Each save adds a word to a line, which may be the empty last one, or be in conflict. */
import type { Rng } from "@kvorum/core";
import { elementNumbering, numberedIn, type Application } from "./application.js";
import { edit } from "./editing.js";

interface Page {
  text: string;
}

export function typing(): Application<Page> {
  const next = elementNumbering();
  const change = (page: Page, rng: Rng): void => {
    const lines = page.text.split("\n");
    // All users favor the first line and the last, so that they type on where the words of others are hidden.
    const at = rng.pick([0, lines.length - 1, rng.below(lines.length)]);
    const words = numberedIn(lines[at]);
    lines[at] = words.toSpliced(rng.chance(0.8) ? words.length : 0, 0, next(words[0])).join(" ");
    // The user presses Enter, and the last line is empty again.
    if (at === lines.length - 1 && rng.chance(0.5)) lines.push("");
    page.text = lines.join("\n");
  };
  return {
    bucket: "typing",
    settings: { merge: { "/text": "text" } },
    keys: ["title", "page"],
    showsInsertions: false,
    pauseMs: 1_300,
    tracesIn: numberedIn,
    create: (user, key) =>
      user.replace(key, { text: Array.from({ length: key === "title" ? 1 : 8 }, () => `${next()}\n`).join("") }),
    visit: (user, key, rng) => edit(user, key, rng, { change: (draft) => change(draft, rng), blank: { text: "" } }),
  };
}
