/** Members, joining nodes and clients of too old a release are refused, with the step that upgrades them (I932). */
import { expect, test } from "vitest";
import { oldPeerRefusal } from "../../../src/node/membership/members/too-old.js";
import { stranger } from "../access/guarded.js";
import { TestCluster } from "../cluster.js";

const hello = { kind: "hello", name: "n2", instance: 7, process: 1 };

test("I932: a client or member is judged by the version of its greeting", () => {
  const refusalOf = (role, protocol) => oldPeerRefusal({ ...hello, role, protocol });
  expect(refusalOf("client", 2)).toContain("upgrade it to 0.7.0 or later");
  expect(refusalOf("member", 4)).toMatch(/the member n2: roll all nodes to 0\.7\.0 first, or stop all/);
  expect([refusalOf("client", 7), refusalOf("member", 7), refusalOf("member", 8)]).toEqual(Array(3).fill(undefined));
});

test("I613: a joining node of too old a release is refused, and does not become a member", () => {
  const cluster = TestCluster.of(1);
  const joiner = stranger(cluster, { role: "joiner", name: "n2", instance: 7, protocol: 4 });
  const join = { kind: "join", name: "n2", instance: 7, zone: "default", weight: 1 };
  expect(joiner.ask({ ...join, protocol: 6 })).toBe("join-refused");
  expect(cluster.node("n1").membership.memberTable.members()).toHaveLength(1);
  expect(joiner.ask({ ...join, protocol: 7 })).toBe("welcome");
});
