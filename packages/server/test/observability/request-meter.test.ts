/** The metrics of requests over the peer protocol. */
import { Hangup, type Envelope, type Hello, type Message } from "@kvorum/core";
import { expect, it } from "vitest";
import { testPrimitives } from "../../../core/test/primitives.js";
import type { NodeMetrics } from "../../src/observability/metrics/node-metrics.js";
import { RequestMeter } from "../../src/observability/metrics/request-meter.js";

it("each value that a batch has stored counts as a put", () => {
  const counted: string[] = [];
  const metrics = { observe: (operation: string, result: string) => counted.push(`${operation} ${result}`) };
  const clock = { monotonicMs: () => 0, wallMs: () => 0, after: () => () => {} };
  const meter = new RequestMeter(metrics as unknown as NodeMetrics, testPrimitives.text, clock);
  const hello: Hello = { kind: "hello", role: "client", name: "c", instance: 0, process: 0 };
  const answer = (message: Message): void => {
    const batch = {
      kind: "client-puts",
      bucket: "b",
      contentType: "",
      writer: "",
      withReceipts: false,
      entries: [],
    };
    const envelope = { requestId: 1, deadlineMs: 1_000, message: batch } as Envelope;
    meter.link(envelope, { hello, hangup: new Hangup(), reply: () => {} }).reply(1, message);
  };
  answer({ kind: "client-puts-said", results: ["stored", "alone", "stored", "unknown"], receipts: [] });
  expect(counted).toEqual(["put ok", "put ok"]);
  answer({ kind: "failed", failure: { code: "overloaded", detail: "", effect: "none" } });
  expect(counted).toEqual(["put ok", "put ok", "put overloaded"]);
});
