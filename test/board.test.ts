// tier: more
/** `npm run board` in Chromium, used by Ada and Bob as its page suggests. With KVORUM_SCREENSHOTS=FOLDER, it writes pictures, of which `board.png` is the README's. */
import { spawn, type ChildProcess } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, expect, it } from "vitest";
import { looks, openPage, useBrowser, type ConsolePage } from "./support/browser.js";
import { DEADLINE_MS, until } from "./support/until.js";

const main = fileURLToPath(new URL("../examples/dist/board/main.js", import.meta.url));
const MARKUP = '<img src=x onerror="alert(1)"> <b>bold</b>';
const OFFLINE = "Offline, kept on this device";
const NOT_KEPT = "Offline, not kept yet";
const SENT = "All changes are saved";
const WAITING = "Changes not sent yet, kept on this device";
const ASKS = "Your decision is needed in Web shop";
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
const titles = (page: Page) => texts(page, ".title");
const status = (page: Page) => texts(page, ".notes .status");
const summary = (page: Page) => texts(page, ".summary .status");
const issue = (page: Page, title: string) => page.getByRole("listitem").filter({ hasText: title });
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

/** The page shows the project only some time after the click. */
async function visit(page: Page, name: string): Promise<void> {
  await page.getByRole("link", { name, exact: true }).click();
  await texts(page, "nav [aria-current=true]").toEqual([name]);
}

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

/** The reload ends the page's connections, and takes the page from the service worker. */
async function goOffline(page: Page): Promise<void> {
  await soon("the service worker", () => page.evaluate(() => navigator.serviceWorker.controller !== null)).toBe(true);
  await page.context().setOffline(true);
  await reload(page);
}

async function edit(page: Page, title: string): Promise<void> {
  await issue(page, title).getByRole("button", { name: "Edit" }).click();
}

async function rename(page: Page, from: string, to: string): Promise<void> {
  await edit(page, from);
  await page.getByLabel("Title").fill(to);
  await click(page, "Save");
  await titles(page).toContain(to);
}

/** Stands for a slow disk: later writes of Ada's notes wait behind this transaction, until the returned function is called. */
async function stallLocalCopy(page: Page): Promise<() => Promise<void>> {
  const stall = await page.evaluateHandle(async () => {
    const opening = indexedDB.open("board/Ada");
    await new Promise((resolve) => opening.addEventListener("success", resolve));
    const store = opening.result.transaction("kvorum", "readwrite").objectStore("kvorum");
    const state = { isOver: false };
    const keepBusy = () => state.isOver || store.count().addEventListener("success", keepBusy);
    keepBusy();
    opening.result.close();
    return state;
  });
  return () => stall.evaluate((state) => void (state.isOver = true));
}

const storedKeys = (page: Page) =>
  page.evaluate(async () => {
    const opening = indexedDB.open("board/Ada");
    await new Promise((resolve) => opening.addEventListener("success", resolve));
    const keys = opening.result.transaction("kvorum").objectStore("kvorum").getAllKeys();
    await new Promise((resolve) => keys.addEventListener("success", resolve));
    opening.result.close();
    return keys.result;
  });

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
  ada = light.page;
  bob = dark.page;
  ada.on("websocket", (socket) => (adasNode = new URL(socket.url()).host));
  await Promise.all([click(ada, "Sign in as Ada"), click(bob, "Sign in as Bob")]);
  for (const page of [ada, bob]) await page.getByText(SENT).waitFor({ timeout: DEADLINE_MS });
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

    // Both rename one issue, Ada while she is offline.
    const renames = [[ada, "Write the release notes for 2.0"] as const, [bob, "Publish the release notes"] as const];
    for (const [page] of renames)
      await titles(page).toSatisfy(([first]: string[]) => first === "Write the release notes");
    await goOffline(ada);
    for (const [page, title] of renames) await rename(page, "Write the release notes", title);
    await summary(bob).toEqual([SENT]);
    await ada.context().setOffline(false);
    await texts(ada, ".candidate").toEqual([
      expect.stringMatching(/^ Bob.*Publish the release notes/s),
      expect.stringMatching(/^ Ada.*notes for 2\.0/s),
    ]);
    await bob.getByRole("group", { name: "Conflict" }).waitFor();

    // The conflict is in every view, and the other projects announce it.
    await click(bob, "Done");
    await titles(bob).toEqual([expect.stringContaining("release notes"), MARKUP]);
    await visit(bob, "Bob’s list");
    await summary(bob).toEqual([ASKS]);
    await visit(bob, "Web shop");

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
  "I1653: a user creates, edits, ticks and deletes issues offline, sees what is not sent, and returns",
  { timeout: TIMEOUT_MS },
  async () => {
    await summary(ada).toEqual([SENT]);
    await goOffline(ada);
    await texts(ada, "[role=alert]").toEqual(["Kvorum cannot be reached."]);
    await ada.getByLabel("New issue").fill("Test on a train");
    await click(ada, "Add");
    await rename(ada, "Search ignores accents", "Search ignores all accents");
    await issue(ada, "Search").getByTitle("Vote").click();
    await issue(ada, "date picker").getByLabel("Done").click();
    for (const title of ["invoices", "Dark mode"]) {
      await edit(ada, title);
      await click(ada, "Delete");
    }
    await ada.getByLabel("Goal").fill("Ship it");
    await click(ada, "Share with Cy");
    await texts(ada, ".project .problem").toEqual([expect.stringContaining("server cannot be reached")]);
    for (const title of ["Search", "Dark mode"]) await issue(bob, title).getByTitle("Vote").click();
    await summary(bob).toEqual([SENT]);

    await reload(ada);
    await texts(ada, "li:has(.unsent) .title").toEqual(["Test on a train", "Search ignores all accents"]);
    await titles(ada).toSatisfy((all: string[]) => !/invoices|Dark mode|date picker/.test(all.join()));
    await summary(ada).toEqual([WAITING]);
    await check(light);
    await light.picture("board-offline");
    await visit(ada, "Ada’s list");
    await texts(ada, ".empty").toEqual(["No issues here."]);
    await texts(ada, "nav a:has(.unsent)").toEqual(["Web shop"]);
    await visit(ada, "Web shop");

    await click(ada, "Sign out");
    await texts(ada, "dialog .change").toHaveLength(6);
    await texts(ada, "dialog .change").toContain("Deleted issue in Web shopExport invoices as CSV");
    await click(ada, "Erase them and sign out");
    await texts(ada, "dialog [role=alert]").toEqual(["Signing out has failed."]);
    await check(light);
    await light.picture("board-sign-out");
    await click(ada, "Stay signed in");

    // Bob has voted for an issue that Ada has deleted, so it stays until one of them chooses.
    await ada.context().setOffline(false);
    await summary(ada).toEqual([ASKS]);
    await texts(bob, ".conflict > p strong").toEqual(["One person deleted this while another changed it."]);
    await dark.picture("board-deleted");
    await texts(bob, ".conflict button").toEqual(expect.arrayContaining(["Delete it", "Keep Bob’s version"]));
    await click(bob, "Delete it");
    for (const page of [ada, bob]) {
      await titles(page).toEqual(
        [/train/, /release notes/, /all accents/, /Password/, /images/].map((title) => expect.stringMatching(title)),
      );
      await texts(page, ".votes").toEqual(["0", "0", "6", "1", "0"]);
      await soon("the goal", () => page.getByLabel("Goal").inputValue()).toBe("Ship it");
    }
  },
);

it("I1653: an issue whose save is in doubt asks its user, and holds up no other", { timeout: TIMEOUT_MS }, async () => {
  await goOffline(ada);
  await issue(ada, "images").getByTitle("Vote").click();
  await asksBeforeLeaving(ada).toBe(false);
  // As after a full disk: the device cannot vouch that the vote was never sent (design/formats/offline.md).
  await ada.evaluate(async () => {
    const opening = indexedDB.open("board/Ada");
    await new Promise((resolve) => opening.addEventListener("success", resolve));
    const transaction = opening.result.transaction("kvorum", "readwrite");
    const store = transaction.objectStore("kvorum");
    const keys = store.getAllKeys();
    keys.addEventListener("success", () => {
      for (const key of keys.result as string[]) if (key.includes("kvorum/trust/")) store.delete(key);
    });
    await new Promise((resolve) => transaction.addEventListener("complete", resolve));
  });
  await issue(bob, "images").getByTitle("Vote").click();
  await summary(bob).toEqual([SENT]);
  await reload(ada);
  await issue(ada, "train").getByTitle("Vote").click();
  await ada.context().setOffline(false);
  await texts(ada, "li:first-child :is(.title, [role=alert])").toEqual([
    expect.stringContaining("images"),
    "Send your changes again?",
  ]);
  await texts(bob, ".votes").toEqual(["1", "0", "6", "1", "1"]);
  await check(light);
  await light.picture("board-in-doubt");
  await click(ada, "Send them again");
  await texts(bob, ".votes").toEqual(["1", "0", "6", "1", "2"]);
});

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
  "I1776: a title that is being typed outlasts a move of its row, and a double click ticks one issue",
  { timeout: TIMEOUT_MS },
  async () => {
    for (const page of [ada, bob]) await visit(page, "Web shop");
    await edit(ada, "Password");
    await ada.keyboard.type("!");
    await issue(bob, "Password").getByLabel("Done").click();
    await soon("the tick", () => ada.locator("li:first-child form").count()).toBe(1);
    await ada.keyboard.type("?");
    await ada.keyboard.press("Enter");
    await click(bob, "Done");
    await titles(bob).toContain("Password reset e-mails arrive late!?");

    // The keyboard alone: Escape closes the form, and the focus returns to its button.
    const focus = () => soon("the focus", () => ada.evaluate(() => document.activeElement?.ariaLabel));
    await ada.getByRole("button", { name: "Edit: Test on a train" }).press("Enter");
    await focus().toBe("Title");
    await ada.keyboard.press("Escape");
    await focus().toBe("Edit: Test on a train");

    await ada.getByLabel("New issue").fill("Half a thought");
    for (const name of ["Ada’s list", "Web shop"]) await visit(ada, name);
    await soon("the draft", () => ada.getByLabel("New issue").inputValue()).toBe("Half a thought");
    await asksBeforeLeaving(ada).toBe(true);
    await ada.getByLabel("New issue").fill("");

    await ada.getByRole("checkbox", { name: "Done: Test on a train" }).dblclick();
    await summary(ada).toEqual([SENT]);
    await titles(ada).toEqual(
      [/release notes/, /accents/, /images/, /checkout/].map((title) => expect.stringMatching(title)),
    );
  },
);

it(
  "I1776: the page opens while the network hangs, and has the notes that it has never shown",
  { timeout: TIMEOUT_MS },
  async () => {
    const { page: cy } = await openPage(url, looks.light);
    await click(cy, "Sign in as Cy");
    await summary(cy).toEqual([SENT]);
    await click(ada, "Share with Cy");
    await texts(cy, "nav a").toEqual(["Cy’s list", "Web shop"]);
    await summary(cy).toEqual([SENT]);
    await soon("the service worker", () => cy.evaluate(() => navigator.serviceWorker.controller !== null)).toBe(true);
    await cy.routeWebSocket(/./, (socket) => socket.close());
    example.kill("SIGSTOP");
    try {
      await cy.reload({ timeout: DEADLINE_MS });
      await visit(cy, "Web shop");
      await notes(cy).toContain("Release on Friday");
    } finally {
      example.kill("SIGCONT");
    }
    await cy.context().close();
  },
);

it(
  "I1776: a member who is removed while offline can copy and discard what was refused",
  { timeout: TIMEOUT_MS },
  async () => {
    await click(bob, "Open");
    await goOffline(bob);
    await bob.getByLabel("New issue").fill("Written too late");
    await click(bob, "Add");
    await notes(bob).toContain("Release on Friday");
    await moveTo(bob, "Home");
    await bob.keyboard.insertText("Late: ");
    expect(await bob.locator(".summary .status").textContent()).not.toBe(SENT);
    await reload(bob);
    await summary(bob).toEqual([WAITING]);
    const otherTab = await bob.context().newPage();
    await otherTab.goto(bob.url());
    await notes(otherTab).toContain("Late: ");
    await click(ada, "Remove Bob");
    await ada.getByRole("button", { name: "Share with Bob" }).waitFor();
    await soon("the owner", () => issue(ada, "accents").getByLabel("Owner").inputValue()).toBe("Bob");

    await bob.context().setOffline(false);
    await texts(bob, "nav a").toEqual(["Bob’s list", "Summer party"]);
    await texts(bob, ".refused blockquote").toEqual(["Written too late", expect.stringMatching(/^Late: Release/)]);
    await reload(bob);
    await visit(bob, "Summer party");
    await texts(bob, ".refused blockquote").toHaveLength(2);
    await summary(bob).toEqual(["Some changes were refused"]);
    await check(dark);
    await dark.picture("board-refused");
    await bob.context().grantPermissions(["clipboard-read", "clipboard-write"]);
    await click(bob, "Copy");
    await soon("the clipboard", () => bob.evaluate(() => navigator.clipboard.readText())).toBe("Written too late");
    for (const name of ["Issue in Web shop", "Notes of Web shop"])
      await bob.getByRole("group", { name }).getByRole("button", { name: "Discard" }).click();
    await summary(bob).toEqual([SENT]);
    await summary(otherTab).toEqual([SENT]);
    await click(ada, "Share with Bob");
    await visit(otherTab, "Web shop");
    await status(otherTab).toEqual(["Live"]);
    await summary(otherTab).toEqual([SENT]);
    for (const page of [otherTab, ada]) await notes(page).toMatch(/^Release on Friday/);
    await titles(ada).not.toContain("Written too late");
    await otherTab.close();
    await visit(ada, "Summer party");
  },
);

it(
  "I1300: two users type in one line while a node is killed; one goes offline, types on, reloads and returns; nothing is lost",
  { timeout: TIMEOUT_MS },
  async () => {
    for (const page of [ada, bob]) await notes(page).toBe("");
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

    // Her text is sent although she now shows another project.
    await visit(ada, "Ada’s list");
    await summary(ada).toEqual([WAITING]);
    await ada.context().setOffline(false);
    await notes(bob).toContain("+");
    await visit(ada, "Summer party");
    // Yjs orders the two insertions after M by the random ids of their writers.
    for (const page of [ada, bob]) await notes(page).toMatch(/^>abcdefghijklmnop\|ABCDEFGHIJKLM(\+NOP|NOP\+)$/);
    await status(ada).toEqual(["Live"]);
    await titles(ada).toEqual(["Buy a cake"]);
  },
);

it(
  "I1301: the next user of a browser neither sees nor uploads the local copy, which waits for its own user",
  { timeout: TIMEOUT_MS },
  async () => {
    const context = ada.context();
    const address = ada.url();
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
    await status(ada).toEqual(["Live"]);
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

    const devTools = await ada.context().newCDPSession(ada);
    await moveTo(ada, "Home");
    await ada.keyboard.type("cleared ");
    await status(ada).toEqual([OFFLINE]);
    await ada.locator(".notes .status").evaluate((line, notKept) => {
      const note = () => line.textContent === notKept && line.setAttribute("data-was-told", "");
      new MutationObserver(note).observe(line, { characterData: true, childList: true, subtree: true });
    }, NOT_KEPT);
    await devTools.send("Storage.clearDataForOrigin", { origin: url, storageTypes: "indexeddb" });
    await ada.locator("[data-was-told]").waitFor();
    await status(ada).toEqual([OFFLINE]);
    await reload(ada);
    await notes(ada).toMatch(/^cleared slow unsent >abc/);

    const disk = await ada.evaluateHandle(() => {
      const state = { isFull: true };
      const put = Object.getOwnPropertyDescriptor(IDBObjectStore.prototype, "put")?.value;
      IDBObjectStore.prototype.put = function (...entry) {
        if (state.isFull) throw new DOMException("", "QuotaExceededError");
        return put.apply(this, entry);
      };
      return state;
    });
    await moveTo(ada, "Home");
    await ada.keyboard.type("full ");
    await texts(ada, ".notes [role=alert]").toEqual(["Your changes cannot be stored."]);
    await status(ada).toEqual([NOT_KEPT]);
    await asksBeforeLeaving(ada).toBe(true);

    await ada.context().setOffline(false);
    await notes(bob).toMatch(/^full cleared slow unsent >abc/);
    await status(ada).toEqual(["Live"]);
    await asksBeforeLeaving(ada).toBe(false);
    await disk.evaluate((state) => void (state.isFull = false));
  },
);

it(
  "random actions in three tabs lose no text, and no offline tab calls its text saved",
  { timeout: TIMEOUT_MS },
  async () => {
    let seed = Number(process.env["KVORUM_SEED"] ?? 7);
    const below = (limit: number): number => (seed = (seed * 48_271) % 2_147_483_647) % limit;
    const adasOther = await ada.context().newPage();
    await adasOther.goto(ada.url());
    const tabs = [ada, adasOther, bob];
    const offline = new Set<unknown>();
    const typed = { notes: [] as string[], issues: [] as string[] };
    for (const page of tabs) await visit(page, "Summer party");
    for (let step = 0; step < 16; step++) {
      const page = tabs[below(tabs.length)] as Page;
      const context = page.context();
      const word = `<${step}>`;
      const action = ["keys", "paste", "issue", "reload", "network"][below(5)];
      if (action === "reload") await reload(page);
      else if (action === "network" && offline.delete(context)) await context.setOffline(false);
      else if (action === "network") for (const each of offline.add(context) && context.pages()) await goOffline(each);
      else {
        if (action === "issue") {
          await page.getByLabel("New issue").fill(word);
          await page.getByRole("button", { name: "Add", exact: true }).dblclick();
        } else {
          await moveTo(page, "End");
          await page.keyboard[action === "paste" ? "insertText" : "type"](word);
        }
        typed[action === "issue" ? "issues" : "notes"].push(word);
        if (offline.has(context)) expect(await page.locator(".summary .status").textContent()).not.toBe(SENT);
      }
    }
    await asksBeforeLeaving(adasOther).toBe(false);
    await adasOther.close();
    for (const page of [ada, bob]) await page.context().setOffline(false);
    for (const page of [ada, bob]) await summary(page).toEqual([SENT]);
    const wordsIn = (text: string): string[] => (text.match(/<\d+>/g) ?? []).sort();
    for (const page of [ada, bob])
      await notes(page).toSatisfy((text: string) => wordsIn(text).join() === typed.notes.toSorted().join());
    // Ticking an issue takes it off the page, which shows the next.
    for (const word of typed.issues.toReversed()) await bob.getByRole("checkbox", { name: `Done: ${word}` }).click();
    for (const page of [ada, bob]) await titles(page).toEqual(["Buy a cake"]);
  },
);

it(
  "I1653: signing out erases the local copy, with the changes that the user gives up",
  { timeout: TIMEOUT_MS },
  async () => {
    await summary(ada).toEqual([SENT]);
    // The board's server responds, but the nodes do not.
    await ada.routeWebSocket(/./, (socket) => socket.close());
    await reload(ada);
    await rename(ada, "Buy a cake", "Bake a cake");
    await notes(ada).toContain("slow unsent");
    await moveTo(ada, "Home");
    await ada.keyboard.type("secret ");
    await visit(ada, "Ada’s list");
    await reload(ada);
    await summary(ada).toEqual([WAITING]);
    await click(ada, "Sign out");
    const unsent = ["Issue in Summer partyBake a cake", expect.stringMatching(/^Notes of Summer partysecret /)];
    await texts(ada, "dialog .change").toEqual(unsent);

    await ada.route("**/sign-out", (route) => route.fulfill({ status: 503 }), { times: 1 });
    await click(ada, "Erase them and sign out");
    await texts(ada, "dialog [role=alert]").toEqual(["Signing out has failed."]);
    await reload(ada);
    await click(ada, "Sign out");
    await texts(ada, "dialog .change").toEqual(unsent);
    await click(ada, "Erase them and sign out");
    await ada.getByRole("button", { name: "Sign in as Ada" }).waitFor();
    await titles(bob).toEqual(["Buy a cake"]);
    const remembered = await ada.evaluate(() => Object.keys(localStorage).filter((name) => name.startsWith("Ada/")));
    expect([...(await storedKeys(ada)), ...remembered]).toEqual([]);
  },
);

it("Ctrl-C ends the board, and the page says so", async () => {
  example.kill("SIGINT");
  await until("the board has ended", () => example.exitCode !== null || example.signalCode !== null);
  expect(example.exitCode).toBe(0);
  await texts(bob, "[role=alert]").toContain("Kvorum cannot be reached.");
  await status(bob).toEqual([OFFLINE]);
});
