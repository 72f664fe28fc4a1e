// tier: more
/** The console runs queries, creates indexes, deletes in bulk, tries schemas, and shows what is stuck or still moving. */
import type { Locator } from "playwright-core";
import { beforeAll, expect, test } from "vitest";
import { openConsole, useBrowser, type ConsolePage } from "../support/browser.js";
import { useCluster } from "../support/cluster.js";
import { kvorum } from "../support/program.js";
import { DEADLINE_MS, until } from "../support/until.js";
import { race } from "./race.js";

const cluster = useCluster({ count: 3 });
useBrowser();

type Page = ConsolePage["page"];

async function send(method: string, path: string, body?: object) {
  const headers = { "content-type": "application/json" };
  const answer = await cluster().node(0).http.send(method, path, headers, JSON.stringify(body));
  expect(answer.status, answer.body.toString()).toBeLessThan(300);
  return JSON.parse(answer.body.toString() || "null");
}

const keyPath = (bucket: string, key: string): string => `/v1/kv/${bucket}/${encodeURIComponent(key)}`;
const field = (page: Page, name: string) => page.getByRole("textbox", { name, exact: true });
const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const listed = (page: Page) =>
  expect.poll(() => page.locator(".keys-list tbody th").allTextContents(), { timeout: DEADLINE_MS });
const focused = (control: Locator) => control.and(control.page().locator(":focus")).waitFor();

/** Reaches a control with the Tab key alone. */
async function tabTo(control: Locator): Promise<void> {
  await control.waitFor();
  for (let presses = 0; !(await control.evaluate((element) => element === document.activeElement)); presses++) {
    expect(presses).toBeLessThan(60);
    await control.page().keyboard.press("Tab");
  }
}

async function press(control: Locator, key = "Enter"): Promise<void> {
  await tabTo(control);
  await control.page().keyboard.press(key);
}

async function type(control: Locator, text: string): Promise<void> {
  await press(control, "Control+a");
  await control.page().keyboard.insertText(text);
}

beforeAll(async () => {
  await send("PUT", "/v1/buckets/orders", { indexes: { byStatus: { paths: ["/status"] } } });
  for (const [key, status, city, zip, total, note] of [
    ["1041", "open", "Graz", "8010", 129, "Brass lamp, gift wrapped"],
    ["1042", "open", "New York", "10277", 39, "Linen shade"],
    ["1043", "paid", "New York", 10277, 58, "Desk lamp"],
    ["1044", "open", "Graz", "8020", 9.8, "Two bulbs"],
    ["1045", "open", "Graz", "8010", 240, "Floor lamp"],
    ["1046", "cancelled", "Linz", "4020", 39, "Linen shade"],
  ] as const)
    await send("PUT", keyPath("orders", `order-${key}`), { status, address: { city, zip }, total, note });
});

test("a query shows its plan and its count, and creates the index that it lacks", async () => {
  const opened = await openConsole(cluster().node(0), "/data/orders");
  const { page } = opened;
  const plan = page.getByRole("region", { name: "Plan" });
  await press(page.getByLabel("Search by"), "ArrowDown");
  await type(field(page, "Where"), "{status: open}");
  await page.getByText("The filter is not a JSON object yet").waitFor();
  await type(field(page, "Where"), '{"status": {"$like": "o"}}');
  await page.getByRole("alert").getByText("$like").waitFor();
  await type(field(page, "Where"), '{"status": "open", "address.city": "Graz"}');
  await type(field(page, "Order by"), "-total");
  await listed(page).toEqual(["order-1045", "order-1041", "order-1044"]);
  await page.getByText("3 documents match.").waitFor();
  await plan.getByText("Reads the index byStatus, and sorts all matches in memory.").waitFor();
  await plan.getByText('{"address.city":"Graz"}').waitFor();
  await page.getByText("Floor lamp").waitFor();
  await opened.picture("query");
  await opened.check();

  await page.goto(page.url().replace(/\?.*/, `?index=*&where=${encodeURIComponent('{"total":{"$gt":200}}')}`));
  await page.getByText("No index that is ready serves this query.").waitFor();
  await press(page.getByLabel("Scan the bucket"), "Space");
  await listed(page).toEqual(["order-1045"]);
  await page.keyboard.press("Space");
  await press(button(page, "Create it…"));
  await press(button(page, "Create the index"));
  await plan.getByText("Reads the index byTotal.").waitFor();
  await listed(page).toEqual(["order-1045"]);
  await focused(page.getByLabel("Search by"));
  await page.setViewportSize({ width: 390, height: 844 });
  await opened.picture("query-phone");
  expect(await page.evaluate(() => document.documentElement.scrollWidth - innerWidth)).toBe(0);
  await page.context().close();
});

test("an index is created and removed, and finds the zip code 10277 without quotes", async () => {
  const opened = await openConsole(cluster().node(0), "/data/orders");
  const { page } = opened;
  await press(button(page, "New index…"));
  await type(page.getByLabel("Fields to sort by"), "address.zip");
  await type(page.getByLabel("Name; leave empty"), "byStatus");
  await page.keyboard.press("Enter");
  await page.getByText("The bucket already has an index byStatus.").waitFor();
  await opened.picture("index-new");
  await opened.check();
  await type(page.getByLabel("Name; leave empty"), "byZip");
  await page.keyboard.press("Enter");
  await focused(button(page, "New index…"));
  await page.keyboard.press("Enter");
  await type(page.getByLabel("Texts to search"), "note");
  await press(button(page, "Create the index"));
  await page.getByRole("row", { name: /^byWord .* ready$/ }).waitFor();
  expect((await send("GET", "/v1/buckets/orders")).indexes).toMatchObject({
    byStatus: { paths: ["/status"] },
    byZip: { paths: ["/address/zip"] },
  });

  await page.getByRole("link", { name: "byWord" }).press("Enter");
  await type(field(page, "Words"), "lamp gift");
  await listed(page).toEqual(["order-1041"]);
  await page.getByRole("link", { name: "byZip" }).press("Enter");
  await type(field(page, "from"), "10000");
  await type(field(page, "before"), "10300");
  await listed(page).toEqual(["order-1043", "order-1042"]);
  await field(page, "/address/zip is").fill('"10277"');
  await listed(page).toEqual(["order-1042"]);
  await field(page, "/address/zip is").fill("10277");
  await listed(page).toEqual(["order-1043", "order-1042"]);
  await press(page.getByLabel("Descending"), "Space");
  await listed(page).toEqual(["order-1042", "order-1043"]);

  await button(page, "Remove this index…").press("Enter");
  await press(button(page, "Remove the index"));
  await page.getByRole("link", { name: "byZip" }).waitFor({ state: "detached" });
  await focused(page.getByLabel("Search by"));
  await page.context().close();
});

test("a prefix is purged after its count is shown, with the history of a key that was deleted before", async () => {
  await send("PUT", "/v1/buckets/people", { conflicts: "lww" });
  const keys = ["cust-277/address", "cust-277/card", "cust-277/old", "cust-2770/card", "cust-278/card"];
  for (const key of keys) for (const n of [1, 2]) await send("PUT", keyPath("people", key), { secret: n });
  await send("DELETE", keyPath("people", "cust-277/old"));
  const history = async (key: string) => JSON.stringify(await send("GET", `${keyPath("people", key)}/history`));
  await until("the key has a history", async () => (await history("cust-277/old")).includes("secret"));

  const opened = await openConsole(cluster().node(0), "/data/people");
  const { page } = opened;
  await type(field(page, "Keys that begin with"), "cust-277/");
  await listed(page).toEqual(["cust-277/address", "cust-277/card"]);
  expect(await button(page, "Empty it…").count()).toBe(0);
  await opened.picture("delete-prefix");
  await press(button(page, "Delete these…"));
  await page.getByRole("dialog").getByText("2 keys match.").waitFor();
  await press(page.getByLabel("Purge"), "Space");
  await type(field(page, "Type the bucket's name"), "peopl");
  await page.keyboard.press("Enter");
  await page.getByText("Type people to continue").waitFor();
  await opened.picture("delete-dialog");
  await opened.check();
  await page.keyboard.type("e");
  await press(button(page, "Purge 2 keys"));
  await page.getByText("Deleted 2 keys of people, and erased the history of the prefix.").waitFor();
  await page.getByText("No key has this prefix").waitFor();
  await focused(button(page, "Delete these…"));
  for (const key of keys.slice(0, 3)) expect(await history(key)).not.toContain("secret");
  expect((await send("GET", "/v1/kv/people")).keys.toSorted()).toEqual(keys.slice(3));
  await page.context().close();
});

test("only the matches of a query, or the items of one key, are deleted, and a failure is not called a success", async () => {
  await send("PUT", "/v1/buckets/tasks", { ordered: true });
  for (const key of ["ada", "adam"])
    for (const sort of ["a", "b", "c"]) await send("PUT", `/v1/kv/tasks/${key}?sort=${sort}`, { done: sort === "a" });
  const at = `/data/tasks?index=*&scan=true&where=${encodeURIComponent('{"done":true}')}`;
  const { page } = await openConsole(cluster().node(0), at);
  const confirm = async (action: string): Promise<void> => {
    await button(page, "Delete these…").press("Enter");
    await type(field(page, "Type the bucket's name"), "tasks");
    await button(page, action).press("Enter");
  };
  const json = { type: "urn:kvorum:quorum-not-met", detail: "n2 did not respond", effect: "unknown" };
  await page.route("**/tasks/delete", (route) =>
    route.request().postDataJSON().dryRun === true ? route.continue() : route.fulfill({ status: 503, json }),
  );
  await confirm("Delete 2 items");
  await page.getByRole("alert").getByText("stopped after 0 items, and may have deleted more: n2 did not").waitFor();
  await page.unrouteAll();
  await page.keyboard.press("Escape");
  await confirm("Delete 2 items");
  await page.getByText("No item matches").waitFor();

  await page.goto(page.url().replace(/\?.*/, "/ada"));
  await listed(page).toEqual(["b", "c"]);
  await confirm("Delete 2 items");
  await page.getByText("This key has no items").waitFor();
  expect(await send("GET", "/v1/kv/tasks?items=true")).toMatchObject({ keys: ["adam", "adam"], sorts: ["b", "c"] });
  await page.context().close();
});

test("a schema is set only after the stored values that violate it were counted", async () => {
  for (const [key, stock] of Object.entries({ lamp: -1, shade: "many", bulb: 3 }))
    await send("PUT", keyPath("stock", key), { stock, name: key });
  // Each version lacks a field, but their merge has both.
  await race(cluster().node(0), keyPath("stock", "cord"), {}, { a: { stock: 1 }, b: { name: "cord" } });
  const schemaWith = (stock: object) => JSON.stringify({ required: ["stock", "name"], properties: { stock } });
  const opened = await openConsole(cluster().node(0), "/data/stock");
  const { page } = opened;
  await press(button(page, "Settings…"));
  await press(page.getByRole("dialog").getByText("Schema", { exact: true }));
  await type(page.getByLabel("A JSON Schema"), schemaWith({ type: "number" }));
  await press(button(page, "Save settings"));
  await page.getByText("1 of 4 stored keys violates this schema.").waitFor();
  await focused(page.getByLabel("Set the schema anyway"));
  await page.keyboard.press("Space");

  await page.getByLabel("A JSON Schema").fill(schemaWith({ type: "number", minimum: 0 }));
  await press(button(page, "Save settings"));
  await page.getByText("2 of 4 stored keys violate this schema.").waitFor();
  await page.getByText("stock/lamp: /stock must be >= 0").waitFor();
  expect((await send("GET", "/v1/buckets/stock")).schema).toBeUndefined();
  await opened.picture("schema-trial");
  await opened.check();
  await press(page.getByLabel("Set the schema anyway"), "Space");
  await press(button(page, "Save settings"));
  await page.getByText("The nodes check each write").waitFor();
  await page.context().close();
});

test("a subscription with a failing key and no worker is a risk, with advice and a link to the key", async () => {
  const at = "/v1/subscriptions/invoices/mailer";
  await send("PUT", keyPath("invoices", "2027/17"), { to: "nobody" });
  await send("PUT", at, {});
  await until("the key has failed", async () => {
    const { changes } = await send("POST", `${at}/changes?wait=1s`, {});
    const failed = changes.map(({ ticket }) => ({ ticket, error: "no such mailbox" }));
    await send("POST", `${at}/changes`, { failed, limit: 0 });
    return failed.length > 0;
  });
  await until("the worker is missed", async () => {
    const [{ state, failing }] = (await send("GET", "/v1/subscriptions")).subscriptions;
    return state === "idle" && failing === 1;
  });
  const risk = await kvorum(["risk", "--url", cluster().node(0).http.url]);
  expect(risk.stdout.toString()).toContain("the subscription mailer of invoices has 1 failing key and no worker");
  expect(risk.stdout.toString()).not.toContain("nothing is at risk");
  await until("a rolling restart may go on", async () => (await send("GET", "/v1/risk")).ok);

  const opened = await openConsole(cluster().node(0), "/cluster");
  const { page } = opened;
  await page.getByRole("heading", { name: "Reads and writes are working, but a subscription is stuck" }).waitFor();
  await page.getByText("1 key has failed, and is not retried until a worker runs.").waitFor();
  await page.getByText("Correct the value or the handler, and start a worker.").waitFor();
  await opened.picture("subscription-stuck");
  await opened.check();
  await press(page.getByRole("link", { name: "2027/17" }));
  await page.getByRole("heading", { name: "invoices/2027/17" }).waitFor();
  await page.context().close();
  await send("DELETE", at);
});

// The last test, because it changes the members. A move waits while n3 is stopped, so that its numbers can be seen.
test("a join and a leave show how many partitions are left, until they are over", async () => {
  const opened = await openConsole(cluster().node(0), "/cluster");
  const { page } = opened;
  const left = page.getByText(/\d+ of \d+ partitions still to move/);
  const whileStopped = async (act: () => Promise<void>): Promise<void> => {
    await cluster().node(2).stop();
    await cluster().sees("n3", "down");
    await act();
    await left.waitFor();
    await cluster().node(2).start();
    await left.waitFor({ state: "detached", timeout: DEADLINE_MS });
  };
  await whileStopped(async () => {
    await (await cluster().plan("n4")).start();
    await page.getByRole("row", { name: /^n4 up .*\d+ of \d+ partitions to receive/ }).waitFor();
    await opened.picture("joining");
    await opened.check();
  });
  await cluster().settled();
  await whileStopped(async () => {
    await press(button(page, "Plan a change…"));
    await page.getByRole("radio", { name: "A member leaves" }).press("Space");
    await page.getByRole("combobox", { name: "Member" }).selectOption("n4");
    await page.getByText(/^kvorum leave .* n4$/).waitFor();
    await button(page, "Let n4 leave").press("Enter");
    await page.getByRole("row", { name: /^n4 leaving \d+ partitions? to hand over/ }).waitFor();
    await opened.picture("leaving");
  });
  await page.getByRole("row", { name: /^n4 / }).waitFor({ state: "detached", timeout: DEADLINE_MS });
  expect(await page.getByText("is leaving").count()).toBe(0);
  await page.context().close();
});
