// tier: more
/** `npm run shop` in Chromium: an order is for what its customer saw, once, and "Live" is true. */
import { connect, type Kvorum } from "@kvorum/client";
import { Rng } from "@kvorum/core";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { catalogue } from "../examples/src/shop/catalogue.js";
import { count } from "../packages/core/test/counts.js";
import { useBrowser } from "./support/browser.js";
import { openDevice, soon, startExample, type Device, type Example } from "./support/example.js";

interface Order {
  readonly items: Record<string, number>;
  readonly cents: number;
}

const THANKS = "Thank you! Your order is placed.";
let shop: Example;
let kv: Kvorum;
useBrowser();
beforeAll(async () => {
  shop = await startExample("shop");
  const [node] = (await (await fetch(`${shop.url}/api/nodes`)).json()) as { url: string }[];
  kv = await connect(String(node?.url), { timeout: 60_000 });
});
afterAll(async () => {
  await kv?.close();
  await shop?.stop();
});
beforeEach(async () => {
  for (const [sku, product] of Object.entries(catalogue)) await products().put(sku, product);
});

const products = () => kv.consistentBucket<{ name: string; cents: number; stock: number }>("paper-products");
const stockOf = async (sku: string) => (await products().get(sku))?.value.stock;
const euros = (cents: number): string => `€${(cents / 100).toFixed(2)}`;
const text = (page: Page, selector: string) => soon(() => page.locator(selector).textContent());
const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const add = (page: Page, name: string) => button(page, `Add to cart: ${name}`).first().click();
const focusOf = (page: Page) => soon(() => page.evaluate(() => document.activeElement?.id));

/** Newest first. */
async function ordersOf(name: string): Promise<Order[]> {
  const [account] = await kv.consistentBucket("paper-accounts").find({ where: { name } }).toArray();
  const own = kv.consistentBucket<Order>("paper-orders", { ordered: true }).collection(String(account?.key));
  return (await own.range({ reverse: true }).toArray()).map(({ value }) => value);
}

async function enter(page: Page, name: string, isNew = true, password = "secret"): Promise<void> {
  await page.locator("[name=username]").fill(name);
  await page.getByLabel("I already have an account").setChecked(!isNew);
  await page.getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
}

async function customer(name: string, look?: "phone"): Promise<Device> {
  const device = await openDevice(shop, look);
  await enter(device.page, name);
  await text(device.page, "#name").toBe(name);
  return device;
}

async function review(page: Page, cents: number): Promise<void> {
  await button(page, "Check out").click();
  await text(page, "#order").toBe(`Order for ${euros(cents)}`);
}

it("Enter creates an account, a name is given once, and the keyboard alone places an order", async () => {
  const device = await openDevice(shop);
  const { page } = device;
  const tabTo = async (selector: string): Promise<void> => {
    for (let tabs = 0; tabs < 60 && (await page.locator(`${selector}:focus`).count()) === 0; tabs++)
      await page.keyboard.press("Tab");
  };
  await text(page, "#connection").toBe("Live");
  await device.picture("shop-welcome");
  await tabTo("[name=username]");
  await page.keyboard.type("Ada");
  await page.keyboard.press("Tab");
  await page.keyboard.type("secret\n");
  await text(page, "#name").toBe("ada");
  await focusOf(page).toBe("side");
  await tabTo("#shelf-lamp1");
  for (const _ of [1, 2]) await page.keyboard.press("Enter");
  await text(page, "#lines .count").toBe("2");
  await focusOf(page).toBe("shelf-lamp1");
  await tabTo("#check-out");
  await page.keyboard.press("Enter");
  await device.check();
  await device.picture("shop-review");
  await tabTo("#order");
  await page.keyboard.press("Enter");
  await text(page, "#orders").toContain("€118.002 × Desk lamp");
  await text(page, "#products").toContain("Sold out");
  await focusOf(page).toBe("side");
  await device.picture("shop-ordered");

  const { page: other } = await openDevice(shop);
  await enter(other, "ADA");
  await text(other, "#message").toBe("The name ada is taken.");
  await enter(other, "ada", false, "wrong");
  await text(other, "#message").toBe("The name or the password is wrong.");
  await enter(other, "ada", false);
  await text(other, "#orders").toContain("2 × Desk lamp");
});

it("two tabs that order one cart at once place one order, and so does a retry after a lost response", async () => {
  const { page, newTab } = await customer("bob");
  const tabs = [page, await newTab()];
  await add(page, "Fountain pen");
  for (const tab of tabs) await review(tab, 2400);
  await Promise.all(tabs.map((tab) => tab.locator("#order").click()));
  for (const tab of tabs) await text(tab, "#message").toBe(THANKS);
  await text(page, "#lines").toBe("Your cart is empty.");
  expect([(await ordersOf("bob")).length, await stockOf("pen")]).toEqual([1, 39]);

  await add(page, "Blue ink");
  for (const tab of tabs) await review(tab, 850);
  await page.route("**/api/orders", (route) => route.fetch().then(() => route.abort()));
  await page.locator("#order").click();
  await text(page, "#message").toContain("It may have worked");
  await tabs[1]?.locator("#order").click();
  await text(tabs[1] as Page, "#message").toBe(THANKS);
  expect([(await ordersOf("bob")).length, await stockOf("ink")]).toEqual([2, 59]);
});

it("an order is for the cart, the price and the customer that its dialog has shown", async () => {
  const device = await customer("cy", "phone");
  const { page } = device;
  const other = await device.newTab();
  await add(page, "Pencil");
  await review(page, 150);
  await add(other, "Fountain pen");
  await text(page, "#lines").toContain("Fountain pen");
  await device.picture("shop-phone-review");
  await review(other, 2550);
  await button(page, "Order for €1.50").dblclick();
  await text(page, "#message").toBe(THANKS);
  await button(other, "Order for €25.50").click();
  await text(other, "#message").toContain("another order");
  await text(page, "#lines").toBe("Fountain pen−1+€24.00");
  await device.picture("shop-phone");

  await review(page, 2400);
  await products().patch("pen", { cents: 2500 });
  await button(page, "Order for €24.00").click();
  await text(page, "#message").toContain("A price has changed");
  await text(page, "#lines").toContain("€25.00");

  // Another user signs in on this device, and the page has not heard of it yet.
  await review(page, 2500);
  await page.route("**/api/orders", async (route) => {
    const data = { name: "dee", password: "secret", isNew: true };
    const answer = await page.request.post(`${device.network.url}/api/session`, { data });
    const cookie = String(answer.headers()["set-cookie"]?.split(";")[0]);
    await route.fulfill({ response: await route.fetch({ headers: { ...route.request().headers(), cookie } }) });
  });
  await button(page, "Order for €25.00").click();
  await text(page, "#message").toBe("You are now signed in as dee.");
  expect(await ordersOf("cy")).toMatchObject([{ items: { pencil: 1 }, cents: 150 }]);
  expect([await ordersOf("dee"), await stockOf("pen")]).toEqual([[], 40]);
});

it("two customers who order the last lamps at once do not both get them", async () => {
  await products().patch("lamp", { stock: 1 });
  const pages = [(await customer("eve")).page, (await customer("fay")).page];
  for (const page of pages) await add(page, "Desk lamp").then(() => review(page, 5900));
  await Promise.all(pages.map((page) => page.locator("#order").click()));
  await soon(async () =>
    (await Promise.all(pages.map((page) => page.textContent("#message").then(String)))).sort(),
  ).toEqual(["Desk lamp: sold out.", THANKS]);
});

it("seven tabs stay live, also after the one with the stream is closed, and all sign out together", async () => {
  const { page, newTab } = await customer("gus");
  const tabs: Page[] = [];
  while (tabs.length < 6) tabs.push(await newTab());
  const last = tabs[5] as Page;
  await add(last, "Pencil");
  for (const tab of [page, ...tabs]) await text(tab, "#lines").toContain("Pencil");
  await page.close();
  await products().patch("mug", { stock: 3 });
  await text(last, "#products").toContain("Only 3 left");
  await button(last, "Sign out").click();
  for (const tab of tabs) await tab.getByLabel("Password").waitFor();
});

it.each(Array.from({ length: count(1, 10) }, (_, seed) => seed + 1))(
  "random actions with seed %i: each order was confirmed, the stock adds up, and what is live is true",
  async (seed) => {
    const rng = new Rng(seed);
    const users = [];
    for (const name of [`one${seed}`, `two${seed}`]) {
      const device = await customer(name);
      users.push({ name, device, tabs: [device.page, await device.newTab()], thanked: new Set<string>() });
    }
    const supplied = Object.fromEntries(Object.entries(catalogue).map(([sku, { stock }]) => [sku, stock]));
    const skus = ["pen", "notebook", "mug"] as const;
    const linesOf = ({ items, cents }: Order): string =>
      Object.entries(items)
        .map(([sku, number]) => `${number} × ${catalogue[sku as "pen"].name}`)
        .concat(euros(cents))
        .sort()
        .join();
    /** Confirms the open dialog, and records what it has shown if the shop thanks for it. */
    const confirm = async (tab: Page, thanked: Set<string>): Promise<void> => {
      const lines = await tab.locator("#offer span").allTextContents();
      const total = String(await tab.textContent("#order")).replace("Order for ", "");
      const answer = tab.waitForResponse("**/api/orders");
      await tab.locator("#order").click({ clickCount: 1 + rng.below(2) });
      if (!(await answer).ok()) return text(tab, "#message").toMatch(/sold out|left|look at your cart/);
      await text(tab, "#message").toBe(THANKS);
      thanked.add([...lines, total].sort().join());
    };

    for (let step = 0; step < count(24, 150); step++) {
      const { name, device, tabs, thanked } = rng.pick(users);
      const tab = rng.pick(tabs);
      const sku = rng.pick(skus);
      // A dialog stays open while the other tabs and the program act, until its own tab has a turn again.
      if (await tab.locator("#review").isVisible()) {
        await confirm(tab, thanked);
        continue;
      }
      const action = rng.pick(["add", "add", "review", "review", "review", "program", "reload", "cut", "sign out"]);
      // A button can vanish at any moment, when the last item is sold or ordered.
      const press = (id: string, times: number) =>
        tab.evaluate(
          ([id, times]) => {
            for (let detail = 1; detail <= times; detail++)
              document.querySelector(`#${id}:not([hidden])`)?.dispatchEvent(new MouseEvent("click", { detail }));
          },
          [id, times] as const,
        );
      if (action === "add" || action === "review") await press(`shelf-${sku}1`, 1 + rng.below(2));
      if (action === "review") {
        await press("shelf-pencil1", 1);
        await text(tab, "#lines").toContain("Pencil");
        await press("check-out", 1);
      } else if (action === "program") {
        await products().patch(sku, { increment: { "/stock": 2, "/cents": rng.pick([0, 100]) } });
        supplied[sku] = Number(supplied[sku]) + 2;
      } else if (action === "reload") {
        await tab.reload();
        await text(tab, "#name").toBe(name);
      } else if (action === "cut") {
        device.network.cut();
        for (const each of tabs) await text(each, "#connection").not.toBe("Live");
        await press("shelf-pencil1", 1);
        await text(tab, "#message").toContain("does not answer");
        device.network.restore();
        await text(tab, "#connection").toBe("Live");
      } else if (action === "sign out") {
        await button(tab, "Sign out").click();
        for (const each of tabs) await text(each, "#name").toBe("");
        // What is typed survives the updates of the page.
        await tab.locator("[name=username]").fill(name);
        await products().patch("ink", { cents: 1000 + step });
        await text(tab, "#products").toContain(euros(1000 + step));
        expect(await tab.locator("[name=username]").inputValue()).toBe(name);
        await enter(tab, name, false);
        for (const each of tabs) await text(each, "#name").toBe(name);
      }
    }

    for (const { name, tabs, thanked } of users) {
      for (const tab of tabs) if (await tab.locator("#review").isVisible()) await confirm(tab, thanked);
      const orders = await ordersOf(name);
      expect(new Set(orders.map(linesOf))).toEqual(thanked);
      for (const { items } of orders)
        for (const [sku, number] of Object.entries(items)) supplied[sku] = Number(supplied[sku]) - number;
      const totals = orders.slice(0, 10).map(({ cents }) => expect.stringContaining(euros(cents)));
      for (const tab of tabs) await soon(() => tab.locator("#orders .row").allTextContents()).toEqual(totals);
    }
    for (const [sku, left] of Object.entries(supplied)) {
      expect(await stockOf(sku), sku).toBe(left);
      const shown = left === 0 ? "Sold out" : left < 5 ? `Only ${left} left` : `${left} in stock`;
      for (const tab of users.flatMap(({ tabs }) => tabs))
        await text(tab, `li:has(use[href="#${sku}"])`).toContain(shown);
    }
  },
);

it("the shop works without one node, and does not say Live without two", async () => {
  const { page } = await customer("hal");
  await button(page, "Kill n3").click();
  await button(page, "Start n3").waitFor();
  // A request that comes during the failover may fail.
  await soon(() => add(page, "Pencil").then(() => page.textContent("#lines"))).toContain("Pencil");
  await button(page, "Kill n2").click();
  await button(page, "Start n2").waitFor();
  await text(page, "#connection").not.toBe("Live");
  await button(page, "Start n2").click();
  await text(page, "#connection").toBe("Live");
});
