/** The order of test files: the longest-running ones start first, so that no core is idle at the end while another still runs a long file. */
import { BaseSequencer, type TestSpecification } from "vitest/node";

/** The longest first. Files that are not listed follow in vitest's own order. */
const long = [
  "packages/simulator/test/judge/scenarios",
  "packages/simulator/test/judge/regressions",
  "packages/store/test/crash/crash",
  "packages/server/test/storage/",
  "/test/packages/packages.",
  "/test/simulation.",
  "/test/bench.",
  "/test/site.",
  "/test/playground/",
  "/test/cluster-backup.",
  "/test/thirty.",
  "/test/link-proxy.",
  "/test/watch.",
  "/test/console/",
  "/test/upgrade/",
  "/test/backup.",
  "/test/growing.",
  "/test/data-folder.",
  "/test/cli.",
  "/test/repair.",
  "/test/access.",
  "/test/consistent-faults.",
  "/test/walk.",
  "/test/flush.",
  "/test/faults.",
  "/test/member-down.",
  "/test/kill.",
  "/test/sloppy.",
  "/test/dev.",
  "/test/client/client.",
  "/test/network.",
  "/test/clocks.",
];

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rankOf = ({ moduleId }: TestSpecification): number => {
      const place = long.findIndex((part) => moduleId.includes(part));
      return place < 0 ? long.length : place;
    };
    return (await super.sort(files)).toSorted((a, b) => rankOf(a) - rankOf(b));
  }
}
