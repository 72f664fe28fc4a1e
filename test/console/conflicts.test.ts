/** A person resolves a conflict in a real browser: field by field, undone, and resolved again; a write that comes meanwhile survives. */
import { beforeAll, expect, test } from "vitest";
import { openConsole, useBrowser, type ConsolePage } from "../support/browser.js";
import { useCluster } from "../support/cluster.js";
import { kv } from "../support/http.js";
import { until } from "../support/until.js";

const cluster = useCluster();
useBrowser();

const KEY = kv("carts", "alice");

let opened: ConsolePage;
beforeAll(async () => {
  opened = await openConsole(cluster().node(0), "/conflicts");
  await opened.page.getByText("Nothing waits for a decision").waitFor();
});

test("a conflict appears by itself, is resolved field by field, undone and resolved again, and every node returns the one version", async () => {
  const { page } = opened;
  const { http } = cluster().node(1);
  await http.put(KEY, '{"book":1,"pen":1}', { "kvorum-writer": "phone" });
  await http.put(KEY, '{"book":2,"pen":1}', { "kvorum-writer": "laptop" });
  await page.getByRole("link", { name: /carts\/alice/ }).click();
  await page.getByText("Both wrote without reading first.").waitFor();
  await page.getByRole("radio", { name: /book of version B/ }).click();
  await page.getByRole("button", { name: /Save result/ }).click();
  await page.getByText("The key has one version").waitFor();
  for (const node of cluster().nodes) expect((await node.http.get(KEY)).body.toString()).toBe('{"book":2,"pen":1}');

  await page.getByRole("button", { name: /Undo/ }).click();
  await page.getByRole("radio", { name: /book of version A/ }).click();
  // A third program writes while the person decides.
  await http.put(KEY, '{"lamp":1}', { "kvorum-writer": "kiosk" });
  await page.getByRole("button", { name: /Save result/ }).click();
  await page.getByText(/arrived meanwhile/).waitFor();
  const { siblings } = await cluster().node(2).http.envelope(KEY);
  expect(siblings.map(({ value }) => value).toSorted()).toEqual(['{"book":1,"pen":1}', '{"lamp":1}']);
  await opened.check();
});

test("JSON that is nested too deeply is refused by name and shown as text, and large conflicts are shown", async () => {
  const { http } = cluster().node(0);
  const forms = {
    deep: (n: number) => `${'{"a":'.repeat(3000)}[${n}]${"}".repeat(3000)}`,
    wide: (n: number) => JSON.stringify(Object.fromEntries(Array.from({ length: 20_000 }, (_, at) => [`f${at}`, n]))),
  };
  for (const [key, form] of Object.entries(forms)) {
    for (const n of [1, 2]) await http.put(kv("odd", key), form(n), { "content-type": "application/json" });
  }
  const { page } = opened;
  await page.goto(`${http.url}/#/conflicts/odd/deep`);
  await page.getByText(/Version A is nested more than 256 levels/).waitFor();
  expect(await page.locator("mark").allTextContents()).toEqual(["1", "2"]);
  await page.goto(`${http.url}/#/conflicts/odd/wide`);
  await page.getByText("Show more of 20,000 fields").waitFor();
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
  await page.getByRole("button", { name: "Make it" }).click();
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
  await page.getByRole("button", { name: /^Save/ }).click();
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
  await page.getByRole("textbox", { name: /^Seconds until/ }).fill("600");
  await page.getByRole("button", { name: "Change it" }).click();
  await page.getByText("Changed the bucket prices.").waitFor();
  expect(await settings()).toMatchObject({ conflicts: "lww", w: "all", ttl: 600 });
  await page.getByRole("button", { name: "Delete it…" }).click();
  await page.getByRole("textbox", { name: "Type the bucket's name" }).fill("prices");
  await page.getByRole("button", { name: "Delete the bucket" }).click();
  await page.getByText("Deleted the bucket prices.").waitFor();
  expect(await settings()).toEqual({ n: 3, r: "quorum", w: "quorum", conflicts: "siblings" });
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
    await page.getByText("yours replaces the newer value").waitFor();
    await opened.picture("edit-changed-meanwhile");
    await opened.check();
  }
  await press(/^Save/, `Saved ${bucket}/k`);
  expect(await valuesOf(key)).toEqual(saved);
  await press(/Undo/, /^(Undone|Can't undo: sync has changed this key since$)/);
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
  await opened.page.getByText(/^Saved by a program without/).waitFor();
  await press(/^Delete$/, "Deleted last/past");
  expect(await valuesOf(key)).toEqual([]);
  await press(/Undo/, "Undone");
  expect(await valuesOf(key)).toEqual(["new"]);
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
  await opened.page.getByText("Without a date it expires after 1 h").waitFor();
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
  await press(/Undo/, "Undone");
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
  await press(/Undo/, "Undone");
  const { body } = await http.get("/v1/conflicts/chosen/json");
  expect(JSON.parse(body.toString())).toMatchObject({ postponed: null, assigned });
  await opened.check();
});
