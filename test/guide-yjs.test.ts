// tier: more
/** The guide to Yjs compiles strictly, and runs as printed: two users type in CodeMirror and in Tiptap, in Chromium. Only the ports differ. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { build } from "esbuild";
import { expect, it, onTestFinished, vi } from "vitest";
import { promisedBy, readPage, root, type Program } from "./packages/manual/pages.js";
import { openPage, useBrowser } from "./support/browser.js";
import { useCluster } from "./support/cluster.js";
import { expectAsPromised, follow } from "./support/guide.js";
import { freePort } from "./support/node.js";
import { DEADLINE_MS } from "./support/until.js";

const PAGE_PORT = await freePort();
const ORIGIN = `http://127.0.0.1:${PAGE_PORT}`;
const cluster = useCluster({
  count: 1,
  flags: ["--auth", "--join-token", `kvorum_${"1f".repeat(26)}`, "--cors-origin", ORIGIN],
});
useBrowser();
const run = promisify(execFile);

it("docs/guide/yjs.md", async () => {
  const { steps, programs } = readPage("docs/guide/yjs.md");
  const [signer, codeMirror, tiptap, script] = programs as [Program, Program, Program, Program];
  expect(programs).toHaveLength(4);
  const { http, peer } = cluster().node(0);
  const addressOf = (port: string): string => (port === "7400" ? new URL(http.url).host : peer);

  // Inside the checkout, where the programs find their packages.
  mkdirSync(join(root, "test-results"), { recursive: true });
  const cwd = mkdtempSync(join(root, "test-results", "guide-yjs-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const fileOf = ({ name }: Program): string => join(cwd, `${name}.js`);
  for (const { name, code } of programs)
    writeFileSync(
      join(cwd, `${name}.ts`),
      code.replaceAll(/127\.0\.0\.1:(74\d\d)/g, (_, port: string) => addressOf(port)),
    );
  const compilerOptions = { strict: true, module: "nodenext", target: "es2022", skipLibCheck: true, types: ["node"] };
  writeFileSync(join(cwd, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  await run(join(root, "node_modules/.bin/tsc"), [], { cwd }).catch(({ stdout }) => expect.fail(stdout));

  const commands = steps.replaceAll(/^program .*$/gm, "grep KVORUM_GRANT_KEY writer-app.env # → kvorum_grant_");
  expectAsPromised(await follow(commands, addressOf, http.token, { cwd }));
  const printed = await run(process.execPath, [fileOf(script)], { env: { KVORUM_TOKEN: http.token } });
  expect(printed).toMatchObject({ stdout: `${promisedBy(script).join("\n")}\n`, stderr: "" });

  vi.stubEnv("KVORUM_GRANT_KEY", /kvorum_grant_\S+/.exec(readFileSync(join(cwd, "writer-app.env"), "utf8"))?.[0]);
  onTestFinished(() => void vi.unstubAllEnvs());
  const { grantFor } = (await import(pathToFileURL(fileOf(signer)).href)) as {
    grantFor: (user: string) => Promise<string>;
  };
  let bundle: string | undefined;
  const app = createServer((asked, answer) => {
    if (asked.url === "/grant") return void grantFor("ada").then((grant) => answer.end(grant));
    answer.setHeader("content-type", asked.url === "/page.js" ? "text/javascript" : "text/html");
    answer.end(asked.url === "/page.js" ? bundle : '<body><script type="module" src="/page.js"></script>');
  }).listen(PAGE_PORT, "127.0.0.1");
  onTestFinished(() => app.close().closeAllConnections());
  await once(app, "listening");

  for (const [program, caret] of [
    [codeMirror, ".cm-ySelectionInfo"],
    [tiptap, ".collaboration-carets__label"],
  ] as const) {
    const { outputFiles } = await build({ entryPoints: [fileOf(program)], bundle: true, format: "esm", write: false });
    bundle = outputFiles[0]?.text;
    const [one, other] = [await openPage(ORIGIN, {}), await openPage(ORIGIN, {})];
    const name = program === tiptap ? "Bob" : "Ada";
    const shown = ({ page }: typeof one) =>
      expect.poll(
        async () => (await page.textContent("[contenteditable]"))?.replaceAll(name, "").replaceAll("\u2060", ""),
        { timeout: DEADLINE_MS },
      );

    await one.page.locator("[contenteditable=true]").pressSequentially("Hello");
    await shown(other).toBe("Hello");
    await expect.poll(() => other.page.locator(caret).allTextContents(), { timeout: DEADLINE_MS }).toEqual([name]);
    await other.page.locator("[contenteditable=true]").click();
    await other.page.keyboard.press("Control+End");
    await other.page.keyboard.type(", you");
    await shown(one).toBe("Hello, you");
    await one.page.reload();
    await shown(one).toBe("Hello, you");
    if (program === codeMirror) await expect.poll(() => one.page.title(), { timeout: DEADLINE_MS }).toBe("connected");
    expect([...one.mistakes, ...other.mistakes]).toEqual([]);
    for (const { page } of [one, other]) await page.close();
  }
});
