/** Ordinary use of the Data page loses no change, and makes none twice. Each test has a bucket of its own. */
import type { Page } from "playwright-core";
import { expect, test } from "vitest";
import { openConsole } from "../support/browser.js";
import type { Cluster } from "../support/cluster.js";

const JSON_TYPE = { "content-type": "application/json" };
const PATCH_TYPE = { "content-type": "application/merge-patch+json" };
const PNG = Buffer.from(
  "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8BQDwAEhQGAhKmMIQAAAABJRU5ErkJggg==",
  "base64",
);

const valueOn = (page: Page) => page.getByRole("textbox", { name: "Value" });

async function replaceText(page: Page, from: string, to: string): Promise<void> {
  await valueOn(page).fill((await valueOn(page).inputValue()).replace(from, to));
}

/** Presses Ctrl+Enter, and waits until the form shows the result. */
async function save(page: Page): Promise<void> {
  await page.keyboard.press("Control+Enter");
  await page.getByRole("button", { name: /^Saved/ }).waitFor();
}

export function testEditing(cluster: () => Cluster): void {
  const http = () => cluster().node(1).http;
  const read = async (key: string): Promise<unknown> => http().json(`/v1/kv/${key}?siblings=document`);
  const patch = (key: string, body: object) =>
    http().send("PATCH", `/v1/kv/${key}?siblings=document`, PATCH_TYPE, JSON.stringify(body));

  /** Opens a new account with a balance of 100, under the rule `sum`. */
  async function openAccount(bucket: string) {
    await http().put(`/v1/buckets/${bucket}`, '{"merge":{"/balance":"sum"}}');
    await http().put(`/v1/kv/${bucket}/ada`, '{"balance":100,"plan":"free"}', JSON_TYPE);
    return await openConsole(cluster().node(0), `/data/${bucket}/ada`);
  }

  test("I1757: a new bucket is refused if a program has written a key to it since the list was loaded", async () => {
    const opened = await openConsole(cluster().node(0), "/data");
    const { page } = opened;
    await page.getByRole("button", { name: "New bucket…" }).click();
    await page.getByRole("textbox", { name: "Name", exact: true }).fill("visits");
    await page.getByRole("radio", { name: /Keep the newest/ }).check();
    await http().put("/v1/kv/visits/today", "1");
    await page.getByRole("button", { name: "Create" }).click();
    await page.getByText("The bucket visits already exists").waitFor();
    await opened.picture("editing-exists");
    expect(await http().json("/v1/buckets/visits")).toMatchObject({ conflicts: "siblings" });
    await page.context().close();
  });

  test("the settings remove one rule and keep another's, and ask before last write wins hides conflicts", async () => {
    await http().put("/v1/buckets/notes", '{"merge":{"/old":"max"}}');
    for (const text of ["one", "two"]) await http().put("/v1/kv/notes/a", text);
    const opened = await openConsole(cluster().node(0), "/data/notes");
    const { page } = opened;
    await page.getByRole("button", { name: "Settings…" }).click();
    await page.getByRole("button", { name: "Remove rule 1" }).click();
    await http().put("/v1/buckets/notes", '{"merge":{"/old":"max","/likes":"sum"}}');
    await page.getByRole("button", { name: "Save settings" }).click();
    await page.getByText("Merges /likes by sum.").waitFor();

    await page.getByRole("button", { name: "Settings…" }).click();
    await page.getByRole("radio", { name: /Keep the newest/ }).check();
    await page.getByText("1 key has concurrent versions.").waitFor();
    await opened.picture("editing-last-write");
    await opened.check();
    await page.getByRole("checkbox", { name: "Discard the older versions" }).check();
    await page.getByRole("button", { name: "Save settings" }).click();
    await page.getByText("Keeps the newest version").waitFor();
    await page.context().close();
  });

  test("I1759: a draft outlasts a reload and another page, and its save keeps what was written meanwhile", async () => {
    const opened = await openAccount("drafted");
    const { page } = opened;
    await replaceText(page, "100", "70");
    await page.getByRole("link", { name: "Cluster" }).click();
    await page.goBack();
    expect(await valueOn(page).inputValue()).toContain("70");
    await patch("drafted/ada", { balance: 150, plan: "pro" });
    await page.reload();
    await page.getByText("This key was changed after you began").waitFor();
    await opened.picture("editing-draft");
    await opened.check();
    await save(page);
    expect(await read("drafted/ada")).toEqual({ balance: 120, plan: "pro" });
    await page.getByText("It can't be undone, because it was concurrent with another write").waitFor();
    await opened.picture("editing-no-undo");
    expect(await page.getByRole("button", { name: /^Undo/ }).count()).toBe(0);
    await page.reload();
    expect(await valueOn(page).inputValue()).toContain("120");
    await page.context().close();
  });

  test("Ctrl+Enter twice saves once, and the next save builds on it, even if the key can't be read", async () => {
    const { page } = await openAccount("doubled");
    await replaceText(page, "100", "70");
    await page.route("**/v1/kv/doubled/ada", (route) => route.abort());
    await page.keyboard.press("Control+Enter");
    await page.keyboard.press("Control+Enter");
    await page.getByText("Saved doubled/ada.").waitFor();
    expect(await read("doubled/ada")).toMatchObject({ balance: 70 });
    await save(page);
    await patch("doubled/ada", { balance: 75 });
    await replaceText(page, "70", "60");
    await save(page);
    expect(await read("doubled/ada")).toMatchObject({ balance: 65 });
    expect(await http().json("/v1/resolutions?bucket=doubled")).toMatchObject({ resolutions: { length: 2 } });
    await page.context().close();
  });

  test("a new value gets its type as in kvorum put, broken JSON is refused, and a file keeps its own", async () => {
    const opened = await openConsole(cluster().node(0), "/data/typed/a");
    const { page } = opened;
    const stored = () => http().get("/v1/kv/typed/a");
    await valueOn(page).fill('{"name": "Ada",}');
    await page.keyboard.press("Control+Enter");
    await page.getByText("This is not valid JSON").waitFor();
    await opened.picture("editing-broken");
    await replaceText(page, ",", "");
    await save(page);
    expect((await stored()).headers["content-type"]).toBe("application/json");
    await page.getByLabel("From a file").setInputFiles({ name: "dot.png", mimeType: "image/png", buffer: PNG });
    await opened.picture("editing-file");
    await save(page);
    expect(await stored()).toMatchObject({ body: PNG, headers: { "content-type": "image/png" } });
    await page.context().close();
  });

  test("a list of keys is sorted only if all its keys are known", async () => {
    const { page } = await openConsole(cluster().node(0), "/data");
    // As the node does, this lists keys in no order of their names.
    const keys = Array.from({ length: 2_500 }, (_, at) => `c${2_499 - at}`);
    await page.route(/\/v1\/kv\/many\?/, (route) => {
      const query = new URL(route.request().url()).searchParams;
      const all = query.get("prefix") === null ? keys : keys.slice(-251);
      const from = Number(query.get("cursor"));
      const to = from + Number(query.get("limit"));
      return route.fulfill({ json: { keys: all.slice(from, to), cursor: to < all.length ? String(to) : null } });
    });
    const names = page.locator(".keys-list tbody th");
    await page.goto(page.url().replace(/#.*/, "#/data/many?prefix=c"));
    await page.getByText("The first 200 of 251 keys").waitFor();
    expect(await names.allTextContents()).toEqual(keys.slice(-200).toReversed());
    await page.getByRole("textbox", { name: "Keys that begin with" }).fill("");
    await page.getByText("in no particular order").waitFor();
    expect(await names.allTextContents()).toEqual(keys.slice(0, 200));
    await page.context().close();
  });
}
