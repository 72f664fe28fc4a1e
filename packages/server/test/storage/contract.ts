/** The tests that every storage engine must pass. They check what packages/core/src/ports/storage.ts promises. */
import { afterEach, beforeEach, describe } from "vitest";
import { Held, type StoragePlace } from "./asking.js";
import { durability } from "./contract-durability.js";
import { equalsAMap } from "./contract-model.js";
import { order } from "./contract-order.js";
import { recordsAndFacts } from "./contract-records.js";
import { scans } from "./contract-scans.js";

export type { StoragePlace };

export function storageContract(name: string, make: () => Promise<StoragePlace>): void {
  describe(`${name} as a storage`, () => {
    const held = new Held();
    beforeEach(() => held.begin(make));
    afterEach(() => held.end());

    recordsAndFacts(held);
    scans(held);
    order(held);
    durability(held);
    equalsAMap(held);
  });
}
