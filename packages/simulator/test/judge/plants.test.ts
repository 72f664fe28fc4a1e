// tier: more
/** Tests the tests: every injected bug is found, by random seeds or by a scenario written for it (known disasters 31 to 33). */
import { injectedBugs, type InjectedBug } from "@kvorum/core";
import { describe, expect, it } from "vitest";
import { count } from "../../../core/test/counts.js";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { drawScript } from "../../src/run/script.js";
import { run } from "../../src/run/runner.js";
import { scenarios } from "../../src/scenarios/all.js";
import { registerReceipts } from "../../src/scenarios/register-receipts.js";
import { registers } from "../../src/scenarios/registers.js";
import { linkedScenarios } from "../../src/sites/scenarios/all.js";
import { indexBugs } from "../../src/world/index-bugs.js";

/** Bugs that nearly every run detects. The others need more seeds (see decision 10) and have scenarios of their own (scenarios.test.ts). */
const common: readonly InjectedBug[] = [
  "ack-before-flush",
  "context-covers-unseen",
  "blind-replaces",
  "quorum-counts-twice",
  "retry-mints-second-dot",
];

/** Too rare for random runs. Only scenarios find them, as they do the mistakes of registers. */
const directedOnly: readonly InjectedBug[] = [
  "one-source-is-enough",
  "serves-before-data",
  "copy-given-up-unchecked",
  "one-holder-is-enough",
  "copy-verified-in-cache",
  "leaves-with-copies",
  "stale-ring-accepted",
  "previous-epoch-served",
  "list-without-epoch",
  "index-without-epoch",
  "unheard-owner-is-removed",
  "proposal-ignored",
  "step-waits-for-all",
  "old-copy-believed",
  "disk-reports-out-of-order",
  "unproven-time-believed",
  "removed-owners-forgotten",
  "touch-is-a-write",
  "permits-not-asked",
  "unread-request-doubted",
  "expired-winner-forgotten",
  "abort-without-compare-and-set",
  "checked-key-without-intent",
  "unlisted-intent-applied",
  "published-before-chosen",
  "stream-page-overwritten",
  "stream-repeats-not-skipped",
  "range-takes-copy-for-vote",
  "unchosen-tombstone-unlisted",
  "pages-merged-past-shortest",
  "range-while-filled",
  "partition-not-covered",
  "votes-before-refill",
  "refill-copies-promise",
  "unconfirmed-folder-votes",
  "fallback-keeps-what-it-knows",
  "operations-stay-behind",
  "unheld-not-named",
  "journal-lost-at-restart",
  "journal-in-later-batch",
  "fast-path-skips-journal",
  "repair-skips-journal",
  "loser-skips-journal",
  "receipt-needs-state",
  "noted-after-sending",
  "note-ends-early",
  "actors-not-asked",
];
/** They change no answer. world/bytes-read.test.ts finds them. */
const costly: readonly InjectedBug[] = ["page-scans", "start-scans"];
/** sites.test.ts finds them. */
const ofLinks = linkedScenarios.flatMap(({ finds }) => Object.keys(finds));
const others = (Object.keys(injectedBugs) as InjectedBug[]).filter(
  (plant) =>
    ![
      ...common,
      ...costly,
      ...ofLinks,
      ...directedOnly,
      ...[...registers, ...registerReceipts].flatMap(({ finds }) => finds),
    ].includes(plant),
);

async function firstSeedThatFinds(plant: InjectedBug, seedsMax: number): Promise<number | undefined> {
  for (let seed = 1; seed <= seedsMax; seed++) {
    const { violations } = await run(drawScript(seed), { primitives, plants: new Set([plant]) });
    if (violations.length > 0) return seed;
  }
  return undefined;
}

describe("injected bugs", () => {
  it.each(common)("%s is found by one of the first seeds", { timeout: 120_000 }, async (plant) => {
    expect(await firstSeedThatFinds(plant, 10)).toBeDefined();
  });

  it.each(count(0, 1) ? others : [])("%s is found within 200 seeds", { timeout: 900_000 }, async (plant) => {
    expect(await firstSeedThatFinds(plant, 200)).toBeDefined();
  });

  it("are each found by seeds or by a scenario directed at them", () => {
    const directed = new Set(scenarios.flatMap(({ finds }) => finds));
    const seen = new Set([...common, ...costly, ...ofLinks, ...directed]);
    expect(Object.keys({ ...injectedBugs, ...indexBugs }).filter((plant) => !seen.has(plant as InjectedBug))).toEqual(
      [],
    );
  });
});
