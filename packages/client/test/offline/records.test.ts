/** Devices keep these bytes through upgrades (design/formats/offline.md). If they change, raise the format, and keep reading these. */
import { expect, test } from "vitest";
import { createPrimitives } from "../../src/base/primitives.js";
import { keyOf, Records } from "../../src/editing/offline/records.js";
import { ReadResult } from "../../src/base/results/read-result.js";

const primitives = await createPrimitives();
const records = new Records(primitives);
const bytesOf = (text: string) => new TextEncoder().encode(text);

const FORMAT_1 =
  "AanEAMOKi989hwV7ImtleSI6eyJrZXkiOiJwYXJ0eSIsInNvcnQiOiJzb3VwIn0sImNsdXN0ZXIiOiJjMSIsInVzZXIiOiJhZGEiLCJ0cnVzdCI6" +
  "Imt2b3J1bS90cnVzdC8xIiwiYnJhbmNoIjp7ImJ5dGVzIjowLCJjb250ZXh0IjoiY29udGV4dCIsInJlYWQiOlsxLCJjb250ZXh0Iiwie1wibWVy" +
  "Z2VcIjp7XCIvblwiOlwic3VtXCJ9fSJdfSwic2hvd24iOjAsInNpZGVzIjpbeyJwYXRoIjoiL2NhcmRzL2lkPWEiLCJzdGVwcyI6IltcImNhcmRz" +
  "XCIse1wiYnlcIjpcImlkXCIsXCJpZFwiOlwiYVwifV0iLCJicmFuY2giOnsiYnl0ZXMiOjAsImNvbnRleHQiOiJjb250ZXh0IiwicmVhZCI6WzEs" +
  "ImNvbnRleHQiLCJ7XCJtZXJnZVwiOntcIi9uXCI6XCJzdW1cIn19Il19fV0sImNvbmZsaWN0cyI6W1siL2NhcmRzL2lkPWEiLCIxLDIiXV0sInBl" +
  "bmRpbmciOnsiaWRlbXBvdGVuY3lLZXkiOiJzYXZlLTEiLCJzZW50QXRNcyI6MTgwMDAwMDAwMDAwMCwiaXNBbGwiOnRydWUsImFjdGlvbiI6InB1" +
  "dCIsImJ5dGVzIjoyLCJmcm9tIjp7ImJ5dGVzIjowLCJjb250ZXh0IjoiY29udGV4dCIsInJlYWQiOlsxLCJjb250ZXh0Iiwie1wibWVyZ2VcIjp7" +
  "XCIvblwiOlwic3VtXCJ9fSJdfSwic2lkZSI6MCwic2hvd24iOjJ9LCJpc0RlbGV0aW5nIjpmYWxzZSwiZWRpdGVkIjoyfQd7Im4iOjF9AAd7Im4i" +
  "OjJ9";

test("a record of format 1 is read, and written with the same bytes", () => {
  const read = ReadResult.of(primitives.text, new Uint8Array(), "context", '{"merge":{"/n":"sum"}}');
  const before = bytesOf('{"n":1}');
  const after = bytesOf('{"n":2}');
  const branch = { bytes: before, context: "context", read };
  const sides = [{ path: "/cards/id=a", steps: ["cards", { by: "id", id: "a" }], branch }];
  const edit = { action: "put", bytes: after, contentType: "application/json" } as const;
  const save = { edit, from: branch, side: sides[0], shown: after };
  const unsent = {
    key: { key: "party", sort: "soup" },
    cluster: "c1",
    user: "ada",
    trust: "kvorum/trust/1",
    isDeleting: false,
    base: { branch, shown: before, sides, conflicts: new Map([["/cards/id=a", "1,2"]]) },
    pending: { save, idempotencyKey: "save-1", sentAtMs: 1_800_000_000_000, isAll: true },
    edited: after,
  };
  expect(Buffer.from(records.ofUnsent(unsent)).toString("base64")).toBe(FORMAT_1);
  const restored = records.unsent(Buffer.from(FORMAT_1, "base64"));
  expect(restored).toMatchObject(unsent);
  expect(restored.base.branch.read.merging).toEqual({ merge: { "/n": "sum" } });
});

test("the keys stay as they are", () => {
  expect(keyOf("unsent", "dishes", "party", "")).toBe(
    "kvorum/unsent/f9fda1f27798cc51c461/1d0fea39ec33ff7543f3/e3b0c44298fc1c149afb/",
  );
});
