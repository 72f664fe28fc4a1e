/** The text of a page equals the JSON of its items' documents. */
import { expect, test } from "vitest";
import { valueOf } from "../../../../core/test/node/consensus/register-cluster.js";
import { Shelf } from "../../../../core/test/node/ranges/shelf.js";
import { testPrimitives } from "../../../../core/test/primitives.js";
import { itemDocument } from "../../../src/api/rest/keys/envelope.js";
import { pageJson } from "../../../src/api/rest/keys/page-json.js";

test.each(["plain", "ordered", "ordered-consistent"] as const)("in a bucket that is %s", (kind) => {
  const shelf = new Shelf(kind, { members: 1 });
  const odd = '"\\\n😀';
  const { id } = shelf.keyOf(odd, kind === "plain" ? undefined : odd);
  valueOf(shelf.cluster.put("n1", odd, odd, { id, writer: 'a "b"', ttlSeconds: 60, contentType: 'a/b; c="d"' }));
  valueOf(shelf.cluster.put("n1", odd, "", { id, value: Uint8Array.of(0xff) }));
  shelf.write("n1", "k", undefined, "v");
  const page = valueOf(shelf.page("n1", {}));
  const entries = page.items.map(({ key, sort, got }) => ({ key, sort, ...itemDocument(testPrimitives, got) }));
  expect(entries).toHaveLength(2);
  expect(JSON.parse([...pageJson(testPrimitives, "entries", page)].join(""))).toEqual(
    JSON.parse(JSON.stringify({ entries, cursor: null })),
  );
});
