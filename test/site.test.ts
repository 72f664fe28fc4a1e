// tier: more
/** `npm run site` builds the manual, and a reader finds everything in it: by links, by the navigation, and by search. */
import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { preview, type PreviewServer } from "vite";
import { afterAll, beforeAll, expect, it } from "vitest";
import { looks, openPage, useBrowser, type ConsolePage } from "./support/browser.js";
import { SEARCH_TERMS } from "./support/search-terms.js";

const run = promisify(execFile);
const root = fileURLToPath(new URL("..", import.meta.url));
const built = join(root, "site/dist");
/** Stands for the host that serves the site. */
const ORIGIN = "https://site.invalid";

let files: ReadonlySet<string>;
/** The HTML of each page, by its path. */
let pages: ReadonlyMap<string, string>;
let server: PreviewServer | undefined;
let home: string;

useBrowser();

beforeAll(async () => {
  // Vitest sets NODE_ENV, with which Vite would build for development. Most of what the build allocates is garbage at once.
  const env = { ...process.env, NODE_ENV: undefined, NODE_OPTIONS: "--max-semi-space-size=64" };
  await run("npm", ["run", "site"], { cwd: root, env });
  files = new Set(readdirSync(built, { recursive: true, encoding: "utf8" }).map((file) => `/${file}`));
  const html = [...files].filter((file) => file.endsWith(".html"));
  pages = new Map(html.map((file) => [file, readFileSync(join(built, file), "utf8")]));
  server = await preview({
    configFile: false,
    root,
    build: { outDir: built },
    preview: { host: "127.0.0.1", port: 0 },
  });
  home = server.resolvedUrls?.local[0] ?? "";
}, 900_000);
afterAll(() => server?.close());

/** The home page on a laptop's screen. */
async function openHome(): Promise<ConsolePage> {
  const opened = await openPage(home, { ...looks.light, viewport: { width: 1366, height: 768 } });
  opened.page.setDefaultTimeout(120_000);
  // The search button does nothing until Vue has taken the page over.
  await opened.page.waitForFunction(() => "__vue_app__" in (document.querySelector("#app") ?? {}));
  return opened;
}

/** Where the links, pictures, scripts and styles in this part of a page lead. */
function targetsIn(page: string, html: string): { tag: string; url: URL; file: string }[] {
  return [...html.matchAll(/<(\w+) (?:[^>]* )?(?:href|src)="([^"]*)"/g)].map(([, tag = "", target = ""]) => {
    const url = new URL(target, ORIGIN + page);
    return { tag, url, file: decodeURIComponent(url.pathname).replace(/\/$/, "/index.html") };
  });
}

it("each link leads to a file and a heading that exist, and nothing is loaded from another host", () => {
  const broken = new Set<string>();
  let anchors = 0;
  for (const [page, html] of pages) {
    for (const { tag, url, file } of targetsIn(page, html)) {
      if (url.origin !== ORIGIN) {
        if (tag !== "a" && url.protocol !== "data:") broken.add(`${page} loads ${url.href}`);
        continue;
      }
      const id = decodeURIComponent(url.hash.slice(1));
      if (id !== "" && file !== page) anchors += 1;
      if (!files.has(file) || (id !== "" && pages.get(file)?.includes(` id="${id}"`) !== true))
        broken.add(`${page} links to ${file}${url.hash}`);
    }
  }
  expect([...broken]).toEqual([]);
  expect(anchors).toBeGreaterThan(100);
});

it("the navigation has the manual's parts in their order, and every page of the repository", async () => {
  const [navigation = ""] = /<header class="VPNav".*?<\/aside>/s.exec(pages.get("/index.html") ?? "") ?? [];
  const parts = [...navigation.matchAll(/<h2 class="text"[^>]*>(.*?)</g)].map(([, text]) => text);
  expect(parts).toEqual(["Learn", "Build", "Operate", "Reference", "Design", "Work on Kvorum"]);
  const listed = new Set(targetsIn("/", navigation).map(({ file }) => file));
  const { stdout } = await run("git", ["ls-files", "*.md", ":!site"], { cwd: root });
  const unlisted = stdout
    .trim()
    .split("\n")
    .filter((page) => !listed.has(`/${page.replace("README.md", "index.md").replace(/md$/, "html")}`));
  expect(unlisted, "add these to docs/README.md or design/README.md").toEqual([]);
});

it("a reader sees all of the code, searches, follows a link into the source, and opens the playground", async () => {
  const { page, mistakes } = await openHome();
  const cutOff = await page
    .locator(".vp-doc pre")
    .evaluateAll((blocks) =>
      blocks.filter((block) => block.scrollWidth > block.clientWidth).map((block) => block.textContent),
    );
  expect(cutOff).toEqual([]);

  await page.getByRole("button", { name: "Search" }).click();
  await page.getByRole("searchbox").fill("systemd");
  await page.locator('a.result[href*="guide/deployment.html#"]').first().click();
  await page.getByRole("link", { name: "kvorum.service" }).click();
  await page.getByText("ExecStart=").first().waitFor();

  await page.getByRole("banner").getByRole("link", { name: "Playground" }).click();
  await page.waitForURL(`${home}playground/**`);
  await page.getByRole("main").getByRole("button").first().waitFor();
  expect(await page.title()).toMatch(/playground/i);
  expect(mistakes).toEqual([]);
});

it("a reader who chooses Python in one example sees it in all, also on the next page", async () => {
  const { page, mistakes } = await openHome();
  const shown = (language: string) => page.locator(`.vp-code-group .language-${language}:visible`).count();
  await page.getByRole("main").getByRole("link", { name: "Getting started" }).first().click();
  await page.getByRole("heading", { name: "Getting started" }).waitFor();
  expect(await shown("python")).toBe(0);
  await page.locator(".vp-code-group label", { hasText: "Python" }).first().click();
  expect(await shown("python")).toBeGreaterThan(1);
  expect(await shown("ts")).toBe(0);

  await page.getByRole("main").getByRole("link", { name: "Documents", exact: true }).first().click();
  await page.getByRole("heading", { name: "Declare a model" }).waitFor();
  expect(await shown("python")).toBeGreaterThan(1);
  expect(await shown("ts")).toBe(0);
  expect(mistakes).toEqual([]);
});

it("the search finds the right page among its first three results, for the terms that users know", async () => {
  const { page, mistakes } = await openHome();
  await page.getByRole("button", { name: "Search" }).click();
  // Excerpts change no result's place, but load a page for each.
  await page.getByTitle("Display detailed list").click();
  const box = page.getByRole("searchbox");
  await box.fill("kvorum");
  await page.locator("a.result").first().waitFor();
  // The box searches when the reader has stopped typing. With this clock, the test need not wait for that.
  await page.clock.install();
  const missed: Record<string, string[]> = {};
  for (const [term, wanted] of SEARCH_TERMS) {
    await box.fill(term);
    await page.clock.fastForward(1_000);
    const links = await page
      .locator("a.result")
      .evaluateAll((all) => all.map((link) => link.getAttribute("href") ?? ""));
    const first = links.slice(0, 3);
    if (!first.some((link) => wanted.some((name) => link.startsWith(`/docs/${name}.html#`)))) missed[term] = first;
  }
  expect(missed).toEqual({});
  expect(mistakes).toEqual([]);
});
