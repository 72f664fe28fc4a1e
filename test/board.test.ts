// tier: more
/** `npm run board` in Chromium, used by Ada and Bob as its page suggests. With KVORUM_SCREENSHOTS=examples, it writes the README's picture. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import type { Page } from "playwright-core";
import { expect, it, onTestFinished } from "vitest";
import { looks, openPage, useBrowser } from "./support/browser.js";

const main = fileURLToPath(new URL("../examples/dist/board/main.js", import.meta.url));
const MARKUP = '<img src=x onerror="alert(1)"> <b>bold</b>';

useBrowser();

const soon = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 60_000 });
const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).first().click();
const titles = (page: Page) => soon(() => page.locator(".title").allTextContents());
const notes = (page: Page) => page.getByRole("textbox", { name: "Notes" });

async function putCaretAfter(page: Page, words: string): Promise<void> {
  const at = (await notes(page).inputValue()).indexOf(words) + words.length;
  await notes(page).focus();
  await notes(page).evaluate((area: HTMLTextAreaElement, at) => area.setSelectionRange(at, at), at);
}

it("two users share a board, type together, resolve a conflict, and cannot read each other's list", async () => {
  const example = spawn(process.execPath, [main, "--port", "0"], { stdio: ["ignore", "pipe", "inherit"] });
  onTestFinished(() => void example.kill());
  const url = /http\S+/.exec(String(await once(example.stdout, "data")))?.[0] as string;
  const [light, dark] = [
    await openPage(url, { viewport: { width: 1180, height: 628 } }),
    await openPage(url, looks.dark),
  ];
  const [ada, bob] = [light.page, dark.page];
  await Promise.all([click(ada, "Sign in as Ada"), click(bob, "Sign in as Bob")]);
  await Promise.all([notes(ada).waitFor(), notes(bob).waitFor()]);
  expect(await ada.evaluate(async () => (await fetch("/Bob/grant")).status)).toBe(401);

  // Ada's open issues, newest first, on two pages.
  await click(ada, "Mine");
  await titles(ada).toEqual(
    [/release notes/, /invoices/, /date picker/, /Password/, /images/].map((title) => expect.stringMatching(title)),
  );
  await click(ada, "Older");
  await titles(ada).toEqual(["Remove the old checkout"]);
  await click(ada, "Open");

  // Bob's changes appear at Ada's, as text.
  await bob.getByLabel("New issue").fill(MARKUP);
  await click(bob, "Add");
  await titles(ada).toContain(MARKUP);
  await bob.getByRole("listitem").filter({ hasText: MARKUP }).getByLabel("Done").click();
  await titles(ada).not.toContain(MARKUP);
  await click(ada, "Done");
  await titles(ada).toEqual([MARKUP]);
  await click(ada, "Open");

  // Ada's new lines move Bob's line down while he types in it.
  await putCaretAfter(ada, "announcement");
  await putCaretAfter(bob, "Bob tests");
  await Promise.all([
    ada.keyboard.type("\n- Ada tags the release\n- Both watch the metrics", { delay: 30 }),
    bob.keyboard.type(" the backup, the restore and", { delay: 50 }),
  ]);
  await soon(() => notes(bob).inputValue()).toContain("metrics");
  await bob.keyboard.type(" then");
  const merged = [
    "Release on Friday\n\n- Ada writes the announcement\n- Ada tags the release\n- Both watch the metrics",
    "- Bob tests the backup, the restore and then the upgrade\n\nOpen questions\n- ",
  ].join("\n");
  for (const page of [ada, bob]) await soon(() => notes(page).inputValue()).toBe(merged);

  // Both rename one issue.
  const renames = [[ada, "Write the release notes for 2.0"] as const, [bob, "Publish the release notes"] as const];
  await titles(ada).toContain("Write the release notes");
  for (const [page] of renames) await click(page, "Rename");
  for (const [page, title] of renames) {
    await page.getByLabel("Title").fill(title);
    await click(page, "Save");
    await titles(page).toContain(title);
  }
  await soon(() => ada.locator(".candidate").allInnerTexts()).toEqual([
    expect.stringMatching(/^Ada.*notes for 2\.0/s),
    expect.stringMatching(/^Bob.*Publish the release notes/s),
  ]);
  await bob.getByRole("group", { name: "Conflict" }).waitFor();
  await Promise.all([light.check(), dark.check()]);
  await light.picture("board");
  await click(bob, "Keep Ada’s version");
  for (const [page] of renames) {
    await titles(page).toContain("Write the release notes for 2.0");
    await soon(() => page.locator(".conflict").count()).toBe(0);
  }

  // Kvorum refuses Ada's issues and notes to Bob, and goes on serving him.
  await Promise.all([click(ada, "Ada’s list"), click(bob, "Ada’s list")]);
  await titles(ada).toEqual(["Buy a birthday cake for Bob"]);
  const refusal = expect.stringContaining("Kvorum refused");
  await soon(() => bob.getByRole("alert").allTextContents()).toEqual([refusal, refusal]);
  await titles(bob).toEqual([]);
  await bob.getByText("Details").first().click();
  await dark.check();
  await click(bob, "Bob’s list");
  await titles(bob).toEqual(["Book the holiday in June"]);

  example.kill("SIGINT");
  expect(await once(example, "exit")).toEqual([0, null]);
  await ada.getByText("Kvorum cannot be reached").first().waitFor();
}, 300_000);
