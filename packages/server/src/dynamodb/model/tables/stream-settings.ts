/** Turns a table's stream on and off. */
import { invalid, invalidParameter } from "../errors.js";
import { enabledStream, WRITES_TAG, type Stream, type Table } from "../table.js";
import type { StreamMembers } from "./members.js";

/**
 * A disabled stream can be read for one day (`streamRetentionMs`), so it stays in its table's definition for this long.
 * It is removed when a stream is next enabled after that, or sooner if the table gets more than `STREAMS_MAX` streams.
 */
const KEPT_MS = 24 * 3_600_000;
const STREAMS_MAX = 10;

const VIEW_TYPE_ERRORS = {
  create: {
    missing: "Table is being created with a stream enabled, UpdateViewType is required",
    needless: "Table is being created with a stream disabled, UpdateViewType should not be specified",
  },
  update: {
    missing: "If stream is being enabled then UpdateViewType is required",
    needless: "If stream is being disabled, then UpdateViewType must not be specified",
  },
};

export function checkStreamMembers({ StreamEnabled, StreamViewType }: StreamMembers, by: "create" | "update"): void {
  if (StreamEnabled !== (StreamViewType !== undefined))
    throw invalidParameter(VIEW_TYPE_ERRORS[by][StreamEnabled ? "missing" : "needless"]);
}

export function streamsAfter(table: Table, { StreamViewType: viewType }: StreamMembers, nowMs: number): Stream[] {
  const { name, streams } = table;
  const enabled = enabledStream(table);
  if (viewType === undefined) {
    if (enabled === undefined) throw invalid(`Table has no stream to disable: TableName: ${name}`);
    return [...streams.slice(0, -1), { ...enabled, disabledAtMs: nowMs }];
  }
  if (enabled !== undefined) throw invalid(`Table already has an enabled stream: TableName: ${name}`);
  if (table.isAvailable)
    throw invalid(`A table with the tag ${WRITES_TAG}=available has no stream: its changes have no single order`);
  // The stream's label is its creation time, and must be unique in the table. So the time is moved past that of the
  // previous stream.
  const createdAtMs = Math.max(nowMs, (streams.at(-1)?.createdAtMs ?? 0) + 1);
  const kept = streams.filter(({ disabledAtMs = nowMs }) => nowMs - disabledAtMs < KEPT_MS);
  const label = new Date(createdAtMs).toISOString().slice(0, -1);
  return [...kept, { label, viewType, createdAtMs }].slice(-STREAMS_MAX);
}
