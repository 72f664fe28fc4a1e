/** Checks that bugs are found by all that their patches name. */
import { PatchError, type Bug, type Finder, type TestFinder } from "./bug.js";
import { Bundler } from "./bundler.js";
import { CheckoutCopy } from "./checkout-copy.js";
import { changesOf, type Change } from "./patch.js";
import { findBySimulation } from "./simulation.js";
import { canBeBundled, runBatch, type TestRun } from "./test-batch.js";
import { failureOf, findingsIn, runInCopy, type FileReport } from "./test-run.js";

/** The bundles of a batch stay in the memory of one process. */
const BATCH_BUGS_MAX = 24;

export interface SearchOptions {
  /** The bugs that will be asked for, so that their tests can run together. */
  readonly expected?: readonly Bug[];
  /** Also runs each bundled test without its bug. One that fails because it is bundled would seem to find every bug. */
  readonly checksClean?: boolean;
}

/** The reports on a bundled test with its bug and without. */
type Reports = Record<"planted" | "clean", FileReport | PatchError | undefined>;

/** Takes one bug at a time. For tests that cannot be bundled, the checkout must be built. */
export class BugSearch {
  readonly #bundler: Bundler;
  readonly #reports = new Map<TestFinder, Reports>();
  #copy: CheckoutCopy | undefined;

  constructor(
    readonly root: string,
    readonly options: SearchOptions = {},
  ) {
    this.#bundler = new Bundler(root);
  }

  /**
   * Returns how the wanted finders have found the bug.
   * @throws PatchError if one has not
   */
  async find(bug: Bug, isWanted: (finder: Finder) => boolean = () => true): Promise<string[]> {
    const changes = changesOf(this.root, bug.diff);
    const finders = bug.finders.filter(isWanted);
    const simulated = finders.filter((finder) => finder.kind !== "test");
    const findings = simulated.length === 0 ? [] : await findBySimulation(this.#bundler, changes, simulated);
    for (const finder of finders.filter((finder) => finder.kind === "test")) {
      const report = canBeBundled(this.root, finder.file)
        ? await this.#runBundled(bug, finder)
        : await runInCopy((this.#copy ??= new CheckoutCopy(this.root)), changes, finder);
      findings.push(...findingsIn(report, finder));
    }
    return findings;
  }

  close(): Promise<void> {
    this.#copy?.remove();
    return this.#bundler.close();
  }

  async #runBundled(bug: Bug, finder: TestFinder): Promise<FileReport> {
    if (!this.#reports.has(finder)) await this.#runBatchWith(bug);
    const { planted, clean } = this.#reports.get(finder) as Reports;
    if (planted instanceof PatchError) throw planted;
    if (clean instanceof PatchError) throw clean;
    for (const name of finder.cases) {
      const failure = clean && failureOf(clean, finder.file, name);
      if (failure !== undefined) throw new PatchError(`"${name}" fails also without the bug: ${failure}`);
    }
    return planted as FileReport;
  }

  async #runBatchWith(first: Bug): Promise<void> {
    const planted = [...new Set([first, ...(this.options.expected ?? [])])]
      .map((bug) => this.#openRunsOf(bug))
      .filter((runs) => runs.length > 0)
      .slice(0, BATCH_BUGS_MAX)
      .flat();
    const files = this.options.checksClean ? [...new Set(planted.map(({ file }) => file))] : [];
    const casesIn = (file: string) => planted.filter((run) => run.file === file).flatMap(({ cases }) => cases);
    const clean = files.map((file) => ({ file, cases: casesIn(file), changes: [] }));
    const reports = await runBatch(this.root, [...clean, ...planted]);
    for (const [at, { finder, file }] of planted.entries())
      this.#reports.set(finder, { planted: reports[files.length + at], clean: reports[files.indexOf(file)] });
  }

  #openRunsOf({ finders, diff }: Bug): (TestRun & { readonly finder: TestFinder })[] {
    const open = finders
      .filter((finder) => finder.kind === "test")
      .filter((finder) => !this.#reports.has(finder) && canBeBundled(this.root, finder.file));
    let changes: Change[];
    try {
      changes = changesOf(this.root, diff);
    } catch (error) {
      // A stale patch is reported when its own turn comes.
      if (error instanceof PatchError) return [];
      throw error;
    }
    return open.map((finder) => ({ finder, file: finder.file, cases: finder.cases, changes }));
  }
}
