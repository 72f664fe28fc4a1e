/** A member that is away is skipped only if it cannot hold an older copy (I50, I320, I321). */
import { describe, expect, it } from "vitest";
import { Rng } from "../../src/base/rng.js";
import { count } from "../counts.js";
import { CopyModel, type Mistake } from "./copy-model.js";

/** Plays random histories until one ends with a copy that no tombstone deletes. */
function search(histories: number, mistake?: Mistake): { readonly zombie?: number; readonly skipping: number } {
  let skipping = 0;
  for (let seed = 1; seed <= histories; seed++) {
    const end = new CopyModel(new Rng(seed), mistake).play();
    if (end === "zombie") return { zombie: seed, skipping };
    skipping += Number(end === "reaped without some");
  }
  return { skipping };
}

describe("notes on copies", () => {
  it("lead to every absent member that holds a deleted version, and let other members be skipped", () => {
    const histories = count(1_000, 20_000);
    const { zombie, skipping } = search(histories);
    expect(zombie).toBeUndefined();
    expect(skipping).toBeGreaterThan(histories / 20);
  });

  it.each<Mistake>([
    "no note before sending",
    "dropped owners are not noted",
    "actors are not asked",
    "departures are ignored",
  ])("do not if %s", (mistake) => {
    expect(search(5_000, mistake).zombie).toBeDefined();
  });

  it
    .runIf(count(0, 1))
    .each<Mistake>(["absent members are not taken over from other members' notes", "lost notes are ignored"])(
    "do not if %s, which takes more histories to show",
    (mistake) => {
      expect(search(50_000, mistake).zombie).toBeDefined();
    },
  );
});
