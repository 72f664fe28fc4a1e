// tier: short
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";

const LINES: [code: string, rule?: string][] = [
  ["export let [a, b] = [1, 2];", "no-tuple-assignment"],
  ["export const [c, d] = [1, 2] as const;", "no-tuple-assignment"],
  ["[a, b] = [c, d];", "no-tuple-assignment"],
  ["[a, b] = [b as number, a];"],
  ["export const [first] = [...new Set([a, b])];"],
  ["export const object = { ...{ a, b }, c };", "no-literal-spread"],
  ["export const array = [...[a, b], c];", "no-literal-spread"],
  ["export const optional = { ...(a > 1 ? { a } : {}), c };"],
];

it("the linter refuses assignments by tuples and spreads of literals, but not a swap", () => {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-lint-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "sample.ts");
  writeFileSync(file, LINES.map(([code]) => code).join("\n"));
  const args = ["--config", ".oxlintrc.json", "--format", "unix", file];
  const { stdout } = spawnSync("node_modules/.bin/oxlint", args, { encoding: "utf8" });
  const found = [...stdout.matchAll(/:(\d+):\d+: .*kvorum\((.+)\)/g)].map(([, line, rule]) => `${line} ${rule}`);
  expect(found.sort()).toEqual(LINES.flatMap(([, rule], at) => (rule === undefined ? [] : [`${at + 1} ${rule}`])));
});
