// tier: more
/**
 * The playground in Chromium. Each chapter is played to its end, and after each move the page must show the hash of all events
 * that the same moves give in Node.js, with the server's hash functions. So nothing on the page is staged.
 */
import { readFileSync } from "node:fs";
import { Session } from "node:inspector/promises";
import { gzipSync } from "node:zlib";
import { createPrimitives } from "@kvorum/client/internal";
import { Rng } from "@kvorum/core";
import { chapters, sources, type Chapter, type ChapterId } from "@kvorum/playground";
import type { BrowserContextOptions, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { count, isLong } from "../../packages/core/test/counts.js";
import { apart, play, plays, randomMove, STEP, type Move } from "../../packages/playground/test/moves.js";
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

type Reader = readonly [name: string, BrowserContextOptions, Hand];

const readers: readonly [Reader, Reader] = [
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

/** Opens free play with its clock stopped at the beginning. `make` and `prepare` make moves as `play` does. */
async function openFreePlay(look: BrowserContextOptions, hand: Hand) {
  const opened = await open("free-play", look);
  const { page } = opened;
  const makeWith = async (by: Hand, moves: readonly Move[]): Promise<void> => {
    for (const move of moves) {
      await by(page, move);
      await skip(page, by);
    }
  };
  // To reach a control with the Tab key takes long, so the short run uses the mouse for what is not under test.
  const prepare = (...moves: readonly Move[]): Promise<void> => makeWith(isLong ? hand : mouse, moves);
  await prepare("Pause", "Start over");
  return { opened, page, prepare, make: (...moves: readonly Move[]) => makeWith(hand, moves) };
}

/** For each node under "On the disks", the cart and the clock of each version, without counters that are zero. */
function disksOf(page: Page): Promise<Record<string, string[]>> {
  return page.locator(".disks li").evaluateAll((nodes) => {
    const entries = nodes.map((node) => [
      node.querySelector(".chip")?.textContent,
      [...node.querySelectorAll(".version")].map((version) =>
        [...version.querySelectorAll("b, .chip")]
          .map(({ textContent }) => textContent.replace(" (ahead)", ""))
          .filter((text) => !text.endsWith(": 0"))
          .join(" | "),
      ),
    ]);
    return Object.fromEntries(entries) as Record<string, string[]>;
  });
}

describe("a conflict in free play", () => {
  const [byMouse, byKeyboard] = readers;
  it.each([
    ["the README's picture", ...byMouse],
    ["the keyboard", ...byKeyboard],
  ])("shows its siblings and clocks, and is resolved on every replica, with %s", async (_, name, look, hand) => {
    const { opened, page, prepare, make } = await openFreePlay(look, hand);
    const verdict = page.locator(".disks [role=status]");
    const stepUntil = async (text: string): Promise<void> => {
      for (let left = 100; left > 0 && (await verdict.textContent())?.includes(text) !== true; left--)
        await prepare(STEP);
      expect(await verdict.textContent()).toContain(text);
    };
    const focused = (): Promise<unknown> => page.evaluate(() => document.activeElement?.ariaLabel);
    const ofAlice = "2 milk, 1 bread | n3: 3";
    const ofBob = "2 milk | n2: 1 | n3: 1";

    await prepare(...apart("n2"));
    expect(await disksOf(page)).toMatchObject({ n3: [ofAlice], n2: [ofBob] });
    await prepare("Reconnect n2");
    await stepUntil("All 3 replicas keep v3 and v4 as siblings");
    const both = [ofAlice, ofBob];
    expect(await disksOf(page)).toMatchObject({ n3: both, n2: both, n5: both });

    await make("Alice: Read");
    const conflict = page.getByRole("region", { name: "Alice's conflict" });
    expect(await conflict.textContent()).toContain(
      "v3 is ahead in the counter of n3 (3 > 1) and v4 in the counter of n2 (1 > 0). So they are concurrent",
    );
    const drafts: unknown[] = [];
    for (const way of ["Merge", "Last write wins", "Use a rule"]) {
      await hand(page, `Alice: ${way}`);
      drafts.push(await conflict.locator(".draft b").textContent());
    }
    expect(drafts).toEqual(["2 milk, 1 bread", "2 milk", "3 milk, 1 bread"]);
    await page.mouse.move(0, 0);
    await opened.picture(hand === mouse ? "playground" : `conflict-${name}`);
    await make("Alice: By hand", ["Alice: bread", 2]);
    await opened.check();
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(look.viewport?.width);

    // The write-back reaches the replica that is cut off only later.
    await prepare("Cut off n2");
    await page.getByLabel("Speed").selectOption("fast");
    await mouse(page, "Play");
    await hand(page, "Alice: Write it back");
    await page.locator('[aria-label="Alice: Close"]:focus').waitFor();
    await verdict.getByText("v5 has reached 2 of 3 replicas. n2 is behind.").waitFor();
    await mouse(page, "Pause");
    const resolved = ["2 milk, 2 bread | n2: 1 | n3: 4"];
    expect(await disksOf(page)).toMatchObject({ n3: resolved, n2: both, n5: resolved });
    await opened.picture(`written-back-${name}`);
    await opened.check();
    await prepare("Reconnect n2");
    await stepUntil("All 3 replicas hold v5");
    expect(await disksOf(page)).toMatchObject({ n3: resolved, n2: resolved, n5: resolved });
    await hand(page, "Alice: Close");
    expect(await focused()).toBe("Alice: Read");
    await page.close();
  });

  it("shows what the nodes have on their disks after each of many random moves", async () => {
    const { opened, page, make } = await openFreePlay(looks.light, mouse);
    const twin = new chapters["free-play"].Chapter(await createPrimitives());
    const rng = new Rng(1);
    const first = [...apart("n2"), "Reconnect n2"];
    let conflicts = 0;
    for (let at = 0; at < count(30, 300); at++) {
      const move = first[at] ?? randomMove(twin, rng);
      play(twin, move);
      await make(move);
      expect((await stateOf(page)).digest).toBe(twin.cluster.world.digest.value);
      const shown = Object.entries(await disksOf(page)).flatMap(([node, versions]) =>
        versions.map(
          (version) =>
            `${node} ${version
              .match(/\b\d+\b/g)
              ?.sort()
              .join()}`,
        ),
      );
      expect(shown.sort()).toEqual(numbersOnDisks(twin));
      conflicts += await page.locator(".resolver").count();
    }
    expect(conflicts).toBeGreaterThan(0);
    await opened.check();
    await opened.picture("random");
    await page.close();
  });
});

/** For each version on each disk: the node, with the quantities of the cart and the counters of the clock. */
function numbersOnDisks({ cluster }: Chapter): string[] {
  const lines = cluster.world.names.flatMap((node) =>
    cluster.versionsOn(node).map(({ value, clock }) => {
      const quantities = Object.values(JSON.parse(new TextDecoder().decode(value)) as object);
      const counters = [...clock.entries()].map(([, events]) => events);
      return `${node} ${[...quantities, ...counters].map(String).sort().join()}`;
    }),
  );
  return lines.sort();
}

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

  it("steps from message to message, which stand still with reduced motion", async () => {
    const opened = await open("preference-list", { ...looks.light, reducedMotion: "reduce" });
    const { page } = opened;
    for (const move of ["Pause", "Put milk in the cart", "Skip ahead", "Kill n6", "Next message"])
      await mouse(page, move);
    const parcels = page.locator(".parcel");
    const places = (): Promise<unknown[]> =>
      parcels.evaluateAll((all) => all.map((each) => each.getAttribute("transform")));
    expect((await parcels.allTextContents()).sort()).toEqual(["copy", "copy + hint"]);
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
