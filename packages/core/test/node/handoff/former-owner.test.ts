/** A coordinator that stops being an owner while it waits for replies still keeps a hint for an owner that was silent (I483). */
import { describe, expect, it, vi } from "vitest";
import { TestCluster } from "../cluster.js";

const keys = Array.from({ length: 60 }, (_, i) => `k${i}`);

/**
 * Writes through n2 what n3 does not get, and lets `change` move partitions before n2 gives up waiting for n3. Returns
 * the keys that an owner lacks in the end, or that another member still has.
 */
function misplacedAfter(members: number, change: (cluster: TestCluster) => void): string[] {
  const cluster = TestCluster.of(members, 1, { antiEntropy: false });
  const written = keys.filter((key) => ["n2", "n3"].every((name) => cluster.owners(key).includes(name)));
  expect(written).not.toEqual([]);
  // A cut would close the connection, and n2 would know at once.
  const endpoint = cluster.member("n2").endpoint!;
  const send = endpoint.send.bind(endpoint);
  const silence = vi.spyOn(endpoint, "send");
  silence.mockImplementation((to, envelope) => (to === cluster.member("n3").address ? "taken" : send(to, envelope)));
  for (const key of written) expect(cluster.put("n2", key, "v", { sloppy: false }).ok).toBe(true);
  silence.mockRestore();
  change(cluster);
  cluster.settle();
  cluster.timeline.run(30_000);
  const holders = (key: string): string[] =>
    [...cluster.members.values()].flatMap(({ name, storage }) =>
      storage.peek(cluster.place(key)) === "absent" ? [] : name,
    );
  return written.filter((key) => holders(key).join() !== cluster.owners(key).toSorted().join());
}

describe("a write that an owner has missed", () => {
  it("reaches it although a new member has taken the coordinator's place", () => {
    expect(misplacedAfter(3, (cluster) => void cluster.start("n4"))).toEqual([]);
  });

  it("reaches it although the coordinator has left", () => {
    expect(misplacedAfter(4, (cluster) => cluster.leave("n2"))).toEqual([]);
  });
});
