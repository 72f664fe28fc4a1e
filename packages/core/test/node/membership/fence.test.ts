/** A request counts only at replicas with its own epoch, whichever way it takes (I59, I312). */
import { beforeAll, describe, expect, it } from "vitest";
import { encodeAssignments } from "../../../src/ring/assignment-codec.js";
import type { Link } from "../../../src/ports/network.js";
import type { Message } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";

/** Gives n1 a message as if n2 had sent it. The returned function waits for the answer. */
function send(cluster: TestCluster, message: Message, protocol = 2): () => Message | undefined {
  const node = cluster.node("n1");
  const hello = { role: "member", name: "n2", instance: node.membership.memberTable.instanceOf("n2") };
  let answer: Message | undefined;
  const link = { hello, protocol, reply: (_: number, reply: Message) => (answer = reply) } as unknown as Link;
  node.dispatcher.receive({ requestId: 1, deadlineMs: 1_000, message }, link);
  return () => {
    cluster.timeline.until(() => answer !== undefined, 1_000, `an answer to ${message.kind}`);
    return answer;
  };
}

function isRefusal(answer: Message | undefined): boolean {
  if (answer?.kind === "digests-said") return answer.digests[0]?.status === "unknown";
  return answer?.kind === "stores-said" ? answer.statuses[0] === "refused" : answer?.kind === "fenced";
}

describe("a replica", () => {
  let cluster: TestCluster;
  beforeAll(() => {
    cluster = TestCluster.of(3);
    cluster.put("n1", "k", "v", { w: "all" });
  });
  const epochNow = (): number => cluster.node("n1").placement(cluster.place("k").partition).epoch;

  function requests(epoch: number): Message[] {
    const { partition, hash, key: id } = cluster.place("k");
    const got = cluster.get("n2", "k", { local: true });
    const asked = { id, epoch, phase: 3 } as const;
    const given = { ...asked, body: got.ok ? got.value.body.slice() : new Uint8Array() };
    return [
      { kind: "fetch", ...asked },
      { kind: "digest", ...asked },
      { kind: "digests", keys: [asked] },
      { kind: "store", ...given, complete: false },
      { kind: "stores", states: [given] },
      { kind: "index", partition, epoch, fromHash: 0n, limit: 10 },
      { kind: "pull", partition, epoch, hashes: [hash], bytesMax: 1_000 },
    ];
  }

  const refused = (epoch: number): string[] =>
    requests(epoch).flatMap((request) => (isRefusal(send(cluster, request)()) ? request.kind : []));

  it("serves its own epoch, and refuses the one before and the one after", () => {
    const all = requests(0).map(({ kind }) => kind);
    expect([-1, 0, 1].map((ahead) => refused(epochNow() + ahead))).toEqual([all, [], all]);
  });

  it("does not acknowledge a state that reaches its disk after the next assignment", () => {
    const { partition } = cluster.place("k");
    const { epoch, reads } = cluster.node("n1").placement(partition);
    cluster.cut("n1", "n2");
    cluster.cut("n1", "n3");
    cluster.put("n2", "k", "new", { sloppy: false });
    const writes = requests(epoch).filter(({ kind }) => kind.startsWith("store"));
    const next = { partition, assignment: { epoch: epoch + 1, from: [], to: reads, phase: 3 } } as const;
    send(cluster, { kind: "owners", ring: "", records: encodeAssignments(testPrimitives.text, [next]), begin: [] });
    const answers = writes.map((write) => send(cluster, write));
    expect(epochNow()).toBe(epoch);
    expect(answers.map((answer) => isRefusal(answer()))).toEqual([true, true]);
  });
});

describe("a new instance", () => {
  it("acknowledges no write before another owner has shown the same epoch", () => {
    const cluster = TestCluster.of(3);
    const write = (): boolean => cluster.put("n3", "k", "v", { w: 1, sloppy: false }).ok;
    cluster.kill("n3");
    cluster.timeline.until(() => cluster.node("n1").membership.seemsOf("n3") === "down", 20_000, "n3 seems down", 10);
    const member = cluster.start("n3", cluster.emptyStorage());
    cluster.timeline.until(() => member.node !== undefined, 5_000, "n3 is admitted");
    for (const other of ["n1", "n2"]) cluster.cut("n3", other);
    expect(write()).toBe(false);
    cluster.heal("n3", "n1");
    cluster.timeline.run(3_000);
    expect(cluster.node("n3").isSyncing(cluster.place("k").partition)).toBe(true);
    expect(write()).toBe(true);
  });
});
