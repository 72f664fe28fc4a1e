// tier: more
/** The workflows for GitHub are valid, which otherwise shows only after a push. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { checker } from "./support/checker.js";

const folder = join(import.meta.dirname, "../.github/workflows");

it.for(readdirSync(folder))("actionlint accepts %s", (file, context) => {
  const { status, stdout, stderr } = checker("actionlint", context)([join(folder, file)]);
  expect(status, stdout + stderr).toBe(0);
});
