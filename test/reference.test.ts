// tier: short
/** The pages of docs/reference are what `npm run reference` makes of today's code. */
import { spawnSync } from "node:child_process";
import { appendFileSync, cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";

const root = fileURLToPath(new URL("..", import.meta.url));

function check(...flags: string[]) {
  const args = ["run", "--silent", "reference", "--", "--check", ...flags];
  const { status, stdout, stderr } = spawnSync("npm", args, { cwd: root, encoding: "utf8" });
  return { status, said: stdout + stderr };
}

it("the reference is up to date", () => {
  const { status, said } = check();
  expect(status, said).toBe(0);
});

it("the check names a page that differs, and the command that mends it", () => {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-reference-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  cpSync(join(root, "docs/reference"), folder, { recursive: true });
  appendFileSync(join(folder, "metrics.md"), "| `kvorum_gone` | gauge | A metric that was removed |\n");
  const { status, said } = check("--folder", folder);
  expect(said).toContain("docs/reference/metrics.md is out of date: run `npm run reference`");
  expect(status).toBe(1);
});
