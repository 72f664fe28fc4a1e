/** Version 6 of Keyv, which is installed apart, because the adapter is tested with version 5 too. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { TestContext } from "vitest";
import { installed } from "../../../../test/support/checker.js";

export async function loadKeyv6(context: TestContext) {
  const entry = pathToFileURL(join(installed("keyv6", context), "index.mjs")).href;
  return (await import(/* @vite-ignore */ entry)).Keyv;
}
