/** Two ways to make a move on the playground's page: with the mouse, and with the keyboard alone. */
import type { Locator, Page } from "playwright-core";
import type { Move } from "../../packages/playground/test/moves.js";

export type Hand = (page: Page, move: Move) => Promise<void>;

/** More than any chapter has controls. */
const TABS_MAX = 80;

export function controlOf(page: Page, move: Move): Locator {
  if (typeof move !== "string") return page.getByRole("slider", { name: move[0], exact: true });
  return page.getByRole(move.startsWith("Next: ") ? "link" : "button", { name: move, exact: true });
}

export const mouse: Hand = (page, move) =>
  typeof move === "string" ? controlOf(page, move).click() : controlOf(page, move).fill(String(move[1]));

export const keyboard: Hand = async (page, move) => {
  const control = await controlOf(page, move).elementHandle();
  for (let tabs = 0; ; tabs++) {
    const key = await control?.evaluate((element) => {
      if (element === document.activeElement) return undefined;
      const isBehind =
        element.compareDocumentPosition(document.activeElement as Node) === Node.DOCUMENT_POSITION_FOLLOWING;
      return isBehind ? "Shift+Tab" : "Tab";
    });
    if (key === undefined) break;
    if (tabs === TABS_MAX) throw new Error(`the Tab key does not reach ${JSON.stringify(move)}`);
    await page.keyboard.press(key);
  }
  if (typeof move === "string") return page.keyboard.press("Enter");
  await page.keyboard.press("Home");
  while (Number(await control?.inputValue()) < move[1]) await page.keyboard.press("ArrowRight");
};
