/** Checks written values against their bucket's merge rules, for all interfaces, within a budget of time (I1480, I1481). */
import type { TextCodec } from "../../base/bytes.js";
import { contentOf } from "../record/contents.js";
import type { MergeSettings } from "../read/settings.js";
import type { MergeVersion } from "../types.js";
import { mergeRuleText, takesNewest, type MergeRules, traitsOf } from "../values/rules.js";
import { unappliedRules } from "../values/unapplied-rules.js";

type Written = Pick<MergeVersion, "value" | "contentType">;

/**
 * Written values are checked for merge rules of their bucket that cannot apply to them, such as `sum` for a string.
 * This is how many bytes of values may be checked for each bucket, per millisecond. A check parses the value, and at
 * this rate that takes a few thousandths of a CPU.
 */
const BYTES_PER_MS = 16;
/**
 * Checking a written value against the merge rules is rate-limited by the value's size. This many bytes are added to
 * each size, for the fixed cost of a check.
 */
const OVERHEAD_BYTES = 1_024;
/**
 * Checking written values against a bucket's merge rules is limited to `BYTES_PER_MS` bytes per millisecond. An idle
 * bucket can save up that allowance for this long, which permits a burst of 256 KiB.
 */
const SAVED_MS = 16_384;

export interface RuleWarning {
  /**
   * The warning's message. It names the bucket, the rule, the reason and the remedy, and reveals nothing of the key or
   * its value.
   */
  readonly text: string;
  /** False if the same `RuleCheck` has already warned about this rule of this bucket. */
  readonly isNew: boolean;
}

const NONE: readonly RuleWarning[] = [];

export class RuleCheck {
  /**
   * Limits how often written values are checked against their bucket's merge rules. Each check moves the bucket's time
   * in this map forward, in proportion to the value's size. A value is checked only if that time is not in the future.
   * Only buckets with merge rules have an entry.
   */
  readonly #spentUntilMs = new Map<string, number>();
  readonly #reported = new Set<string>();

  /** `nowMs` reads a monotonic clock. If it is missing, there is no rate limit, and every value is checked. */
  constructor(
    private readonly text: TextCodec,
    private readonly nowMs?: () => number,
  ) {}

  /**
   * Returns a warning for each of the bucket's merge rules that cannot apply to the written value. To save CPU, only a
   * limited number of bytes per second is checked for each bucket. Above that rate the result is empty, and `written`
   * is not called.
   */
  warnings(bucket: string, settings: MergeSettings, written: () => Written | undefined): readonly RuleWarning[] {
    const { merge } = settings;
    if (merge === undefined) return NONE;
    const nowMs = this.nowMs?.() ?? Infinity;
    const spentMs = Math.max(this.#spentUntilMs.get(bucket) ?? -Infinity, nowMs - SAVED_MS);
    const version = spentMs > nowMs ? undefined : written();
    // A write that only changes the expiry has no value to check.
    if (version === undefined || version.value.length === 0) return NONE;
    // After this value is checked against the merge rules, the rate limit skips the bucket's next values for a time in
    // proportion to its size. Cap that time, which could be many minutes for one large value.
    const costMs = Math.min((version.value.length + OVERHEAD_BYTES) / BYTES_PER_MS, 2 * SAVED_MS);
    this.#spentUntilMs.set(bucket, spentMs + costMs);
    const reasons = this.#reasons(merge, settings.conflicts === "lww", version);
    return Object.entries(merge).flatMap(([path, rule]) => {
      if (!reasons.has(path)) return [];
      const what = `the merge rule ${mergeRuleText(rule)} for ${JSON.stringify(path)} in the bucket ${bucket}`;
      const isNew = this.#reported.size < this.#reported.add(what).size;
      return { text: `${what} does not apply: ${reasons.get(path)}`, isNew };
    });
  }

  #reasons(rules: MergeRules, isLww: boolean, version: Written): ReadonlyMap<string, string> {
    const all = Object.entries(rules);
    if (isLww) {
      const why = 'its setting "conflicts" is lww, which merges nothing; set it to siblings';
      return new Map(all.filter(([, rule]) => !takesNewest(rule)).map(([path]) => [path, why]));
    }
    const content = contentOf(version, this.text);
    if (content.kind === "json") return unappliedRules(content.value, rules);
    const holds = ([path, rule]: (typeof all)[number]): boolean =>
      path === "" &&
      (takesNewest(rule) || traitsOf(rule)?.asks === true || (content.kind === "text" && rule !== "sum"));
    return new Map(all.filter((each) => !holds(each)).map(([path]) => [path, "a value is not JSON; store JSON"]));
  }
}
