// tier: more
/** The console shows a bucket's indexes and searches by them. The cluster asks for tokens, so that a search can be refused. */
import type { IndexView } from "@kvorum/core";
import { beforeAll, expect, test } from "vitest";
import { openConsole, useBrowser, type ConsolePage, type Look } from "../support/browser.js";
import { useCluster } from "../support/cluster.js";
import { DEADLINE_MS, until } from "../support/until.js";
import { race } from "./race.js";

const cluster = useCluster({ count: 1, flags: ["--auth"] });
useBrowser();

type Page = ConsolePage["page"];
const MARKUP = "<img src=x onerror=alert(1)>";
const indexes = {
  byOwner: { paths: ["/owner", "/open", "/created"] },
  byTag: { paths: ["/tags/*", "/created"] },
};

async function send<T>(method: string, path: string, body?: object): Promise<T> {
  const headers = { "content-type": "application/json" };
  const answer = await cluster().node(0).http.send(method, path, headers, JSON.stringify(body));
  expect(answer.status).toBeLessThan(300);
  return JSON.parse(answer.body.toString() || "null") as T;
}

async function open(at: string, look: Look = "light", token = cluster().node(0).http.token): Promise<ConsolePage> {
  const opened = await openConsole(cluster().node(0), at, look);
  await opened.page.getByLabel("Token").fill(token ?? "");
  await opened.page.keyboard.press("Enter");
  return opened;
}

const field = (page: Page, name: string) => page.getByRole("textbox", { name, exact: true });
const listed = (page: Page) =>
  expect.poll(() => page.locator(".keys-list tbody th").allTextContents(), { timeout: DEADLINE_MS });

beforeAll(async () => {
  await send("PUT", "/v1/buckets/issues", { indexes });
  const issue = (owner: unknown, open: boolean, created: string, ...tags: string[]) => ({ owner, open, created, tags });
  await send("PUT", "/v1/kv/issues/login", issue("ada", true, "2027-01-04", "bug", "web"));
  await send("PUT", "/v1/kv/issues/typo", issue("ada", false, "2027-02-20", "bug"));
  await send("PUT", "/v1/kv/issues/number", issue(7, true, "2027-03-02"));
  await send("PUT", "/v1/kv/issues/digit", issue("7", true, "2027-03-02"));
  await send("PUT", `/v1/kv/issues/${encodeURIComponent(MARKUP)}`, issue(MARKUP, true, "2027-03-09"));
  // Only the merge of the two versions is an open issue of Ada's.
  await race(cluster().node(0), "/v1/kv/issues/export", issue("bob", false, "2027-02-11", "idea"), {
    triage: issue("ada", false, "2027-02-11", "idea"),
    support: issue("bob", true, "2027-02-11", "idea"),
  });
  const byDue = { paths: ["/due"], local: true };
  await send("PUT", "/v1/buckets/tasks", { ordered: true, indexes: { byDue, all: { paths: ["/due", `/${MARKUP}`] } } });
  await send("PUT", "/v1/kv/tasks/ada?sort=taxes", { due: 1 });
  await Promise.all(Array.from({ length: 105 }, (_, due) => send("PUT", `/v1/kv/tasks/bob?sort=t${due}`, { due })));
  for (const bucket of ["issues", "tasks"]) {
    const views = () => send<{ indexes: IndexView[] }>("GET", `/v1/indexes/${bucket}`);
    await until(`the indexes of ${bucket} are ready`, async () => (await views()).indexes.every(({ ready }) => ready));
  }
});

test("a search takes values, bounds and a direction, stays in the address, and shows merged documents", async () => {
  const opened = await open("/data/issues");
  const { page } = opened;
  await page.getByRole("row", { name: /^byTag .* \/tags\/\* has a value in 3 of 6 documents .* ready$/ }).waitFor();
  await opened.picture("indexes-keys");
  await page.getByLabel("Search by").selectOption("byOwner");
  const owner = field(page, "/owner is");
  for (const [typed, ...keys] of [
    ["7", "number", "digit"],
    ['"7"', "digit"],
    [MARKUP, MARKUP],
  ] as const) {
    await owner.fill(typed);
    await listed(page).toEqual(keys);
  }
  await owner.fill("[7]");
  await page
    .getByRole("alert")
    .getByText(/^A value for \/owner is .*, not a list/)
    .waitFor();
  await opened.picture("indexes-refused");
  await owner.fill("cleo");
  await page.getByText("No document matches").waitFor();
  await owner.fill("ada");
  await field(page, "/open is").fill("true");
  await field(page, "/created begins with").fill("2027-01");
  await listed(page).toEqual(["login"]);
  await field(page, "/created begins with").fill("");
  await field(page, "from").fill("2027-02");
  await listed(page).toEqual(["export"]);
  await field(page, "before").fill("2027");
  await page.getByText("No document matches").waitFor();
  await field(page, "before").fill("2028");
  await listed(page).toEqual(["export"]);
  await field(page, "from").fill("");
  await page.getByLabel("Descending").check();
  await page.reload();
  await listed(page).toEqual(["export", "login"]);
  await page.getByRole("row", { name: /^export {"owner": ?"ada", ?"open": ?true/ }).waitFor();
  await opened.picture("indexes-light");
  await opened.check();
  await page.emulateMedia({ colorScheme: "dark" });
  await opened.picture("indexes-dark");
  await opened.check();
  await page.getByRole("link", { name: "export" }).click();
  await page.getByRole("heading", { name: "issues/export" }).waitFor();
  await page.goBack();
  await page.getByRole("link", { name: "byTag" }).click();
  await page.getByText("Type a value for /tags/*").waitFor();
  await field(page, "/tags/* is").fill("bug");
  await listed(page).toEqual(["login", "typo"]);
  await page.context().close();
});

test("items are found in the bucket and within a key, in pages, as far as the token allows", async () => {
  const opened = await open("/data/tasks?index=all&start=1&end=2", "phone");
  await listed(opened.page).toEqual(["ada › taxes", "bob › t1"]);
  await field(opened.page, `/${MARKUP} is`).waitFor();
  await opened.picture("indexes-items-phone");
  await opened.check();
  expect(await opened.page.evaluate(() => document.documentElement.scrollWidth - innerWidth)).toBe(0);
  await opened.page.context().close();

  const order = { name: "reader", rights: ["read"], buckets: ["tasks"] };
  const reader = await open(
    "/data/tasks?index=all",
    "light",
    (await send<{ token: string }>("POST", "/v1/tokens", order)).token,
  );
  const { page } = reader;
  await page
    .getByRole("article")
    .getByRole("alert")
    .getByText(/permission list/)
    .waitFor();
  await reader.picture("indexes-forbidden");
  await page.getByLabel("Search by").selectOption("byDue");
  await page.getByText("Type a key").waitFor();
  await field(page, "Key").fill("bob");
  await listed(page).toHaveLength(100);
  await page.getByRole("button", { name: "Show more" }).click();
  await listed(page).toEqual(Array.from({ length: 105 }, (_, due) => `t${due}`));
  await page.getByRole("link", { name: "t3", exact: true }).click();
  await page.getByRole("heading", { name: "tasks/bob › t3" }).waitFor();
  await page.context().close();
});

test("the settings keep the indexes and warn of a rebuild, and a search waits for the build", async () => {
  const opened = await open("/data/issues?index=byTag&equal0=idea");
  const { page } = opened;
  await listed(page).toEqual(["export"]);
  await page.getByRole("button", { name: "Settings…" }).click();
  await page.getByRole("button", { name: "Add a rule" }).click();
  await page.getByLabel("Path 1").fill("/tags");
  await page.getByText("This change rebuilds the index byTag.").waitFor();
  await page.getByLabel("Path 1").fill("/title");
  await page.getByText("This change rebuilds").waitFor({ state: "detached" });
  await page.getByLabel("Path 1").fill("/created");
  await page.getByText("This change rebuilds the indexes byOwner and byTag.").waitFor();
  await opened.picture("indexes-settings");
  // The real build of a few documents is over too soon to be seen.
  await page.route("**/v1/indexes/issues?*", async (route) => {
    const json = await (await route.fetch()).json();
    const members = [
      { node: "n1", progress: 0.426 },
      { node: "n2", progress: null },
    ];
    Object.assign(json.indexes[1], { ready: false, progress: 0.426, members });
    await route.fulfill({ json });
  });
  await page.getByRole("button", { name: "Save settings" }).click();
  await page.getByRole("row", { name: /^byTag .* 42 % built, about 3 documents left; no response from n2$/ }).waitFor();
  expect(await send("GET", "/v1/buckets/issues")).toMatchObject({ indexes, merge: { "/created": "newest" } });
  await page.getByText("The members are building this index").waitFor();
  await opened.picture("indexes-building");
  await opened.check();
  await page.unrouteAll({ behavior: "ignoreErrors" });
  await listed(page).toEqual(["export"]);

  const edited = (at: string) => ({ created: `2027-04-01T${at}:00Z` });
  await send("PUT", "/v1/buckets/issues", { merge: {} });
  await race(cluster().node(0), "/v1/kv/issues/raced", edited("08:00"), { a: edited("09:00"), b: edited("10:00") });
  await page.evaluate(() => (location.hash = "/data/issues/raced"));
  await page.locator(".always-newest").getByText("rebuilds the indexes byOwner and byTag").waitFor();
  await opened.picture("indexes-newest");
  await page.context().close();
});
