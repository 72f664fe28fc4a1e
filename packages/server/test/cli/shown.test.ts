/** `resolve` chooses among the versions that the user saw, even if others were written since. */
import { createPrimitives } from "@kvorum/client/internal";
import { VersionVector, type Dot, type Stamp } from "@kvorum/core";
import { beforeAll, expect, test } from "vitest";
import { sealContext } from "../../../core/src/versions/context-token.js";
import { formatActor, formatDot } from "../../../core/src/versions/actor.js";
import type { Envelope, SiblingView } from "../../src/rest-client/envelope.js";
import { resolveCommand } from "../../src/cli/conflicts/resolve-command.js";
import { shownWith } from "../../src/cli/conflicts/shown.js";

let primitives: Awaited<ReturnType<typeof createPrimitives>>;
beforeAll(async () => {
  primitives = await createPrimitives();
});

const dotOf = (instance: number, n = 1): Dot => ({ actor: { instance, boot: 1, birth: 1, chain: 0 }, n });
const [base, red, blue, late] = [1, 2, 3, 4].map((instance) => dotOf(instance)) as [Dot, Dot, Dot, Dot];

/** A version whose writer had seen the versions `seen`. */
function version(dot: Dot, ...seen: Dot[]): SiblingView {
  const clock = Object.fromEntries([dot, ...seen].map(({ actor, n }) => [formatActor(actor), n]));
  const origin = { node: "n1", fallback: false, context: true };
  return { value: "", encoding: "utf8", contentType: "", dot: formatDot(dot), timestamp: 0, clock, origin };
}

function contextOf(...dots: Dot[]): string {
  const vector = dots.reduce((sum, dot) => sum.with(dot), VersionVector.EMPTY);
  const key = new Uint8Array(3);
  return Buffer.from(sealContext(primitives, new Uint8Array(32), key, { vector, stamp: 1 as Stamp })).toString(
    "base64url",
  );
}

const now = (...siblings: SiblingView[]): Envelope => ({ bucket: "b", key: "k", context: "now", siblings });

test("a version that was written later is not among the choices", () => {
  const seen = contextOf(base, red, blue);
  const a = version(red, base);
  const b = version(blue, base);
  expect(shownWith(seen, now(a, b))).toEqual({ siblings: [a, b], isWhole: true });
  expect(shownWith(seen, now(version(late), a, b))).toEqual({ siblings: [a, b], isWhole: true });
});

test("if one of the versions was replaced, their numbers are no longer reliable", () => {
  const b = version(blue, base);
  const c = version(late, base, red);
  expect(shownWith(contextOf(base, red, blue), now(b, c))).toEqual({ siblings: [b], isWhole: false });
});

test("the context of the current list covers the whole list; an invalid context gives no choices", () => {
  const a = version(red);
  expect(shownWith("now", now(a))).toEqual({ siblings: [a], isWhole: true });
  expect(shownWith("nonsense", now(a))).toBeUndefined();
});

test("the printed command can be pasted into a shell, with any key", () => {
  const cli = { command: (name: string) => `kvorum ${name}` };
  const command = (key: string, bucket = "b"): string =>
    resolveCommand(cli, { bucket, key, context: "C" }, "--pick 1", {});
  expect(command("a/b")).toBe("kvorum resolve --pick 1 --context C b a/b");
  expect(command("it's $HOME")).toBe(String.raw`kvorum resolve --pick 1 --context C b 'it'\''s $HOME'`);
  expect(command("a b")).toBe("kvorum resolve --pick 1 --context C b 'a b'");
  expect(command("\u001b[2J")).toBe(String.raw`kvorum resolve --pick 1 --context C b "$(printf '\033[2J')"`);
  expect(command("-x")).toBe("kvorum resolve --pick 1 --context C -- b -x");
  expect(command("k", "-b")).toBe("kvorum resolve --pick 1 --context C -- -b k");
});
