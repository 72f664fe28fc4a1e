/** The order of test files: the longest start first, so that no core is idle at the end while another still runs a long file. */
import { readFileSync } from "node:fs";
import { relative } from "node:path";
import { BaseSequencer, type TestSpecification } from "vitest/node";

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const { root } = this.ctx.config;
    // `npm run test:times` writes it. A file that is not listed there is short or new.
    const times = JSON.parse(readFileSync(`${root}/test/runner/times.json`, "utf8")) as Record<string, number>;
    const secondsOf = ({ moduleId }: TestSpecification): number => times[relative(root, moduleId)] ?? 0;
    // Vitest ends a shared worker when the next file is of another project, and with it all code that V8 has compiled.
    return (await super.sort(files)).toSorted(
      (a, b) => a.project.name.localeCompare(b.project.name) || secondsOf(b) - secondsOf(a),
    );
  }
}
