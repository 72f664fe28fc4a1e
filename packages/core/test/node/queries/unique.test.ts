/** A unique index holds although the members hear of it at different times. */
import { expect, test, vi } from "vitest";
import { Desk } from "./desk.js";

test("I2916: a proposer that has not heard of a unique index gets no votes, and the index finds its own", () => {
  const desk = new Desk("ordered-consistent");
  const { cluster } = desk;
  const second = { key: "second", sort: "s" };
  const [proposer, other] = desk.ownersOf("second");
  desk.save({ key: "first", sort: "s" }, { email: "x" });
  desk.save(second, { email: "y" }, {}, proposer);
  // Only the messages of consensus pass between the proposer and the others.
  const spies = [...cluster.members.values()].map(({ name, endpoint }) => {
    const send = endpoint.send.bind(endpoint);
    return vi.spyOn(endpoint, "send").mockImplementation((to, envelope) => {
      const isCut = name === proposer || to === cluster.member(proposer).address;
      return isCut && !["accepts", "surveys", "prepare"].includes(envelope.message.kind) ? "sent" : send(to, envelope);
    });
  });
  const indexes = { byEmail: { paths: ["/email"], unique: true } };
  cluster.node(other).setBucketConfig("b", { indexes }, () => {});
  while (cluster.node(other).bucketConfig("b").indexes === undefined) cluster.timeline.run(10);
  cluster.timeline.run(300);
  expect(cluster.node(proposer).bucketConfig("b").indexes).toBeUndefined();

  const put = { id: desk.idOf(second), context: new Uint8Array(), contentType: "application/json", sloppy: false };
  expect(cluster.put(proposer, "", '{"email":"x"}', put)).toMatchObject({ failure: { effect: "unknown" } });
  for (const spy of spies) spy.mockRestore();
  cluster.timeline.run(600);

  // The proposer's own vote is left. Any later operation on the item completes that write, so the index is not ready.
  let [view] = desk.views(other);
  for (; !view.ready && view.duplicates === undefined; [view] = desk.views(other)) cluster.timeline.run(50);
  expect(view).toMatchObject({ ready: false, duplicates: [{ key: "first" }, { key: "second" }] });
  desk.save(second, { email: "z" });
  expect(desk.views(other)).toMatchObject([{ ready: true }]);
});
