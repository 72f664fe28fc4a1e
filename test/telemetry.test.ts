// tier: more
/** Real nodes with the file from docs/guide/observability.md send their spans to a collector. */
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { connect, text } from "@kvorum/client";
import { expect, it, onTestFinished } from "vitest";
import { Cluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { bin } from "./support/program.js";
import { until } from "./support/until.js";

interface Span extends Readonly<Record<"name" | "traceId" | "spanId" | "parentSpanId" | "startTimeUnixNano", string>> {
  readonly attributes: readonly { readonly key: string; readonly value: { readonly stringValue?: string } }[];
}

interface Export {
  readonly resourceSpans: readonly { readonly scopeSpans: readonly { readonly spans: readonly Span[] }[] }[];
}

const root = fileURLToPath(new URL("..", import.meta.url));
const attribute = ({ attributes }: Span, name: string): string =>
  attributes.find(({ key }) => key === name)?.value.stringValue ?? "";

/** Returns the URL of a collector that adds to `spans`. */
async function collectInto(spans: Span[]): Promise<string> {
  const collector = createServer((request, response) => {
    const take = (sent: unknown): void => {
      for (const { scopeSpans } of (sent as Export).resourceSpans)
        spans.push(...scopeSpans.flatMap((scope) => scope.spans));
      response.end("{}");
    };
    json(request).then(take, () => response.destroy());
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void collector.close());
  await once(collector, "listening");
  return `http://127.0.0.1:${(collector.address() as AddressInfo).port}`;
}

it("a request is a span in its caller's trace, with a child for each replica", async () => {
  const page = await readFile(join(root, "docs/guide/observability.md"), "utf8");
  const folder = await mkdtemp(join(root, "node_modules/.kvorum-guide-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, "telemetry.cjs"), /```cjs\n([\s\S]*?)```/.exec(page)?.[1] ?? "");
  const spans: Span[] = [];
  const env = {
    NODE_OPTIONS: `--require "${join(folder, "telemetry.cjs")}"`,
    OTEL_EXPORTER_OTLP_ENDPOINT: await collectInto(spans),
    OTEL_EXPORTER_OTLP_PROTOCOL: "http/json",
    OTEL_BSP_SCHEDULE_DELAY: "100",
  };
  const cluster = await Cluster.start({ env: () => env, program: bin });
  onTestFinished(() => cluster.destroy());

  const traceId = "ab".repeat(16);
  await cluster
    .node(0)
    .http.put(`${kv("carts", "k")}?w=all`, "v", { traceparent: `00-${traceId}-${"cd".repeat(8)}-01` });
  const put = await until("the span of the write", () => spans.find(({ name }) => name === "kvorum put"));
  expect([put.traceId, attribute(put, "db.collection.name")]).toEqual([traceId, "carts"]);
  expect(Math.abs(Number(put.startTimeUnixNano) / 1e6 - Date.now())).toBeLessThan(600_000);
  const stored = spans.filter(
    (span) => span.parentSpanId === put.spanId && attribute(span, "kvorum.answer") === "durable",
  );
  expect(new Set(stored.map((span) => attribute(span, "kvorum.node")))).toEqual(new Set(["n1", "n2", "n3"]));

  const client = await connect(cluster.node(0).peer);
  await expect(client.bucket("carts", { codec: text() }).put("k", "v", { ifAbsent: true })).rejects.toThrow("carts/k");
  await client.close();
  const refused = await until("the span of the refusal", () =>
    spans.find((span) => attribute(span, "error.type") === "exists"),
  );
  expect(attribute(refused, "kvorum.door")).toBe("client");
});
