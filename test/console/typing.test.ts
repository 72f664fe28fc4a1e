// tier: more
/** The console loses and undoes no typing, and says "saved" and "deleted" only when that is true. */
import type { Page, Route } from "playwright-core";
import { expect, test } from "vitest";
import { count } from "../../packages/core/test/counts.js";
import { useBrowser, type Look } from "../support/browser.js";
import { useCluster } from "../support/cluster.js";
import { DEADLINE_MS, until } from "../support/until.js";
import { race } from "./race.js";
import { typeAtRandom } from "./random-typing.js";
import { JSON_TYPE, loseNextAnswer, openAsUser, patch, valueOn, valuesOf, type User } from "./tabs.js";

const cluster = useCluster({ count: 1, flags: ["--auth"] });
useBrowser();

const node = () => cluster().node(0);
const read = (key: string): Promise<unknown> => node().http.json(`/v1/kv/${key}?siblings=document`);
const textOn = (page: Page) => expect.poll(() => valueOn(page).inputValue(), { timeout: DEADLINE_MS });

async function openKey(key: string, value: string | object, look?: Look): Promise<User> {
  if (typeof value === "string") await node().http.put(`/v1/kv/${key}`, value, { "content-type": "text/plain" });
  else await node().http.put(`/v1/kv/${key}`, JSON.stringify(value), JSON_TYPE);
  const user = await openAsUser(node(), `/data/${key}`, look);
  await valueOn(user.page).waitFor();
  return user;
}

async function replaceText(page: Page, from: string, to: string): Promise<void> {
  await valueOn(page).fill((await valueOn(page).inputValue()).replace(from, to));
}

async function save(page: Page): Promise<void> {
  await valueOn(page).press("Control+Enter");
  await page.getByRole("button", { name: /^Saved/ }).waitFor();
}

/** Runs `act`, and returns when the decision that it sends is held back. The result lets that go on. */
async function holding(page: Page, act: () => Promise<void>): Promise<() => Promise<void>> {
  const held: Route[] = [];
  await page.route("**/resolve", (route) => void held.push(route), { times: 1 });
  await act();
  const route = await until("the request is sent", () => held[0]);
  return () => route.continue();
}

test("typing goes on at its place during a save, after it, and after a program's write", async () => {
  const { page } = await openKey("typing/on", { a: 1, note: "" });
  await valueOn(page).press("Control+End");
  for (let left = 3; left > 0; left--) await page.keyboard.press("ArrowLeft");
  await page.keyboard.type("the ");
  const release = await holding(page, () => page.keyboard.press("Control+Enter"));
  await page.keyboard.type("size");
  await patch(node(), "typing/on", { a: 2 });
  await release();
  await page.getByText("If you save, both changes are kept.").waitFor();
  await save(page);
  await page.keyboard.type(" z");
  await save(page);
  await patch(node(), "typing/on", { a: 12_345 });
  await textOn(page).toContain("12345");
  await page.keyboard.type("one");
  await save(page);
  expect(await read("typing/on")).toEqual({ a: 12_345, note: "the size zone" });
  await page.getByRole("button", { name: /^Undo/ }).click();
  await textOn(page).not.toContain("zone");
  for (const [date, expires] of [
    ["2090-01-01T00:00", expect.any(String)],
    ["", undefined],
  ]) {
    await page.getByLabel("Expires").fill(date);
    await save(page);
    expect((await node().http.get("/v1/kv/typing/on")).headers["kvorum-expires"]).toEqual(expires);
  }
});

test("in a conflict, what is typed during a save stays, and the rest of a word runs no shortcut", async () => {
  await race(node(), "/v1/kv/typing/raced", "a\n", { ada: "b\n", ben: "c\n" });
  const { page } = await openAsUser(node(), "/conflicts/typing/raced");
  await page.getByRole("textbox", { name: "Result" }).fill("both");
  const release = await holding(page, () => page.keyboard.press("Control+Enter"));
  await page.keyboard.type(" si");
  await release();
  expect(await page.getByRole("textbox", { name: "Your draft" }).inputValue()).toBe("both si");
  await page.keyboard.type("ze");
  expect(await page.getByRole("button", { name: /^Undo Z/ }).isEnabled()).toBe(true);
  expect(await valuesOf(node(), "typing/raced")).toEqual(["both\n"]);
  await page.keyboard.press("Escape");
  await page.keyboard.press("z");
  await page.getByText("Undone").first().waitFor();
});

test("a value that was typed for a row stays in sight when a new version changes that row", async () => {
  const context = await race(node(), "/v1/kv/typing/row", { n: 1 }, { ada: { n: 2 }, ben: { n: 3 } });
  const user = await openAsUser(node(), "/conflicts/typing/row");
  const { page } = user;
  await page.getByRole("button", { name: "Edit n" }).click();
  await page.getByRole("textbox", { name: "Your value for n" }).fill("4711");
  await node().http.put("/v1/kv/typing/row", '{"n":4}', { ...JSON_TYPE, "kvorum-context": context });
  await page.reload();
  await page.locator(".lapsed").getByText("4711").waitFor();
  await user.picture("typing-lapsed");
});

test("each tab keeps its draft through the other's save, a closed tab's is offered, and a sign-out asks", async () => {
  const user = await openKey("typing/tabs", { a: "-", b: "+" });
  const { page } = user;
  const other = await user.newTab();
  await valueOn(other).waitFor();
  await replaceText(page, "-", "first");
  await other.getByText("This browser has 1 more draft").waitFor();
  await replaceText(other, "+", "second");
  await save(other);
  await page.reload();
  await textOn(page).toContain("first");
  await replaceText(other, "second", "third");
  await page.waitForFunction(() => JSON.stringify(localStorage).includes("third"));
  await other.close();
  await page.getByRole("button", { name: "Sign out" }).click();
  await page.getByRole("dialog").getByText("typing/tabs").waitFor();
  await user.picture("typing-sign-out");
  await user.check();
  await page.keyboard.press("Escape");
  await user.picture("typing-tabs");
  await save(page);
  await page.getByRole("button", { name: "Switch to it" }).click();
  await save(page);
  expect(await read("typing/tabs")).toEqual({ a: "first", b: "third" });
});

test("a restore leaves the draft alone", async () => {
  await node().http.put("/v1/buckets/last", '{"conflicts":"lww"}');
  await node().http.put("/v1/kv/last/k", "old");
  const { page } = await openKey("last/k", "new");
  await valueOn(page).fill("mine");
  await page.getByRole("button", { name: /^Restore/ }).dblclick();
  await page.getByText("yours replaces the newer one").waitFor();
  expect([await valueOn(page).inputValue(), ...(await valuesOf(node(), "last/k"))]).toEqual(["mine", "old"]);
});

test("a delete says so only if applications no longer read the key, and leaves the draft", async () => {
  const user = await openKey("typing/deleted", { n: 1 }, "phone");
  const { page } = user;
  await replaceText(page, "1", "4711");
  await patch(node(), "typing/deleted", { m: 2 });
  await page.getByRole("button", { name: "Delete", exact: true }).click();
  await page.getByText("Nothing was deleted").waitFor();
  await user.picture("typing-not-deleted");
  const again = () => page.getByRole("button", { name: "Delete the newer value too" }).press("Enter");
  const release = await holding(page, again);
  await patch(node(), "typing/deleted", { m: 3 });
  await release();
  await page.getByText("The key still has a value").waitFor();
  expect(await page.locator(".foot").textContent()).not.toContain("Deleted");
  await page.locator(".acts [aria-disabled=false]").waitFor();
  await again();
  await page.getByText("Deleted typing/deleted.").waitFor();
  expect(await valuesOf(node(), "typing/deleted")).toEqual([]);
  await page.getByText("Your change is not saved.").waitFor();
  await textOn(page).toContain("4711");
});

test("the editor names a field that both have changed, and asks before it brings a purged key back", async () => {
  const user = await openKey("typing/purged", { plan: "free", name: "Ada" });
  const { page } = user;
  await replaceText(page, "free", "pro");
  await patch(node(), "typing/purged", { plan: "team" });
  await page.reload();
  await page.getByText("You both changed /plan.").waitFor();
  await user.picture("typing-both");
  // The page's own reads must not tell it of the purge before the save.
  await page.route("**/v1/kv/typing/purged", (route) => route.abort());
  await node().http.delete("/v1/kv/typing/purged?purge=true");
  await valueOn(page).press("Control+Enter");
  await page.getByText("Your change is not saved.").waitFor();
  expect(await valuesOf(node(), "typing/purged")).toEqual([]);
  await page.unrouteAll();
  await page.reload();
  await page.getByRole("button", { name: "Save mine anyway" }).waitFor();
  await user.picture("typing-purged");
  await user.check();
});

test.each([
  { bucket: "sums", settings: { merge: { "/n": "sum" } }, value: { n: 100 }, last: '{"n":65}' },
  { bucket: "texts", settings: {}, value: "100", last: "60" },
  { bucket: "registers", settings: { consistency: "consistent" }, value: "100", last: "60" },
])("a save after a lost answer does not conflict with itself: $bucket", async ({ bucket, settings, value, last }) => {
  await node().http.put(`/v1/buckets/${bucket}`, JSON.stringify(settings));
  const user = await openKey(`${bucket}/k`, value);
  const { page } = user;
  const saveUnanswered = async (from: string, to: string): Promise<void> => {
    await replaceText(page, from, to);
    await loseNextAnswer(page);
    await page.keyboard.press("Control+Enter");
    await page.getByText("Your last save got no answer.").waitFor();
  };
  await saveUnanswered("100", "80");
  await user.picture("typing-no-answer");
  await save(page);
  await saveUnanswered("80", "70");
  if (bucket === "sums") await patch(node(), "sums/k", { n: 75 });
  await page.reload();
  await replaceText(page, "70", "60");
  await save(page);
  if (bucket === "sums") expect(JSON.stringify(await read("sums/k"))).toBe(last);
  else expect(await valuesOf(node(), `${bucket}/k`)).toEqual([last]);
});

test("a key is created, changed and deleted with the keyboard alone, and the focus stays near", async () => {
  await node().http.put("/v1/kv/keys/other", "1");
  const { page } = await openAsUser(node(), "/data/keys");
  const pressButton = async (name: string, key = "Tab"): Promise<void> => {
    const target = page.getByRole("button", { name, exact: true });
    await until(`the focus is on ${name}`, async () => {
      await page.keyboard.press(key);
      return await target.evaluate((each) => each === document.activeElement);
    });
    await page.keyboard.press("Enter");
  };
  await pressButton("New key…");
  await page.locator("dialog input:focus").waitFor();
  await page.keyboard.type("size\n");
  await page.locator("textarea:focus").waitFor();
  await page.keyboard.type("gc/?z");
  await pressButton("Save Ctrl ↵");
  await page.locator("button:focus", { hasText: "Saved" }).waitFor();
  expect(await valuesOf(node(), "keys/size")).toEqual(["gc/?z"]);
  await page.keyboard.type("/size gc?");
  expect(await page.getByRole("textbox", { name: "Find a key" }).inputValue()).toBe("size gc?");
  await pressButton("Delete");
  await page.locator("article:focus").waitFor();
  await page.keyboard.press("z");
  await textOn(page).toBe("gc/?z");
  await page.keyboard.press("Tab");
  await valueOn(page).press("x");
  await pressButton("Drop my change");
  await page.locator("textarea:focus").waitFor();
  await textOn(page).toBe("gc/?z");
});

const seeds = Array.from({ length: count(1, 12) }, (_, at) => at + 1);
test.each(seeds)("random actions of two users lose no typing: seed %i", (seed) =>
  typeAtRandom(node(), seed, count(22, 88)),
);

test("Escape asks before it closes a dialog in which the user has typed", async () => {
  const { page } = await openKey("typing/escape", "text");
  await page.goto(page.url().replace("/typing/escape", "/typing"));
  await page.getByRole("button", { name: "New key…" }).click();
  const name = page.getByRole("dialog").getByRole("textbox").first();
  await name.pressSequentially("half");
  const answers = [];
  page.on(
    "dialog",
    (question) => void (answers.push(question.message()) === 1 ? question.dismiss() : question.accept()),
  );
  await page.keyboard.press("Escape");
  await name.pressSequentially("!");
  expect([answers, await name.inputValue()]).toEqual([["Discard what you have typed?"], "half!"]);
  await page.keyboard.press("Escape");
  await page.getByRole("dialog").waitFor({ state: "hidden" });
});
