/**
 * The result of a read: versions are decoded when the program looks at them, each with its dot, clock, time and origin.
 */
import { describe, expect, test } from "vitest";
import { MalformedError, stampAt, Writer, type Sibling } from "@kvorum/core";
import { nodeText } from "@kvorum/client/internal";
import { EMPTY_STATE, type KeyState } from "../../../core/src/versions/key-state.js";
import { encodeState } from "../../../core/src/versions/state-codec.js";
import { VersionVector } from "../../../core/src/versions/version-vector.js";
import { ReadResult } from "../../src/base/results/read-result.js";
import { got } from "../fake-node.js";

const actor = (instance: number): { instance: number; boot: number; birth: number; chain: number } => ({
  instance,
  boot: 1,
  birth: 1,
  chain: 0,
});

function sibling(instance: number, value: string, deleted = false): Sibling {
  const dot = { actor: actor(instance), n: 1 };
  return {
    dot,
    clock: VersionVector.of(dot),
    stamp: stampAt(1_700_000_000_000 + instance),
    deleted,
    contentType: "text/plain",
    value: new TextEncoder().encode(value),
    origin: { node: `n${instance}`, fallback: false, context: true },
  };
}

function read(...siblings: Sibling[]): ReadResult {
  return new ReadResult(nodeText, got(bytesOf(...siblings)));
}

function bytesOf(...siblings: Sibling[]): Uint8Array {
  const vector = siblings.reduce((all, each) => all.union(each.clock), VersionVector.EMPTY);
  const state: KeyState = { ...EMPTY_STATE, siblings, vector };
  const writer = new Writer(nodeText);
  encodeState(writer, state);
  return writer.take();
}

describe("the result of a read", () => {
  test("has no siblings if the key was never written", () => {
    expect(new ReadResult(nodeText, got(new Uint8Array(0))).siblings).toEqual([]);
  });

  test("has for each version the dot, clock, time and origin", () => {
    const [one, two, ...none] = read(sibling(1, "a"), sibling(2, "b")).siblings;
    expect(none).toEqual([]);
    expect(Buffer.from(one?.value ?? []).toString()).toBe("a");
    expect(one).toMatchObject({ contentType: "text/plain", timestamp: 1_700_000_000_001, dot: "000000000001.1.1:1" });
    expect(one?.clock).toEqual({ "000000000001.1.1": 1 });
    expect(two?.origin).toEqual({ node: "n2", fallback: false, context: true });
  });

  test("leaves out deleted versions, but its context covers them", () => {
    const result = read(sibling(1, "", true), sibling(2, "b"));
    expect(result.siblings.map(({ origin }) => origin.node)).toEqual(["n2"]);
    expect(result.context.length).toBeGreaterThan(0);
  });

  test("decodes the versions once", () => {
    const result = read(sibling(1, "a"));
    expect(result.body.length).toBeGreaterThan(0);
    expect(result.siblings).toBe(result.siblings);
  });

  test("copies the values and the context out of the received buffer", () => {
    const answer = got(bytesOf(sibling(1, "a")), new Uint8Array(100).subarray(7, 45));
    const result = new ReadResult(nodeText, answer);
    const [only] = result.siblings;
    expect(only?.value.buffer).not.toBe(answer.body.buffer);
    expect(only?.value.buffer.byteLength).toBe(1);
    expect(only?.received.buffer).toBe(answer.body.buffer);
    expect(result.context).toEqual(answer.context);
    expect(result.context.buffer.byteLength).toBe(38);
  });

  test("throws an error if the received bytes are invalid", () => {
    const result = new ReadResult(nodeText, got(new Uint8Array([255, 1, 2])));
    expect(() => result.siblings).toThrow(MalformedError);
  });
});
