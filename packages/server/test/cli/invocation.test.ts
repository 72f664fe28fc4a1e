/** Printed commands begin with what the user's shell finds. */
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { asTyped } from "../../src/cli/parsing/examples.js";
import { invocationOf } from "../../src/terminal/invocation.js";

test("commands are named as the user can type them: global, through npx, and as one file", async () => {
  const home = await mkdtemp(join(tmpdir(), "kvorum-path-"));
  onTestFinished(() => rm(home, { recursive: true }));
  const global = join(home, "bin");
  const project = join(home, "node_modules/.bin");
  for (const folder of [global, project]) {
    await mkdir(folder, { recursive: true });
    await writeFile(join(folder, "kvorum"), "");
  }
  const path = (...folders: string[]): string => ["/nowhere", ...folders].join(delimiter);
  expect(invocationOf("/x/kvorum", { PATH: path(global) })).toBe("kvorum");
  expect(invocationOf("/x/kvorum", { PATH: path(project) })).toBe("kvorum");
  // npx has added the project's folder, which the shell does not know.
  expect(invocationOf("/x/kvorum", { PATH: path(project), npm_command: "exec" })).toBe("npx kvorum");
  expect(invocationOf("/x/kvorum", { PATH: path() })).toBe("npx kvorum");
  expect(invocationOf("/x/kvorum.mjs", { PATH: path() })).toBe("node /x/kvorum.mjs");
});

test("texts that name commands get the same beginning, and other texts stay", () => {
  const text = "see kvorum conflicts; kvorum has 3 members; /var/lib/kvorum keys; kvorum start: no; npx kvorum get";
  expect(asTyped(text, "npx kvorum")).toBe(
    "see npx kvorum conflicts; kvorum has 3 members; /var/lib/kvorum keys; kvorum start: no; npx kvorum get",
  );
});
