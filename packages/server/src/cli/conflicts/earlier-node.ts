/**
 * A node of release 0.1 does not merge. The command line then runs the node's code itself, on what such a node tells of
 * the versions: values and clocks, but no change records.
 */
import { keyedHash, nodeText } from "@kvorum/client/internal";
import { VersionVector, parseDot, stampAt, type Sibling } from "@kvorum/core";
import type { MergeView, WriteBack } from "@kvorum/core/checks";
import { mergeView } from "../../conflicts/merge-view.js";
import { mergerWith } from "../../conflicts/merging.js";
import { decide, type Undecided, type Way } from "../../conflicts/rules.js";
import type { SiblingView } from "../http/envelope.js";

type Told = SiblingView & { readonly deleted?: boolean };

export function viewHere(versions: readonly Told[]): MergeView | undefined {
  return mergeView(mergerWith({}, { text: nodeText, keyedHash }), versions.map(siblingOf));
}

export function decideHere(way: Way, versions: readonly Told[]): WriteBack | Undecided {
  const oldestFirst = versions.toSorted((a, b) => a.timestamp - b.timestamp);
  return decide(mergerWith({}, { text: nodeText, keyedHash }), way, oldestFirst.map(siblingOf));
}

function siblingOf({
  value,
  encoding,
  contentType,
  expires,
  timestamp,
  origin,
  deleted = false,
  ...told
}: Told): Sibling {
  const dot = parseDot(told.dot);
  if (dot === undefined) throw new TypeError(`the node sent ${JSON.stringify(told.dot)} as a dot`);
  const seen = Object.entries(told.clock).flatMap(([actor, n]) => parseDot(`${actor}:${n}`) ?? []);
  const clock = seen.reduce((vector, each) => vector.with(each), VersionVector.of(dot));
  const content = {
    value: Buffer.from(value, encoding),
    contentType,
    ...(expires !== undefined && { expiresAtMs: expires }),
  };
  return { dot, clock, stamp: stampAt(timestamp), deleted, origin, ...content };
}
