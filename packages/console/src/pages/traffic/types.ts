/** The documents about clients' requests; docs/guide/observability.md describes the requests. */
import type { Trace } from "@kvorum/core";
import type { KeyName } from "../../data/names.js";

type Column = readonly (number | null)[];

/** Rates are per second, times in milliseconds. */
export interface MemberTraffic {
  readonly node: string;
  readonly everyMs: number;
  /** When the first sample began: milliseconds since the epoch. */
  readonly since: number;
  readonly reads: Column;
  readonly writes: Column;
  readonly failed: Column;
  readonly refused: Column;
  readonly conflicts: Column;
  readonly readP50: Column;
  readonly readP99: Column;
  readonly writeP50: Column;
  readonly writeP99: Column;
}

export interface TrafficDocument {
  readonly members: readonly MemberTraffic[];
  readonly unreached: readonly string[];
}

export interface HotKeysDocument {
  readonly members: readonly {
    readonly node: string;
    readonly requests: number;
    readonly keys: readonly (KeyName & { readonly reads: number; readonly writes: number })[];
  }[];
}

export interface SlowRequest extends KeyName {
  readonly node: string;
  readonly id: string;
  readonly at: number;
  readonly operation: "get" | "put" | "patch" | "delete";
  readonly door: string;
  readonly result: string;
  readonly trace: Trace;
}

export interface SlowRequestsDocument {
  readonly requests: readonly SlowRequest[];
}
