// tier: short
/** Every test file runs in exactly one of the two tiers. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { filesOutside, idleFiles } from "./tiers.mjs";

function checkoutWith(files: Record<string, string>): string {
  const root = mkdtempSync(join(tmpdir(), "kvorum-tiers-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [file, text] of Object.entries({ "packages/a/test/plain.test.ts": "", ...files })) {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), text);
  }
  return root;
}

it("each tier leaves out only the files of the other", () => {
  const root = checkoutWith({
    "test/quick.test.ts": "// tier: short\r\n",
    "test/deep/slow.test.ts": "// tier: more\n",
    "packages/a/test/slow.test.ts": "// tier: more\n",
  });
  expect(filesOutside("short", root)).toEqual(["test/deep/slow.test.ts", "packages/a/test/slow.test.ts"]);
  expect(filesOutside("more", root)).toEqual(["test/quick.test.ts", "packages/a/test/plain.test.ts"]);
  expect(filesOutside(undefined, root)).toEqual([]);
});

it.each(["", "// tier: never\n"])("a file that begins with %j ends the run, instead of being left out", (text) => {
  expect(() => filesOutside("short", checkoutWith({ "test/new.test.ts": text }))).toThrow("test/new.test.ts");
});

it("a slow file waits for idle CPU time only if it computes and has no deadline", () => {
  const root = checkoutWith({
    "packages/core/test/slow.test.ts": "// tier: more\n",
    "packages/core/test/quick.test.ts": "",
    "packages/core/test/option.test.ts": '// tier: more\nit("a", { timeout: 1_000 }, () => {});\n',
    "packages/core/test/argument.test.ts": '// tier: more\nit("a", () => {\n}, 1_000);\n',
    "packages/core/test/wrapped.test.ts": '// tier: more\nit(\n  "a",\n  () => {\n  },\n  LIMIT_MS,\n);\n',
    "packages/server/test/sockets.test.ts": "// tier: more\n",
    "test/processes.test.ts": "// tier: more\n",
  });
  expect(idleFiles(root)).toEqual(["packages/core/test/slow.test.ts"]);
});
