// tier: more
/**
 * Every page of the console, in light, in dark and on a phone: axe finds no mistake, and the page contacts no other host and breaks no rule of its policy.
 * `npm run screenshots` also writes a picture of each into docs/console.
 */
import { beforeAll, expect, test } from "vitest";
import { looks, openConsole, useBrowser, type ConsolePage, type Look } from "../support/browser.js";
import { useCluster } from "../support/cluster.js";
import { useProcesses } from "../support/node-host.js";
import { kvorum } from "../support/program.js";
import { DEADLINE_MS } from "../support/until.js";
import { testDataPage } from "./data-page.js";
import { testEditing } from "./editing.js";
import { fillSample } from "./sample.js";
import { scenes } from "./scenes.js";
import { testTablePages } from "./table-pages.js";

useProcesses("n1", "n4");

/** Every request is slow, so that there are traces to show. */
const cluster = useCluster({ count: 4, hasDynamodb: true, flags: ["--slow-request", "1ms"], hasAllPartitions: true });
useBrowser();

beforeAll(() => fillSample(cluster().node(0)));

/** Keys are hot for a minute at most, so each scene that shows them asks for them itself. */
async function browse(): Promise<void> {
  for (let index = 0; index < 24; index++)
    await cluster()
      .node(index % 4)
      .http.get(index % 3 === 0 ? "/v1/kv/carts/alice" : "/v1/kv/prices/2026-winter");
}

const allLooks = Object.keys(looks) as Look[];
const takesPictures = process.env["KVORUM_SCREENSHOTS"] !== undefined;
const all = scenes
  .filter(({ isExtra = false }) => takesPictures || !isExtra)
  .flatMap((scene) => [
    { ...scene, look: "light" as const, title: "light and dark" },
    { ...scene, look: "phone" as const, title: "phone" },
  ]);

test.each(all)("$name, $title", async ({ name, at, shows, look, first }) => {
  if (at === "/traffic") await browse();
  const opened = await openConsole(cluster().node(0), at, look);
  await opened.page.getByText(shows).first().waitFor();
  await first?.(opened.page, cluster());
  await opened.picture(`${name}-${look}`);
  await opened.check();
  // Only the style sheet knows the colour scheme, so the page need not be opened again.
  if (look === "light") {
    const background = () => opened.page.evaluate(() => getComputedStyle(document.documentElement).backgroundColor);
    const light = await background();
    await opened.page.emulateMedia({ colorScheme: "dark" });
    await expect.poll(background, { timeout: DEADLINE_MS }).not.toBe(light);
    await opened.picture(`${name}-dark`);
    await opened.check();
  }
  await opened.page.context().close();
});

// They share this cluster and browser, which take longer to start than most tests take to run.
testDataPage(cluster);
testTablePages(cluster);
testEditing(cluster);

// The last test, because it kills members.
test("the verdict follows a member that dies, and is withdrawn when the console's own node does (I301)", async () => {
  const shownLooks: readonly Look[] = takesPictures ? allLooks : ["light"];
  const opened = await Promise.all(shownLooks.map((look) => openConsole(cluster().node(0), "/cluster", look)));
  const inEach = async (name: string, act: (page: ConsolePage["page"]) => Promise<unknown>): Promise<void> => {
    for (const [at, each] of opened.entries()) {
      await act(each.page);
      await each.picture(`${name}-${shownLooks[at]}`);
      await each.check();
    }
  };
  const run = (...args: string[]) => kvorum([...args, "--url", cluster().node(0).http.url]);
  await cluster().node(3).kill();
  await cluster().sees("n4", "down");
  await inEach("cluster-down", async (page) => {
    await page.getByRole("heading", { name: "Reads and writes are working, with only 2 of 3 replicas" }).waitFor();
    await page.getByText(/^n4 has not responded for/).waitFor();
    await page.getByRole("row", { name: /^n3 up\b.*B free/ }).waitFor();
    await page.getByRole("img", { name: /2 of 3 replicas are reachable in 192 partitions/ }).waitFor();
  });
  await inEach("cluster-plan", async (page) => {
    await page.getByRole("button", { name: "Plan a change…" }).click();
    await page.getByText(`kvorum remove --url ${cluster().node(0).http.url} n4`).waitFor();
    await page.getByText("some keys have only 2 of 3 copies").waitFor();
    await page.getByRole("radio", { checked: true }).press("Enter");
    expect(await page.getByRole("button", { name: "Remove n4" }).isEnabled()).toBe(true);
  });
  await inEach("cluster-waiting", async (page) => {
    await page.keyboard.press("Escape");
    await run("leave", "n3");
    await page.getByText(/^Rebalancing waits for n4 \(\d+ partitions\)/).waitFor();
  });
  expect((await run("status")).stdout.toString()).toMatch(/^not settled: rebalancing waits for n4 .* --cancel n3$/m);
  const page = opened[0]?.page as ConsolePage["page"];
  await page.getByRole("button", { name: "Let n3 stay…" }).click();
  await page.getByRole("button", { name: "Let n3 stay", exact: true }).click();
  await page.getByText("n3 stays.").waitFor();
  expect((await run("leave", "n3", "--cancel")).stderr).toContain("n3 is not leaving");
  await cluster().node(0).kill();
  await inEach("cluster-lost", async (page) => {
    await page.getByRole("link", { name: "Open n2" }).waitFor();
    expect(await page.locator(".stale .verdict h2").textContent()).toBe("The state of the cluster is not known");
  });
});
