/** Which peers count as late, slow and silent, and when they are pinged (I1400, I1401). */
import { expect, test } from "vitest";
import { NO_REPORT, type PeerReport } from "../../src/base/promptness.js";
import { SlowPeers } from "../../src/base/slow-peers.js";
import { Timeline } from "../node/timeline.js";

/** Peers that answer requests and pings after their `delayMs`. */
function watching(count: number) {
  const timeline = new Timeline();
  const own = { pausedUntilMs: 0, timers: 0 };
  const after = (delayMs: number, run: () => void): (() => void) => {
    own.timers++;
    return timeline.after(delayMs, () =>
      timeline.nowMs < own.pausedUntilMs ? after(own.pausedUntilMs - timeline.nowMs, run) : run(),
    );
  };
  const judge: SlowPeers = new SlowPeers({
    clock: { monotonicMs: () => timeline.nowMs, after },
    peers: () => peers.map(({ promptness }) => promptness),
  });
  const peerOf = () => {
    const peer = {
      delayMs: (): number => 1,
      report: NO_REPORT as PeerReport,
      pings: 0,
      isDown: false,
      promptness: judge.add({
        ping: (done) => {
          peer.pings++;
          after(peer.delayMs(), () => done(peer.report));
          return true;
        },
        isDown: (): boolean => peer.isDown,
        whileBehind: () => {},
      }),
    };
    return peer;
  };
  const peers = Array.from({ length: count }, peerOf);
  let requests = 0;
  /** Sends each peer a request every 10 ms. Returns the highest rank that each has had meanwhile, and who has been slow. */
  const load = (forMs: number) => {
    const ranks = peers.map(() => 0);
    const slow = peers.map(() => false);
    for (let ms = 0; ms < forMs; ms += 10) {
      for (const [at, { promptness, delayMs, report }] of peers.entries()) {
        const id = ++requests;
        promptness.asked(id);
        after(delayMs() + report.diskMs, () => promptness.answered(id));
        ranks[at] = Math.max(ranks[at]!, promptness.rank);
        slow[at] ||= promptness.isSlow;
      }
      timeline.run(10);
    }
    return { ranks, slow };
  };
  const pings = (): number => peers.reduce((sum, peer) => sum + peer.pings, 0);
  return { timeline, own, judge, peers, first: peers[0]!, load, pings };
}

test("prompt peers are never pinged, and the timer ends with the requests", () => {
  const { timeline, own, load, pings } = watching(4);
  load(5_000);
  timeline.run(100);
  const { timers } = own;
  timeline.run(60_000);
  expect([pings(), own.timers]).toEqual([0, timers]);
});

test("a peer that hangs is late within 120 ms, slow within 350, and silent only after 700", () => {
  const { first, load } = watching(4);
  load(1_000);
  first.delayMs = () => 60_000;
  load(120);
  expect(first.promptness).toMatchObject({ isLate: true, isSlow: false });
  load(230);
  expect(first.promptness).toMatchObject({ isSlow: true, isSilent: false });
  load(350);
  expect(first.promptness.isSilent).toBe(false);
  load(100);
  expect(first.promptness.isSilent).toBe(true);
});

test("a silent peer's delayed requests give it one brief chance, however many they are", () => {
  const { timeline, first, load } = watching(4);
  load(1_000);
  first.delayMs = () => 60_000;
  // Each ping times out.
  first.promptness.line.ping = (done) => {
    timeline.after(700, () => done(undefined));
    return true;
  };
  load(3_000);
  expect(first.promptness.isSilent).toBe(true);
  for (let requests = 0; requests < 3; requests++) first.promptness.heardFrom();
  expect(first.promptness.isSilent).toBe(false);
  load(250);
  expect(first.promptness.isSilent).toBe(true);
});

test("a peer that limps stays slow between its pauses, and is never silent", () => {
  const { timeline, first, load } = watching(3);
  first.delayMs = () => Math.max(1, 500 - (timeline.nowMs % 600));
  load(1_200);
  for (let ms = 0; ms < 20_000; ms += 10) {
    load(10);
    expect(first.promptness).toMatchObject({ isSlow: true, isSilent: false });
  }
});

test("one short pause makes a peer late, but moves no role", () => {
  const { timeline, first, load } = watching(3);
  const untilMs = timeline.nowMs + 180;
  first.delayMs = () => Math.max(1, untilMs - timeline.nowMs);
  expect(load(2_000)).toEqual({ ranks: [2, 0, 0], slow: [false, false, false] });
  expect(first.promptness.rank).toBe(0);
});

test("a slow disk counts, although its node answers pings at once", () => {
  const { first, load } = watching(3);
  first.report = { diskMs: 150, isSlow: false };
  expect(load(1_000).slow).toEqual([true, false, false]);
});

test.each([100, 400, 2_000])("if all peers take about %i ms, none is slow", (delayMs) => {
  const { peers, load } = watching(5);
  load(1_000);
  let draws = 0;
  for (const peer of peers) peer.delayMs = () => delayMs * (0.5 + ((++draws * 37) % 100) / 100);
  expect(load(30_000).slow).toEqual(peers.map(() => false));
});

test("a single peer is never slow, because there is no better one", () => {
  const { first, load } = watching(1);
  first.delayMs = () => 500;
  expect(load(5_000).ranks).toEqual([0]);
});

test("a pause of the judging process counts against nobody", () => {
  const { timeline, own, first, load } = watching(3);
  first.promptness.suspect();
  load(20);
  own.pausedUntilMs = timeline.nowMs + 5_000;
  timeline.run(5_000);
  expect(load(1_000).ranks).toEqual([0, 0, 0]);
  expect(first.promptness.isSilent).toBe(false);
});

test("a peer that has recovered is prompt after three seconds, and after six if it was slow again", () => {
  const { first, load } = watching(3);
  for (const holdMs of [3_000, 6_000]) {
    first.delayMs = () => 300;
    load(2_000);
    first.delayMs = () => 1;
    load(holdMs);
    expect(first.promptness.isSlow).toBe(true);
    load(1_000);
    expect(first.promptness.rank).toBe(0);
  }
});

test.each(["idle", "down"])("the pings of a slow peer end when the process is %s", (why) => {
  const { timeline, first, load, pings } = watching(3);
  first.delayMs = () => 300;
  load(2_000);
  first.isDown = why === "down";
  timeline.run(why === "down" ? 500 : 12_000);
  const before = pings();
  timeline.run(60_000);
  expect([pings(), first.promptness.rank]).toEqual([before, 0]);
});

test("a write waits for a ping only if the peer has not answered one lately", () => {
  const { timeline, first } = watching(3);
  expect(first.promptness.isChecked(timeline.nowMs)).toBe(false);
  for (let ms = 0; ms < 7_000; ms += 100) {
    timeline.run(100);
    expect(first.promptness.isChecked(timeline.nowMs)).toBe(true);
  }
  expect(first.pings).toBe(11);
  timeline.run(2_000);
  first.report = { diskMs: 0, isSlow: true };
  expect(first.promptness.isChecked(timeline.nowMs)).toBe(false);
  timeline.run(1);
  expect(first.promptness.isSlow).toBe(true);
});

test("hedges are limited to a twentieth of the reads", () => {
  const { judge } = watching(2);
  while (judge.takeHedge());
  let hedges = 0;
  for (let reads = 0; reads < 2_010; reads++) {
    judge.countRead();
    if (judge.takeHedge()) hedges++;
  }
  expect(hedges).toBe(100);
});

test("a ping that is sent between two ticks of the timer also has 700 ms", () => {
  const { timeline, first, peers } = watching(3);
  peers[1]!.promptness.asked(1);
  timeline.run(19);
  first.delayMs = () => 60_000;
  first.promptness.isChecked(timeline.nowMs);
  timeline.run(699);
  expect(first.promptness.isSilent).toBe(false);
  timeline.run(21);
  expect(first.promptness.isSilent).toBe(true);
});
