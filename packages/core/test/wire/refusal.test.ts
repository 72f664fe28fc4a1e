/** Released members send a refusal or a failure as text. The decoder names its reason, so these texts must stay readable. */
import { expect, test } from "vitest";
import { refusals } from "../../src/node/membership/members/refusals.js";
import { refusalKindOf } from "../../src/wire/refusal.js";

test.each([
  ["itself: this address leads back to the node that dialled it", "own-process"],
  ["cluster 00000000000000ff: this node belongs to 0000000000000001", "foreign-cluster"],
  ["unauthorized: a token that is valid here is needed", "unauthorized"],
  ["unauthorized: TLS refuses the certificate of the connecting side: expired", "distrusted"],
  ["unproven: unauthorized: TLS refuses the certificate of the connecting side: expired", "distrusted"],
  ["replaced: another node has joined first as n1", "name-taken"],
  ["replaced: the place of n1 was taken", "replaced"],
  ["removed: n1 was removed", "removed"],
  ["copied: another process lives", "copied"],
  ["unproven: removed: n1 was removed", "other"],
  ["this node is stopping", "other"],
])("the refusal %j is of the kind %s", (text, kind) => {
  expect(refusalKindOf(text)).toBe(kind);
});

test("a member's refusals have their kinds", () => {
  const texts = [refusals.second, refusals.replaced, refusals.removed, refusals.copied].map((text) => text("n1"));
  expect(texts.map(refusalKindOf)).toEqual(["name-taken", "replaced", "removed", "copied"]);
});
