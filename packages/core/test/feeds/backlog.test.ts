/** A cursor passes only what has crossed, in any order of batches, failures and rewinds (I647). */
import { expect, test } from "vitest";
import { Rng } from "../../src/base/rng.js";
import { Backlog, FeedReading, isFailing } from "../../src/feeds/backlog.js";
import { hasPassed } from "../../src/feeds/feed.js";
import { count } from "../counts.js";

const START = { instance: 1, bucket: "b", pass: 0, reached: 0n, end: 0n, mark: 0, count: 0 };
const RULE = { bytes: 100, stateBytes: 100, askedBytes: 0 };

/** Change number n, from 1, has the digest n in every feed. */
function read(backlog, feed, keys: number[], limit: number) {
  const all = keys.map((key, at) => ({
    number: BigInt(at + 1),
    id: Uint8Array.of(key),
    digest: BigInt(at + 1),
    bytes: 1,
  }));
  const entries = all.slice(Number(feed.read.reached)).slice(0, limit);
  backlog.add(feed, entries, { ...START, reached: entries.at(-1)?.number ?? feed.read.reached }, 0);
}

test("no cursor passes a change that has not crossed, and all reach the end", () => {
  for (let seed = 0; seed < count(200, 5_000); seed++) {
    const rng = new Rng(seed);
    const backlog = new Backlog();
    const feeds = [new FeedReading(START), new FeedReading(START)];
    const keys = Array.from({ length: 40 }, () => rng.below(5));
    const crossing = [];
    const arrived = [0, 0, 0, 0, 0];
    for (let step = 0; step < 300; step++) {
      const isFaulty = step < 100;
      const nowMs = step * 3_600_000;
      read(backlog, feeds[step % 2], keys, rng.below(3));
      if (isFaulty && rng.chance(0.05)) feeds[rng.below(2)].rewind();
      if (rng.chance(0.4)) crossing.push(...backlog.take(nowMs, RULE));
      for (const key of crossing.splice(rng.below(crossing.length + 1), 1)) {
        const digests = key.namings.map(({ digest }) => digest);
        if (isFaulty && rng.chance(0.5)) backlog.retry(key, nowMs, "failed");
        else {
          arrived[key.id[0]] = Math.max(arrived[key.id[0]], ...digests.map(Number));
          backlog.crossed(key, digests);
        }
      }
      const passed = keys.slice(0, Math.max(...feeds.map(({ crossed }) => Number(crossed.reached))));
      if (passed.some((key, at) => arrived[key] <= at)) expect.fail(`seed ${seed}, step ${step}`);
      // A feed has only the last change of each key, so a span may pass the earlier ones (I1061).
      const cursors = step % 7 === 0 ? backlog.progress(feeds) : [];
      const isPassed = (at: number) => cursors.some((cursor) => hasPassed(cursor, BigInt(at + 1)));
      if (keys.some((key, at) => at === keys.lastIndexOf(key) && arrived[key] <= at && isPassed(at)))
        expect.fail(`a span of seed ${seed}, step ${step}`);
    }
    expect([backlog.size, ...feeds.map(({ crossed }) => crossed.reached)]).toEqual([0, 40n, 40n]);
  }
});

test("a key that fails holds the cursor back and takes one place, while later keys cross", () => {
  const backlog = new Backlog();
  const feed = new FeedReading(START);
  const keys = Array.from({ length: 200 }, (_, at) => (at % 2 === 0 ? 0 : at));
  let crossed = 0;
  for (let step = 0; step < 100; step++) {
    read(backlog, feed, keys, 2);
    for (const key of backlog.take(step * 10_000, RULE)) {
      if (key.id[0] === 0) backlog.retry(key, step * 10_000, "refused");
      else backlog.crossed(key, [BigInt(1_000 + crossed++)]);
    }
  }
  expect([crossed, backlog.size, feed.crossed.reached]).toEqual([100, 1, 0n]);
  expect(backlog.keys.filter(isFailing)).toMatchObject([{ problem: "refused", namings: { length: 1 } }]);
  expect(backlog.progress([feed])[0].spans).toEqual([
    { after: 0n, last: 198n },
    { after: 199n, last: 200n },
  ]);
  backlog.crossed(backlog.take(Infinity, RULE)[0], []);
  expect(feed.crossed.reached).toBe(200n);
});
