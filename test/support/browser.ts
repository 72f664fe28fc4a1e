/** The console in a real browser: opens pages of a node, and checks them for mistakes of accessibility, foreign hosts and broken rules of the page's policy. */
import { readFileSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { createRequire } from "node:module";
import { join } from "node:path";
import type { Result } from "axe-core";
import { chromium, type Browser, type BrowserContext, type BrowserContextOptions, type Page } from "playwright-core";
import { afterAll, expect } from "vitest";
import type { KvorumNode } from "./node.js";

/** Sent through the debugger: the page's policy runs no script but the console's own. */
const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
/** Chromium without windows. With them, a page takes six times as long to open. */
export const BROWSER = "/usr/bin/chromium-headless-shell";
/** A page is closed before optimized code has paid for its compilation. */
const V8_FLAGS = "--no-opt --no-maglev --single-threaded-gc";
const FLAGS = ["--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", `--js-flags=${V8_FLAGS}`];
/** Long, since the machine may be busy. */
const PATIENCE_MS = 20_000;
/**
 * The browser logs each answer with an error status, each connection while a test has set it offline, and each frame
 * that is on its way when a test cuts a WebSocket. None is a mistake of the page, which shows the outage itself.
 */
const NETWORK_REPORTS = /^Failed to load resource|ERR_INTERNET_DISCONNECTED$|^WebSocket is already in CLOSING/;

export const looks = {
  light: { colorScheme: "light", viewport: { width: 1280, height: 860 } },
  dark: { colorScheme: "dark", viewport: { width: 1280, height: 860 } },
  phone: { colorScheme: "light", viewport: { width: 390, height: 844 }, deviceScaleFactor: 2, hasTouch: true },
} as const satisfies Record<string, BrowserContextOptions>;

export type Look = keyof typeof looks;

let browser: Promise<Browser> | undefined;

export interface ConsolePage {
  readonly page: Page;
  /** What went wrong since the page was opened: exceptions, broken rules of its policy, requests to other hosts. */
  readonly mistakes: readonly string[];
  /** Fails when axe finds a mistake on what is on the screen, or anything else went wrong. */
  check(): Promise<void>;
  /** Writes `NAME.png` into the folder of KVORUM_SCREENSHOTS; does nothing without it. */
  picture(name: string): Promise<void>;
}

/** Opens a page of the node's console; `at` is its address after the `#`, as `/cluster`. Call it in a test file with {@link useBrowser}. */
export function openConsole(node: KvorumNode, at = "/", look: Look = "light"): Promise<ConsolePage> {
  return openPage(`${node.http.url}/#${at}`, looks[look]);
}

/** Opens any page. A request to another origin is one of its mistakes. */
export async function openPage(url: string, look: BrowserContextOptions): Promise<ConsolePage> {
  browser ??= chromium.launch({ executablePath: BROWSER, args: FLAGS });
  const context = await (await browser).newContext({ ...look, locale: "en-GB" });
  context.setDefaultTimeout(PATIENCE_MS);
  const page = await context.newPage();
  const mistakes: string[] = [];
  page.on("pageerror", (error) => mistakes.push(String(error.stack)));
  page.on("console", (message) => {
    if (message.type() === "error" && !NETWORK_REPORTS.test(message.text())) mistakes.push(message.text());
  });
  page.on("request", (request) => {
    const { origin, protocol } = new URL(request.url());
    if (origin !== new URL(url).origin && !["data:", "blob:"].includes(protocol))
      mistakes.push(`a request to ${origin}`);
  });
  await page.goto(url);
  return {
    page,
    mistakes,
    async check() {
      expect(mistakes).toEqual([]);
      expect(await accessibilityMistakes(page)).toEqual([]);
    },
    async picture(name) {
      const folder = process.env["KVORUM_SCREENSHOTS"];
      if (folder === undefined) return;
      await mkdir(folder, { recursive: true });
      await page.screenshot({ path: join(folder, `${name}.png`) });
    },
  };
}

/** Starts a browser of its own, which keeps its data in this folder. Closing the context ends the browser. */
export async function openProfile(folder: string): Promise<BrowserContext> {
  const context = await chromium.launchPersistentContext(folder, { executablePath: BROWSER, args: FLAGS });
  context.setDefaultTimeout(PATIENCE_MS);
  return context;
}

/** Closes the browser after the tests of the calling file. */
export function useBrowser(): void {
  afterAll(async () => {
    await (await browser)?.close();
    browser = undefined;
  });
}

async function accessibilityMistakes(page: Page): Promise<string[]> {
  // To load axe takes longer than to run it.
  if (!(await page.evaluate(() => "axe" in globalThis))) await page.evaluate(`${AXE}; undefined`);
  const run = 'axe.run({ resultTypes: ["violations"] }).then(({ violations }) => violations)';
  const violations = await page.evaluate<Result[]>(run);
  return violations.flatMap(({ id, help, nodes }) =>
    nodes.map(({ html, failureSummary }) => `${id}: ${help}\n${html}\n${failureSummary ?? ""}`),
  );
}
