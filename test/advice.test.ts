// tier: short
/** Advice that can lose data stands in one file, says what is at stake, and names the safe step first (I1530). */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";
import { advice } from "../packages/core/src/base/advice.js";

const root = fileURLToPath(new URL("..", import.meta.url));

/** The words with which a message suggests a step that can lose data. */
const RISKY = new RegExp(
  [
    /\b(empty|fresh|clean) (data )?(directory|folder|disk|volume)|\ban empty one\b/,
    /kvorum (remove|reinstate)\b|--lose-writes|\bremove (it|one|them|the (member|node))\b|\bor remove \$/,
    /\b(delete|remove|wipe|erase|clear) (the|this|that|its|their) (data|directory|folder|disk|volume|buckets|file)\b/,
    /\brm -r|delete pvc/,
  ]
    .map(({ source }) => source)
    .join("|"),
  "i",
);

/** Lines with such words that put no data at stake: the file, a part of the line, and the reason. */
const HARMLESS: readonly (readonly [file: string, part: string, why: string])[] = [
  ["members.yaml", "/LEFT", "a member that has left has handed over all its data"],
  ["cluster/plan.tsx", "even if writes are lost", "the label of a choice, below the node's own warning"],
  ["cluster/plan.tsx", "const flag", "the command for that choice"],
  ["merge-settings.tsx", "two rules", "about a merge rule"],
  ["membership-admin.ts", "counts as gone", "a description"],
  ["record-repair.ts", "the store did not", "a description"],
  ["too-old.ts", "undoes that", "the node has never held data"],
  ["founder-election.ts", "all seeds lead", "the node has never held data"],
  ["starter.ts", "can bootstrap a new cluster", "the reason why this directory must join"],
  ["parsing/examples.ts", '["kvorum re', "the usage of a command"],
  ["staged-folder.ts", "already exists", "about the target of a restore"],
  ["bulk-tables.ts", "export into", "about the target of an export"],
  ["commands/members.ts", "the node even if", "the help of a flag"],
  ["commands/members.ts", '"--lose-writes",', "the name of a flag"],
  ["openapi/parameters.ts", "the node even if", "the help of a parameter"],
  ["member-key.ts", "is damaged", "the file holds no data"],
];

function riskyLines(): { file: string; line: string }[] {
  const folders = ["deploy", ...["client", "console", "core", "server", "store"].map((name) => `packages/${name}/src`)];
  const files = folders.flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: "utf8" }).map((name) => `${folder}/${name}`),
  );
  return files
    .filter((file) => /\.(tsx?|mjs|ya?ml|tpl|txt|service)$/.test(file) && !file.endsWith("base/advice.ts"))
    .flatMap((file) =>
      readFileSync(join(root, file), "utf8")
        // A message may continue on the next line.
        .replace(/["`] \+\n\s*["`]/g, "")
        .split("\n")
        .filter((line) => !/^\s*(\/?\*|\/\/|#)/.test(line) && RISKY.test(line))
        .map((line) => ({ file, line: line.trim() })),
    );
}

it("I1530: no other file of the source or of deploy/ suggests an empty directory, a removal or reinstate", () => {
  const found = riskyLines();
  const fits = ({ file, line }: (typeof found)[number], [end, part]: (typeof HARMLESS)[number]): boolean =>
    file.endsWith(end) && line.includes(part);
  expect(found.filter((each) => !HARMLESS.some((harmless) => fits(each, harmless)))).toEqual([]);
  expect(HARMLESS.filter((harmless) => !found.some((each) => fits(each, harmless)))).toEqual([]);
});

/** With every entry of `advice`, so that a new one is checked too. */
const texts: Record<keyof typeof advice, readonly string[]> = {
  ...(Object.fromEntries(Object.entries(advice).map(([name, text]) => [name, [text]])) as typeof texts),
  oldCopy: [advice.oldCopy("/data")],
  secondCopy: [advice.secondCopy("/data")],
  damaged: [advice.damaged(), advice.damaged(true)],
  rejoin: [advice.rejoin(true)],
  whileDown: [advice.whileDown(1), advice.whileDown(2)],
  awaited: [advice.awaited(["n1"]), advice.awaited(["n1", "n2"])],
  removeMajority: [advice.removeMajority("n1")],
  restoredSite: [advice.restoredSite("hq")],
  copySiteAnew: [advice.copySiteAnew("calling")],
};

it.each(Object.entries(texts))("I1530: the advice %s says what is at stake before any risky step", (_, variants) => {
  const AT_STAKE = /nowhere else|\blacks\b|the others have its data|what it holds is moved first/;
  for (const text of variants) {
    const line = text.replaceAll("\n", " ");
    expect(line).toMatch(AT_STAKE);
    expect(line.slice(0, line.search(AT_STAKE))).not.toMatch(RISKY);
  }
});
