/** The order of test files: the longest start first, so that no core is idle at the end while another still runs a long file. */
import { readFileSync } from "node:fs";
import { relative } from "node:path";
import { BaseSequencer, type TestSpecification } from "vitest/node";

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    // Vitest ends a shared worker when the next file is of another project, and with it all code that V8 has compiled.
    return this.#longestFirst(files).toSorted((a, b) => a.project.name.localeCompare(b.project.name));
  }

  /** Deals the files to the shards in turn, so that those take about equally long. */
  override async shard(files: TestSpecification[]): Promise<TestSpecification[]> {
    const { index, count } = this.ctx.config.shard ?? { index: 1, count: 1 };
    return this.#longestFirst(files).filter((_, at) => at % count === index - 1);
  }

  /** Names decide between equal times, because the machines of all shards must arrive at the same order. */
  #longestFirst(files: readonly TestSpecification[]): TestSpecification[] {
    const { root } = this.ctx.config;
    // `npm run test:times` writes it. A file that is not listed there is new, and may be the longest.
    const times = JSON.parse(readFileSync(`${root}/test/runner/times.json`, "utf8")) as Record<string, number>;
    const secondsOf = ({ moduleId }: TestSpecification): number => times[relative(root, moduleId)] ?? Number.MAX_VALUE;
    const nameOf = ({ moduleId, project }: TestSpecification): string => `${moduleId} ${project.name}`;
    return files.toSorted((a, b) => secondsOf(b) - secondsOf(a) || (nameOf(a) < nameOf(b) ? -1 : 1));
  }
}
