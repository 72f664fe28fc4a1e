/** Runs the page for browsers in Chromium: from another origin, with grants from the page's own server, and while the node restarts. */
import { once } from "node:events";
import { mkdtempSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { build } from "esbuild";
import { chromium } from "playwright-core";
import { expect, onTestFinished, vi } from "vitest";
import { BROWSER } from "../../support/browser.js";
import { expectAsPromised, follow } from "../../support/guide.js";
import { freePortBase } from "../../support/node.js";
import { kvorum, spawnKvorum } from "../../support/program.js";
import { DEADLINE_MS, until } from "../../support/until.js";
import { promisedBy, type Page, type Program } from "./pages.js";
import type { Reader } from "./reader.js";

const PAGE_ORIGIN = "http://localhost:5173";

export async function readInBrowser(reader: Reader, { steps, programs }: Page): Promise<void> {
  expect(programs).toHaveLength(2);
  const [signer, script] = programs as [Program, Program];
  const { program } = reader.following;
  const cwd = mkdtempSync(join(reader.folder, "browser-"));
  const port = await freePortBase(2);
  const url = `http://127.0.0.1:${port}`;

  const { outputFiles } = await build({
    entryPoints: [reader.fileOf(script)],
    bundle: true,
    format: "esm",
    write: false,
  });
  const bundle = String(outputFiles[0]?.text).replaceAll(`http://${reader.addressOf("7400")}`, url);
  const { grantFor } = (await import(pathToFileURL(reader.fileOf(signer)).href)) as {
    grantFor: (user: string) => Promise<string>;
  };
  const app = createServer((asked, answer) => {
    if (asked.url === "/grant") return void grantFor("ada").then((grant) => answer.end(grant));
    answer.setHeader("content-type", asked.url === "/page.js" ? "text/javascript" : "text/html");
    answer.end(asked.url === "/page.js" ? bundle : '<script type="module" src="/page.js"></script>');
  }).listen(0, "127.0.0.1");
  onTestFinished(() => app.close().closeAllConnections());
  await once(app, "listening");
  const origin = `http://127.0.0.1:${(app.address() as AddressInfo).port}`;

  // The node of these commands ends with their shell. `start` runs the same command again.
  const commands = steps
    .replaceAll(PAGE_ORIGIN, origin)
    .replaceAll(/^program .*$/gm, "grep KVORUM_GRANT_KEY board-app.env # → kvorum_grant_");
  const addressOf = (printed: string): string => `127.0.0.1:${port + Number(printed) - 7400}`;
  expectAsPromised(await follow(commands, addressOf, undefined, { ...reader.following, cwd }));
  vi.stubEnv("KVORUM_GRANT_KEY", /kvorum_grant_\S+/.exec(readFileSync(join(cwd, "board-app.env"), "utf8"))?.[0]);
  onTestFinished(() => void vi.unstubAllEnvs());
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
  await tab.goto(origin);
  const title = expect.poll(async () => thrown[0] ?? (await tab.title()), { timeout: DEADLINE_MS });
  await title.toBe("Roadmap");
  await expect.poll(() => printed, { timeout: DEADLINE_MS }).toEqual(promisedBy(script));

  kill();
  await title.toBe("Offline");
  await start();
  await asAdministrator("put", "boards", "ada", '{"title":"After the restart"}');
  await title.toBe("After the restart");
  // The page is connected now, so this one can only arrive as a change.
  await asAdministrator("delete", "boards", "ada");
  await title.toBe("No board");

  await asAdministrator("token", "revoke", "board-app");
  await title.toBe("Signed out");
}
