// tier: short
/** Reading the deltas that releases 0.5 and 0.6 have stored. The stored histories of those releases have many more. */
import { expect, it } from "vitest";
import { Rng } from "../../src/base/rng.js";
import { fromDeltas } from "../../src/merging/record/deltas.js";
import { Successor } from "../../src/merging/record/successor.js";
import { count } from "../counts.js";
import { hashing } from "./support.js";

const OLD = Array.from({ length: 60 }, (_, n) => `word${n}😀`).join(" ");
const NEXT = OLD.replace("word30", "");
/** What 0.6.0 has stored for a write that replaces `OLD` by `NEXT`, with the setting `values`. */
const DIGEST = Uint8Array.from(Buffer.from("d7c26156203cf869", "hex"));
const SHARE = Uint8Array.from(
  Buffer.from(
    "000000000200000000924c9bbdcf7c88220b2a904819ea6380010200008502068502880216d95498641b8f2931a2a8ef798608e904f810e72cbc4200",
    "hex",
  ),
);

function recovered(share: Uint8Array): unknown {
  return fromDeltas(
    [{ sealed: { kind: "sealed", digest: DIGEST, share }, successor: new Successor(NEXT) }],
    "/",
    hashing,
  );
}

it("a delta gives its value", () => {
  expect(recovered(SHARE)).toBe(OLD);
});

it("a faulty delta gives no value, and throws nothing", () => {
  const rng = new Rng(1);
  for (let n = 0; n < count(300, 30_000); n++) {
    const forged = SHARE.with(rng.below(SHARE.length), rng.below(256)).subarray(0, rng.pick([4, 28, 999]));
    expect([OLD, undefined]).toContain(recovered(forged));
  }
});
