/** How queries read a strongly consistent bucket. */
import type { UpdateLines } from "../calls/updating/update-line.js";
import { heldIn, type Registers } from "../kinds/registers/registers.js";
import { RegisterRequests } from "../kinds/registers/update-requests.js";
import type { QuerySource } from "./source.js";

export function querySourceOf(registers: Registers<unknown>, lines: UpdateLines): QuerySource {
  return {
    place: registers,
    lines,
    begin: (call, options, isOfCollection) =>
      registers.listing(`consistent ${call}`, options, isOfCollection || undefined),
    valuesFor: (options) => registers.sourceFor(options),
    heldIn,
    requests: () => new RegisterRequests(registers),
  };
}
