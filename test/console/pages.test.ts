/**
 * Every page of the console, in light, in dark and on a phone: axe finds no mistake, and the page contacts no other host and breaks no rule of its policy.
 * `npm run screenshots` also writes a picture of each into docs/console.
 */
import { beforeAll, expect, test } from "vitest";
import { looks, openConsole, useBrowser, type ConsolePage, type Look } from "../support/browser.js";
import { useCluster } from "../support/cluster.js";
import { kvorum } from "../support/program.js";
import { until } from "../support/until.js";
import { callTable, fillItems } from "./items.js";
import { race } from "./race.js";
import { fillShop } from "./shop.js";

/** Every request is slow, so that there are traces to show. */
const cluster = useCluster({ count: 4, hasDynamodb: true, flags: ["--slow-request", "1ms"], hasAllPartitions: true });
useBrowser();

interface Scene {
  /** Of the picture. */
  readonly name: string;
  /** The address after the `#`. */
  readonly at: string;
  /** Appears when the page has its data. */
  readonly shows: string | RegExp;
  /** Done on the page before it is checked. */
  readonly first?: (page: ConsolePage["page"]) => Promise<void>;
  /** Only for the pictures: a test below checks the same. */
  readonly isExtra?: boolean;
}

const scenes: readonly Scene[] = [
  { name: "cluster", at: "/cluster", shows: /B free/ },
  { name: "conflict-json", at: "/conflicts/carts/customer-8812", shows: "1 question for you" },
  { name: "conflict-three", at: "/conflicts/profiles/mara@example.org", shows: "without a question", isExtra: true },
  {
    ...{ name: "conflict-rule", at: "/conflicts", shows: "mobile-sync", isExtra: true },
    async first(page) {
      await page.getByRole("button", { name: "Settle many by a rule…" }).click();
      await page.getByText("It decides 1 key").waitFor();
    },
  },
  { name: "conflict-text", at: "/conflicts/pages/returns-policy", shows: "1 question for you" },
  { name: "data-bucket", at: "/data/carts", shows: "customer-8812", first: previewed },
  { name: "data-start", at: "/data", shows: "13 keys", isExtra: true },
  { name: "data-json", at: "/data/carts/alice", shows: "all hold the same", isExtra: true },
  { name: "data-find", at: "/data?find=ali", shows: "image/svg+xml", isExtra: true },
  {
    ...{ name: "data-settings", at: "/data/carts", shows: "/lines/*/qty", isExtra: true },
    first: (page) => page.getByRole("button", { name: "Settings…" }).click(),
  },
  {
    name: "data-key",
    at: "/data/prices/2026-winter",
    shows: "all hold the same",
    async first(page) {
      await page.locator(".past summary").first().click();
      await page.getByRole("button", { name: "Read it with a trace" }).click();
    },
  },
  { name: "data-consistent", at: "/data/seats", shows: "only one wins", isExtra: true },
  {
    ...{ name: "data-new-consistent", at: "/data", shows: "13 keys", isExtra: true },
    async first(page) {
      await page.getByRole("button", { name: "New bucket…" }).click();
      await page.getByRole("radio", { name: /only one win/ }).check();
    },
  },
  { name: "data-overtaken", at: "/data/seats/12a", shows: "all hold the same", first: overtake, isExtra: true },
  { name: "data-ordered", at: "/data/orders", shows: "2026-03-02#1042", isExtra: true },
  { name: "data-items", at: "/data/orders/mara", shows: "2 versions", isExtra: true },
  { name: "data-item", at: "/data/orders/mara?sort=2026-03-02%231042", shows: "all hold the same", isExtra: true },
  {
    name: "conflict-item",
    at: "/conflicts/orders/mara?sort=2026-11-30%232210",
    shows: "question for you",
    isExtra: true,
  },
  { name: "data-table", at: "/data", shows: "Music", first: openTable, isExtra: true },
  { name: "traffic", at: "/traffic", shows: "prices/2026-winter" },
  {
    name: "slow-request",
    at: "/traffic",
    shows: "prices/2026-winter",
    async first(page) {
      await page
        .getByRole("link", { name: /^(GET|PUT) / })
        .first()
        .click();
      await page.getByText("Owners of the key").waitFor();
    },
  },
  { name: "conflict-file", at: "/conflicts/media/logo.svg", shows: "Take version A" },
];

beforeAll(async () => {
  await fillShop(cluster().node(0));
  const { http } = cluster().node(0);
  await fillConflicts();
  await fillItems(cluster().node(0));
  const put = async (key: string, value: string, type: string, writer: string): Promise<void> => {
    const answer = await http.put(`/v1/kv/${key}`, value, { "content-type": type, "kvorum-writer": writer });
    expect(answer.status).toBe(204);
  };
  const drawing = (colour: string): string =>
    `<svg xmlns="http://www.w3.org/2000/svg" width="120" height="80"><script>alert(1)</script><rect width="120" height="80" fill="${colour}"/></svg>`;
  expect((await http.put("/v1/buckets/prices", '{"conflicts":"lww"}')).status).toBe(200);
  await put("prices/2026-winter", '{\n  "bulb-e27": 4.5,\n  "lamp-brass": 119\n}\n', "application/json", "Mara Huber");
  await put("prices/2026-winter", '{\n  "bulb-e27": 0,\n  "lamp-brass": 0\n}\n', "application/json", "price-import");
  await put("prices/2026-winter", '{\n  "bulb-e27": 4.9,\n  "lamp-brass": 129\n}\n', "application/json", "Mara Huber");
  expect((await http.put("/v1/buckets/seats", '{"consistency":"consistent"}')).status).toBe(200);
  await put("seats/12a", '{"passenger":null}', "application/json", "timetable");
  for (const colour of ["#0a6871", "#c18a12"])
    await put("media/logo.svg", drawing(colour), "image/svg+xml", "designer");
});

async function fillConflicts(): Promise<void> {
  const node = cluster().node(0);
  const policy = (days: number, contact: string): string =>
    `Changed your mind? You may return any item within ${days} days of delivery. Lamps must be unused.\n\n` +
    `Write to ${contact}, and we send you a label.\n\nWe pay the money back within a week.\n`;
  await race(node, "/v1/kv/pages/returns-policy", policy(14, "us"), {
    "Mara Huber": policy(14, "service@lumen.example"),
    "cms-sync": policy(30, "returns@lumen.example"),
  });
  const mara = { name: "Mara Huber", email: "mara@example.org", newsletter: false, address: { city: "Graz" } };
  await race(node, "/v1/kv/profiles/mara@example.org", mara, {
    accounts: { ...mara, email: "mara.huber@example.org" },
    mailings: { ...mara, newsletter: true },
    "support-desk": { ...mara, address: { city: "Linz" } },
  });
  const [bulb, shade] = [
    { sku: "bulb-e27", qty: 2, price: 4.9 },
    { sku: "shade-linen", qty: 1, price: 39 },
  ];
  const cart = { customer: "8812", lines: [bulb, shade], coupon: "WELCOME", delivery: "pickup" };
  await race(node, "/v1/kv/carts/customer-8812", cart, {
    "checkout-web": { ...cart, lines: [{ ...bulb, qty: 4 }, shade], coupon: "WINTER10" },
    "mobile-sync": { ...cart, lines: [bulb, shade, { sku: "lamp-brass", qty: 1, price: 129 }], coupon: "APP5" },
  });
}

/** Keys are hot for a minute at most, so each scene that shows them asks for them itself. */
async function browse(): Promise<void> {
  for (let index = 0; index < 24; index++)
    await cluster()
      .node(index % 4)
      .http.get(index % 3 === 0 ? "/v1/kv/carts/alice" : "/v1/kv/prices/2026-winter");
}

/** Saves an edit of the seat after a program has taken it. */
async function overtake(page: ConsolePage["page"]): Promise<void> {
  await page.getByRole("textbox", { name: "Value" }).fill('{ "passenger": "Ada" }');
  const headers = { "content-type": "application/json", "kvorum-writer": "check-in" };
  await cluster().node(1).http.put("/v1/kv/seats/12a", '{"passenger":"Bruno"}', headers);
  await page.keyboard.press("Control+Enter");
  await page.getByText("Your change is not saved.").waitFor();
}

async function openTable(page: ConsolePage["page"]): Promise<void> {
  await page.getByRole("link", { name: /^Music/ }).click();
  await page.getByText("Blue in Green").waitFor();
}

/** Waits until the carts have their previews. */
async function previewed(page: ConsolePage["page"]): Promise<void> {
  await page.locator(".keys-list code").nth(12).waitFor();
  await page.getByRole("row", { name: /^hiro .*lamp-brass.* 205 B .* in 7 d$/ }).waitFor();
}

const allLooks = Object.keys(looks) as Look[];
const takesPictures = process.env["KVORUM_SCREENSHOTS"] !== undefined;
const all = scenes
  .filter(({ isExtra = false }) => takesPictures || !isExtra)
  .flatMap((scene) => allLooks.map((look) => ({ ...scene, look })));

test.each(all)("$name, $look", async ({ name, at, shows, look, first }) => {
  if (at === "/traffic") await browse();
  const opened = await openConsole(cluster().node(0), at, look);
  await opened.page.getByText(shows).first().waitFor();
  await first?.(opened.page);
  await opened.picture(`${name}-${look}`);
  await opened.check();
  await opened.page.context().close();
});

test("Find opens the one key of a name, and lists the keys that have a text in theirs", async () => {
  const opened = await openConsole(cluster().node(1), "/data");
  const { page } = opened;
  await page.getByRole("heading", { name: "carts" }).waitFor();
  const find = async (text: string): Promise<void> => {
    await page.getByRole("textbox", { name: "Find a key" }).fill(text);
    await page.keyboard.press("Enter");
  };
  await find("alice");
  await page.getByRole("heading", { name: "carts/alice" }).waitFor();
  expect(await page.getByRole("textbox", { name: "Value" }).inputValue()).toMatch(/^{\n {2}"status": "open",\n/);
  await find("avatars/bruno.svg");
  await page.getByRole("heading", { name: "media/avatars/bruno.svg" }).waitFor();
  await find("Chiara");
  await page.getByText("3 keys.").waitFor();
  const found = await page.locator(".keys-list tbody th").allTextContents();
  expect(found.toSorted()).toEqual(["carts/chiara", "media/avatars/chiara.svg", "profiles/chiara@example.org"]);
  await opened.check();
  await find("carts/nobody");
  await page.getByRole("link", { name: "Write the first value of carts/nobody" }).waitFor();
  await page.context().close();
});

test("an edit says what it changed, so that it merges with a write that was made meanwhile", async () => {
  const { http } = cluster().node(2);
  const key = "/v1/kv/profiles/lena@example.org";
  const { page } = await openConsole(cluster().node(0), "/data/profiles/lena@example.org");
  const value = page.getByRole("textbox", { name: "Value" });
  await value.fill((await value.inputValue()).replace("Graz", "Linz"));
  const { body, headers } = await http.get(key);
  const read = { "content-type": "application/json", "kvorum-context": String(headers["kvorum-context"]) };
  await http.put(key, body.toString().replace("false", "true"), read);
  await page.getByRole("button", { name: /^Save/ }).click();
  await page.getByText("This key has 2 versions.").waitFor();
  const merged = await http.get(`${key}?siblings=merge`, { accept: "application/vnd.kvorum+json" });
  expect(JSON.parse(merged.body.toString())).toMatchObject({
    merged: { name: "lena", city: "Linz", newsletter: true },
    siblings: [
      { changed: ["/newsletter"] },
      { changed: ["/city"], value: '{"name":"lena","city":"Linz","newsletter":false}' },
    ],
  });
  await page.context().close();
});

test("merge rules are edited in the settings, and bad ones are refused by name", async () => {
  const opened = await openConsole(cluster().node(0), "/data/profiles");
  const { page } = opened;
  await page.getByRole("button", { name: "Settings…" }).click();
  await page.getByRole("button", { name: "Add a rule" }).click();
  await page.getByRole("textbox", { name: "Path 1" }).fill("addresses");
  await page.getByRole("combobox", { name: "Rule 1" }).selectOption("by");
  await page.getByRole("textbox", { name: "Field 1" }).fill("kind");
  await page.getByLabel("a version keeps").selectOption("paths");
  await page.getByRole("button", { name: "Change it" }).click();
  await page.getByText('"addresses" is not a JSON Pointer').waitFor();
  await opened.check();
  await page.getByRole("textbox", { name: "Path 1" }).fill("/addresses");
  await page.getByRole("button", { name: "Change it" }).click();
  await page.getByText("Merges /addresses by kind.").waitFor();
  const settings = await cluster().node(0).http.json("/v1/buckets/profiles");
  expect(settings).toMatchObject({ merge: { "/addresses": { by: "kind" } }, changes: "paths" });
  await page.context().close();
});

test("a consistent bucket is made, and an edit there replaces only a version that was shown", async () => {
  const { http } = cluster().node(2);
  const valueOf = async (key: string): Promise<string> => (await http.get(`/v1/kv/${key}`)).body.toString();
  const opened = await openConsole(cluster().node(0), "/data/seats/12a");
  const { page } = opened;
  await overtake(page);
  await page.getByRole("alert").getByText('"passenger": "Bruno"').waitFor();
  await opened.check();
  await page.getByRole("button", { name: "Replace it with mine" }).click();
  await page.getByText("Saved seats/12a.").waitFor();
  expect(await valueOf("seats/12a")).toContain("Ada");
  await page.getByRole("button", { name: /^Undo/ }).click();
  await until("the undo has written", async () => (await valueOf("seats/12a")) === '{"passenger":"Bruno"}');

  await page.getByRole("button", { name: "New bucket…" }).click();
  await page.getByRole("textbox", { name: "Name", exact: true }).fill("tickets");
  await page.getByRole("radio", { name: /only one win/ }).check();
  await page.getByRole("button", { name: "Make it" }).click();
  await page.getByText("Consistent: a key has one value").waitFor();
  await page.getByRole("button", { name: "New key…" }).click();
  await page.getByRole("textbox", { name: "Key", exact: true }).fill("1");
  await page.keyboard.press("Enter");
  await page.getByRole("textbox", { name: "Value" }).fill("sold");
  await page.getByRole("button", { name: /^Save/ }).click();
  await page.getByText("Saved tickets/1.").waitFor();
  await page.getByText(JSON.parse(String((await http.get("/v1/kv/tickets/1")).headers["etag"]))).waitFor();
  await page.getByRole("button", { name: "Delete", exact: true }).click();
  await page.getByText("This key has no value.").waitFor();
  await page.context().close();
});

test("an edit that replaces a newer value keeps the expiry of that one", async () => {
  const { http } = cluster().node(1);
  const hold = (seconds: number) => http.put("/v1/kv/seats/14c", "held", { "kvorum-ttl": `${seconds}` });
  const expiry = async () => (await http.get("/v1/kv/seats/14c")).headers["kvorum-expires"];
  await hold(600);
  const { page } = await openConsole(cluster().node(0), "/data/seats/14c");
  await page.getByRole("textbox", { name: "Value" }).fill("mine");
  await hold(86_400);
  const renewed = await expiry();
  await page.keyboard.press("Control+Enter");
  await page.getByRole("button", { name: "Replace it with mine" }).click();
  await page.getByText("Saved seats/14c.").waitFor();
  expect(await expiry()).toBe(renewed);
  await page.context().close();
});

test("a double click deletes once, and a refused delete is forgotten after the next change", async () => {
  const { http } = cluster().node(1);
  await http.put("/v1/kv/seats/15d", "first");
  const { page } = await openConsole(cluster().node(0), "/data/seats/15d");
  const remove = page.getByRole("button", { name: "Delete", exact: true });
  let deletes = 0;
  page.on("request", (request) => void (request.method() === "DELETE" && deletes++));
  await page.getByRole("textbox", { name: "Value" }).fill("mine");
  await http.put("/v1/kv/seats/15d", "second");
  await remove.click();
  await page.getByText("Nothing was deleted").waitFor();
  await page.getByRole("button", { name: "Drop my change" }).click();
  await page.getByText("Nothing was deleted").waitFor({ state: "detached" });
  await remove.dblclick();
  await page.getByText("This key has no value.").waitFor();
  expect(deletes).toBe(2);
  await page.context().close();
});

test("the items of a key are shown in order, and are created, changed and resolved one by one", async () => {
  const { http } = cluster().node(0);
  const opened = await openConsole(cluster().node(1), "/data/orders");
  const { page } = opened;
  const sorts = page.locator(".keys-list tbody th");
  const shows = (wanted: readonly string[]) =>
    expect.poll(() => sorts.allTextContents(), { timeout: 20_000 }).toEqual(wanted);
  await page.getByRole("link", { name: "mara", exact: true }).click();
  await shows(["2025-12-19#0871", "2026-03-02#1042", "2026-07-14#1630", "2026-11-30#2210"]);
  await page.getByRole("checkbox", { name: "The last first" }).check();
  await page.getByRole("textbox", { name: "Sort keys that begin with" }).fill("2026-0");
  await shows(["2026-07-14#1630", "2026-03-02#1042"]);
  await opened.check();

  await page.getByRole("button", { name: "New item…" }).click();
  await page.getByRole("textbox", { name: /^Sort key\./ }).fill("a/b?&c");
  await page.keyboard.press("Enter");
  await page.getByRole("textbox", { name: "Value" }).fill("new");
  await page.keyboard.press("Control+Enter");
  await page.getByText('Saved orders/mara at "a/b?&c".').waitFor();
  const read = (sort: string) => http.get(`/v1/kv/orders/mara?sort=${encodeURIComponent(sort)}`);
  expect((await read("a/b?&c")).body.toString()).toBe("new");
  await page.getByRole("button", { name: /^Undo/ }).click();
  await until("the item is gone again", async () => (await read("a/b?&c")).status === 404);

  await page.getByRole("heading").getByRole("link", { name: "mara" }).click();
  await page.getByRole("link", { name: "2 versions" }).click();
  await page.getByText("1 question for you").waitFor();
  await page.getByRole("button", { name: "Postpone" }).click();
  await page.getByText('Postponed orders/mara at "2026-11-30#2210" until tomorrow.').waitFor();
  await page.goto(page.url().replace(/#.*/, "#/conflicts/orders/mara?sort=2026-11-30%232210"));
  await page.getByRole("heading", { name: "orders/mara › 2026-11-30#2210" }).waitFor();
  await page.getByRole("radio", { name: /cancelled/ }).check();
  await page.getByRole("button", { name: /^Save result/ }).click();
  await until("the item has one version", async () => (await read("2026-11-30#2210")).status === 200);
  await page.context().close();
});

test("a table appears by its name, with its definition and its items", async () => {
  const opened = await openConsole(cluster().node(2), "/data");
  const { page } = opened;
  await openTable(page);
  await page.getByText("artist (string), sorted by track (number)").waitFor();
  await page.getByRole("link", { name: "Miles Davis" }).first().click();
  await expect
    .poll(() => page.locator(".items td:nth-child(2)").allTextContents(), { timeout: 20_000 })
    .toEqual(["1", "3", "10"]);
  await opened.check();
  await page.getByRole("link", { name: "10", exact: true }).click();
  await page.getByRole("heading", { name: "Music/Miles Davis › 10" }).waitFor();
  await page.getByText("all hold the same").waitFor();
  await opened.picture("data-table-item-light");
  await opened.check();
  await page.context().close();
});

test("Find takes the name of a table, and shows sort keys that are numbers as numbers", async () => {
  await cluster().node(2).http.put("/v1/kv/seats/Miles%20Davis", "1a");
  const { page } = await openConsole(cluster().node(2), "/data?find=Miles Davis");
  const find = (text: string) => page.goto(page.url().replace(/#.*/, `#/data?find=${text}`));
  await expect.poll(() => page.locator(".sorts a").allTextContents(), { timeout: 20_000 }).toEqual(["1", "3", "10"]);
  await find("Music/Miles Davis");
  await page.getByText("Blue in Green").waitFor();
  // Listing every bucket takes long on a busy machine.
  await page.route(/v1\/kv\/.*within=/, (route) => route.fulfill({ json: { keys: [], cursor: null } }));
  await find("Music/Nobody");
  await page.getByText("has this name").waitFor();
  expect(await page.getByText("Write the first value").count()).toBe(0);
  await page.context().close();
});

test("the items of an available table are shown as SDKs see them", async () => {
  const node = cluster().node(0);
  await callTable(node, "CreateTable", {
    TableName: "Carts",
    BillingMode: "PAY_PER_REQUEST",
    AttributeDefinitions: [{ AttributeName: "id", AttributeType: "S" }],
    KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
    Tags: [{ Key: "kvorum:writes", Value: "available" }],
  });
  const { bucket } = await node.http.json<{ bucket: string }>("/v1/tables/Carts");
  const decide = async (id: string, context: string | null, more?: object): Promise<string> => {
    const result = more ? { value: JSON.stringify({ id: { S: id }, ...more }) } : { delete: true };
    const answer = await fetch(`${node.http.url}/v1/conflicts/${bucket}/${id}/resolve`, {
      method: "POST",
      body: JSON.stringify({ context, ...result }),
    });
    return ((await answer.json()) as { context: string }).context;
  };
  for (const [id, last] of Object.entries({ both: { pen: { N: "2" } }, gone: undefined })) {
    const read = await decide(id, null, {});
    await decide(id, read, { ink: { N: "1" } });
    await decide(id, read, last);
  }
  const opened = await openConsole(node, `/data/${bucket}`);
  const { page } = opened;
  await page.getByRole("row", { name: /^both ?2 versions (1 2|2 1)$/ }).waitFor();
  await page.getByRole("row", { name: /^gone ?changed and deleted$/ }).waitFor();
  await opened.check();
  await page.getByRole("link", { name: "gone" }).click();
  await page.getByText("This item has 2 versions.").waitFor();
  await callTable(node, "DeleteTable", { TableName: "Carts" });
  await page.context().close();
});

test("a long attribute name leaves room for the values on a phone, and a deleted table is not shown as a bucket", async () => {
  const { http } = cluster().node(0);
  const name = "shippingAddressVerificationStatusUpdatedAt";
  const more = Array.from({ length: 11 }, (_, at) => [`a${at}`, { N: "0" }]);
  await callTable(cluster().node(0), "PutItem", {
    Item: { artist: { S: "Can" }, track: { N: "1" }, [name]: { S: "now" }, ...Object.fromEntries(more) },
  });
  const { buckets } = await http.json<{ buckets: { name: string; table?: string }[] }>("/v1/buckets");
  const bucket = buckets.find(({ table }) => table === "Music")?.name;
  const { page } = await openConsole(cluster().node(0), `/data/${bucket}/Can`, "phone");
  await page.getByText("These are 12 of 14 attributes").waitFor();
  await page.getByRole("link", { name: "1", exact: true }).click();
  const value = page.locator(".attributes").getByRole("cell", { name: "now" });
  expect((await value.boundingBox())?.width).toBeGreaterThan(150);
  await callTable(cluster().node(0), "DeleteTable", {});
  await page.reload();
  await page.getByText("This table does not exist any more").waitFor();
  await page.context().close();
});

test("a save that fails says whether it may still take effect, and the replicas are asked again", async () => {
  const { page } = await openConsole(cluster().node(0), "/data/seats/12a");
  await page.clock.install();
  await page.reload();
  await page.getByText("all hold the same").waitFor();
  const replicas = ["ok", "timeout", "timeout"].map((reply, at) => ({ node: `n${at + 1}`, reply, siblings: [] }));
  await page.route("**/12a/explain", (route) => route.fulfill({ json: { partition: 7, agree: false, replicas } }));
  for (const [effect, text] of [
    ["none", "Nothing was changed: n2 did not answer."],
    ["unknown", "The change may have been made, or may still be: n2 did not answer."],
  ] as const) {
    const json = { type: "urn:kvorum:quorum-not-met", detail: "n2 did not answer", effect };
    await page.route("**/seats/12a", (route) => route.fulfill({ status: 503, json }));
    await page.getByRole("button", { name: /^Save/ }).click();
    await page.getByText(text).waitFor();
  }
  // The page's next read fails too.
  await page.clock.runFor(5_000);
  await page.getByText("Only 1 replica of partition 7 answered.").waitFor();
  await page.context().close();
});

// The last test, because it kills members.
test("the verdict follows a member that dies, and is withdrawn when the console's own node does (I301)", async () => {
  const shownLooks: readonly Look[] = takesPictures ? allLooks : ["light"];
  const opened = await Promise.all(shownLooks.map((look) => openConsole(cluster().node(0), "/cluster", look)));
  const inEach = async (name: string, act: (page: ConsolePage["page"]) => Promise<unknown>): Promise<void> => {
    for (const [at, each] of opened.entries()) {
      await act(each.page);
      await each.picture(`${name}-${shownLooks[at]}`);
      await each.check();
    }
  };
  const run = (...args: string[]) => kvorum([...args, "--url", cluster().node(0).http.url]);
  await cluster().node(3).kill();
  await cluster().sees("n4", "down");
  await inEach("cluster-down", async (page) => {
    await page.getByRole("heading", { name: "Reads and writes go on, with only 2 of 3 copies" }).waitFor();
    await page.getByText(/^n4 has not answered for/).waitFor();
    await page.getByRole("row", { name: /^n3 up .*B free/ }).waitFor();
    await page.getByRole("img", { name: /2 of 3 copies can be reached in 192 partitions/ }).waitFor();
  });
  await inEach("cluster-plan", async (page) => {
    await page.getByRole("button", { name: "Plan a change…" }).click();
    await page.getByText(`kvorum remove --url ${cluster().node(0).http.url} n4`).waitFor();
    await page.getByText("some keys have only 2 of 3 copies").waitFor();
    await page.getByRole("radio", { checked: true }).press("Enter");
    expect(await page.getByRole("button", { name: "Remove n4" }).isEnabled()).toBe(true);
  });
  await inEach("cluster-waiting", async (page) => {
    await page.keyboard.press("Escape");
    await run("leave", "n3");
    await page.getByText(/^The change of owners waits for n4 \(\d+ partitions\)/).waitFor();
  });
  expect((await run("status")).stdout.toString()).toMatch(
    /^not settled: the change of owners waits for n4 .* --cancel n3$/m,
  );
  const page = opened[0]?.page as ConsolePage["page"];
  await page.getByRole("button", { name: "Let n3 stay…" }).click();
  await page.getByRole("button", { name: "Let n3 stay", exact: true }).click();
  await page.getByText("n3 stays.").waitFor();
  expect((await run("leave", "n3", "--cancel")).stderr).toContain("n3 is not leaving");
  await cluster().node(0).kill();
  await inEach("cluster-lost", async (page) => {
    await page.getByRole("link", { name: "Open n2" }).waitFor();
    expect(await page.locator(".stale .verdict h2").textContent()).toBe("The state of the cluster is not known");
  });
});
