/** An actor creates no dot that this node may have created before and forgotten (I5). */
import { expect, it } from "vitest";
import { Actors, provisionalBirth } from "../../../src/node/replica/actors.js";

const PROVISIONAL = provisionalBirth(0.5);

/** The second start of a node, which no other member has confirmed yet. */
function unconfirmed(): Actors {
  const actors = new Actors(1, 2, { boot: 1, birth: 0 });
  actors.doubt(PROVISIONAL);
  return actors;
}

function born(actors: Actors) {
  const mark = actors.next;
  actors.take();
  return mark;
}

it("a start on what may be an old copy continues only the actors that it has created itself", () => {
  const actors = unconfirmed();
  actors.witnessed();
  const own = born(actors);
  const others = [
    { boot: 1, birth: own.birth },
    { boot: 2, birth: 5 },
    { boot: 2, birth: own.birth + 1 },
  ];
  expect([own, ...others].map((mark) => actors.inForce(mark))).toEqual([own, undefined, undefined, undefined]);
});

it("a loss of records retires the actors from before the start was confirmed, too", () => {
  const actors = unconfirmed();
  const early = born(actors);
  actors.proven(5);
  actors.retireAll();
  expect(actors.inForce(early)).toBeUndefined();
});

it("an actor that is created after a loss and after the confirmation is in force", () => {
  const actors = unconfirmed();
  actors.retireAll();
  actors.proven(5);
  const mark = born(actors);
  expect(actors.inForce(mark)).toBe(mark);
});

it("actors that a loss of records has retired stay retired after a clean restart", () => {
  const actors = unconfirmed();
  const retired = born(actors);
  actors.retireAll();
  const later = born(actors);
  const restarted = new Actors(1, 3, actors.closing(true).floor);
  expect([retired, later].map((mark) => restarted.inForce(mark))).toEqual([undefined, later]);
});
