// tier: more
/** `npm run board` in Chromium, used by Ada and Bob as its page suggests. With KVORUM_SCREENSHOTS=examples, it writes the README's picture. */
import { spawn, type ChildProcess } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, expect, it } from "vitest";
import { looks, openPage, useBrowser, type ConsolePage } from "./support/browser.js";
import { DEADLINE_MS, until } from "./support/until.js";

const main = fileURLToPath(new URL("../examples/dist/board/main.js", import.meta.url));
const MARKUP = '<img src=x onerror="alert(1)"> <b>bold</b>';
const OFFLINE = "Offline, kept on this device";
const NOT_KEPT = "Offline, not saved yet";
const TIMEOUT_MS = 300_000;

useBrowser();

/** Playwright's actions have deadlines, but `evaluate` waits as long as the page does. */
async function within<T>(what: string, work: Promise<T>): Promise<T> {
  let isDone = false;
  await Promise.race([work.finally(() => (isDone = true)), until(what, () => isDone)]);
  return work;
}

const soon = <T>(message: string, read: () => Promise<T>) =>
  expect.poll(() => within(message, read()), { timeout: DEADLINE_MS, message });
const texts = (page: Page, selector: string) => soon(selector, () => page.locator(selector).allTextContents());
const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).first().click();
const visit = (page: Page, name: string) => page.getByRole("link", { name, exact: true }).click();
const titles = (page: Page) => texts(page, ".title");
const status = (page: Page) => texts(page, ".notes .status");
const check = (...pages: ConsolePage[]) =>
  within("axe has checked the pages", Promise.all(pages.map((each) => each.check())));

/** Without the names at the cursors of others. */
const notes = (page: Page) =>
  soon("the notes", () =>
    page.locator(".cm-line").evaluateAll((lines) =>
      lines
        .map((line) => {
          const copy = line.cloneNode(true) as Element;
          for (const caret of copy.querySelectorAll(".cm-ySelectionCaret, .cm-placeholder")) caret.remove();
          return copy.textContent;
        })
        .join("\n"),
    ),
  );

/** Puts the cursor at the start or the end of the first line. */
async function moveTo(page: Page, side: "Home" | "End"): Promise<void> {
  await page.getByRole("textbox", { name: "Notes" }).press("Control+Home");
  if (side === "End") await page.keyboard.press("End");
}

const asksBeforeLeaving = (page: Page) =>
  soon("whether the page asks before it is left", () =>
    page.evaluate(() => !dispatchEvent(new Event("beforeunload", { cancelable: true }))),
  );

/** As a user who heeds the page's warning. Playwright would overrule it. */
async function reload(page: Page): Promise<void> {
  await asksBeforeLeaving(page).toBe(false);
  await page.reload();
}

/** Stands for a slow disk: later writes of Ada's notes wait behind this transaction, until the returned function is called. */
async function stallLocalCopy(page: Page): Promise<() => Promise<void>> {
  const stall = await page.evaluateHandle(async () => {
    const opening = indexedDB.open(`Ada/notes/${location.hash.slice(1)}`);
    await new Promise((resolve) => opening.addEventListener("success", resolve));
    const store = opening.result.transaction("updates", "readwrite").objectStore("updates");
    const state = { isOver: false };
    const keepBusy = () => state.isOver || store.count().addEventListener("success", keepBusy);
    keepBusy();
    opening.result.close();
    return state;
  });
  return () => stall.evaluate((state) => void (state.isOver = true));
}

let example: ChildProcess;
let printed = "";
let url: string;
let light: ConsolePage, dark: ConsolePage, ada: Page, bob: Page;
/** The node that Ada's page has dialed last. */
let adasNode = "";

beforeAll(async () => {
  example = spawn(process.execPath, [main, "--port", "0"]);
  for (const stream of [example.stdout, example.stderr]) stream?.on("data", (text) => (printed += text));
  const hasStarted = (): boolean => printed.includes("is open") || example.exitCode !== null;
  // The nodes alone get a minute to form their cluster.
  await until("the board has started", hasStarted, 3 * DEADLINE_MS).catch(() => {});
  expect(printed).toContain("The board is open");
  url = String(/is open: (\S+)/.exec(printed)?.[1]);
  [light, dark] = await within(
    "Chromium has opened both pages",
    Promise.all([openPage(url, { viewport: { width: 1280, height: 700 } }), openPage(url, looks.dark)]),
  );
  [ada, bob] = [light.page, dark.page];
  ada.on("websocket", (socket) => (adasNode = new URL(socket.url()).host));
  await Promise.all([click(ada, "Sign in as Ada"), click(bob, "Sign in as Bob")]);
  for (const page of [ada, bob]) await page.getByText("Saved", { exact: true }).waitFor({ timeout: DEADLINE_MS });
}, TIMEOUT_MS);
afterAll(() => void example.kill());

it(
  "two users share a list of issues, see each other's cursors, and resolve a conflict",
  { timeout: TIMEOUT_MS },
  async () => {
    // Ada's open issues, newest first, on two pages.
    await click(ada, "Mine");
    await titles(ada).toEqual(
      [/release notes/, /invoices/, /date picker/, /Password/, /images/].map((title) => expect.stringMatching(title)),
    );
    await click(ada, "Older");
    await titles(ada).toEqual(["Remove the old checkout"]);
    await click(ada, "Open");

    // Bob's changes appear at Ada's, as text. Votes add up.
    await bob.getByLabel("New issue").fill(MARKUP);
    await click(bob, "Add");
    await titles(ada).toContain(MARKUP);
    const added = (page: Page) => page.getByRole("listitem").filter({ hasText: MARKUP });
    await Promise.all([ada, bob].map((page) => added(page).getByTitle("Vote").click()));
    await added(bob).getByLabel("Done").click();
    await titles(ada).not.toContain(MARKUP);
    await click(ada, "Done");
    await titles(ada).toEqual([MARKUP]);
    await texts(ada, ".votes").toEqual(["2"]);
    await click(ada, "Open");

    // Both rename one issue.
    const renames = [[ada, "Write the release notes for 2.0"] as const, [bob, "Publish the release notes"] as const];
    for (const [page] of renames) {
      await titles(page).toSatisfy(([first]: string[]) => first === "Write the release notes");
      await click(page, "Rename");
    }
    for (const [page, title] of renames) {
      await page.getByLabel("Title").fill(title);
      await click(page, "Save");
      await titles(page).toContain(title);
    }
    await texts(ada, ".candidate").toEqual([
      expect.stringMatching(/^ Ada.*notes for 2\.0/s),
      expect.stringMatching(/^ Bob.*Publish the release notes/s),
    ]);
    await bob.getByRole("group", { name: "Conflict" }).waitFor();

    await bob.getByRole("textbox", { name: "Notes" }).press("Control+End");
    await bob.keyboard.type("Who watches the metrics?");
    await notes(ada).toContain("- Who watches the metrics?");
    await texts(ada, ".cm-ySelectionInfo").toEqual(["Bob"]);
    await check(light, dark);
    await light.picture("board");
    await click(bob, "Keep Ada’s version");
    for (const [page] of renames) {
      await titles(page).toContain("Write the release notes for 2.0");
      await texts(page, ".conflict").toEqual([]);
    }
  },
);

it(
  "I1299: a new project is refused to another user until it is shared, and both then edit its settings",
  { timeout: TIMEOUT_MS },
  async () => {
    await ada.getByLabel("New project").fill("Party");
    await click(ada, "Create");
    await texts(ada, "nav [aria-current=true]").toEqual(["Party"]);
    await ada.getByLabel("New issue").fill("Buy a cake");
    await click(ada, "Add");
    await titles(ada).toEqual(["Buy a cake"]);

    const project = new URL(ada.url()).hash.slice(1);
    await bob.goto(`${url}/Bob/#${project}`);
    await texts(bob, "[role=alert]").toEqual([expect.stringContaining("Kvorum refused")]);
    const post = (path: string) => fetch(path, { method: "POST" }).then(({ status }) => status);
    await soon("Bob's own invitation", () => bob.evaluate(post, `projects/${project}/members/Bob`)).toBe(403);
    await soon("Bob's request as Ada", () => bob.evaluate(post, `/Ada/projects/${project}/members/Bob`)).toBe(401);
    await check(dark);

    await click(ada, "Share with Bob");
    await titles(bob).toEqual(["Buy a cake"]);
    await texts(bob, "nav a").toEqual(["Web shop", "Bob’s list", "Party"]);
    await Promise.all([ada.getByLabel("Project name").fill("Summer party"), bob.getByLabel("Goal").fill("Have fun")]);
    await texts(bob, "nav [aria-current=true]").toEqual(["Summer party"]);
    await soon("the goal", () => ada.getByLabel("Goal").inputValue()).toBe("Have fun");
    await check(light, dark);
  },
);

it(
  "I1300: two users type in one line while a node is killed; one goes offline, types on, reloads and returns; nothing is lost",
  { timeout: TIMEOUT_MS },
  async () => {
    await moveTo(ada, "Home");
    await ada.keyboard.type("|");
    await notes(bob).toBe("|");
    await Promise.all([moveTo(ada, "Home"), moveTo(bob, "End")]);
    const typeBoth = (left: string, right: string) =>
      Promise.all([ada.keyboard.type(left, { delay: 20 }), bob.keyboard.type(right, { delay: 20 })]);

    const { urls } = await within(
      "the session",
      ada.evaluate(async () => (await fetch("session")).json() as Promise<{ urls: string[] }>),
    );
    const pids = String(/kill -STOP ([\d ]+)/.exec(printed)?.[1]).split(" ");
    await typeBoth("abcdefg", "ABCDEFG");
    process.kill(Number(pids[urls.indexOf(`http://${adasNode}`)]), "SIGKILL");
    await typeBoth("hijklm", "HIJKLM");
    for (const page of [ada, bob]) await notes(page).toBe("abcdefghijklm|ABCDEFGHIJKLM");

    await soon("the service worker", () => ada.evaluate(() => navigator.serviceWorker.controller !== null)).toBe(true);
    await ada.context().setOffline(true);
    await typeBoth("nop", "NOP");
    await reload(ada);
    await notes(ada).toBe("abcdefghijklmnop|ABCDEFGHIJKLM");
    await status(ada).toEqual([OFFLINE]);
    await texts(ada, "nav [aria-current=true]").toEqual(["Summer party"]);
    await moveTo(ada, "End");
    await ada.keyboard.type("+");
    await moveTo(bob, "Home");
    await bob.keyboard.type(">");
    await notes(bob).toBe(">abcdefghijklm|ABCDEFGHIJKLMNOP");

    await ada.context().setOffline(false);
    // Yjs orders the two insertions after M by the random ids of their writers.
    for (const page of [ada, bob]) await notes(page).toMatch(/^>abcdefghijklmnop\|ABCDEFGHIJKLM(\+NOP|NOP\+)$/);
    await status(ada).toEqual(["Saved"]);
    await titles(ada).toEqual(["Buy a cake"]);
  },
);

it(
  "I1301: the next user of a browser neither sees nor uploads the local copy, which waits for its own user",
  { timeout: TIMEOUT_MS },
  async () => {
    const [context, address] = [ada.context(), ada.url()];
    await context.setOffline(true);
    await moveTo(ada, "Home");
    await ada.keyboard.type("unsent ");
    await reload(ada);
    await notes(ada).toContain("unsent ");
    // Ada leaves the page offline, and her session ends without a sign-out.
    await ada.goto("about:blank");
    await context.clearCookies();
    await context.setOffline(false);

    await ada.goto(url);
    await click(ada, "Sign in as Bob");
    await visit(ada, "Summer party");
    await notes(ada).toMatch(/^>abc/);
    await moveTo(ada, "End");
    await ada.keyboard.type("!");
    await notes(bob).toMatch(/^>abc.*!$/);
    await context.setOffline(true);
    await ada.goto(address);
    await texts(ada, "[role=alert]").toEqual(["The board is offline."]);
    await notes(ada).toBe("");
    await context.setOffline(false);

    await click(ada, "Sign in as Ada");
    await visit(ada, "Summer party");
    await notes(bob).toMatch(/^unsent >abc.*!$/);
  },
);

it(
  "I1392: the page says that text is kept only once it is, and until then asks before it is left",
  { timeout: TIMEOUT_MS },
  async () => {
    await status(ada).toEqual(["Saved"]);
    await ada.context().setOffline(true);
    await reload(ada);
    await notes(ada).toMatch(/^unsent >abc/);
    await status(ada).toEqual([OFFLINE]);

    const resume = await stallLocalCopy(ada);
    await moveTo(ada, "Home");
    await ada.keyboard.type("slow ");
    await status(ada).toEqual([NOT_KEPT]);
    await asksBeforeLeaving(ada).toBe(true);
    await resume();
    await status(ada).toEqual([OFFLINE]);
    await reload(ada);
    await notes(ada).toMatch(/^slow unsent >abc/);

    // A full disk aborts the transaction. The text after the gap is of no use to Yjs, even if it can be written.
    await ada.evaluate(() => {
      const { prototype } = IDBObjectStore;
      const add = Object.getOwnPropertyDescriptor(prototype, "add") as PropertyDescriptor;
      prototype.add = function (value) {
        Object.defineProperty(prototype, "add", add);
        const request = this.add(value);
        request.addEventListener("success", () => this.transaction.abort());
        return request;
      };
    });
    await moveTo(ada, "Home");
    await ada.keyboard.type("full ");
    await texts(ada, ".notes [role=alert]").toEqual(["This browser cannot keep a copy of the notes."]);
    await status(ada).toEqual([NOT_KEPT]);
    await asksBeforeLeaving(ada).toBe(true);

    await ada.context().setOffline(false);
    await notes(bob).toMatch(/^full slow unsent >abc/);
    await status(ada).toEqual(["Saved"]);
    await asksBeforeLeaving(ada).toBe(false);
  },
);

it("Ctrl-C ends the board, and the page says so", async () => {
  example.kill("SIGINT");
  await until("the board has ended", () => example.exitCode !== null || example.signalCode !== null);
  expect(example.exitCode).toBe(0);
  await texts(bob, "[role=alert]").toContain("Kvorum cannot be reached.");
  await status(bob).toEqual([OFFLINE]);
});
