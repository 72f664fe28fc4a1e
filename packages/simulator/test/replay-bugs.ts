/** Declares a test for each known bug that this run must replay. */
import { afterAll, expect, it } from "vitest";
import { isLong } from "../../core/test/counts.js";
import { readBugs, ROOT, type Finder } from "../cli/src/bugs/bug.js";
import { Ledger } from "../cli/src/bugs/ledger.js";
import { changesOf } from "../cli/src/bugs/patch.js";
import { BugSearch } from "../cli/src/bugs/search.js";

const replaysAll = isLong || process.env["KVORUM_TEST_ALL_BUGS"] !== undefined;

export function replayBugs(isOwn: (finder: Finder) => boolean): void {
  const all = readBugs(ROOT);
  const ledger = new Ledger(ROOT, all);
  const own = all.filter(({ finders }) => finders.some(isOwn));
  const due = own.filter(({ finders }) => replaysAll || finders.some((each) => isOwn(each) && ledger.isDue(each)));
  const search = new BugSearch(ROOT, { expected: due, checksClean: isLong });
  afterAll(() => search.close());

  it(`all ${own.length} patches apply`, () => {
    for (const { file, diff } of own) expect.soft(() => changesOf(ROOT, diff), file).not.toThrow();
  });

  it.each(due)("$name is found", async (bug) => {
    expect(await search.find(bug, isOwn)).not.toEqual([]);
    ledger.note(bug.finders.filter(isOwn));
  });
}
