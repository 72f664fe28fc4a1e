// tier: more
/** A person resolves conflicts in a real browser, and undoes that; drafts and writes that come meanwhile survive. */
import type { Route } from "playwright-core";
import { beforeAll, expect, test } from "vitest";
import { count } from "../../packages/core/test/counts.js";
import { openConsole, useBrowser, type ConsolePage } from "../support/browser.js";
import { useCluster } from "../support/cluster.js";
import { kv } from "../support/http.js";
import type { KvorumNode } from "../support/node.js";
import { until } from "../support/until.js";
import { race, write } from "./race.js";
import { patchDocument, raceForFerry } from "./todos.js";

const cluster = useCluster();
useBrowser();

let opened: ConsolePage;
beforeAll(async () => {
  opened = await openConsole(cluster().node(0), "/conflicts");
  await opened.page.getByText("No conflicts to resolve").waitFor();
});

const writer = (): KvorumNode => cluster().node(1);
const jsonOf = async (path: string): Promise<unknown[]> => (await valuesOf(path)).map((value) => JSON.parse(value));

test("a profile with three writers and a cart each resolve with one click, and the next conflict opens", async () => {
  const { page } = opened;
  const cart = kv("carts", "alice");
  const profile = kv("profiles", "mara");
  const pen = { sku: "pen", qty: 1 };
  const lamp = { sku: "lamp", qty: 1 };
  await race(
    writer(),
    cart,
    { lines: [pen] },
    { phone: { lines: [{ ...pen, qty: 3 }] }, laptop: { lines: [pen, lamp] } },
  );
  const mara = { email: "old@example.org", news: false };
  await race(writer(), profile, mara, {
    accounts: { ...mara, email: "new@example.org" },
    newsletter: { ...mara, news: true },
    support: { ...mara, phone: "555" },
  });
  // Opened anew, the console begins with the newest conflict.
  await page.goto("about:blank");
  await page.goto(cluster().node(0).http.url);
  await page.getByText("No conflicts to resolve").waitFor();
  await page.getByRole("link", { name: "Merge automatically 2" }).click();
  await page.getByText("3 changes by accounts, newsletter and support are in the result.").waitFor();
  expect(await page.getByRole("radio").count()).toBe(0);
  await press(/Save result/, "Saved profiles/mara");
  expect(await jsonOf(profile)).toEqual([{ email: "new@example.org", news: true, phone: "555" }]);
  await page.getByText("2 changes by phone and laptop are in the result.").waitFor();
  await press(/Save result/, "Saved carts/alice");
  expect(await jsonOf(cart)).toEqual([{ lines: [{ ...pen, qty: 3 }, lamp] }]);
  await page.getByText("No such keys").waitFor();
});

test("the last decision can be undone after a reload, and an earlier one from its line of the history", async () => {
  const { page } = opened;
  await page.reload();
  await press(/^Undo Z/, "Undone: Saved carts/alice");
  await page.getByText("2 changes by phone and laptop are in the result.").waitFor();
  await page.getByRole("link", { name: "History" }).click();
  await press(/Undo the resolution of profiles\/mara/, "Undone: the resolution of profiles/mara");
  expect(await valuesOf(kv("profiles", "mara"))).toHaveLength(3);
  await opened.check();
});

test("I300: a rule decides only the keys that it showed, as it showed them, and long values leave its buttons in sight", async () => {
  const { page } = opened;
  const long = kv("carts", "long");
  const changed = kv("carts", "changed");
  const late = kv("carts", "late");
  const both = { one: { a: "x".repeat(5_000) }, other: { b: 2 } };
  await race(writer(), long, {}, both);
  const context = await race(writer(), changed, {}, both);
  await page.getByRole("button", { name: "Resolve many with a rule…" }).click();
  const decide = page.getByRole("button", { name: "Resolve 4 keys" });
  const { x, y, width, height } = (await decide.boundingBox())!;
  expect([x + width < 1280, y + height < 860]).toEqual([true, true]);
  await race(writer(), late, {}, both);
  await write(writer(), changed, { c: 3 }, "third", context);
  await press(/Resolve 4 keys/, "The rule resolved 3 keys");
  await page.getByText(/The rule skipped 1 key of those shown; carts\/changed/).waitFor();
  expect(await Promise.all([long, changed, late].map(async (key) => (await stored(key)).length))).toEqual([1, 3, 2]);
  await press(/Resolve 2 keys/, "The rule resolved 2 keys");
});

test("only true conflicts ask; picks outlast a reload, and a write that comes meanwhile survives", async () => {
  const { page } = opened;
  const key = kv("orders", "7");
  const order = { status: "new", total: 30, note: "" };
  const context = await race(writer(), key, order, {
    till: { status: "paid", total: 31, note: "" },
    desk: { status: "held", total: 32, note: "gift" },
  });
  await visit("/conflicts/orders/7");
  await page.getByText("2 conflicts to resolve").waitFor();
  await page.locator(".foot").getByText("pick").waitFor();
  await page.keyboard.press("a");
  await page.getByRole("button", { name: "Edit total" }).click();
  await page.getByRole("textbox", { name: "Your value for total" }).fill("33.10");
  await page.reload();
  await page.getByText("2 of 2 resolved").waitFor();
  await write(writer(), key, { ...order, status: "sent", paper: true }, "kiosk", context);
  await page.getByRole("button", { name: /Save result/ }).click();
  await page.getByText(/1 version arrived meanwhile/).waitFor();
  expect(await valuesOf(key)).toEqual([
    '{"status":"sent","total":30,"note":"","paper":true}',
    '{"status":"paid","total":33.10,"note":"gift"}',
  ]);
  await opened.check();
});

test("I1245: beside a delete, the page shows what the edit has changed", async () => {
  const { page } = opened;
  const key = kv("orders", "8");
  const context = await race(writer(), key, { total: 30, gift: true }, { shop: { total: 32, note: "<b>late</b>" } });
  await writer().http.delete(`${key}?w=all`, { "kvorum-context": context });
  await visit("/conflicts/orders/8");
  await page.getByRole("heading", { name: "Changes that the delete has not seen" }).waitFor();
  expect((await page.locator(".raced-edit dl > div").allTextContents()).toSorted()).toEqual([
    '/noteadded:"<b>late</b>"',
    "/totalchanged to32",
  ]);
  await opened.check();
  await writer().http.delete(key);
});

test("a document is edited beside its questions, gets a rule, and is decided while a program writes it", async () => {
  const { page } = opened;
  const { http } = cluster().node(0);
  const key = kv("lists", "trip");
  await http.put("/v1/buckets/lists", '{"merge":{"/tags":"set"}}');
  await raceForFerry(writer(), key);
  await visit("/data/lists/trip");
  const value = page.getByRole("textbox", { name: "Value" });
  await value.fill((await value.inputValue()).replace("Book the ferry", "Book <b>it</b>"));
  await press(/^Save/, "Saved lists/trip");
  await page.getByText("todos › Book <b>it</b> › assignee").waitFor();
  await opened.check();
  await page.getByRole("link", { name: "Resolve", exact: true }).click();
  await page.getByText("2 conflicts to resolve").waitFor();
  await opened.check();
  await press(/Always take the newest/, "Set the rule newest");
  await page.getByText("1 conflict to resolve").waitFor();
  expect(await http.json("/v1/buckets/lists")).toMatchObject({
    merge: { "/tags": "set", "/todos/*/updatedAt": "newest" },
  });
  await page.getByRole("button", { name: "Take all values of version A" }).click();
  for (const views of [1, 2, 3]) await patchDocument(writer(), key, { views });
  await press(/Save result/, "Saved lists/trip");
  expect(await http.json(`${key}?siblings=merge`)).toMatchObject({
    views: 3,
    todos: [{ title: "Book <b>it</b>", assignee: "Ada", updatedAt: "2026-12-30T09:13:05Z" }, { done: true }, {}],
  });
});

test("the order of a list is picked, and new lists of numbers are joined", async () => {
  const { page } = opened;
  const key = kv("orders", "8");
  const [a, b, c, d, e] = ["a", "b", "c", "d", "e"].map((id) => ({ id }));
  await race(
    writer(),
    key,
    { stops: [a, b, c, d, e] },
    {
      till: { stops: [c, a, b, d, e], parcels: [17] },
      desk: { stops: [a, b, d, e, c], parcels: [23] },
    },
  );
  await visit("/conflicts/orders/8");
  await page.getByRole("radio", { name: /order of version A.*"c", "a", "b"/ }).check();
  await page.getByRole("button", { name: "Join the lists" }).click();
  await press(/Save result/, "Saved orders/8");
  expect(await jsonOf(key)).toEqual([{ stops: [c, a, b, d, e], parcels: [17, 23] }]);
});

test("I1630: after a write of another field, the list and the columns name the writers who set the values", async () => {
  const { page } = opened;
  const key = kv("trips", "ferry");
  await raceForFerry(writer(), key);
  await patchDocument(writer(), key, { name: "Autumn trip" });
  await visit("/conflicts/trips/ferry");
  // An open list holds new rows back.
  await page.reload();
  await page.getByText("set by ada-phone and ben-laptop").waitFor();
  expect(await page.locator(".version-head strong").allTextContents()).toEqual(["ada-phone", "ben-laptop"]);
  await page.getByRole("link", { name: /ferry.*ada-phone and ben-laptop/ }).waitFor();
  await page.getByRole("row", { name: /Autumn trip.*from a later write/ }).waitFor();
  await opened.picture("conflict-writers");
  await page.getByRole("button", { name: /Take all values of version A/ }).click();
  await press(/Save result/, "Saved trips/ferry");
});

test("passages of a text are picked, and an edited result is kept, but not saved over a version that it has not seen", async () => {
  const { page } = opened;
  const key = kv("pages", "terms");
  const context = await race(writer(), key, "14 days\n\nfree\n\nby post\n", {
    mara: "30 days\n\nfree\n\nby mail\n",
    jonas: "14 days\n\nfree\n\nby phone\n",
  });
  await visit("/conflicts/pages/terms");
  await page.getByRole("radio", { name: /of version B.*by phone/ }).check();
  const result = page.getByRole("textbox", { name: "Result" });
  expect(await result.inputValue()).toBe("30 days\n\nfree\n\nby phone\n");
  await result.fill("30 days\n\nfree\n\nby phone or mail\n");
  await page.getByRole("link", { name: "History" }).click();
  await write(writer(), key, "14 days\n\nfor 5 euros\n\nby post\n", "sync", context);
  await page.reload();
  await visit("/conflicts/pages/terms");
  await page.getByText("You began this text before C arrived.").waitFor();
  expect(await page.getByRole("button", { name: /Save result/ }).isEnabled()).toBe(false);
  await page.getByRole("button", { name: "Keep my text as it is" }).click();
  await press(/Save result/, "Saved pages/terms");
  expect(await valuesOf(key)).toEqual(["30 days\n\nfree\n\nby phone or mail\n"]);
});

test("JSON that is nested too deeply is shown as text, and large conflicts are shown", async () => {
  const { http } = cluster().node(0);
  const fields = count(2_000, 20_000);
  const forms = {
    deep: (n: number) => `${'{"a":'.repeat(3000)}[${n}]${"}".repeat(3000)}`,
    wide: (n: number) => JSON.stringify(Object.fromEntries(Array.from({ length: fields }, (_, at) => [`f${at}`, n]))),
  };
  for (const [key, form] of Object.entries(forms)) {
    for (const n of [1, 2]) await http.put(kv("odd", key), form(n), { "content-type": "application/json" });
  }
  const { page } = opened;
  await visit("/conflicts/odd/deep");
  expect(await page.locator("mark").allTextContents()).toEqual(["1", "2"]);
  await visit("/conflicts/odd/wide");
  await page.getByText(`Show more of ${fields.toLocaleString("en")} fields`).waitFor();
  for (const key of Object.keys(forms)) await http.delete(kv("odd", key));
});

test("a bucket and a key are made, changed, undone and deleted, with the user's name", async () => {
  const { page } = opened;
  await page.getByRole("button", { name: "Your name" }).click();
  await page.getByRole("textbox", { name: "Name" }).fill("Lena Brandt");
  await page.getByRole("button", { name: "Save", exact: true }).click();
  await page.getByRole("link", { name: "Data", exact: true }).click();
  await page.getByRole("button", { name: "New bucket…" }).click();
  await page.getByRole("textbox", { name: "Name" }).fill("prices");
  await page.getByRole("radio", { name: /Keep the newest/ }).check();
  await page.getByRole("button", { name: "Create" }).click();
  await page.getByText(/Keeps the newest version/).waitFor();
  await page.getByRole("button", { name: "New key…" }).click();
  await page.getByRole("textbox", { name: "Key", exact: true }).fill("pen");
  await page.getByRole("button", { name: "Write its value" }).click();
  const value = page.getByRole("textbox", { name: "Value" });
  await value.fill("100");
  await page.getByRole("button", { name: /^Save/ }).click();
  await page.getByText("Saved by Lena Brandt").waitFor();
  const pen = kv("prices", "pen");
  expect((await cluster().node(1).http.get(pen)).body.toString()).toBe("100");
  await value.fill("120");
  await page.getByLabel("Expires").fill("2090-01-01T00:00");
  const held: Route[] = [];
  await page.route("**/resolve", (route) => void held.push(route), { times: 1 });
  await page.getByRole("button", { name: /^Save/ }).click();
  await until("the save is sent", () => held.length > 0);
  expect(await page.getByRole("button", { name: /Undo/ }).isDisabled()).toBe(true);
  await held[0]?.continue();
  await until("the value is changed", async () => {
    const { body, headers } = await cluster().node(1).http.get(pen);
    return body.toString() === "120" && Number(headers["kvorum-expires"]) > Date.UTC(2089, 11, 30);
  });
  await page.getByRole("button", { name: /Undo/ }).click();
  await until("the value is back", async () => (await cluster().node(1).http.get(pen)).body.toString() === "100");
  await page.getByRole("link", { name: "prices", exact: true }).first().click();
  await page.getByRole("button", { name: "Empty it…" }).click();
  await page.getByRole("textbox", { name: "Type the bucket's name" }).fill("prices");
  await page.getByRole("button", { name: "Delete all keys" }).click();
  await page.getByText("This bucket has no keys").waitFor();
  expect((await cluster().node(1).http.get(pen)).status).toBe(404);
  await opened.check();
});

test("the settings dialog changes only what was edited, and a bucket is deleted", async () => {
  const { page } = opened;
  await cluster().node(1).http.put("/v1/buckets/prices", '{"conflicts":"lww"}');
  await page.getByRole("link", { name: "Data", exact: true }).click();
  await page
    .getByRole("link", { name: /^prices/ })
    .first()
    .click();
  const settings = (): Promise<object> => cluster().node(1).http.json("/v1/buckets/prices");
  await page.getByRole("button", { name: "Settings…" }).click();
  await cluster().node(1).http.put("/v1/buckets/prices", '{"w":"all"}');
  await page.getByRole("textbox", { name: /^Time to live/ }).fill("600");
  await page.getByRole("button", { name: "Save settings" }).click();
  await page.getByText("Changed the bucket prices.").waitFor();
  expect(await settings()).toMatchObject({ conflicts: "lww", w: "all", ttl: 600 });
  await page.getByRole("button", { name: "Delete it…" }).click();
  await page.getByRole("textbox", { name: "Type the bucket's name" }).fill("prices");
  await page.getByRole("button", { name: "Delete the bucket" }).click();
  await page.getByText("Deleted the bucket prices.").waitFor();
  expect(await settings()).toEqual({ n: 3, r: "quorum", w: "quorum", conflicts: "siblings", consistency: "available" });
  await opened.check();
});

/** The versions of a key, the oldest first. */
async function stored(path: string): Promise<{ value: string; contentType: string; expires?: number | undefined }[]> {
  const { siblings } = await cluster().node(1).http.envelope(path);
  return siblings.map(({ value, contentType, expires }) => ({ value, contentType, expires }));
}

const valuesOf = async (path: string): Promise<string[]> => (await stored(path)).map(({ value }) => value);

async function visit(at: string): Promise<void> {
  await opened.page.goto(`${cluster().node(0).http.url}/#${at}`);
  await opened.page.getByRole("heading", { name: at.split("/").slice(2).join("/") }).waitFor();
}

/** Presses a button, and waits until the foot of the page tells the outcome. */
async function press(button: RegExp, outcome: string | RegExp): Promise<void> {
  await opened.page.getByRole("button", { name: button }).click();
  await opened.page.locator(".foot").getByText(outcome).waitFor();
}

test.each([
  { bucket: "both", conflicts: "siblings", saved: ["program", "person"], undone: ["program", "person"] },
  { bucket: "last", conflicts: "lww", saved: ["person"], undone: ["program"] },
])("undo of an edit keeps what a program wrote meanwhile: $conflicts", async ({ bucket, conflicts, saved, undone }) => {
  const { page } = opened;
  const { http } = cluster().node(0);
  const key = kv(bucket, "k");
  await http.put(`/v1/buckets/${bucket}`, JSON.stringify({ conflicts }));
  const { headers } = await http.put(key, "shown", { "content-type": "text/plain" });
  await visit(`/data/${bucket}/k`);
  await page.getByRole("textbox", { name: "Value" }).fill("person");
  await http.put(key, "program", { "kvorum-context": String(headers["kvorum-context"]), "kvorum-writer": "sync" });
  if (conflicts === "lww") {
    await page.getByText("yours replaces the newer one").waitFor();
    await opened.picture("edit-changed-meanwhile");
    await opened.check();
  }
  await press(/^Save/, `Saved ${bucket}/k`);
  expect(await valuesOf(key)).toEqual(saved);
  if (conflicts === "lww") await press(/Undo/, /^Undone/);
  else await page.getByText("It can't be undone, because it was concurrent with another write").waitFor();
  expect(await valuesOf(key)).toEqual(undone);
});

test("an overwritten value and a deleted one come back with their expiry, and that can be undone", async () => {
  const { http } = cluster().node(0);
  const key = kv("last", "past");
  await http.put(key, "old", { "kvorum-ttl": "3600" });
  const old = await stored(key);
  await http.put(key, "new");
  await visit("/data/last/past");
  await press(/^Restore/, "Restored last/past");
  expect(await stored(key)).toEqual(old);
  await press(/Undo/, "Undone");
  expect(await stored(key)).toMatchObject([{ value: "new", expires: undefined }]);
  await opened.page.getByText(/^Saved by an unnamed client/).waitFor();
  await press(/^Delete$/, "Deleted last/past");
  expect(await valuesOf(key)).toEqual([]);
  await press(/Undo/, "Undone");
  expect(await valuesOf(key)).toEqual(["new"]);
});

test("a candidate that a program's write has discarded comes back, and later changes stay", async () => {
  const key = kv("lists", "discarded");
  await race(writer(), key, { title: "Trip" }, { ada: { title: "Rome" }, bob: { title: "Paris" } });
  await patchDocument(writer(), key, { title: "Oslo", budget: 900 });
  await visit("/data/lists/discarded");
  const row = opened.page.getByRole("listitem").filter({ hasText: '/title: "Rome"' });
  await row.getByText("ada", { exact: true }).click();
  await row.getByText(/^Discarded .* by cleo-tablet/).waitFor();
  await opened.check();
  await opened.picture("discarded");
  await row.getByRole("button", { name: /^Restore/ }).click();
  await opened.page.locator(".foot").getByText("Restored lists/discarded").waitFor();
  expect(await jsonOf(key)).toEqual([{ title: "Rome", budget: 900 }]);
});

test("an edit keeps line ends, a byte order mark, long numbers and the expiry", async () => {
  const key = kv("files", "mixed");
  const text = '\uFEFF{\r\n "id": 12345678901234567890,\n "n": "old"\r\n}\r\n';
  await cluster().node(0).http.put(key, text, { "content-type": "application/json", "kvorum-ttl": "3600" });
  const [before] = await stored(key);
  await visit("/data/files/mixed");
  const value = opened.page.getByRole("textbox", { name: "Value" });
  await value.fill((await value.inputValue()).replace("old", "new"));
  await press(/^Save/, "Saved files/mixed");
  expect(await stored(key)).toEqual([{ ...before, value: text.replace("old", "new") }]);
});

test("a new key gets the TTL of its bucket", async () => {
  await cluster().node(0).http.put("/v1/buckets/sessions", '{"ttl":3600}');
  await visit("/data/sessions/new");
  await opened.page.getByRole("textbox", { name: "Value" }).fill("guest");
  await opened.page.getByText("Without a date, it expires after the bucket's TTL of 1 h").waitFor();
  await opened.picture("new-key-ttl");
  await press(/^Save/, "Saved sessions/new");
  expect((await stored(kv("sessions", "new")))[0]?.expires).toBeLessThan(Date.now() + 2 * 3_600_000);
});

test.each([
  ["json", "application/json", '{"n":1}', '{ "n": 2.50 }\r\n', /Take all of version B/],
  ["text", "text/plain", "one\r\ntwo\r\n", "one\r\nthree\r\n", /Take all of version B/],
  ["file", "image/svg+xml", "<svg/>", "<svg></svg>", undefined],
])("a chosen version keeps its bytes and its own expiry: %s", async (name, type, first, second, button) => {
  const { page } = opened;
  const { http } = cluster().node(0);
  const key = kv("chosen", name);
  await http.put(key, first, { "content-type": type });
  await http.put(key, second, { "content-type": type, "kvorum-ttl": "3600" });
  const before = await stored(key);
  await visit(`/conflicts/chosen/${name}`);
  if (button === undefined) await page.getByRole("radio", { name: "Take version B" }).check();
  else await page.getByRole("button", { name: button }).click();
  await opened.picture(`chosen-${name}`);
  await press(/Save result/, `Saved chosen/${name}`);
  expect(await stored(key)).toEqual([before[1]]);
  await press(/^Undo Z/, "Undone");
  expect(await stored(key)).toEqual(before);
});

test("a text that is written in the place of two versions keeps their line ends", async () => {
  await visit("/conflicts/chosen/text");
  await opened.page.getByRole("textbox", { name: /Result/ }).fill("one\ntwo\nthree\n");
  await press(/Save result/, /^Saved chosen\/text/);
  expect(await stored(kv("chosen", "text"))).toMatchObject([{ value: "one\r\ntwo\r\nthree\r\n", expires: undefined }]);
});

test("undo of a postponement leaves the conflict assigned", async () => {
  const { http } = cluster().node(0);
  const assigned = { to: "ada", note: "ask the customer" };
  await http.put("/v1/conflicts/chosen/json/note", JSON.stringify({ postponed: null, assigned }));
  await opened.page.reload();
  await visit("/conflicts/chosen/json");
  await opened.page.getByText("ask the customer").waitFor();
  await press(/^Postpone$/, "Postponed");
  await press(/^Undo Z/, "Undone");
  const { body } = await http.get("/v1/conflicts/chosen/json");
  expect(JSON.parse(body.toString())).toMatchObject({ postponed: null, assigned });
  await opened.check();
});
