/** Edits a text on two sides, saving after each edit, and counts how often Kvorum and `git merge-file` find a conflict. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openFake } from "@kvorum/client/testing";
import { Rng } from "@kvorum/core";

const LINES = 40;
const SAVES = [1, 3, 10];

/** A fifth of the lines are blank, so that a diff has equal lines to choose from. */
function anyLine(rng: Rng): string {
  return rng.chance(0.2) ? "\n" : `line ${rng.u32()}\n`;
}

/** Replaces, inserts or removes up to three lines. */
function edited(lines: readonly string[], rng: Rng): string[] {
  const size = 1 + rng.below(3);
  const [removed, inserted] = rng.pick([
    [size, 1 + rng.below(3)],
    [0, size],
    [size, 0],
  ]) as [number, number];
  return lines.toSpliced(rng.below(lines.length + 1), removed, ...Array.from({ length: inserted }, () => anyLine(rng)));
}

function mergedByGit(folder: string, texts: readonly string[]): string | undefined {
  const files = texts.map((text, at) => (writeFileSync(join(folder, `${at}`), text), join(folder, `${at}`)));
  const { status, stdout, error } = spawnSync("git", ["merge-file", "-p", ...files], { encoding: "utf8" });
  if (error !== undefined) throw error;
  return status === 0 ? stdout : undefined;
}

export async function measureTextMerges(count: number): Promise<Record<string, number>[]> {
  await using kv = await openFake({ timeout: 60_000 });
  await kv.configure("notes", { merge: { "/body": "text" } });
  const notes = kv.documents<{ body: string }>("notes");
  const folder = mkdtempSync(join(tmpdir(), "kvorum-texts-"));
  const rows = [];
  for (const saves of SAVES) {
    const row = {
      "saves on each side": saves,
      "git asks": 0,
      "Kvorum asks": 0,
      "only Kvorum asks": 0,
      "both merge, differently": 0,
    };
    for (let seed = 0; seed < count; seed++) {
      const [rng, key] = [new Rng(seed), `${saves} ${seed}`];
      const first = Array.from({ length: LINES }, () => anyLine(rng));
      const start = await notes.put(key, { body: first.join("") });
      const sides = [];
      for (const side of ["a", "b"]) {
        let [lines, { context }] = [first, start];
        for (let save = 0; save < saves; save++) {
          lines = edited(lines, rng);
          ({ context } = await notes.put(
            key,
            { body: lines.join("") },
            { context, idempotencyKey: `${key} ${side} ${save}` },
          ));
        }
        sides.push(lines.join(""));
      }
      const git = mergedByGit(folder, sides.toSpliced(1, 0, first.join("")));
      const found = await notes.get(key);
      const asks = found?.questions.length !== 0;
      row["git asks"] += Number(git === undefined);
      row["Kvorum asks"] += Number(asks);
      row["only Kvorum asks"] += Number(asks && git !== undefined);
      row["both merge, differently"] += Number(!asks && git !== undefined && git !== found?.value.body);
    }
    rows.push(row);
  }
  rmSync(folder, { recursive: true });
  return rows;
}
