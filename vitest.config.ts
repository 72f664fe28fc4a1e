import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";
import { count, isLong } from "./packages/core/test/counts.js";
import { FileReporter } from "./test/runner/file-reporter.js";
import { LongestFirst } from "./test/runner/longest-first.js";
import { OPTIMIZE_LATER, SHORT_LIVED } from "./test/support/v8.js";
import { filesInFakeTime, filesOutside, idleFiles } from "./test/tiers.mjs";

const source = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

/** Ends a test that hangs. With the full counts of `npm run test:long`, a single test computes for many minutes. */
const timeoutMs = count(5, 60) * 60_000;

/** Node.js loads what was built. Vitest would rewrite it, and then each call to another module goes through a getter. */
const built = { server: { deps: { external: [/\/packages\/[^/]+\/dist\//] } } };

/** For tests that compute and do not wait: one process for each core, which loads the code once and not for each file. */
const computing = {
  setupFiles: [source("test/property-seed.ts")],
  testTimeout: timeoutMs,
  ...built,
  isolate: false,
  maxWorkers: "100%",
  // No core is left for V8's background work, as in `npm run sim`.
  execArgv: [
    "--always-sparkplug",
    OPTIMIZE_LATER,
    "--max-inlined-bytecode-size-cumulative=300",
    "--single-threaded-gc",
    "--max-semi-space-size=32",
    // Many tests do on purpose what the client warns of. This only stops the printing: tests still get each warning.
    "--disable-warning=KvorumWarning",
  ],
};

const sources = {
  resolve: {
    alias: {
      "#platform": source("packages/client/src/base/platform/node.ts"),
      "@kvorum/core/client": source("packages/core/src/client.ts"),
      "@kvorum/core/checks": source("packages/core/src/checks.ts"),
      "@kvorum/core": source("packages/core/src/index.ts"),
      // The longer names first: a name also matches what begins with it.
      "@kvorum/client/internal/tls": source("packages/client/src/tls.ts"),
      "@kvorum/client/internal": source("packages/client/src/internal.ts"),
      "@kvorum/client/react": source("packages/client/src/react.ts"),
      "@kvorum/client/keyv": source("packages/client/src/keyv.ts"),
      "@kvorum/client/unstorage": source("packages/client/src/unstorage.ts"),
      "@kvorum/client/express-session": source("packages/client/src/express-session.ts"),
      "@kvorum/client/yjs": source("packages/client/src/yjs.ts"),
      "@kvorum/client/testing": source("packages/client/src/testing.ts"),
      "@kvorum/client": source("packages/client/src/index.ts"),
      "kvorum/client": source("packages/server/src/client.ts"),
      "kvorum/internal": source("packages/server/src/internal.ts"),
      "kvorum/testing": source("packages/server/src/testing.ts"),
      kvorum: source("packages/server/src/index.ts"),
      "@kvorum/store": source("packages/store/src/index.ts"),
      "@kvorum/simulator/browser": source("packages/simulator/src/browser.ts"),
      "@kvorum/simulator": source("packages/simulator/src/index.ts"),
    },
  },
};

/** Resolves a test's imports of sources to what was built of them. */
const builtForSources = {
  plugins: [
    {
      name: "built-for-sources",
      enforce: "pre" as const,
      resolveId: (id: string, importer = "") =>
        /^\.\..*\/src\//.test(id) && !/\/packages\/(console|playground)\/(src|test)\//.test(importer)
          ? join(importer, "..", id.replace("/src/", "/dist/"))
          : undefined,
    },
  ],
};

/** test/run.mjs has just built everything. Otherwise tests run on the sources, so that they need no build. */
const code = process.env["KVORUM_TEST_BUILT"] === undefined ? sources : builtForSources;

/** Gives the tests of the typed client a real node behind a URL, where they import the fake. */
const fakeOverUrl = {
  name: "fake-over-url",
  enforce: "pre" as const,
  resolveId: (id: string, importer = "") =>
    /\/(client|src)\/testing(\/memory-node)?(\.[jt]s)?$/.test(id) && /\/client\/test\/(?!over-url)/.test(importer)
      ? source("packages/client/test/over-url.ts")
      : undefined,
};

/** The client's tests that run once more over a URL: the main ones, and in the long run all that need no fake timers. */
const overUrl = {
  unit: isLong
    ? ["packages/client/test/{typed,adapters,transactions}/*.test.ts", "packages/client/test/session.test.ts"]
    : ["packages/client/test/typed/{buckets,consistent,documents,live,watch}.test.ts"],
  outside: isLong
    ? ["test/client/!(urls).test.ts", "test/{contract-indexes,contract-ordered,merging,transactions,watch}.test.ts"]
    : ["test/client/client.test.ts"],
};

const tier = process.env["KVORUM_TEST_TIER"] || undefined;
/** In `npm run test:more`, these run beside the other projects, whose real processes often wait. */
const idle = tier === "more" ? idleFiles(source(".")) : [];
const elsewhere = [...filesOutside(tier, source(".")), ...idle];
/** An idle test stands still while the others keep the cores busy. */
const IDLE_TIMEOUT_MS = 60 * 60_000;
/** Each gets a process of its own. In a shared one, what earlier files have left running would use its fake timers. */
const inFakeTime = filesInFakeTime(source("."));

/** Tests from outside always run on what `npm run build` made. */
const outside = {
  ...built,
  globalSetup: [source("test/support/quick-node.ts")],
  // Waits have shorter deadlines of their own, which name what did not happen.
  testTimeout: timeoutMs,
  hookTimeout: timeoutMs,
  // Each file has nodes, ports and folders of its own, and waits half of its time: three at once keep two cores busy.
  maxWorkers: 3,
  // Each file has a process of its own, which lives no longer than its nodes.
  execArgv: SHORT_LIVED,
  // After the units, when both are asked for: those have another number of workers.
  sequence: { groupOrder: 2 },
};

/** Its load keeps both cores busy, and it demands that no request is shed. So no other file runs beside it. */
const alone = ["test/upgrade/upgrade.test.ts"];

/** Where test/run.mjs wants to learn the times of the files, and which have failed. */
const report = process.env["KVORUM_TEST_REPORT"];

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    ...(report !== undefined && { reporters: ["default", new FileReporter(report)] }),
    projects: [
      {
        ...code,
        test: {
          name: "unit",
          include: ["packages/*/test/**/*.test.ts"],
          exclude: [...elsewhere, ...inFakeTime],
          ...computing,
        },
      },
      {
        ...code,
        test: { name: "unit-isolated", include: inFakeTime, exclude: elsewhere, ...computing, isolate: true },
      },
      {
        ...code,
        test: {
          name: "idle",
          include: idle,
          ...computing,
          setupFiles: [...computing.setupFiles, source("test/runner/lowest-priority.ts")],
          testTimeout: IDLE_TIMEOUT_MS,
          hookTimeout: IDLE_TIMEOUT_MS,
        },
      },
      {
        ...code,
        test: {
          name: "general-path",
          include: [
            "packages/core/test/node/{requests,conflicts,updates,writes,quorums,plans,handoff,tombstones}/*.test.ts",
          ],
          // These spend most of their time in background work, which is the same on both paths.
          exclude: isLong ? [] : ["**/{absent-members,wrong-clocks,document-expiry}.test.ts"],
          env: { KVORUM_TEST_GENERAL_PATH: "1" },
          ...computing,
          sequence: { groupOrder: 1 },
        },
      },
      { test: { name: "outside", include: ["test/**/*.test.ts"], exclude: [...elsewhere, ...alone], ...outside } },
      { test: { name: "outside-alone", include: alone, exclude: elsewhere, ...outside, sequence: { groupOrder: 3 } } },
      {
        ...code,
        plugins: [fakeOverUrl, ...("plugins" in code ? code.plugins : [])],
        test: { name: "url-unit", include: overUrl.unit, exclude: inFakeTime, ...computing },
      },
      { test: { name: "url-outside", include: overUrl.outside, env: { KVORUM_TEST_URL: "1" }, ...outside } },
      // The contract once more, with tokens and TLS.
      { test: { name: "secure", include: ["test/contract-*.test.ts"], env: { KVORUM_TEST_SECURE: "1" }, ...outside } },
    ],
  },
});
