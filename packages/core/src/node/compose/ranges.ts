/** Creates the parts of a node that read many items at once: ranges, scans, lists and indexes. */
import { Finds } from "../indexes/finds.js";
import { Indexes, type IndexesParts } from "../indexes/indexes.js";
import { OwnIndexes } from "../indexes/own-indexes.js";
import { KeyLister } from "../lists/key-lister.js";
import { ChosenTombstones } from "../ranges/chosen-tombstones.js";
import { ExpiredValues } from "../ranges/expired-values.js";
import type { PageReadParts } from "../ranges/page-read.js";
import { RangeService } from "../ranges/range-service.js";
import { Ranges } from "../ranges/ranges.js";
import type { NodeParts } from "./parts.js";
import type { RequestParts } from "./requests.js";

export interface RangeParts {
  readonly ranges: Ranges;
  readonly lister: KeyLister;
  readonly indexes: Indexes;
  readonly finds: Finds;
  readonly rangeService: RangeService;
  /** What other readers of pages need. */
  readonly reading: IndexesParts;
  readonly ownIndexes: OwnIndexes;
  start(): void;
}

export function composeRanges(
  parts: NodeParts,
  { intake, coordinator }: Pick<RequestParts, "intake" | "coordinator">,
): RangeParts {
  const { environment, deadlines, peers, membership, placements, fence, buckets } = parts;
  const { replica, states, stats, deleted, registers, votingRights } = parts;
  const tombstones = new ChosenTombstones(parts);
  const expired = new ExpiredValues(parts, parts.jobs.scope("expired keys in the sorted index"));
  replica.writer.onTombstone = () => tombstones.expect();
  const own = new OwnIndexes(parts, expired);
  const service = new RangeService({
    environment,
    placements,
    fence,
    votingRights,
    buckets,
    replica,
    states,
    stats,
    registers,
    membership,
    deleted,
    order: parts.order,
    tombstones,
    expired,
  });
  const readAlone: PageReadParts["readAlone"] = (id, r, timeoutMs, done) => {
    const request = intake.request(id, { via: "node", timeoutMs });
    coordinator.get(request, { kind: "get", id, r, sloppy: false, local: false, hops: 0 }, (outcome) => {
      done(outcome);
      request.leave();
    });
  };
  const reading = {
    environment,
    deadlines,
    calls: parts.calls,
    peers,
    membership,
    slowMembers: parts.slowMembers,
    placements,
    fence,
    buckets,
    states,
    deleted,
    intake,
    coordinator,
    readAlone,
    held: parts.heldPages,
    service,
    own,
    configuredIndexes: parts.configuredIndexes,
    indexesOf: parts.configuredIndexes.definitionsOf,
  };
  const indexes = new Indexes(reading);
  return {
    ranges: new Ranges(reading),
    indexes,
    finds: new Finds(reading, indexes),
    lister: new KeyLister(reading),
    rangeService: service,
    reading,
    ownIndexes: own,
    start: () => parts.jobs.add("deleted keys in the sorted index", tombstones.run()),
  };
}
