/**
 * Two users edit one document at random, in three tabs, while a program writes it. Each piece of typing adds a field
 * with a name of its own, a *mark*. A mark must stay in a draft or in the key until a user has chosen to remove it.
 */
import type { Page } from "playwright-core";
import { expect } from "vitest";
import type { KvorumNode } from "../support/node.js";
import { until } from "../support/until.js";
import { JSON_TYPE, loseNextAnswer, openAsUser, patch, valueOn, valuesOf, type User } from "./tabs.js";

interface Tab {
  readonly user: User;
  readonly page: Page;
}

/** Its characters are the console's shortcuts. */
const MARK = /size\/gc\?\d+x/g;
const marksIn = (text: string): string[] => text.match(MARK) ?? [];
const button = (page: Page, name: string | RegExp) => page.getByRole("button", { name, exact: true });

export async function typeAtRandom(node: KvorumNode, seed: number, steps: number): Promise<void> {
  let state = seed;
  const below = (limit: number): number => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * limit);
  };
  const key = `random/${seed}`;
  await node.http.put(`/v1/kv/${key}`, '{"program":0}', JSON_TYPE);
  const ada = await openAsUser(node, `/data/${key}`);
  const ben = await openAsUser(node, `/data/${key}`);
  const tabs: Tab[] = [
    { user: ada, page: ada.page },
    { user: ada, page: await ada.newTab() },
    { user: ben, page: ben.page },
  ];
  /** The marks that have not reached the key yet, and where they were typed. */
  const unsaved = new Map<string, Tab>();
  const saved = new Set<string>();
  const offline = new Set<User>();
  let marks = 0;

  const stored = async (): Promise<string[]> => marksIn((await valuesOf(node, key)).join());
  const shownIn = async (page: Page): Promise<string[]> => marksIn(await valueOn(page).inputValue());
  const setOffline = async (user: User, isOffline: boolean): Promise<void> => {
    await user.page.context().setOffline(isOffline);
    offline[isOffline ? "add" : "delete"](user);
  };
  const enter = async (tab: Tab, how: "type" | "insertText"): Promise<void> => {
    const { page } = tab;
    const mark = `size/gc?${++marks}x`;
    // The first key begins a draft. From then on, the text no longer follows the key.
    await valueOn(page).press("Control+End");
    await page.keyboard.press("Space");
    const isEmpty = (await valueOn(page).inputValue()).trim() === "";
    await page.keyboard.press("Backspace");
    await page.keyboard.press("Control+Home");
    await page.keyboard.press("ArrowRight");
    await page.keyboard[how](isEmpty ? `{"${mark}":1}` : `"${mark}":1,`);
    unsaved.set(mark, tab);
    expect(await shownIn(page)).toContain(mark);
    expect(await valueOn(page).evaluate((field) => field === document.activeElement)).toBe(true);
  };
  /** Runs an action, waits for its end, and returns what the foot of the page says of it. */
  const told = async (page: Page, act: () => Promise<void>): Promise<string> => {
    await page.evaluate(() => document.querySelector<HTMLElement>(".done > .link")?.click());
    await act();
    await button(page, /^Saving/).waitFor({ state: "detached" });
    await page.locator(".acts [aria-disabled=true]").waitFor({ state: "detached" });
    return (await page.locator(".done .cut").allTextContents()).join();
  };
  const save = async (tab: Tab, press: () => Promise<void>): Promise<void> => {
    const { page } = tab;
    // An empty value would be saved as text, and the key would be no document any more.
    if ((await valueOn(page).inputValue()) === "") return;
    const typed = (await shownIn(page)).filter((mark) => unsaved.get(mark) === tab);
    const said = await told(page, async () => {
      await press();
      // In one step, because the question goes away when the key gets a value again.
      await button(page, "Save mine anyway").evaluateAll(([anyway]) => (anyway as HTMLElement | undefined)?.click());
    });
    // After a lost answer, the foot can tell of the earlier save while the form reports that this one has failed.
    const hasFailed = (await page.locator(".value-form [role=alert]").count()) > 0;
    if ((said.startsWith("Saved") && !hasFailed) || (await button(page, /^Saved/).isVisible()))
      expect(await stored()).toEqual(expect.arrayContaining(typed));
  };
  const saveByKeys = (tab: Tab) => save(tab, () => valueOn(tab.page).press("Control+Enter"));

  const actions: Record<string, (tab: Tab) => Promise<unknown>> = {
    type: (tab) => enter(tab, "type"),
    paste: (tab) => enter(tab, "insertText"),
    "paste and save": async (tab) => {
      await enter(tab, "insertText");
      await saveByKeys(tab);
    },
    "double click on Save": (tab) => save(tab, () => tab.page.locator("[type=submit].main").dblclick({ force: true })),
    "save and type on": (tab) =>
      save(tab, async () => {
        await valueOn(tab.page).press("Control+Enter");
        await enter(tab, "type");
      }),
    "lose an answer": async (tab) => {
      await enter(tab, "insertText");
      if (!offline.has(tab.user)) await loseNextAnswer(tab.page);
      await saveByKeys(tab);
      await tab.page.unrouteAll({ behavior: "wait" });
    },
    network: ({ user }) => setOffline(user, !offline.has(user)),
    reload: async ({ user, page }) => {
      await setOffline(user, false);
      await page.reload();
    },
    program: () => patch(node, key, { program: below(1_000) }),
    "double click on Delete": async ({ page }) => {
      const said = await told(page, async () => {
        const box = await page.evaluate(() =>
          document.querySelector(".key .acts .btn")?.getBoundingClientRect().toJSON(),
        );
        if (box) await page.mouse.dblclick(box.x + 5, box.y + 5);
      });
      if (!said.startsWith("Deleted")) return;
      expect(await valuesOf(node, key)).toEqual([]);
      saved.clear();
    },
    "sign out": async ({ user, page }) => {
      await setOffline(user, false);
      await button(page, "Sign out").click();
      const erase = button(page, "Erase them and sign out");
      await erase.or(page.getByLabel("Token", { exact: true })).waitFor();
      if (await erase.isVisible()) {
        if (below(2) === 0) return page.keyboard.press("Escape");
        await erase.click();
        for (const [mark, typist] of unsaved) if (typist.user === user) unsaved.delete(mark);
      }
      await page.getByLabel("Token", { exact: true }).fill(user.token);
      await page.keyboard.press("Enter");
    },
  };

  // Each round has every action once, so that a short run leaves none out.
  let round: string[] = [];
  const story: string[] = [];
  for (let step = 0; step < steps; step++) {
    if (round.length === 0) round = Object.keys(actions);
    const [name = ""] = round.splice(below(round.length), 1);
    const at = below(tabs.length);
    const tab = tabs[at] as Tab;
    story.push(`${at}: ${name}`);
    try {
      await valueOn(tab.page).waitFor();
      await actions[name]?.(tab);
      await valueOn(tab.page).waitFor();
      const now = await stored();
      expect(now).toEqual(expect.arrayContaining([...saved]));
      for (const mark of now) if (unsaved.delete(mark)) saved.add(mark);
      await until(`the browsers have stored ${[...unsaved.keys()].join()}`, async () => {
        const kept = await Promise.all([ada, ben].map(({ page }) => page.evaluate(() => Object.values(localStorage))));
        return [...unsaved.keys()].every((mark) => kept.join().includes(mark));
      });
    } catch (error) {
      throw new Error(`seed ${seed}, after ${story.join("; ")}`, { cause: error });
    }
  }
  expect([...ada.mistakes, ...ben.mistakes]).toEqual([]);
}
