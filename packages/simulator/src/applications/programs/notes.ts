/** Notes under the rule `text`. An editor saves after each change of a line, with the context of its last save. Some editors write CRLF. */
import type { Rng } from "@kvorum/core";
import { elementNumbering, numberedIn, type Application } from "./application.js";

interface Note {
  readonly text: string;
}

export function notes(chance: Rng): Application<Note> {
  const next = elementNumbering();
  const line = (replaced?: string): string => `line ${next(numberedIn(replaced)[0])}`;
  const hasParagraphs = chance.chance(0.5);
  const crlfShare = chance.pick([0, 0.3, 0.5]);
  return {
    bucket: "notes",
    settings: { merge: { "/text": "text" } },
    keys: ["plan", "minutes"],
    showsInsertions: false,
    pauseMs: 2_000,
    tracesIn: numberedIn,
    create(user, key) {
      const lines = Array.from({ length: key === "plan" ? 6 : 24 }, (_, at) =>
        hasParagraphs && at % 4 === 3 ? "" : line(),
      );
      return user.replace(key, { text: `${lines.join("\n")}\n` });
    },
    async visit(user, key, rng) {
      const end = chance.fork(user.name).chance(crlfShare) ? "\r\n" : "\n";
      let opened = await user.get(key);
      let cursor = rng.u32();
      for (let saves = rng.pick([1, 2, 4, 10]); opened !== undefined && saves > 0; saves--) {
        await user.think(100 + rng.below(400));
        const lines = opened.value.text.split(/\r?\n/).slice(0, -1);
        cursor = (rng.chance(0.6) ? cursor : rng.u32()) % Math.max(1, lines.length);
        const action = rng.pick(["edit", "edit", "edit", "insert", "delete", "append"]);
        if (action === "append") lines.push(line());
        else if (action === "insert" || !lines[cursor]) lines.splice(cursor, 0, line());
        else lines.splice(cursor, 1, ...(action === "edit" ? [line(lines[cursor])] : []));
        opened = await user.save(opened, { text: lines.map((each) => each + end).join("") });
      }
    },
  };
}
