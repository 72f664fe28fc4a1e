/** Runs the guides for browsers in Chromium, on the tutorial's cluster and origin: with grants from the guides' own signer, and through an outage. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { build, transform } from "esbuild";
import type { WebSocketRoute } from "playwright-core";
import { expect, onTestFinished, vi } from "vitest";
import { openPage } from "../../support/browser.js";
import { expectAsPromised, follow } from "../../support/guide.js";
import { kvorum } from "../../support/program.js";
import { DEADLINE_MS } from "../../support/until.js";
import { parsePage, promisedBy, root, type Page, type Program } from "./pages.js";
import type { Project } from "./project.js";

/** Those that the compiler's `lib` or Node's types allow, or soon will, and that the oldest supported browsers lack. */
const NEWER_APIS =
  /AbortSignal\.any|URL\.(canParse|parse)\b|withResolvers|(Object|Map)\.groupBy|fromAsync|[sot]WellFormed|new (Async)?DisposableStack/g;

/** These guides as one page, because the examples of the last two continue the program of browsers.md. */
export function readBrowserGuides(): Page {
  const names = ["grants.md", "browsers.md", "editors.md", "offline.md"];
  const text = names.map((name) => readFileSync(join(root, "docs/guide", name), "utf8")).join("\n");
  // test/access.test.ts runs the signer in Python.
  return parsePage("docs/guide/browsers.md", text.replace("```python", "```text"));
}

export async function readInBrowser({ reader, following, addressOf, cwd, origin }: Project): Promise<void> {
  const { steps, programs } = readBrowserGuides();
  expect(programs).toHaveLength(2);
  const [signer, script] = programs as [Program, Program];
  const url = `http://${addressOf("7400")}`;

  const commands = steps.replaceAll(/^program .*$/gm, "grep KVORUM_GRANT_KEY board-app.env # → kvorum_grant_");
  expectAsPromised(await follow(commands, addressOf, undefined, following));
  vi.stubEnv("KVORUM_GRANT_KEY", /kvorum_grant_\S+/.exec(readFileSync(join(cwd, "board-app.env"), "utf8"))?.[0]);
  onTestFinished(() => void vi.unstubAllEnvs());
  const { grantFor } = (await import(pathToFileURL(reader.fileOf(signer)).href)) as {
    grantFor: (user: string, teams: string[]) => Promise<string>;
  };
  const asAdministrator = async (...args: string[]): Promise<void> => {
    expect(await kvorum([...args, "--url", url], following)).toMatchObject({ code: 0 });
  };

  const entryPoints = [reader.fileOf(script)];
  const { outputFiles } = await build({ entryPoints, bundle: true, format: "esm", write: false });
  const bundle = String(outputFiles[0]?.text).replaceAll(`http://${reader.addressOf("7400")}`, url);
  await expectSupported(bundle, steps);

  const { page, mistakes } = await openPage(origin, {});
  onTestFinished(() => page.context().close());
  await page.route("**/page.js", (route) => route.fulfill({ contentType: "text/javascript", body: bundle }));
  await page.route("**/grant", async (route) => route.fulfill({ body: await grantFor("ada", ["red"]) }));
  let isCutOff = false;
  const sockets: WebSocketRoute[] = [];
  await page.routeWebSocket(/./, (socket) => {
    if (isCutOff) return socket.close();
    sockets.push(socket, socket.connectToServer());
  });
  const printed: string[] = [];
  page.on("console", (message) => message.type() === "log" && printed.push(message.text()));
  await page.reload();
  const soon = <T>(read: () => T | Promise<T>) => expect.poll(read, { timeout: DEADLINE_MS });
  const title = soon(async () => mistakes[0] ?? (await page.title()));
  const input = page.locator("body > input");
  await title.toBe("Roadmap");
  await soon(() => printed).toEqual(promisedBy(script));

  await soon(() => input.inputValue()).toBe("Roadmap");
  await input.fill("Typed");
  await title.toBe("Typed");

  isCutOff = true;
  await Promise.all(sockets.map((socket) => socket.close()));
  await title.toBe("Offline");
  await asAdministrator("put", "boards", "ada", '{"title":"From elsewhere"}');
  isCutOff = false;
  await title.toBe("From elsewhere");
  await soon(() => input.inputValue()).toBe("From elsewhere");
  await asAdministrator("delete", "boards", "ada");
  await title.toBe("No board");
  await asAdministrator("token", "revoke", "board-app");
  await title.toBe("Signed out");
}

/** For the browsers that the guide names, esbuild must have no syntax to rewrite. */
async function expectSupported(bundle: string, guide: string): Promise<void> {
  const [, chrome, firefox, safari] = /Chrome or Edge (\d+), Firefox (\d+), or Safari ([\d.]+\d)/.exec(guide) ?? [];
  const codeFor = async (...target: string[]) => (await transform(bundle, { target, format: "esm" })).code;
  const oldest = await codeFor(`chrome${chrome}`, `firefox${firefox}`, `safari${safari}`);
  expect(oldest === (await codeFor("esnext")), "the oldest supported browsers know the syntax").toBe(true);
  expect(bundle.match(NEWER_APIS)).toBeNull();
}
