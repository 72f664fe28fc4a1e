/** The risk report names everything that is at risk, and says in one line when nothing is (I56). */
import { describe, expect, it } from "vitest";
import { assessRisk, type MemberRisk, type RiskFacts, type RiskView } from "../../src/replication/risk.js";

const healthy: MemberRisk = {
  upMs: 600_000,
  filling: [],
  damaged: 0,
  hints: 0,
  oldestHintAgeMs: 0,
  tombstones: 0,
  oldestTombstone: undefined,
  compared: [],
  faults: [],
};
const names = ["n1", "n2", "n3"];
const since = (...others: readonly (readonly [string, number])[]): MemberRisk["compared"] =>
  others.map(([name, agoMs]) => ({ name, agoMs }));
const all: Readonly<Record<string, MemberRisk>> = {
  n1: { ...healthy, compared: since(["n2", 10_000], ["n3", 20_000]) },
  n2: { ...healthy, compared: since(["n1", 30_000], ["n3", 40_000]) },
  n3: healthy,
};

function assess(said: Readonly<Record<string, MemberRisk>> = all, more: Partial<RiskFacts> = {}): RiskView {
  const { owners = [names, names] } = more;
  return assessRisk({
    replicas: 3,
    quorum: 2,
    hasFallbacks: true,
    hasConsistent: false,
    members: names.map((name) => ({ name, status: "up", clockAheadMs: 0 })),
    owners,
    voters: owners.map((set) => [set]),
    said: new Map(Object.entries(said)),
    conflicts: 0,
    nowMs: 10_000_000,
    comparedStaleMs: 60_000,
    tombstoneOldMs: 900_000,
    ...more,
  });
}

describe("risk", () => {
  it("names a member whose clock is wrong", () => {
    const members = names.map((name) => ({ name, status: "up", clockAheadMs: name === "n2" ? -7_200_000 : 0 }));
    const view = assess(all, { members });
    expect(view).toMatchObject({ ok: false, wrongClocks: [{ name: "n2", aheadMs: -7_200_000 }] });
    expect(view.lines).toEqual(["the clock of n2 is 2 h behind the other members'; correct it"]);
  });

  it("is one line when nothing is at risk", () => {
    const view = assess();
    expect(view).toMatchObject({ ok: true, compared: { stale: 0, longestAgoMs: 40_000 }, membersDown: [] });
    expect(view.lines).toEqual([
      "nothing is at risk: 3 members up, every partition on 3 live replicas, no hints, no conflicts, all compared within 40 s",
    ]);
  });

  it("names members that are down, and counts the partitions that have too few live replicas because of it", () => {
    const { n1, n2 } = all as { n1: MemberRisk; n2: MemberRisk };
    const view = assess({ n1, n2 });
    expect(view).toMatchObject({ ok: false, membersDown: ["n3"] });
    expect(view.underReplicated).toEqual({ partitions: 2, fewest: 2, partition: 0 });
    expect(view.lines[0]).toBe("n3 is down");
  });

  it("does not count replicas that are still syncing", () => {
    const view = assess({ ...all, n2: { ...(all["n2"] as MemberRisk), filling: [1] } });
    expect(view.underReplicated).toEqual({ partitions: 1, fewest: 2, partition: 1 });
  });

  it("names a member that is still syncing", () => {
    const view = assess({ ...all, n2: { ...(all["n2"] as MemberRisk), filling: [1] } });
    expect(view.lines).toContain(
      "n2 does not count as a replica of 1 partition until it has caught up with all their other replicas",
    );
  });

  it("does not count the partitions that a syncing member does not own", () => {
    const owners = [names, ["n1", "n3"]];
    const view = assess({ ...all, n2: { ...(all["n2"] as MemberRisk), filling: [0, 1] } }, { owners });
    expect(view.lines.join()).toContain("n2 does not count as a replica of 1 partition until");
  });

  it("names large collections, and no small ones", () => {
    const collections = [
      { bucket: "chats", key: "lobby", items: 5_000 },
      { bucket: "chats", key: "pair", items: 3 },
    ];
    const text = assess({ ...all, n3: { ...healthy, collections } }).lines.join();
    expect(text).toContain("chats/lobby");
    expect(text).not.toContain("chats/pair");
  });

  it("says when a cluster has fewer members than replicas", () => {
    const view = assess(
      { n1: healthy },
      { members: [{ name: "n1", status: "up", clockAheadMs: 0 }], owners: [["n1"]] },
    );
    expect(view.lines.join()).toContain("the cluster has 1 member, add some");
    expect(view.compared).toEqual({ stale: 0, longestAgoMs: null });
  });

  it("reports the oldest hint and the oldest overdue tombstone, and where they are", () => {
    const oldestTombstone = { bucket: "b", key: "k", since: 1_000_000, why: "n3 is away" };
    const n1 = { ...(all["n1"] as MemberRisk), hints: 2, oldestHintAgeMs: 5_000 };
    const n2 = { ...(all["n2"] as MemberRisk), hints: 1, oldestHintAgeMs: 90_000, tombstones: 4, oldestTombstone };
    const view = assess({ n1, n2, n3: healthy });
    expect(view.hints).toEqual({ count: 3, oldestAgeMs: 90_000, on: "n2" });
    expect(view.tombstones).toEqual({ count: 4, oldest: { ...oldestTombstone, on: "n2" } });
    expect(view.lines).toHaveLength(2);
    expect(view.lines[1]).toContain("n3 is away");
    expect(assess({ n1, n2, n3: healthy }, { nowMs: 1_500_000 }).lines).toHaveLength(1);
  });

  it("counts two members that were never compared from the later of their starts", () => {
    const fresh = Object.fromEntries(names.map((name) => [name, { ...healthy, upMs: 30_000 }]));
    expect(assess(fresh)).toMatchObject({ ok: true, compared: { longestAgoMs: 30_000 } });
    const old = { ...fresh, n1: { ...healthy, upMs: 70_000 }, n2: { ...healthy, upMs: 80_000 } };
    expect(assess(old).compared).toEqual({ stale: 2, longestAgoMs: 70_000 });
  });

  it("reports damage, and conflicts without calling them a risk, and when they could not be counted", () => {
    expect(assess(all, { conflicts: 7 }).lines.join()).toContain("7 keys have several versions;");
    expect(assess(all, { conflicts: 7, undecided: 2 }).lines.join()).toContain(
      "2 keys are in conflict and wait to be resolved, and 5 merge automatically",
    );
    const { ok, lines } = assess(all, { conflicts: 1, undecided: 1 });
    expect([ok, lines.length, lines[1]]).toEqual([
      true,
      2,
      "1 key is in conflict and waits to be resolved; see kvorum conflicts",
    ]);
    expect(lines[0]).toContain("nothing is at risk");
    expect(assess(all, { conflicts: undefined })).toMatchObject({ ok: false, conflicts: null });
    expect(assess({ ...all, n3: { ...healthy, damaged: 2 } })).toMatchObject({ ok: false, damaged: 2 });
  });
});

describe("the verdict (I301)", () => {
  const four = ["n1", "n2", "n3", "n4"];
  const members = four.map((name) => ({ name, status: "up", clockAheadMs: 0 }));
  const fresh = { ...healthy, upMs: 1_000 };
  const verdict = (up: readonly string[], more: Partial<RiskFacts> = {}, member = fresh) =>
    assess(Object.fromEntries(up.map((name) => [name, member])), { members, ...more }).verdict;

  it.each([
    [four, {}, "fine", "Nothing is at risk"],
    [
      names,
      { owners: [four.slice(1)] },
      "degraded",
      "Reads and writes are working, with only 2 of 3 replicas of some keys",
    ],
    [["n1", "n4"], {}, "degraded", "Reads and writes are working, with only 1 of 3 replicas of some keys"],
    [["n1", "n4"], { hasFallbacks: false }, "failing", "Reads and writes of some keys fail"],
    [names, { hasConsistent: true, owners: [four.slice(1)] }, "degraded", "Reads and writes are working"],
    [
      ["n1", "n4"],
      { hasConsistent: true },
      "failing",
      "fail in consistent buckets and tables; in available ones reads are working",
    ],
    [["n4", "n5"], {}, "failing", "Writes are working, and some keys can't be read"],
    [["n1"], {}, "failing", "Reads and writes fail: they need 2 members, and reach only 1"],
  ])("with %j up and %j is %s", (up, more, level, summary) => {
    expect(verdict(up, more)).toMatchObject({ level, summary: expect.stringContaining(summary) });
  });

  it("knows that no member stands in for the full owners of a consistent key", () => {
    const full = { ...fresh, faults: [{ kind: "disk-full", count: 1, agoMs: 0, id: "f", isLasting: true }] } as const;
    const said = { n1: full, n2: full, n3: fresh, n4: fresh };
    const levels = [false, true].map((hasConsistent) => assess(said, { members, hasConsistent }).verdict?.level);
    expect(levels).toEqual(["degraded", "failing"]);
  });

  it("does not promise reads of consistent keys while the disks are full", () => {
    const faults = [{ kind: "disk-full", count: 1, agoMs: 0, id: "f", isLasting: true }] as const;
    expect(verdict(four, { hasConsistent: true }, { ...fresh, faults })?.summary).toMatch(
      /^Writes fail, and so may reads/,
    );
  });

  it("I2523: says where new keys are refused for lack of memory", () => {
    const faults = [{ kind: "memory-full", count: 1, agoMs: 0, id: "f", isLasting: true }] as const;
    const full = { ...fresh, faults };
    expect(verdict(four, {}, full)).toEqual({
      level: "failing",
      summary: "Reads, overwrites and deletes are working, and new keys are refused: too few members have free memory",
      advice: "Give n1, n2, n3 and n4 more memory, or delete keys.",
    });
    const said = { n1: full, n2: full, n3: fresh, n4: fresh };
    const levels = [false, true].map((hasConsistent) => assess(said, { members, hasConsistent }).verdict?.level);
    expect(levels).toEqual(["degraded", "failing"]);
  });

  it("says what to do", () => {
    expect(verdict(names)?.advice).toMatch(/^Start n4 again/);
    expect(verdict(["n1", "n4"])?.advice).toMatch(/may miss recent writes.* Start n2 and n3 again/);
    const faults = [{ kind: "disk-full", count: 1, agoMs: 0, id: "f", isLasting: true }] as const;
    expect(verdict(four, {}, { ...fresh, faults })).toEqual({
      level: "failing",
      summary: "Reads are working, and writes fail: too few members have room on their disks",
      advice: "Make room on the disks of n1, n2, n3 and n4.",
    });
  });
});
