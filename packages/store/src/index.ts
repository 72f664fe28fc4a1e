/** Kvorum's own storage engine: an append-only log over a disk port. */
export { appendThenFlush, type Disk, type DiskError, type DiskFile, type Done, type Unlock } from "./disk.js";
export { checkStore, type CheckReport, type DamagedRecord } from "./check.js";
export { isOrderFile } from "./format/order-manifest.js";
export { LogStorage, type LogSnapshot, type LogStats } from "./log-storage.js";
export type { Pace } from "./merge-output.js";
export { openLog, type LogOptions, type OpenLog } from "./open-log.js";
export { factPlaceOf, placeOf, type FactPlace, type RecordPlace } from "./record-place.js";
export { readFacts } from "./read-facts.js";
export type { RecoveryReport } from "./recovery/recover.js";
export { SimulatedDisk, type SimulatedDiskOptions } from "./simulated-disk.js";
export { run, wait, type Task } from "@kvorum/core";
