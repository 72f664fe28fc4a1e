/** The order of test files: the longest-running ones start first, so that no core is idle at the end while another still runs a long file. */
import { BaseSequencer, type TestSpecification } from "vitest/node";

/** The longest first. Files that are not listed follow in vitest's own order. */
const long = [
  "packages/simulator/test/judge/scenarios",
  "packages/simulator/test/judge/plants",
  "packages/simulator/test/judge/healers",
  "packages/store/test/crash/crash",
  "packages/server/test/storage/",
  "/test/packages/packages.",
  "/test/backup.",
  "/test/upgrade/",
  "/test/kill.",
  "/test/growing.",
  "/test/member-down.",
  "/test/repair.",
  "/test/cli.",
  "/test/network.",
  "/test/sloppy.",
  "/test/simulation.",
  "/test/data-folder.",
  "/test/client/client.",
  "/test/damage.",
  "/test/flush.",
  "/test/packages/",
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
