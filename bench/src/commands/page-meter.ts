/**
 * Measures interactions inside a page of Chromium: from the input event that a person causes until the browser has drawn the answer. So neither the program that
 * steers the browser nor its way of looking for the answer is part of the time.
 */
import type { BrowserContext, Page } from "playwright-core";

interface Answer {
  readonly selector: string;
  readonly text: string;
}

declare global {
  var meter: {
    result?: Promise<number>;
    /** Milliseconds from `begunMs` until the answer is drawn; it may be there already. */
    since(begunMs: number, answer: Answer): Promise<number>;
    arm(answer: Answer): void;
  };
}

/** Prepares a context: all its pages can be measured. */
export async function addMeter(context: BrowserContext): Promise<void> {
  await context.addInitScript(installMeter);
}

/** Runs inside the page, before its own scripts. */
function installMeter(): void {
  let armed: (Answer & { begunMs?: number; done: (ms: number) => void }) | undefined;
  const isShown = ({ selector, text }: Answer): boolean =>
    Array.from(document.querySelectorAll(selector)).some((each) => each.textContent.includes(text));
  const look = (): void => {
    if (armed?.begunMs === undefined || !isShown(armed)) return;
    const { begunMs, done } = armed;
    armed = undefined;
    // The next frame draws the change, and this message arrives after that frame.
    requestAnimationFrame(() => {
      const { port1, port2 } = new MessageChannel();
      port1.addEventListener("message", () => done(performance.now() - begunMs), { once: true });
      port1.start();
      port2.postMessage("");
    });
  };
  for (const type of ["click", "keydown", "input", "change"])
    addEventListener(type, ({ timeStamp }) => armed && (armed.begunMs ??= timeStamp), { capture: true });
  new MutationObserver(look).observe(document, {
    ...{ subtree: true, childList: true, attributes: true, characterData: true },
  });
  globalThis.meter = {
    since(begunMs, answer) {
      return new Promise((done) => {
        armed = { ...answer, begunMs, done };
        look();
      });
    },
    arm(answer) {
      if (isShown(answer)) throw new Error(`${answer.selector} with "${answer.text}" is there before the interaction`);
      this.result = new Promise((done, fail) => {
        armed = { ...answer, done };
        setTimeout(() => fail(new Error(`${answer.selector} with "${answer.text}" did not appear`)), 30_000);
      });
    },
  };
}

/**
 * Milliseconds from the first input event of `act` until a frame with the answer was drawn: an element that matches `selector` and contains `text`. It must not be
 * there before.
 */
export async function timeOf(page: Page, act: () => Promise<unknown>, selector: string, text = ""): Promise<number> {
  await page.evaluate((answer) => globalThis.meter.arm(answer), { selector, text });
  await act();
  return page.evaluate(() => globalThis.meter.result ?? NaN);
}
