/** Finding, editing and deleting keys and items on the Data page. The cluster has the data of sample.ts. */
import { expect, test } from "vitest";
import { openConsole } from "../support/browser.js";
import type { Cluster } from "../support/cluster.js";
import { DEADLINE_MS, until } from "../support/until.js";
import { overtake } from "./scenes.js";

export function testDataPage(cluster: () => Cluster): void {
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
    expect(JSON.parse(await value.inputValue())).toMatchObject({ city: "Linz", newsletter: true });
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
    await page.getByLabel("each version records").selectOption("values");
    await page.getByRole("button", { name: "Save settings" }).click();
    await page.getByText('"addresses" is not a JSON Pointer').waitFor();
    await opened.check();
    await page.getByRole("textbox", { name: "Path 1" }).fill("/addresses");
    await page.getByRole("button", { name: "Save settings" }).click();
    await page.getByText("Merges /addresses by kind.").waitFor();
    const settings = await cluster().node(0).http.json("/v1/buckets/profiles");
    expect(settings).toMatchObject({ merge: { "/addresses": { by: "kind" } }, changes: "values" });
    await page.context().close();
  });

  test("I1781: a schema is set and shown, and a refusal names its field", async () => {
    await cluster().node(0).http.put("/v1/kv/checked/lamp", '{"stock":1}', { "content-type": "application/json" });
    const opened = await openConsole(cluster().node(0), "/data/checked");
    const { page } = opened;
    await page.getByRole("button", { name: "Settings…" }).click();
    await page.getByRole("dialog").getByText("Schema", { exact: true }).click();
    for (const keyword of ["minimun", "minimum"]) {
      await page.getByLabel("A JSON Schema").fill(`{"properties":{"stock":{"${keyword}":0}}}`);
      await page.getByRole("button", { name: "Save settings" }).click();
      if (keyword === "minimun") await page.getByText('the keyword "minimun"').waitFor();
    }
    await expect.poll(() => page.getByRole("dialog").allTextContents(), { timeout: DEADLINE_MS }).toEqual([]);
    await page.getByText("The nodes check each write").click();
    await page.getByRole("link", { name: "lamp" }).click();
    await page.getByRole("textbox", { name: "Value" }).fill('{"stock":-1}');
    await page.getByRole("button", { name: /^Save/ }).click();
    expect(await page.getByRole("list", { name: "Refused fields" }).textContent()).toBe("/stock must be >= 0");
    await opened.check();
    await opened.picture("schema");
    await page.context().close();
    await cluster().node(0).http.delete("/v1/buckets/checked");
  });

  test("a consistent bucket is made, and an edit there replaces only a version that was shown", async () => {
    const { http } = cluster().node(2);
    const valueOf = async (key: string): Promise<string> => (await http.get(`/v1/kv/${key}`)).body.toString();
    const opened = await openConsole(cluster().node(0), "/data/seats/12a");
    const { page } = opened;
    await overtake(page, cluster());
    await page.getByRole("alert").getByText('"passenger": "Bruno"').waitFor();
    await opened.check();
    await page.getByRole("button", { name: "Replace it with mine" }).click();
    await page.getByText("Saved seats/12a.").waitFor();
    expect(await valueOf("seats/12a")).toContain("Ada");
    await page.getByRole("button", { name: /^Undo/ }).click();
    await until("the undo has written", async () => (await valueOf("seats/12a")) === '{"passenger":"Bruno"}');

    await page.getByRole("button", { name: "New bucket…" }).click();
    await page.getByRole("textbox", { name: "Name", exact: true }).fill("tickets");
    await page.getByRole("radio", { name: /only one succeed/ }).check();
    await page.getByRole("button", { name: "Create" }).click();
    await page.getByText("Strongly consistent: a key has one value").waitFor();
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
    await page.getByRole("checkbox", { name: "Descending" }).check();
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
    await page.getByRole("link", { name: "1 conflict" }).click();
    await page.getByText("1 conflict to resolve").waitFor();
    await page.getByRole("button", { name: "Postpone" }).click();
    await page.getByText('Postponed orders/mara at "2026-11-30#2210" until tomorrow.').waitFor();
    await page.goto(page.url().replace(/#.*/, "#/conflicts/orders/mara?sort=2026-11-30%232210"));
    await page.getByRole("heading", { name: "orders/mara › 2026-11-30#2210" }).waitFor();
    await page.getByRole("radio", { name: /cancelled/ }).check();
    await page.getByRole("button", { name: /^Save result/ }).click();
    await until("the item has one version", async () => (await read("2026-11-30#2210")).status === 200);
    await page.context().close();
  });

  test("a token that may not see the cluster is told so, and no alarm is raised", async () => {
    const { page } = await openConsole(cluster().node(0), "/data");
    const json = { type: "urn:kvorum:forbidden", detail: "the token lacks the right" };
    await page.route("**/v1/events", (route) => route.fulfill({ status: 403, json }));
    await page.reload();
    await page.getByText("This token lacks the permission for live updates.").waitFor();
    expect(await page.locator(".foot .lost, main.stale").count()).toBe(0);
    await page.context().close();
  });

  test("a save that fails says whether it may still take effect, and the replicas are asked again", async () => {
    const { page } = await openConsole(cluster().node(0), "/data/seats/12a");
    await page.clock.install();
    await page.reload();
    await page.getByText("all agree").waitFor();
    const replicas = ["ok", "timeout", "timeout"].map((reply, at) => ({ node: `n${at + 1}`, reply, siblings: [] }));
    await page.route("**/12a/explain", (route) => route.fulfill({ json: { partition: 7, agree: false, replicas } }));
    for (const [effect, text] of [
      ["none", "Nothing was changed: n2 did not respond."],
      ["unknown", "The change may have been made, or may still take effect: n2 did not respond."],
    ] as const) {
      const json = { type: "urn:kvorum:quorum-not-met", detail: "n2 did not respond", effect };
      await page.route("**/seats/12a", (route) => route.fulfill({ status: 503, json }));
      await page.getByRole("button", { name: /^Save/ }).click();
      await page.getByText(text).waitFor();
    }
    // The page's next read fails too.
    await page.clock.runFor(5_000);
    await page.getByText("Only 1 replica of partition 7 responded.").waitFor();
    await page.context().close();
  });
}
