/** Members, joining nodes and clients of too old a release are refused, with the step that upgrades them (I932). */
import { expect, test } from "vitest";
import { protocolKey } from "../../../src/node/membership/facts/facts.js";
import { oldPeerRefusal } from "../../../src/node/membership/members/too-old.js";
import { stranger } from "../access/guarded.js";
import { TestCluster } from "../cluster.js";

const hello = { kind: "hello", name: "n2", instance: 7, process: 1 };
const factsOf = (...protocols) => ({
  get: (_instance, key) => (protocols.map(protocolKey).includes(key) ? new Uint8Array(1) : undefined),
});

test("I932: a client is judged by the version that it states", () => {
  const refusalOf = (greeting) => oldPeerRefusal(factsOf(), { ...hello, role: "client", ...greeting });
  expect(refusalOf({ protocol: 2, process: 5 })).toContain("upgrade it to 0.6.0 or later");
  expect(refusalOf({ protocol: 2, process: 6 })).toBeUndefined();
  expect(refusalOf({ protocol: 7, process: 7 })).toBeUndefined();
});

test("I932: a member that greets in an old frame is admitted only if its facts show release 0.6", () => {
  const refusalOf = (protocol, facts) => oldPeerRefusal(facts, { ...hello, role: "member", protocol });
  expect(refusalOf(4, factsOf(3, 4, 5))).toMatch(/the member n2: roll all nodes to 0\.6\.0 first, or stop all/);
  expect(refusalOf(4, factsOf())).toBeDefined();
  expect(refusalOf(4, factsOf(3, 4, 5, 6))).toBeUndefined();
  // After a full stop, all stored facts are those of the old release.
  expect(refusalOf(7, factsOf(3, 4, 5))).toBeUndefined();
});

test("I613: a joining node of too old a release is refused, and does not become a member", () => {
  const cluster = TestCluster.of(1);
  const joiner = stranger(cluster, { role: "joiner", name: "n2", instance: 7, protocol: 4 });
  const join = { kind: "join", name: "n2", instance: 7, zone: "default", weight: 1 };
  expect(joiner.ask({ ...join, protocol: 5 })).toBe("join-refused");
  expect(cluster.node("n1").membership.memberTable.members()).toHaveLength(1);
  expect(joiner.ask({ ...join, protocol: 6 })).toBe("welcome");
});
