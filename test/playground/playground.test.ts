// tier: more
/**
 * The playground in Chromium. Each chapter is played to its end, and after each move the page must show the hash of all events
 * that the same moves give in Node.js, with the server's hash functions. So nothing on the page is staged.
 */
import { readFileSync } from "node:fs";
import { Session } from "node:inspector/promises";
import { gzipSync } from "node:zlib";
import { createPrimitives } from "@kvorum/client/internal";
import { chapters, sources, type ChapterId } from "@kvorum/playground";
import type { BrowserContextOptions, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { isLong } from "../../packages/core/test/counts.js";
import { play, plays } from "../../packages/playground/test/moves.js";
import { looks, openPage, useBrowser, type ConsolePage } from "../support/browser.js";
import { controlOf, keyboard, mouse, type Hand } from "./hands.js";
import { servePlayground, type Site } from "./site.js";

const COMPRESSED_BYTES_MAX = 530_000;
const ids = Object.keys(chapters) as ChapterId[];

interface State {
  readonly digest: string;
  readonly told: string;
}

/** Each chapter in Node.js: its state after each move, and the files of which a function ran during the moves. */
const inNode = new Map<ChapterId, { readonly states: readonly State[]; readonly ran: readonly string[] }>();
let site: Site;

useBrowser();
beforeAll(async () => {
  site = await servePlayground();
  const primitives = await createPrimitives();
  const session = new Session();
  session.connect();
  await session.post("Profiler.enable");
  await session.post("Profiler.startPreciseCoverage", { callCount: true });
  for (const id of ids) {
    const chapter = new chapters[id].Chapter(primitives);
    // Sets the counts to zero, so that the preparations do not count.
    await session.post("Profiler.takePreciseCoverage");
    const states = plays[id].map((move) => {
      play(chapter, move);
      return { digest: chapter.cluster.world.digest.value, told: chapter.told };
    });
    const { result } = await session.post("Profiler.takePreciseCoverage");
    const ran = result.filter(({ functions }) => functions.some(({ ranges }) => (ranges[0]?.count ?? 0) > 0));
    inNode.set(id, { states, ran: ran.map(({ url }) => url.replace(/.*\/core\/dist\/(.*)\.js$/, "$1.ts")) });
  }
  session.disconnect();
});
afterAll(() => site.close());

const open = (id: ChapterId, look: BrowserContextOptions): Promise<ConsolePage> => openPage(`${site.url}#${id}`, look);

function stateOf(page: Page): Promise<State> {
  return page.evaluate(() => ({
    digest: document.querySelector("#digest")?.textContent ?? "",
    told: document.querySelector(".told")?.textContent ?? "",
  }));
}

async function skip(page: Page, hand: Hand): Promise<void> {
  if (await controlOf(page, "Skip ahead").isEnabled()) await hand(page, "Skip ahead");
}

const readers: readonly (readonly [name: string, BrowserContextOptions, Hand])[] = [
  ["mouse-light", looks.light, mouse],
  [
    "keyboard-phone-dark",
    { viewport: { width: 360, height: 740 }, colorScheme: "dark", reducedMotion: "reduce" },
    keyboard,
  ],
];

describe.each(readers)("a reader with %s", (name, look, hand) => {
  let opened: ConsolePage;
  beforeAll(async () => {
    opened = await open("partition", look);
  });
  afterAll(() => opened.page.close());

  // In one page and in order: the link at the end of each chapter leads to the next.
  const played = isLong || hand === mouse ? ids : ids.slice(0, 2);
  it.each(played)("plays %s to its end, with the same states as in Node.js", async (id) => {
    const { page } = opened;
    await page.getByRole("heading", { name: chapters[id].question }).waitFor();
    await hand(page, "Pause");
    // Its time has run since it was opened.
    if (id === "free-play") await hand(page, "Start over");
    const states: State[] = [];
    for (const move of plays[id]) {
      await hand(page, move);
      await skip(page, hand);
      states.push(await stateOf(page));
      expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(look.viewport?.width);
    }
    expect(states).toEqual(inNode.get(id)?.states);
    await opened.check();
    await opened.picture(`${id}-${name}`);
    const next = ids[ids.indexOf(id) + 1];
    if (next !== undefined) await hand(page, `Next: ${chapters[next].name}`);
  });
});

describe("the playground", () => {
  it.each(ids)("names only source files that run in %s, and serves them", async (id) => {
    const paths = Object.keys(sources[id]);
    expect(paths.filter((path) => inNode.get(id)?.ran.includes(path) !== true)).toEqual([]);
    for (const path of paths) {
      const served = await fetch(`${site.url}source/${path}.txt`);
      expect(await served.text()).toBe(readFileSync(`packages/core/src/${path}`, "utf8"));
    }
    // The measurement tells chapters apart.
    expect(inNode.get("gossip")?.ran).not.toContain("merging/read/merge.ts");
  });

  it("gets to the same state when it is played frame by frame, and shows a message's fields", async () => {
    const opened = await open("vector-clocks", looks.dark);
    const { page } = opened;
    await page.getByLabel("Speed").selectOption("fast");
    await mouse(page, "Write both at once");
    await controlOf(page, "Merge").waitFor();
    expect(await stateOf(page)).toEqual(inNode.get("vector-clocks")?.states[0]);
    await page.locator(".messages button").nth(1).click();
    await page.keyboard.press("ArrowUp");
    expect(await page.locator(".fields").textContent()).toContain('"writer":"Alice"');
    await opened.check();
    await page.close();
  });

  it("steps from message to message, which stand still with reduced motion: the README's picture", async () => {
    const opened = await open("preference-list", { ...looks.light, reducedMotion: "reduce" });
    const { page } = opened;
    for (const move of ["Pause", "Put milk in the cart", "Skip ahead", "Kill n6", "Next message"])
      await mouse(page, move);
    const parcels = page.locator(".parcel");
    const places = (): Promise<unknown[]> =>
      parcels.evaluateAll((all) => all.map((each) => each.getAttribute("transform")));
    expect((await parcels.allTextContents()).sort()).toEqual(["copy", "copy + hint"]);
    await page.mouse.move(0, 0);
    await opened.picture("playground");
    const before = await places();
    await mouse(page, "Next message");
    expect(await page.locator(".messages li.arrived:not(.earlier)").count()).toBe(2);
    // The other one has flown on, and is drawn where it was.
    expect((await places()).filter((place) => before.includes(place))).toHaveLength(1);
    await page.close();
  });

  it("loads only its own few files, under 530 kB compressed, and may connect to nothing", async () => {
    site.requests.length = 0;
    const { page } = await open("quorums", looks.light);
    await mouse(page, "Write, then read");
    const answer = await page.evaluate(() =>
      fetch("./").then(
        () => "sent",
        () => "refused",
      ),
    );
    expect(answer).toBe("refused");
    expect(site.requests.filter((path) => !site.files.has(path))).toEqual([]);
    const bytes = [...site.files.values()].reduce((sum, file) => sum + gzipSync(file).length, 0);
    expect(bytes).toBeLessThan(COMPRESSED_BYTES_MAX);
    await page.close();
  });
});
