/** Lets a test of a {@link TestCluster} cause a race: it sends, holds back and changes the messages of members. */
import { Hangup } from "../../src/ports/hangup.js";
import type { Link } from "../../src/ports/network.js";
import { encodeAssignments } from "../../src/ring/assignment-codec.js";
import { STABLE, type Assignment } from "../../src/ring/assignment.js";
import type { Message, MessageKind } from "../../src/wire/messages.js";
import { testPrimitives } from "../primitives.js";
import type { TestCluster } from "./cluster.js";

/** Begins something, and returns a function that waits for its only result. A second result is an error. */
export function begun<T>(cluster: TestCluster, begin: (done: (result: T) => void) => void): () => T {
  const results: T[] = [];
  begin((result) => {
    if (results.push(result) > 1) throw new Error("a second result");
  });
  return () => {
    cluster.timeline.until(() => results.length > 0, 10_000, "a result");
    return results[0] as T;
  };
}

/** Gives the member `to` a request of another member. The returned function waits for the response. */
export function send(cluster: TestCluster, to: string, message: Message, from = to === "n1" ? "n2" : "n1") {
  const node = cluster.node(to);
  const hello = { role: "member", name: from, instance: node.membership.memberTable.instanceOf(from) };
  return begun<Message>(cluster, (done) => {
    const link = { hello, hangup: new Hangup(), reply: (_: number, reply: Message) => done(reply) };
    node.dispatcher.receive({ requestId: 1, deadlineMs: 1_000, message }, link as unknown as Link);
  });
}

type Tap = (message: Message, deliver: (message: Message) => void, from: string) => void;

/** Each request and response that reaches the member goes to `tap`, which may deliver it at any time, or never. */
export function intercept(cluster: TestCluster, name: string, tap: Tap): void {
  const { dispatcher } = cluster.node(name);
  const receive = dispatcher.receive.bind(dispatcher);
  dispatcher.receive = (envelope, link) =>
    tap(envelope.message, (message) => receive({ ...envelope, message }, link), link.hello.name);
}

/** The member gets no messages of these kinds, from one sender or from all, until the returned function is called. */
export function holdBack(cluster: TestCluster, name: string, kinds: readonly MessageKind[], sender?: string) {
  let held: (() => void)[] | undefined = [];
  intercept(cluster, name, (message, deliver, from) => {
    if (held !== undefined && kinds.includes(message.kind) && from === (sender ?? from))
      held.push(() => deliver(message));
    else deliver(message);
  });
  return (): void => {
    const due = held ?? [];
    held = undefined;
    for (const deliver of due) deliver();
  };
}

/** From now on members change no owners themselves, and learn of an assignment only from `reassign` or from a refusal. */
export function freezeAssignments(cluster: TestCluster): void {
  for (const name of cluster.members.keys()) {
    intercept(cluster, name, (message, deliver) => {
      const isOfAuthor = message.kind === "owners" && message.proposed !== undefined;
      if (!isOfAuthor && message.kind !== "owners-sync") deliver(message);
    });
  }
}

/** Gives these members the partition's next assignment, by default with the same owners, and waits until they use it. */
export function reassign(
  cluster: TestCluster,
  names: Iterable<string>,
  partition: number,
  change: Partial<Assignment> = {},
): void {
  const answers = [...names].map((name) => {
    const { epoch, reads } = cluster.node(name).placement(partition);
    const assignment: Assignment = { epoch: epoch + 1, from: [], to: reads, phase: STABLE, ...change };
    const records = encodeAssignments(testPrimitives.text, [{ partition, assignment }]);
    return send(cluster, name, { kind: "owners", ring: "", records, begin: [] });
  });
  for (const answer of answers) answer();
}

/** Starts the member on an empty disk, and keeps it from copying its partitions. */
export function restartEmpty(cluster: TestCluster, name: string): void {
  cluster.kill(name);
  const others = [...cluster.members.values()].filter((member) => member.name !== name);
  for (const other of others) holdBack(cluster, other.name, ["index"]);
  cluster.timeline.run(15_000);
  const seeds = others.map(({ address }) => address);
  cluster.members.set(name, cluster.launchAs(name, cluster.member(name).address, cluster.emptyStorage(), seeds));
  cluster.timeline.run(2_000);
  if (!cluster.node(name).isSyncing(cluster.place("k").partition)) throw new Error(`${name} has copied the partition`);
}

/** The member's own state of the key, encoded. */
export function ownState(cluster: TestCluster, name: string, id = cluster.id("b", "k")): Uint8Array {
  const got = cluster.get(name, "", { id, local: true });
  if (!got.ok) throw new Error(got.failure.detail);
  return got.value.body.slice();
}

/** What a request to a replica says about its key, with the assignment that the member `name` has now. */
export function addressed(cluster: TestCluster, name: string, id = cluster.id("b", "k")) {
  const node = cluster.node(name);
  const { epoch, phase } = node.placement(node.keyOfId(id).partition);
  return { id, epoch, phase };
}

/** Sends the member a state as a coordinator does, and returns the response. */
export function store(cluster: TestCluster, name: string, body: Uint8Array, id = cluster.id("b", "k")): Message {
  return send(cluster, name, { kind: "store", ...addressed(cluster, name, id), body, complete: false })();
}
