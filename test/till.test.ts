// tier: more
/** `npm run till` in Chromium, used as its page suggests. The tests share its two sites, and follow each other. */
import { Rng } from "@kvorum/core";
import type { Locator, Page } from "playwright-core";
import { afterAll, beforeAll, expect, it } from "vitest";
import { count } from "../packages/core/test/counts.js";
import { useBrowser } from "./support/browser.js";
import { openDevice, soon, startExample, type Example } from "./support/example.js";

const SITES = ["office", "till"] as const;
let till: Example;
useBrowser();
beforeAll(async () => {
  till = await startExample("till");
});
afterAll(() => till?.stop());

const row = (page: Page, site: string, sku: string) => page.locator(`[id="${site}/stock/shop7%2F${sku}"]`);
const field = (row: Locator, name: string) => row.locator(`[name=${name}]`);
const text = (locator: Locator) => soon(() => locator.textContent());
const valueOf = (row: Locator, name: string) =>
  soon(() => field(row, name).evaluate((each: HTMLInputElement) => each.value));
const answers = (row: Locator) => soon(async () => (await row.locator("aside button").allTextContents()).sort());

async function edit(row: Locator, name: string, value: string): Promise<void> {
  await field(row, name).fill(value);
  await field(row, name).press("Enter");
  await soon(() => row.locator(".edited").count()).toBe(0);
}

async function setLink(page: Page, isUp: boolean): Promise<void> {
  await page.getByRole("button", { name: isUp ? "Restore the link" : "Cut the link" }).press("Enter");
  await text(page.locator("#till h2 output")).toBe(isUp ? "link: live" : "link: offline");
}

it("after a cut, fields merge, stock adds up, and both sites ask about a shelf and a deleted product", async () => {
  const device = await openDevice(till);
  const { page } = device;
  page.on("dialog", (question) => void question.accept());
  await setLink(page, false);
  expect(await page.locator("#till fieldset").count()).toBe(3);
  await edit(row(page, "office", "pen"), "shelf", "B1");
  await edit(row(page, "till", "pen"), "label", "Red pen");
  await field(row(page, "office", "pen"), "restock").click();
  await field(row(page, "till", "pen"), "sell").click({ clickCount: 3 });
  await edit(row(page, "office", "ink"), "shelf", "D9");
  await edit(row(page, "till", "ink"), "shelf", "D7");
  await edit(row(page, "office", "pen"), "price", "26");
  await field(row(page, "office", "lamp"), "delete").press("Enter");
  await row(page, "office", "lamp").waitFor({ state: "detached" });
  expect(await page.locator(":focus").getAttribute("id")).toBe("office");
  await field(row(page, "till", "lamp"), "sell").click();
  await field(row(page, "till", "pen"), "price").fill("1");
  await page.keyboard.press("Enter");
  await text(page.locator("#problem")).toMatch(/read-only/);
  await device.picture("till-refused");
  await page.keyboard.press("Escape");

  await setLink(page, true);
  for (const site of SITES) {
    for (const [name, value] of Object.entries({ label: "Red pen", shelf: "B1", stock: "107", price: "26" }))
      await valueOf(row(page, site, "pen"), name).toBe(value);
    await answers(row(page, site, "ink")).toEqual(["D7 (shop7)", "D9 (office)"]);
    await answers(row(page, site, "lamp")).toEqual(["Delete it (office)", "Keep Desk lamp, 4 on C2 (shop7)"]);
  }
  await device.check();
  await device.picture("till-questions");
  // A button keeps the focus while the page is read again.
  await row(page, "till", "ink").getByRole("button", { name: "D9" }).focus();
  for (const _ of [1, 2]) await page.waitForResponse("**/api/");
  await page.keyboard.press("Enter");
  await row(page, "office", "lamp").getByRole("button", { name: "Keep" }).click();
  for (const site of SITES) await valueOf(row(page, site, "ink"), "shelf").toBe("D9");
  await soon(() => page.locator("aside button").count()).toBe(0);
  await valueOf(row(page, "till", "lamp"), "stock").toBe("4");
});

it("a site refuses to sell what it lacks, and the page says when both have sold the last item", async () => {
  const device = await openDevice(till, "phone");
  const { page } = device;
  await field(row(page, "till", "lamp"), "sell").click({ clickCount: 3 });
  await valueOf(row(page, "office", "lamp"), "stock").toBe("1");
  await setLink(page, false);
  for (const site of SITES) {
    await field(row(page, site, "lamp"), "sell").dblclick();
    await text(page.locator("#problem")).toBe("Desk lamp is sold out.");
    await valueOf(row(page, site, "lamp"), "stock").toBe("0");
  }
  await setLink(page, true);
  for (const site of SITES) await text(field(row(page, site, "lamp"), "warning")).toBe("Oversold by 1.");
  await row(page, "till", "lamp").scrollIntoViewIfNeeded();
  await device.picture("till-phone");
});

it("the page says when it is out of date and recovers, and typed text waits until it is saved", async () => {
  const { page, network, newTab } = await openDevice(till);
  const pen = row(page, "till", "pen");
  const other = await newTab();
  await field(pen, "shelf").fill("Mine");
  await edit(row(other, "till", "pen"), "shelf", "Theirs");
  await edit(row(other, "till", "ink"), "shelf", "Seen");
  await valueOf(row(page, "till", "ink"), "shelf").toBe("Seen");
  network.cut();
  await text(page.locator("#till h2 output")).toBe("link: unknown");
  await page.locator("#offline").waitFor();
  await field(pen, "shelf").press("Enter");
  await text(page.locator("#problem")).toContain("did not answer");
  network.restore();
  await page.locator("#offline").waitFor({ state: "hidden" });

  const asked = page.waitForEvent("dialog");
  await page.close({ runBeforeUnload: true });
  await (await asked).dismiss();
  await field(pen, "shelf").press("Enter");
  await answers(pen).toEqual([expect.stringMatching(/^Mine/), expect.stringMatching(/^Theirs/)]);
  await pen.getByRole("button", { name: "Mine" }).click();
  await answers(row(page, "office", "pen")).toEqual([]);
});

it.each(Array.from({ length: count(1, 10) }, (_, seed) => seed + 1))(
  "random actions with seed %i: the stock adds up, and no typed text is lost",
  async (seed) => {
    const rng = new Rng(seed);
    const users = [];
    for (const site of SITES) {
      const device = await openDevice(till);
      users.push({ site, device, tabs: [device.page, await device.newTab()] });
    }
    const first = users[0]?.tabs[0] as Page;
    const tabs = users.flatMap((user) => user.tabs);
    const post = (path: string, body: object, method = "POST") =>
      fetch(`${till.url}/api/${path}`, {
        method,
        headers: { "content-type": "application/json" },
        body: JSON.stringify(body),
      });
    let stock = Number(await field(row(first, "office", "pen"), "stock").textContent());
    // Each tab types into a field of its own, so its last text must be the one that stays.
    const typed = new Map<Page, string>();
    const placeOf = (tab: Page) => {
      const at = tabs.indexOf(tab);
      return { sku: at % 2 === 0 ? "pen" : "ink", name: at < 2 ? "label" : "shelf" };
    };

    for (let step = 0; step < count(20, 100); step++) {
      const { site, device, tabs: own } = rng.pick(users);
      const tab = rng.pick(own);
      const { sku, name } = placeOf(tab);
      const input = field(row(tab, site, sku), name);
      await input.waitFor();
      const type = async (): Promise<void> => {
        await input.press("ControlOrMeta+a");
        typed.set(tab, `${seed}.${step}`);
        await (rng.below(2) === 0 ? tab.keyboard.type(`${seed}.${step}`) : tab.keyboard.insertText(`${seed}.${step}`));
      };
      /** Waits until the tab has sent its edit and its clicks, which take turns. */
      const save = async (): Promise<void> => {
        await input.press("Enter");
        await soon(() => tab.locator(".edited").count()).toBe(0);
      };
      const action = rng.pick(["type", "type", "sell", "sell", "program", "link", "reload", "network"]);
      if (action === "type") await type();
      else if (action === "sell") {
        const clickCount = 1 + rng.below(2);
        let answered = 0;
        const listener = (response: { url(): string }): void =>
          void (answered += Number(response.url().endsWith("/count")));
        tab.on("response", listener);
        await save();
        await field(row(tab, site, "pen"), "sell").click({ clickCount });
        await soon(() => answered).toBe(clickCount);
        tab.off("response", listener);
        stock -= clickCount;
      } else if (action === "program") {
        await post(`${site}/stock/shop7%2Fpen/count`, { by: 10 });
        stock += 10;
      } else if (action === "link") await post("cable", { isCut: rng.below(2) === 0 }, "PUT");
      else if (action === "reload") await save().then(() => tab.reload());
      else {
        device.network.cut();
        await type();
        await input.press("Enter");
        await text(tab.locator("#problem")).toContain("did not answer");
        await text(tab.locator("#till h2 output")).toBe("link: unknown");
        device.network.restore();
      }
    }

    await post("cable", { isCut: false }, "PUT");
    for (const { site, tabs: own } of users)
      for (const tab of own) await field(row(tab, site, placeOf(tab).sku), placeOf(tab).name).press("Enter");
    for (const site of SITES) {
      for (const tab of tabs) await valueOf(row(tab, site, "pen"), "stock").toBe(String(stock));
      for (const [tab, value] of typed)
        await valueOf(row(first, site, placeOf(tab).sku), placeOf(tab).name).toBe(value);
    }
    expect(await first.locator("aside button").count()).toBe(0);
  },
);

it("two clicks on Delete remove one product, and a deletion can win over a sale", async () => {
  const { page } = await openDevice(till);
  const questions: string[] = [];
  page.on(
    "dialog",
    (question) => void (questions.push(question.message()) === 1 ? question.accept() : question.dismiss()),
  );
  await setLink(page, false);
  const remove = field(row(page, "office", "ink"), "delete");
  await remove.click();
  await remove.waitFor({ state: "detached" });
  // The next product's button is now under the pointer.
  for (const clickCount of [2, 1]) await page.mouse.down({ clickCount }).then(() => page.mouse.up({ clickCount }));
  await soon(() => questions).toEqual([expect.stringContaining("shop7/ink"), expect.stringContaining("shop7/lamp")]);
  await field(row(page, "till", "ink"), "sell").click();
  await setLink(page, true);
  await row(page, "till", "ink").getByRole("button", { name: "Delete it (office)" }).click();
  for (const site of SITES) await row(page, site, "ink").waitFor({ state: "detached" });
  expect(await page.locator("fieldset").count()).toBe(5);
});
