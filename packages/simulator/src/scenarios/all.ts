/** All directed scenarios, for situations that random faults reach too rarely. */
import { acknowledgements } from "./acknowledgements.js";
import { addresses } from "./addresses.js";
import { clocks } from "./clocks.js";
import { copies } from "./copies.js";
import { damage } from "./damage.js";
import { documents } from "./documents.js";
import { fallbacks } from "./fallbacks.js";
import { finds } from "./finds.js";
import { httpUpdates } from "./http-updates.js";
import { hints } from "./hints.js";
import { liveness } from "./liveness.js";
import { losses } from "./losses.js";
import { lostFacts } from "./lost-facts.js";
import { lostVotes } from "./lost-votes.js";
import { order } from "./order.js";
import { ordinaryEdits } from "./ordinary-edits.js";
import { outsiders } from "./outsiders.js";
import { patches } from "./patches.js";
import { plannedChanges } from "./planned-changes.js";
import { ranges } from "./ranges.js";
import { reaping } from "./reaping.js";
import { receipts } from "./receipts.js";
import { recoveries } from "./recoveries.js";
import { registerReceipts } from "./register-receipts.js";
import { registers } from "./registers.js";
import { repair } from "./repair.js";
import { rings } from "./rings.js";
import type { Scenario } from "./scenario.js";
import { settledWrites } from "./settled-writes.js";
import { secondDots } from "./second-dots.js";
import { settings } from "./settings.js";
import { snapshots } from "./snapshots.js";
import { streams } from "./streams.js";
import { touches } from "./touches.js";
import { transactions } from "./transactions.js";
import { transfers } from "./transfers.js";
import { watch } from "./watch.js";
import { weights } from "./weights.js";

export const scenarios: readonly Scenario[] = [
  ...acknowledgements,
  ...addresses,
  ...clocks,
  ...copies,
  ...damage,
  ...fallbacks,
  ...hints,
  ...liveness,
  ...losses,
  ...lostFacts,
  ...lostVotes,
  ...snapshots,
  ...recoveries,
  ...order,
  ...outsiders,
  ...ranges,
  ...finds,
  ...reaping,
  ...receipts,
  ...documents,
  ...httpUpdates,
  ...patches,
  ...ordinaryEdits,
  ...plannedChanges,
  ...registerReceipts,
  ...registers,
  ...repair,
  ...rings,
  ...secondDots,
  ...settledWrites,
  ...settings,
  ...streams,
  ...touches,
  ...transactions,
  ...transfers,
  ...watch,
  ...weights,
];
