/** The views of the console that are checked in every look, and how each is reached. */
import type { ConsolePage } from "../support/browser.js";
import type { Cluster } from "../support/cluster.js";

export interface Scene {
  /** Of the picture. */
  readonly name: string;
  /** The address after the `#`. */
  readonly at: string;
  /** Appears when the page has its data. */
  readonly shows: string | RegExp;
  /** Done on the page before it is checked. */
  readonly first?: (page: ConsolePage["page"], cluster: Cluster) => Promise<void>;
  /** Only for the pictures: another test checks the same. */
  readonly isExtra?: boolean;
}

export const scenes: readonly Scene[] = [
  { name: "cluster", at: "/cluster", shows: /B free/ },
  {
    name: "conflict-json",
    at: "/conflicts/carts/customer-8812",
    shows: "1 conflict to resolve",
    first: (page) => page.locator(".rows a").first().waitFor({ state: "attached" }),
  },
  { name: "todos-questions", at: "/conflicts/lists/summer-trip", shows: "Always take the newest", isExtra: true },
  { name: "todos-carried", at: "/conflicts/lists/moving", shows: "applications read this", isExtra: true },
  {
    name: "todos-merging",
    at: "/conflicts?merges=true&bucket=lists",
    shows: "don't need to resolve these",
    isExtra: true,
  },
  { name: "todos-list", at: "/data/lists", shows: "2 conflicts", isExtra: true },
  { name: "todos-key", at: "/data/lists/summer-trip", shows: "Always take the newest", isExtra: true },
  { name: "todos-merged", at: "/data/lists/garden", shows: "merge automatically", isExtra: true },
  { name: "conflict-three", at: "/conflicts/profiles/mara@example.org", shows: "without a conflict", isExtra: true },
  {
    name: "conflict-rule",
    at: "/conflicts",
    shows: "mobile-sync",
    isExtra: true,
    async first(page) {
      await page.getByRole("button", { name: "Resolve many with a rule…" }).click();
      await page.getByText("It resolves 4 keys").waitFor();
    },
  },
  { name: "conflict-text", at: "/conflicts/pages/returns-policy", shows: "1 conflict to resolve" },
  { name: "data-bucket", at: "/data/carts", shows: "customer-8812", first: previewed },
  { name: "data-start", at: "/data", shows: "13 keys", isExtra: true },
  { name: "data-json", at: "/data/carts/alice", shows: "all agree", isExtra: true },
  { name: "data-find", at: "/data?find=ali", shows: "image/svg+xml", isExtra: true },
  {
    name: "data-settings",
    at: "/data/carts",
    shows: "/lines/*/qty",
    isExtra: true,
    first: (page) => page.getByRole("button", { name: "Settings…" }).click(),
  },
  {
    name: "data-key",
    at: "/data/prices/2026-winter",
    shows: "all agree",
    async first(page) {
      await page.locator(".past summary").first().click();
      await page.getByRole("button", { name: "Read it with a trace" }).click();
    },
  },
  { name: "data-consistent", at: "/data/seats", shows: "only one of two concurrent writers succeeds", isExtra: true },
  {
    name: "data-new-consistent",
    at: "/data",
    shows: "13 keys",
    isExtra: true,
    async first(page) {
      await page.getByRole("button", { name: "New bucket…" }).click();
      await page.getByRole("radio", { name: /only one succeed/ }).check();
    },
  },
  { name: "data-overtaken", at: "/data/seats/12a", shows: "all agree", first: overtake, isExtra: true },
  { name: "data-ordered", at: "/data/orders", shows: "2026-03-02#1042", isExtra: true },
  { name: "data-items", at: "/data/orders/mara", shows: "1 conflict", isExtra: true },
  { name: "data-item", at: "/data/orders/mara?sort=2026-03-02%231042", shows: "all agree", isExtra: true },
  {
    name: "conflict-item",
    at: "/conflicts/orders/mara?sort=2026-11-30%232210",
    shows: "conflict to resolve",
    isExtra: true,
  },
  { name: "data-table", at: "/data", shows: "Music", first: openTable, isExtra: true },
  { name: "traffic", at: "/traffic", shows: "prices/2026-winter" },
  {
    name: "slow-request",
    at: "/traffic",
    shows: "prices/2026-winter",
    async first(page) {
      await page
        .getByRole("link", { name: /^(GET|PUT) / })
        .first()
        .click();
      await page.getByText("Replicas of the key").waitFor();
    },
  },
  { name: "conflict-file", at: "/conflicts/media/logo.svg", shows: "Take version A" },
];

/** Saves an edit of the seat after a program has taken it. */
export async function overtake(page: ConsolePage["page"], cluster: Cluster): Promise<void> {
  await page.getByRole("textbox", { name: "Value" }).fill('{ "passenger": "Ada" }');
  const headers = { "content-type": "application/json", "kvorum-writer": "check-in" };
  await cluster.node(1).http.put("/v1/kv/seats/12a", '{"passenger":"Bruno"}', headers);
  await page.keyboard.press("Control+Enter");
  await page.getByText("Your change is not saved.").waitFor();
}

export async function openTable(page: ConsolePage["page"]): Promise<void> {
  await page.getByRole("link", { name: /^Music/ }).click();
  await page.getByText("Blue in Green").waitFor();
}

/** Waits until the carts have their previews. */
async function previewed(page: ConsolePage["page"]): Promise<void> {
  await page.locator(".keys-list code").nth(12).waitFor();
  await page.getByRole("row", { name: /^hiro .*lamp-brass.* 205 B .* in 7 d$/ }).waitFor();
}
