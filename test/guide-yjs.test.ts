// tier: more
/** The guide to Yjs compiles strictly, and runs as printed: two users type and format in CodeMirror, Tiptap and Lexical, in Chromium, and a third only reads. Only the ports differ. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { build } from "esbuild";
import { connect, signGrant } from "kvorum";
import { KvorumProvider } from "kvorum/yjs";
import { expect, it, onTestFinished, vi } from "vitest";
import * as Y from "yjs";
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

async function appendHeading(peer: string, token: string | undefined): Promise<void> {
  await using kv = await connect(peer, { token, timeout: DEADLINE_MS });
  const provider = new KvorumProvider(kv, "texts", "minutes", new Y.Doc());
  await provider.whenSynced;
  const heading = new Y.XmlElement<{ level: number }>("heading");
  heading.setAttribute("level", 2);
  heading.insert(0, [new Y.XmlText("Agenda")]);
  provider.doc.getXmlFragment("default").push([heading as never]);
  await provider.destroy();
}

it("docs/guide/yjs.md", async () => {
  const { steps, programs } = readPage("docs/guide/yjs.md");
  const [signer, codeMirror, tiptap, lexical, script] = programs as [Program, Program, Program, Program, Program];
  expect(programs).toHaveLength(5);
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
  const allow = [{ bucket: "texts", key: "minutes", rights: ["read"] }] as const;
  const readGrant = await signGrant(process.env["KVORUM_GRANT_KEY"] ?? "", { user: "viewer", ttl: "1h", allow });
  const app = createServer((asked, answer) => {
    if (asked.url === "/grant" && asked.headers.referer?.endsWith("/viewer")) return void answer.end(readGrant);
    if (asked.url === "/grant") return void grantFor("ada").then((grant) => answer.end(grant));
    answer.setHeader("content-type", asked.url === "/page.js" ? "text/javascript" : "text/html");
    answer.end(asked.url === "/page.js" ? bundle : '<body><script type="module" src="/page.js"></script>');
  }).listen(PAGE_PORT, "127.0.0.1");
  onTestFinished(() => app.close().closeAllConnections());
  await once(app, "listening");

  for (const [program, name, caret] of [
    [codeMirror, "Ada", ".cm-ySelectionInfo"],
    [tiptap, "Bob", ".collaboration-carets__label"],
    [lexical, "Eve", "span > span:text-is('Eve')"],
  ] as const) {
    const { outputFiles } = await build({ entryPoints: [fileOf(program)], bundle: true, format: "esm", write: false });
    bundle = outputFiles[0]?.text;
    // The viewer comes first, so that its editor finds the document empty.
    const viewer = await openPage(`${ORIGIN}/viewer`, {});
    const warnings: string[] = [];
    viewer.page.on("console", (message) => message.text().includes("KVORUM") && warnings.push(message.text()));
    const one = await openPage(ORIGIN, {});
    const other = await openPage(ORIGIN, {});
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
    if (program === codeMirror) await expect.poll(() => one.page.title(), { timeout: DEADLINE_MS }).toBe("saved");
    await shown(viewer).toBe("Hello, you");

    // This page has no local copy, so only its provider can save the last keystroke (I1508).
    if (program === tiptap) {
      await other.page.evaluate('document.execCommand("insertText", false, "?"); location.reload()');
      await shown(one).toBe("Hello, you?");
    }
    if (program !== codeMirror) {
      await one.page.locator("[contenteditable=true]").click();
      await one.page.keyboard.press("Control+a");
      await one.page.keyboard.press("Control+b");
      for (const { page } of [other, viewer])
        await expect.poll(() => page.locator("strong").first().textContent(), { timeout: DEADLINE_MS }).toContain("H");
    }
    expect([...one.mistakes, ...other.mistakes, ...viewer.mistakes]).toEqual([]);
    for (const { page } of [one, other]) await page.close();

    // Tiptap appends a paragraph to a document that ends with a heading.
    if (program === tiptap) await appendHeading(peer, http.token);
    await viewer.page.locator(program === tiptap ? "h2" : "[contenteditable=true]").click();
    // Time for a refusal of the editor's tidying to arrive (I1315). Only the edit after it is reported (I1505).
    await viewer.page.waitForTimeout(300);
    expect(warnings).toEqual([]);
    await viewer.page.keyboard.type("!");
    await expect.poll(() => warnings, { timeout: DEADLINE_MS }).toEqual([expect.stringContaining("write")]);
    await viewer.page.close();
  }
});
