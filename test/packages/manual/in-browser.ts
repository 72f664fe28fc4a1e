/** Runs the page for browsers in Chromium: from another origin, with a token, and through a proxy that answers 502 while the node restarts. */
import { once } from "node:events";
import { mkdtempSync, readFileSync } from "node:fs";
import { createServer, request, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { build } from "esbuild";
import { chromium } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { BROWSER } from "../../support/browser.js";
import { expectAsPromised, follow } from "../../support/guide.js";
import { freePortBase } from "../../support/node.js";
import { kvorum, spawnKvorum } from "../../support/program.js";
import { DEADLINE_MS, until } from "../../support/until.js";
import { promisedBy, type Page, type Program } from "./pages.js";
import type { Reader } from "./reader.js";

const PAGE_ORIGIN = "http://localhost:5173";

export async function readInBrowser(reader: Reader, { steps, programs }: Page): Promise<void> {
  expect(programs).toHaveLength(1);
  const script = programs[0] as Program;
  const { program } = reader.following;
  const cwd = mkdtempSync(join(reader.folder, "browser-"));
  const port = await freePortBase(2);
  const url = `http://127.0.0.1:${port}`;

  let refusals = 0;
  const proxy = await serve((asked, answer) => {
    const passed = request(url + String(asked.url), { method: asked.method, headers: asked.headers }, (got) => {
      pipeline(got, answer.writeHead(got.statusCode ?? 502, got.headers), () => {});
    });
    passed.on("error", () => {
      refusals++;
      if (answer.headersSent) answer.destroy();
      else answer.writeHead(502).end();
    });
    asked.pipe(passed);
  });
  const { outputFiles } = await build({
    entryPoints: [reader.fileOf(script)],
    bundle: true,
    format: "esm",
    write: false,
  });
  const bundle = String(outputFiles[0]?.text).replaceAll(`http://${reader.addressOf("7400")}`, proxy);
  const origin = await serve((_, answer) => {
    answer.writeHead(200, { "content-type": "text/html; charset=utf-8" });
    answer.end(`<script type="module">${bundle}</script>`);
  });

  // The node of these commands ends with their shell. `start` runs the same command again.
  const commands = steps.replaceAll(PAGE_ORIGIN, origin).replace(/^program .*$/m, "cat page.token # → kvorum_");
  const addressOf = (printed: string): string => `127.0.0.1:${port + Number(printed) - 7400}`;
  expectAsPromised(await follow(commands, addressOf, undefined, { ...reader.following, cwd }));
  const isServing = (): Promise<boolean> =>
    fetch(`${url}/health/ready`).then(
      ({ ok }) => ok,
      () => false,
    );
  async function start(): Promise<() => void> {
    await until("the earlier node has ended", async () => !(await isServing()));
    const args = String(/^kvorum (start .*)$/m.exec(commands)?.[1]).split(" ");
    const env = { KVORUM_HTTP: addressOf("7400"), KVORUM_LISTEN: addressOf("7401") };
    const node = spawnKvorum(args, { cwd, env, program });
    const kill = (): void => void node.kill("SIGKILL");
    onTestFinished(kill);
    await until("the node is ready", isServing);
    return kill;
  }
  const asAdministrator = async (...args: string[]): Promise<void> => {
    const env = { KVORUM_TOKEN: readFileSync(join(cwd, "n1/admin-token"), "utf8").trim() };
    expect(await kvorum([...args, "--url", url], { env, program })).toMatchObject({ code: 0 });
  };
  const kill = await start();

  const browser = await chromium.launch({ executablePath: BROWSER, args: ["--no-sandbox"] });
  onTestFinished(() => browser.close());
  const tab = await browser.newPage();
  const [printed, thrown]: [string[], string[]] = [[], []];
  tab.on("console", (message) => message.type() === "log" && printed.push(message.text()));
  tab.on("pageerror", ({ message }) => thrown.push(message));
  const token = readFileSync(join(cwd, "page.token"), "utf8").trim();
  await tab.addInitScript(`sessionStorage.setItem("token", "${token}")`);
  await tab.goto(origin);
  const title = expect.poll(async () => thrown[0] ?? (await tab.title()), { timeout: DEADLINE_MS });
  await title.toBe("Roadmap");
  expect(printed).toEqual(promisedBy(script));

  kill();
  await until("the proxy has refused the page twice", () => refusals >= 2);
  await start();
  await asAdministrator("put", "boards", "team", '{"title":"After the restart"}');
  await title.toBe("After the restart");
  // The page is connected now, so this one can only arrive as a change.
  await asAdministrator("delete", "boards", "team");
  await title.toBe("No board");

  await asAdministrator("token", "revoke", "board-page");
  await title.toContain("urn:kvorum:unauthorized");
}

/** Returns the origin of a server that ends with the test. */
async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
