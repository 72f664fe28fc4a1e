/** A project that has installed the tarball runs after bundlers, without polyfills, and in other runtimes than Node.js (I1035, I1036). packages.test.ts calls this. */
import { execFile, spawn } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { build, type BuildOptions } from "esbuild";
import * as vite from "vite";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, type TestContext } from "vitest";
import { isLong } from "../../../packages/core/test/counts.js";
import { openPage, useBrowser } from "../../support/browser.js";
import { installed } from "../../support/checker.js";
import { Cluster } from "../../support/cluster.js";
import { freePort } from "../../support/node.js";
import { until } from "../../support/until.js";
import { blockOf } from "../manual/pages.js";

/** Texts that only the server's code has. */
const SERVER = /lmdb|prom-client|AntiEntropy/;
const EXTENSIONS = { cjs: "cjs", esm: "mjs" };
/** No runtime looks for its updates or reports a crash. */
const OFFLINE = { DENO_NO_UPDATE_CHECK: "1", DO_NOT_TRACK: "1", NO_COLOR: "1" };

/** `projectOf` is called when the tests begin. */
export function describeRuntimes(projectOf: () => string): void {
  describe("runtimes and bundlers", () => {
    let sources: string;
    /** Has no `node_modules` above it, so a bundle there must be complete. */
    let out: string;
    let cluster: Cluster;
    let pagePort: number;
    let tcp: string;
    let url: string;

    useBrowser();
    beforeAll(async () => {
      sources = join(projectOf(), "runtimes");
      cpSync(new URL(".", import.meta.url), sources, { recursive: true });
      out = mkdtempSync(join(tmpdir(), "kvorum-bundles-"));
      pagePort = await freePort();
      const flags = ["--cors-origin", `http://127.0.0.1:${pagePort}`];
      cluster = await Cluster.start({ count: 1, flags });
      tcp = cluster.node(0).peer;
      url = cluster.node(0).http.url;
    });
    afterAll(async () => {
      await cluster?.destroy();
      rmSync(out, { recursive: true, force: true });
    });

    async function run(program: string, ...args: string[]): Promise<string> {
      const env = { ...process.env, ...OFFLINE, DENO_DIR: join(out, "deno") };
      const { stdout, stderr } = await promisify(execFile)(program, args, { cwd: sources, env });
      return stdout + stderr;
    }

    async function bundle(entry: string, name: string, options: BuildOptions): Promise<string> {
      const outfile = join(out, name);
      const { warnings } = await build({
        absWorkingDir: sources,
        entryPoints: [entry],
        outfile,
        bundle: true,
        ...options,
      });
      expect(warnings).toEqual([]);
      return outfile;
    }

    it.each(["cjs", "esm"] as const)("esbuild, as %s", async (format) => {
      const file = await bundle("main.mjs", `main.${EXTENSIONS[format]}`, {
        platform: "node",
        format,
        minify: format === "esm",
      });
      expect(SERVER.exec(readFileSync(file, "utf8"))?.[0]).toBeUndefined();
      expect(await run(process.execPath, file, tcp)).toBe("works\n");
    });

    it.runIf(isLong)("esbuild, without the condition `module`", async () => {
      const file = await bundle("main.mjs", "whole.mjs", { platform: "node", format: "esm", conditions: [] });
      expect(await run(process.execPath, file, tcp)).toBe("works\n");
    });

    it.each(isLong ? (["cjs", "esm"] as const) : (["cjs"] as const))(
      "open() in a bundle of %s names the remedy, which works",
      async (format) => {
        const program = `import { open } from "kvorum";
        open({ data: process.argv[2] }).then((kv) => kv.close()).then(() => console.log("closed"), (error) => console.log(String(error)));`;
        writeFileSync(join(sources, "open.mjs"), program);
        const name = `open-bundle.${EXTENSIONS[format]}`;
        const data = join(out, format);
        const whole = await bundle("open.mjs", name, { platform: "node", format });
        expect(await run(process.execPath, whole, data)).toMatch(/^ConfigError: .*--external:kvorum/);
        cpSync(await bundle("open.mjs", name, { platform: "node", format, external: ["kvorum"] }), join(sources, name));
        expect(await run(process.execPath, name, data)).toBe("closed\n");
      },
    );

    /** Vite only warns when a page imports a module of Node.js. */
    async function buildWithVite(config: vite.InlineConfig): Promise<void> {
      const warnings: string[] = [];
      const warn = (text: string): void => void warnings.push(text);
      const customLogger = { ...vite.createLogger("silent"), warn, warnOnce: warn };
      await vite.build({ root: sources, configFile: false, logLevel: "warn", customLogger, ...config });
      expect(warnings).toEqual([]);
    }

    it("Vite, for a server", async () => {
      const outDir = join(out, "server");
      const rolldownOptions = { output: { entryFileNames: "main.mjs" } };
      await buildWithVite({
        ssr: { noExternal: true },
        build: { ssr: "main.mjs", outDir, emptyOutDir: true, rolldownOptions },
      });
      expect(SERVER.exec(readFileSync(join(outDir, "main.mjs"), "utf8"))?.[0]).toBeUndefined();
      expect(await run(process.execPath, join(outDir, "main.mjs"), tcp)).toBe("works\n");
    });

    it("Vite, for a page in Chromium", async () => {
      // `npm run size` guards the client's size, which is above the 500 kB at which Vite warns.
      await buildWithVite({ build: { chunkSizeWarningLimit: 700 } });
      const preview = { host: "127.0.0.1", port: pagePort, strictPort: true };
      const server = await vite.preview({ root: sources, configFile: false, logLevel: "silent", preview });
      onTestFinished(() => server.close());
      const { page, mistakes } = await openPage(`http://127.0.0.1:${pagePort}/#${url}`, {});
      expect([await page.locator("output").textContent({ timeout: 60_000 }), ...mistakes]).toEqual(["works"]);
    });

    it("Bun, over TCP and a URL", async (context) => {
      expect(await run(installed("bun", context), "--no-install", "main.mjs", tcp, url)).toBe("works\nworks\n");
    });

    it("Deno, over TCP and a URL", async (context) => {
      const flags = ["run", "--no-prompt", "--allow-net=127.0.0.1"];
      expect(await run(installed("deno", context), ...flags, "main.mjs", tcp, url)).toBe("works\nworks\n");
    });

    /** Returns a function that sends a request to the worker. */
    async function serveInWorkerd(entry: string, context: TestContext): Promise<(path: string) => Promise<string>> {
      const workerd = installed("workerd", context);
      // As Wrangler bundles.
      await bundle(entry, "worker.mjs", { format: "esm", conditions: ["workerd", "worker", "browser"] });
      const address = `127.0.0.1:${await freePort()}`;
      const config = `using Workerd = import "/workerd/workerd.capnp";
        const config :Workerd.Config = (
          services = [
            (name = "main", worker = (
              modules = [(name = "worker", esModule = embed "worker.mjs")],
              compatibilityDate = "2025-01-01",
              bindings = [(name = "KVORUM_URL", text = "${url}")])),
            (name = "internet", network = (allow = ["local"]))],
          sockets = [(name = "http", address = "${address}", http = (), service = "main")]);`;
      writeFileSync(join(out, "config.capnp"), config);
      const child = spawn(workerd, ["serve", "config.capnp"], { cwd: out, stdio: ["ignore", "inherit", "inherit"] });
      onTestFinished(() => void child.kill("SIGKILL"));
      await until("workerd listens", () =>
        fetch(`http://${address}/ready`).then(
          (response) => response.text(),
          () => false,
        ),
      );
      return async (path) => (await fetch(`http://${address}/${path}`)).text();
    }

    it("workerd, without its modules of Node.js", async (context) => {
      const ask = await serveInWorkerd("worker.mjs", context);
      expect([await ask("first"), ...(await Promise.all([ask("second"), ask("third")]))]).toEqual([
        "works",
        "works",
        "works",
      ]);
    });

    it("the worker of docs/reference/runtimes.md", async (context) => {
      writeFileSync(join(sources, "guide.mjs"), blockOf("docs/reference/runtimes.md", "js"));
      const ask = await serveInWorkerd("guide.mjs", context);
      expect([await ask("a"), await ask("a")]).toEqual(["1", "2"]);
    });
  });
}
