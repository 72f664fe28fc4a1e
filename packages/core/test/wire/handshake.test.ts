/** How each side of a connection treats the greeting and every later frame, so that two clusters never mix. */
import { describe, expect, test } from "vitest";
import { MalformedError } from "../../src/base/bytes.js";
import { NO_CLUSTER, type Frame } from "../../src/wire/frame.js";
import { clusterText, Handshake } from "../../src/wire/handshake.js";
import type { Hello, Message } from "../../src/wire/messages.js";

const OURS = 0xabn;
const THEIRS = 0xcdn;
/** The process number of the side under test. */
const OWN = 1;

function frame(clusterId: bigint, message: Message): Frame {
  return { clusterId, envelope: { requestId: 0, deadlineMs: 0, message } };
}

const hello = (role: Hello["role"], process = 2): Hello => ({ kind: "hello", role, name: "n", instance: 1, process });

function handshake(side: "opener" | "acceptor", own: bigint, refusal?: string): Handshake {
  return new Handshake(side, { clusterId: () => own, hello: () => hello("member", OWN), admit: () => refusal });
}

describe("the side that accepted", () => {
  const table: [own: bigint, theirs: bigint, role: Hello["role"], taken: boolean][] = [
    [OURS, OURS, "member", true],
    [OURS, THEIRS, "member", false],
    [OURS, NO_CLUSTER, "member", false],
    [OURS, NO_CLUSTER, "joiner", true],
    [OURS, NO_CLUSTER, "client", true],
    [OURS, THEIRS, "joiner", false],
    [OURS, THEIRS, "client", false],
    [OURS, OURS, "client", true],
    [NO_CLUSTER, OURS, "member", false],
    [NO_CLUSTER, OURS, "client", false],
    [NO_CLUSTER, NO_CLUSTER, "joiner", true],
  ];
  for (const [own, theirs, role, taken] of table) {
    test(`of cluster ${clusterText(own)} ${taken ? "takes" : "refuses"} a ${role} of ${clusterText(theirs)}`, () => {
      expect(handshake("acceptor", own).judge(frame(theirs, hello(role)))).toBe(taken ? "greeted" : "refuse");
    });
  }

  test("applies the same rule to every later frame", () => {
    const member = handshake("acceptor", OURS);
    member.judge(frame(OURS, hello("member")));
    expect(member.judge(frame(OURS, { kind: "ring" }))).toBe("deliver");
    expect(member.judge(frame(NO_CLUSTER, { kind: "ring" }))).toBe("refuse");
    expect(member.judge(frame(THEIRS, { kind: "ring" }))).toBe("refuse");
    expect(member.refusal).toBe("foreign-cluster");
  });

  test("refuses with the reason that the host gives", () => {
    const refusing = handshake("acceptor", OURS, "removed");
    expect(refusing.judge(frame(OURS, hello("member")))).toBe("refuse");
    expect(refusing.reason).toBe("removed");
    expect(refusing.hello).toBeUndefined();
  });

  test("refuses messages before the greeting, and a second greeting", () => {
    const one = handshake("acceptor", OURS);
    expect(() => one.judge(frame(OURS, { kind: "ring" }))).toThrow(MalformedError);
    one.judge(frame(OURS, hello("member")));
    expect(() => one.judge(frame(OURS, hello("member")))).toThrow(MalformedError);
  });
});

describe("the side that opened", () => {
  test("does not ask the host whether to accept the other side", () => {
    expect(handshake("opener", OURS, "removed").judge(frame(OURS, hello("member")))).toBe("greeted");
  });

  test("accepts any cluster while it belongs to none, and later only its own", () => {
    expect(handshake("opener", NO_CLUSTER).judge(frame(THEIRS, hello("member")))).toBe("greeted");
    expect(handshake("opener", OURS).judge(frame(THEIRS, hello("member")))).toBe("refuse");
    expect(handshake("opener", OURS).judge(frame(NO_CLUSTER, hello("joiner")))).toBe("refuse");
  });

  test("accepts a refusal from any cluster, before and after the greeting", () => {
    const one = handshake("opener", OURS);
    expect(one.judge(frame(THEIRS, { kind: "refused", reason: "no" }))).toBe("refused");
    expect(one.reason).toBe("no");
  });
});

describe("a node that receives its own greeting", () => {
  for (const side of ["opener", "acceptor"] as const) {
    test(`as the ${side} refuses it as its own, also if there are other reasons`, () => {
      const one = handshake(side, OURS, "copied");
      expect(one.judge(frame(THEIRS, hello("member", OWN)))).toBe("refuse");
      expect([one.refusal, one.hello]).toEqual(["own-process", undefined]);
    });
  }

  test("does not mistake clients for itself: their process number is 0", () => {
    const client = new Handshake("opener", {
      clusterId: () => OURS,
      hello: () => hello("client", 0),
      admit: () => undefined,
    });
    expect(client.judge(frame(OURS, hello("member", 0)))).toBe("greeted");
  });
});
