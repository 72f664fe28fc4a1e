/** What the log tells the code that decides when a group is flushed. */
import { Rng } from "@kvorum/core";
import { SimulatedDisk } from "@kvorum/store";
import { expect, it } from "vitest";
import { opened } from "./log-on.js";

it("tells the size of a group after each batch, and before it asks when to flush", async () => {
  const disk = new SimulatedDisk({ rng: new Rng(1), answer: (answer) => void setImmediate(answer) });
  const told: (number | string)[] = [];
  const storage = await opened(disk, {
    onBatch: (batches) => void told.push(batches),
    defer(flush, lastBatches) {
      told.push(`after ${lastBatches}`);
      setImmediate(flush);
    },
  });
  const write = () => new Promise((done) => storage.apply({ meta: [{ name: "a", value: Uint8Array.of(1) }] }, done));
  await write();
  told.length = 0;
  await Promise.all([write(), write(), write()]);
  await write();
  expect(told).toEqual([1, "after 1", 2, 3, 1, "after 3"]);
});
