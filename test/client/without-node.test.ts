// tier: short
/** The client and its fake need nothing of Node.js: neither to be bundled, nor to run, nor for their types (I1031). */
import { execFile } from "node:child_process";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { createContext, runInContext } from "node:vm";
import { build, type BuildOptions } from "esbuild";
import { expect, onTestFinished, test } from "vitest";

const root = fileURLToPath(new URL("../..", import.meta.url));
const ENTRIES = 'export * from "@kvorum/client"; export * from "@kvorum/client/testing";';
const NODE_GLOBALS = ["Buffer", "process", "global", "require", "setImmediate", "clearImmediate", "__dirname"];

async function bundled(contents: string, options: BuildOptions): Promise<string> {
  const stdin = { contents, resolveDir: join(root, "packages/client") };
  const { outputFiles } = await build({ stdin, bundle: true, logLevel: "silent", ...options, write: false });
  return outputFiles[0]?.text ?? "";
}

// esbuild replaces only globals, and not a variable or a field of the same name.
const define = Object.fromEntries(NODE_GLOBALS.map((name) => [name, `NODE_GLOBAL.${name}`]));
const script = await bundled(ENTRIES, { platform: "browser", globalName: "kvorum", define });

test("the bundle for browsers uses no global of Node.js, and no WebAssembly", () => {
  expect(script.match(/.*(NODE_GLOBAL|\bWebAssembly\.).*/g)).toBeNull();
});

test.each([
  ["workerd worker browser", "web"],
  ["workerd node", "web"],
  ["edge-light", "web"],
  ["worker", "web"],
  ["deno node", "node"],
  ["bun node worker", "node"],
  // As Rollup by default, with which programs for Node.js are bundled.
  ["import", "node"],
])("the conditions %s choose the platform %s", async (conditions, platform) => {
  const options = { platform: "neutral", packages: "external", conditions: conditions.split(" ") } as const;
  expect(await bundled('export * from "#platform";', options)).toContain(`dist/base/platform/${platform}.js`);
});

test("it loads without timers and random numbers, as edge workers demand, and runs with a page's globals", async () => {
  let isLoaded = false;
  const notYet =
    (run: (...given: never[]) => unknown) =>
    (...given: never[]): unknown => {
      if (!isLoaded) throw new Error(`${run.name} was called while the modules loaded`);
      return run(...given);
    };
  const warnings: string[] = [];
  const page = createContext({
    setTimeout: notYet(setTimeout),
    clearTimeout,
    setInterval: notYet(setInterval),
    clearInterval,
    // As in a page without TLS.
    crypto: { getRandomValues: notYet(crypto.getRandomValues.bind(crypto)) },
    console: { warn: (text: string) => warnings.push(text) },
    // As in jsdom, these give arrays that are no instances of the page's `Uint8Array`.
    TextEncoder,
    TextDecoder,
    AbortController,
    MessageChannel,
    URL,
    atob,
    performance,
    queueMicrotask,
  });
  runInContext(script, page);
  isLoaded = true;
  const program = `(async ({ openFake, checkResolver, resolvers, counter, msgpack, text }) => {
    const kv = await openFake({ timeout: 120_000 });
    const notes = kv.documents("notes", { bigint: true });
    await kv.bucket("newest", { codec: text() }).put("a", "1");
    await kv.bucket("newest", { codec: text(), resolve: resolvers.lww() }).get("a");
    await kv.injectConflict(notes, "a", [{ a: 2, b: 1 }, { a: 1, b: 2n ** 60n }], { ancestor: { a: 1, b: 1 } });
    const { value, context } = await notes.update("a", (note) => ({ ...note, c: "é" }));
    await notes.put("a", value, { context });
    const names = kv.consistentBucket("names", { codec: text() });
    await kv.transaction((tx) => tx.put(names, "a", "Ada"));
    await (await kv.lock("report")).release();
    const likes = kv.bucket("likes", { codec: msgpack(), resolve: resolvers.counter() });
    await Promise.all([1, 2].map((by) => likes.update("a", (count) => counter.add(count, by))));
    await checkResolver(resolvers.max(), [1, 2, 3]);
    const shown = [Object.values((await notes.get("a")).value), (await names.get("a")).value];
    shown.push(counter.value((await likes.get("a")).value));
    await kv.close();
    return shown.join();
  })(kvorum)`;
  expect(await runInContext(program, page)).toBe("2,1152921504606846976,é,Ada,3");
  expect(warnings).toEqual([expect.stringMatching(/KvorumWarning: .*newest/)]);
});

test("its declarations compile with the DOM's types alone", async () => {
  await mkdir(join(root, "node_modules/.cache"), { recursive: true });
  const folder = await mkdtemp(join(root, "node_modules/.cache/dom-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const compilerOptions = { lib: ["es2023", "dom"], types: [], module: "preserve", strict: true, noEmit: true };
  await writeFile(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions, files: ["page.ts"] }));
  // The second line fails if a declaration has brought Node's types with it.
  await writeFile(join(folder, "page.ts"), `${ENTRIES}\n// @ts-expect-error\nexport const missing = Buffer;\n`);
  const compiled = promisify(execFile)(join(root, "node_modules/.bin/tsc"), [], { cwd: folder });
  expect(await compiled.catch((error: unknown) => error)).toMatchObject({ stdout: "" });
});
