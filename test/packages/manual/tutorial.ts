/** Follows docs/guide/tutorial.md, and does in Chromium what its text tells two users to do. With KVORUM_SCREENSHOTS=docs/guide, it writes the page's picture. */
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { openPage, useBrowser, type ConsolePage } from "../../support/browser.js";
import { freePort, freePortBase } from "../../support/node.js";
import { DEADLINE_MS } from "../../support/until.js";
import { readInBrowser } from "./in-browser.js";
import { Project } from "./project.js";
import type { Reader } from "./reader.js";

const WINDOW = { viewport: { width: 680, height: 500 }, deviceScaleFactor: 2 };

const soon = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: DEADLINE_MS });
const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();
const status = (page: Page) => soon(() => page.getByRole("status").textContent());
/** The last card, with a bar between its texts. */
const dessert = (page: Page) =>
  soon(async () => (await page.locator("li:last-child :is(strong, span, button)").allTextContents()).join("|"));
const onDessert = (page: Page, name: string | RegExp) =>
  page.locator("li:last-child").getByRole("button", { name }).click();

async function save(page: Page, name: string, cook?: string): Promise<void> {
  await page.getByLabel("Dish").fill(name);
  if (cook !== undefined) await page.getByLabel("Who brings it?").fill(cook);
  await click(page, "Save");
  await page.getByRole("dialog").waitFor({ state: "hidden" });
}

/** Each test continues where the one before it has ended. */
export function describeTutorial(tarball: string, reader: () => Reader): void {
  describe("docs/guide/tutorial.md", () => {
    let project: Project;
    let windows: ConsolePage[];
    let ada: Page;
    let bob: Page;
    useBrowser();
    beforeAll(async () => {
      project = new Project(reader(), tarball, await freePortBase(23), await freePort());
    });
    afterAll(() => project.close());

    async function signIn(name: string): Promise<ConsolePage> {
      const opened = await openPage(project.origin, WINDOW);
      opened.page.on("dialog", (question) => void question.accept());
      await opened.page.getByLabel("Your name").fill(name);
      await click(opened.page, "Sign in");
      return opened;
    }

    async function bothSee(card: string): Promise<void> {
      for (const page of [ada, bob]) await dessert(page).toBe(card);
    }

    async function add(page: Page, name: string): Promise<void> {
      await click(page, "Add a dish");
      await save(page, name);
    }

    it("two guests see each other's dishes, and a user without an invitation sees none", async () => {
      await project.readThrough("Show a live list");
      windows = [await signIn("Ada"), await signIn("Bob")];
      [ada, bob] = windows.map(({ page }) => page) as [Page, Page];
      await add(ada, "Potato salad");
      await bothSee("Potato salad|Ada|Remove");
      await add(bob, "Garlic bread");
      await add(bob, "<b>Soup</b>");
      await bothSee("<b>Soup</b>|Bob|Remove");
      await onDessert(ada, "Remove");
      await bothSee("Garlic bread|Bob|Remove");
      await add(ada, "Dessert");
      await bothSee("Dessert|Ada|Remove");
      await status(ada).toBe("Hello, Ada! Dishes from you: 2");

      const { page: eve } = await signIn("Eve");
      await status(eve).toMatch(/grant/);
      expect(await eve.locator("li").count()).toBe(0);
      await eve.context().close();
    });

    it("edits of different fields merge, and a guest resolves the conflict of one field", async () => {
      await project.readThrough("Resolve a conflict");
      for (const page of [ada, bob]) await page.reload().then(() => onDessert(page, "Edit"));
      await save(ada, "Tiramisu", "Grandma");
      await bothSee("Tiramisu|Grandma|Edit|Remove");
      await save(bob, "Apple pie");
      await bothSee("Apple pie|Grandma|Edit|Remove|Tiramisu (Ada)|Apple pie (Bob)");
      await soon(() => bob.locator(":focus").textContent()).toBe("Edit");
      await windows[0]?.picture("tutorial");
      await click(bob, "Tiramisu (Ada)");
      await bothSee("Tiramisu|Grandma|Edit|Remove");
    });

    it("a guest resolves the conflict between a removal and an edit", async () => {
      await click(ada, "Add a dish");
      await ada.getByLabel("Dish").fill("Punch");
      await ada.locator("dialog form").evaluate((form: HTMLFormElement) => {
        for (let clicks = 0; clicks < 2; clicks++) form.querySelector("button")?.click();
      });
      await status(ada).toBe("Hello, Ada! Dishes from you: 2");
      await bothSee("Punch|Ada|Edit|Remove");
      await onDessert(bob, "Edit");
      await onDessert(ada, "Remove");
      await bothSee("Tiramisu|Grandma|Edit|Remove");
      await save(bob, "Lemonade");
      await bothSee("Lemonade|Ada|Edit|Remove|Remove it (Ada)|Lemonade (Bob)");
      await click(ada, "Remove it (Ada)");
      await bothSee("Tiramisu|Grandma|Edit|Remove");
    });

    it("its own test passes", () => project.readThrough("Test it"));

    it("the second version counts hearts, and the first one keeps them", async () => {
      await project.readThrough("Release a second version");
      await ada.reload();
      await onDessert(bob, "Edit");
      for (const hearts of [0, 1]) await onDessert(ada, `♥ ${hearts}`);
      await dessert(ada).toBe("Tiramisu|Grandma|♥ 2|Edit|Remove");
      expect(await ada.locator(":focus").textContent()).toBe("♥ 2");
      await save(bob, "Trifle");
      await dessert(ada).toBe("Trifle|Grandma|♥ 2|Edit|Remove");
      await dessert(bob).toBe("Trifle|Grandma|Edit|Remove");
      // This edit starts from a read of the hearts.
      await onDessert(bob, "Edit");
      await save(bob, "Cheesecake");
      await dessert(ada).toBe("Cheesecake|Grandma|♥ 2|Edit|Remove");
      for (const { mistakes } of windows) expect(mistakes).toEqual([]);
    });

    it("the guides for browsers run on the same cluster", () => readInBrowser(project));

    it("both pages keep working when the node that they use is killed", async () => {
      await project.readThrough("Kill a node");
      expect(project.unread.join("")).not.toContain("```");
      const [socket] = await Promise.all([ada.waitForEvent("websocket"), ada.reload()]);
      await status(ada).toContain("Hello, Ada");
      const node = (Number(new URL(socket.url()).port) - project.portBase) / 10 + 1;
      process.kill(Number(project.dev?.pidOf(`n${node}`)), "SIGKILL");
      await onDessert(ada, "♥ 2");
      await onDessert(bob, "Edit");
      await save(bob, "Pavlova");
      await dessert(ada).toBe("Pavlova|Grandma|♥ 3|Edit|Remove");
      await dessert(bob).toBe("Pavlova|Grandma|Edit|Remove");
    });
  });
}
