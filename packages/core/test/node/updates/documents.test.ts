/** Writes of documents at their owners: rebasing (I621), questions that stay open (I622), and turns (I623). */
import { expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { showDocument } from "../../../src/merging/read/document.js";
import type { DocumentWrite, PutCommand, PutDone } from "../../../src/wire/put-messages.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";

class Document {
  constructor(readonly cluster = TestCluster.of(4)) {}

  write(via: string, document: DocumentWrite, value: unknown, more: Partial<PutCommand> = {}): Outcome<PutDone> {
    return this.cluster.put(via, "k", JSON.stringify(value), { contentType: "application/json", document, ...more });
  }

  read(via = "n1") {
    const { siblings } = this.cluster.stateOf(this.cluster.get(via, "k"));
    const shown = showDocument(siblings, {}, testPrimitives);
    const questions = shown?.questions.map(({ path, candidates }) => [path, ...candidates.map(({ value }) => value)]);
    return { value: shown?.value, questions, siblings, context: this.cluster.contextOf(via, "k") };
  }

  /** With a question at `/title`. */
  static asking(): Document {
    const document = new Document();
    document.write("n1", PUT, { title: "old", n: 0 });
    const { context } = document.read();
    for (const title of ["a", "b"]) document.write("n2", PUT, { title, n: 0 }, { context });
    return document;
  }
}

const PUT = { action: "put" } as const;
const UPDATE = { action: "update" } as const;
const DECIDE = { action: "decide" } as const;
const MEMBERS = ["n1", "n2", "n3", "n4"];
const LOST = { ok: false, failure: { code: "condition-failed", effect: "none" } };

test("an update runs at the first owner, and loses to a version that it has not seen", () => {
  const document = new Document();
  const coordinators = new Set<string | undefined>();
  for (const [n, via] of MEMBERS.entries()) {
    const { context } = document.read();
    expect(document.write(via, UPDATE, { n }, { context }).ok).toBe(true);
    for (const other of MEMBERS) expect(document.write(other, UPDATE, { n: -1 }, { context })).toMatchObject(LOST);
    expect(document.read()).toMatchObject({ value: { n }, siblings: { length: 1 } });
    coordinators.add(document.read().siblings[0]?.origin.node);
  }
  expect(coordinators.size).toBe(1);
});

test("every kind of edit leaves a question open, until one decides it", () => {
  const document = Document.asking();
  const { context } = document.read();
  const writes = [
    () => document.write("n1", UPDATE, { title: "b", n: 1 }, { context }),
    () => document.write("n2", PUT, { title: "b", n: 2 }, { context: document.read().context }),
    () => document.write("n3", { action: "patch" }, { n: 3 }, { contentType: "application/merge-patch+json" }),
    () => document.write("n4", PUT, { title: "b", n: 0, stale: true }, { context }),
    () => document.write("n1", { action: "touch" }, "", { ttlSeconds: 1000 }),
  ];
  for (const write of writes) {
    expect(write()).toMatchObject({ ok: true });
    expect(document.read().questions).toEqual([["/title", "a", "b"]]);
  }
  expect(document.write("n1", DECIDE, [["/n", 1]], { context })).toMatchObject({ failure: { code: "bad-parameter" } });
  expect(document.write("n1", DECIDE, [["/title", "b"]], { context }).ok).toBe(true);
  expect(document.read()).toMatchObject({ value: { title: "b", n: 3, stale: true }, questions: [], siblings: [{}] });
});

test("a retry that has missed a version is taken, because its first attempt may still arrive", () => {
  const document = new Document();
  const [first, second] = document.cluster.owners("k") as [string, string];
  document.write(first, PUT, { n: 0 });
  const { context } = document.read();
  document.write(first, PUT, { n: 0, other: true });
  const retry = { context, operation: { id: new Uint8Array(16), check: 2n ** 60n, maybeRetry: true } };
  expect(document.write(second, UPDATE, { n: 1 }, retry).ok).toBe(true);
  document.cluster.kill(first);
  for (let attempt = 0; attempt < 2; attempt++) expect(document.write(second, UPDATE, { n: 1 }, retry).ok).toBe(true);
  expect(document.read(second)).toMatchObject({ value: { n: 1, other: true }, questions: [], siblings: { length: 2 } });
});

test("an update that has lost has the document to itself, but not for ever", () => {
  const document = new Document();
  const { cluster } = document;
  document.write("n1", PUT, { n: 0 });
  const { context } = document.read();
  cluster.get("n1", "k", { lostForMs: 400 });
  cluster.timeline.run(400);
  expect(document.write("n2", UPDATE, { n: -1 }, { context })).toMatchObject(LOST);
  expect(document.write("n1", { ...UPDATE, hasLost: true }, { n: 1 }, { context }).ok).toBe(true);

  cluster.get("n1", "k", { lostForMs: 200 });
  const begunMs = cluster.timeline.nowMs;
  expect(document.write("n3", PUT, { n: 2 }).ok).toBe(true);
  expect(cluster.timeline.nowMs - begunMs).toBeCloseTo(400, -2);
});
