/** The rows of the matrix: the kinds of requests that `npm run bench` measures. */
import type { WorkloadName } from "../../packages/server/dist/cli/bench/workloads.js";

/**
 * The states of Kvorum's cluster that rows need, with the name of their bucket, in the order in which they run. So the keys in the nodes' caches are those of the row, a second
 * writer's siblings are in no other row, and the member that is stopped need not return.
 */
export const stages = {
  default: "default bucket",
  siblings: "default bucket",
  documents: "documents",
  consistent: "consistent bucket",
  table: "table",
  expiry: "last-write-wins",
  lww: "last-write-wins",
  down: "last-write-wins",
} as const;
export type Stage = keyof typeof stages;

export interface Row {
  readonly title: string;
  /** The mix of reads and writes, and so what the null does beside this row. */
  readonly workload: WorkloadName;
  readonly stage: Stage;
  /** One of YCSB's workloads as it is, which every system runs. Only Kvorum's client and the null run the other rows. */
  readonly isPlain?: true;
  /** Each write is an `update`, which changes the value that the key has. */
  readonly isUpdate?: true;
  /** Large documents are few. With more requests in flight, several would share one write. */
  readonly inFlightMax?: number;
  /** The goal: a share of the null's rate, and the largest multiple of its 99th percentile. */
  readonly share?: number;
  readonly p99?: number;
  /** The same share over HTTP. */
  readonly httpShare?: number;
}

const all = {
  "document-get": { title: "`documents.get`", workload: "c", stage: "documents" },
  "document-patch": { title: "`documents.patch`", workload: "w", stage: "documents" },
  "document-update": { title: "`documents.update`", workload: "w", stage: "documents" },
  "document-increment": { title: "an increment", workload: "w", stage: "documents" },
  "sum-update": { title: "`documents.update` under `sum`", workload: "w", stage: "documents" },
  "often-get": { title: "`documents.get`, often patched keys", workload: "c", stage: "documents" },
  "often-patch": { title: "`documents.patch`, often patched keys", workload: "w", stage: "documents" },
  "often-increment": { title: "an increment, often incremented keys", workload: "w", stage: "documents" },
  append: { title: "an append to a list of 100 kB", workload: "w", stage: "documents", inFlightMax: 4 },
  "edited-patch": { title: "`documents.patch`, 400 edited items", workload: "w", stage: "documents", inFlightMax: 4 },
  read: { title: "`get`", workload: "c", stage: "lww", isPlain: true, share: 0.75, p99: 2 },
  "mostly-read": { title: "95 % reads", workload: "b", stage: "lww", isPlain: true },
  half: { title: "half reads, half puts", workload: "a", stage: "lww", isPlain: true, share: 0.55, p99: 2 },
  put: { title: "`put`", workload: "w", stage: "lww", isPlain: true, share: 0.6, p99: 2, httpShare: 0.3 },
  modify: { title: "half reads, half read and write back", workload: "f", stage: "default", isPlain: true },
  "default-put": { title: "`put`", workload: "w", stage: "default", share: 0.6 },
  "sibling-put": { title: "`put` of a key with siblings", workload: "w", stage: "siblings", share: 0.4 },
  update: { title: "`update`", workload: "w", stage: "default", isUpdate: true, share: 0.45, p99: 4 },
  "consistent-get": { title: "`get`", workload: "c", stage: "consistent" },
  "consistent-put": { title: "`put`", workload: "w", stage: "consistent" },
  "put-item": { title: "`PutItem`", workload: "w", stage: "table" },
  "expiry-read": { title: "read of a value that expires", workload: "c", stage: "expiry", share: 0.6 },
  "expiry-put": { title: "put with an expiry", workload: "w", stage: "expiry", share: 0.5 },
  delete: { title: "delete", workload: "w", stage: "lww" },
  "down-put": { title: "put with a member down", workload: "w", stage: "down" },
} satisfies Record<string, Row>;

export type RowName = keyof typeof all;
export const rows: Readonly<Record<RowName, Row>> = all;
export const rowNames = Object.keys(all) as RowName[];
