// tier: more
/** The tools for known bugs, on a tiny repository: what counts as found, and how patches are renewed. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { parseBug, readBugs, ROOT } from "../../cli/src/bugs/bug.js";
import { History } from "../../cli/src/bugs/history.js";
import { changesOf, diffOf, textOf } from "../../cli/src/bugs/patch.js";
import { BugSearch } from "../../cli/src/bugs/search.js";

const SOURCE = "packages/a/src/quorum.ts";
const TEST = "packages/a/test/quorum.test.ts";
/** The same tests on the built module, in a file that cannot be bundled. */
const UNBUNDLED = "packages/a/test/built.test.ts";
const CODE = `// Whether enough owners have replied.
export function isEnough(replies, needed) {
  const count = replies.length;
  return count >= needed;
}
`;
const TESTS = `import { expect, it } from "vitest";
  import { isEnough } from "../src/quorum.js";
  if (isEnough([], 0) === false) throw new Error("no start");
  it("needs two (of three)", () => expect(isEnough([1], 2)).toBe(false));
  it("takes all", () => expect(isEnough([1, 2, 3], 2)).toBe(true));
  it("always fails", () => expect.fail());
  it.skip("is skipped", () => expect.fail());`;
const HEADER = `Bug: one reply too few is enough\nTest: ${TEST}\nCase: two (of three)\n`;
const diffFor = (from: string, to: string): string =>
  diffOf([{ path: SOURCE, before: CODE, after: CODE.replace(from, to) }]);
const DIFF = diffFor(">= needed", ">= needed - 1");

class Repository {
  readonly root = mkdtempSync(join(tmpdir(), "kvorum-repository-"));

  constructor() {
    onTestFinished(() => rmSync(this.root, { recursive: true }));
    this.git("init", "--quiet");
    this.commit({
      "vitest.config.mjs": 'export default { test: { projects: [{ test: { name: "unit" } }] } };',
      [SOURCE]: CODE,
      "packages/a/dist/quorum.js": CODE,
      [TEST]: TESTS,
      [UNBUNDLED]: `import "node:child_process";\n${TESTS.replace("/src/", "/dist/")}`,
      "tsconfig.test.json": "{}",
    });
    mkdirSync(join(this.root, "node_modules"));
    symlinkSync(join(ROOT, "node_modules/vitest"), join(this.root, "node_modules/vitest"));
  }

  git(...args: string[]): string {
    const settings = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"];
    return execFileSync("git", [...settings, ...args], { cwd: this.root, encoding: "utf8" });
  }

  /** An empty text deletes the file. */
  commit(files: Record<string, string>): void {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(this.root, path)), { recursive: true });
      if (text === "") rmSync(join(this.root, path));
      else writeFileSync(join(this.root, path), text);
    }
    this.git("add", ...Object.keys(files));
    this.git("commit", "--quiet", "--message=change");
  }

  async find(patch: string): Promise<string[]> {
    const search = new BugSearch(this.root, { checksClean: true });
    onTestFinished(() => search.close());
    return search.find(parseBug("bugs/x.patch", patch));
  }
}

describe("a bug", () => {
  it.each([TEST, UNBUNDLED])("is found when %s fails, and the checkout stays as it is", async (test) => {
    const repository = new Repository();
    expect(await repository.find(HEADER.replace(TEST, test) + DIFF)).toEqual([
      expect.stringContaining("expected true to be false"),
    ]);
    expect(repository.git("status", "--short", "packages")).toBe("");
  });

  it.each([
    ["its patch no longer applies", HEADER + DIFF.replace("replies.length", "replies.size"), "no longer applies"],
    ["its test file is gone", HEADER.replace("quorum.test", "gone.test") + DIFF, "there is no test file"],
    ["its test does not run", HEADER.replace("two (of three)", "is skipped") + DIFF, "no test of"],
    ["its test passes", HEADER.replace("two (of three)", "takes all") + DIFF, "passes with the bug"],
    ["its second test passes", `${HEADER}Test: ${TEST}\nCase: takes all\n${DIFF}`, "passes with the bug"],
    ["its test passes in a copy", `Bug: x\nTest: ${UNBUNDLED}\nCase: takes all\n${DIFF}`, "passes with the bug"],
    ["its test always fails", HEADER.replace("two (of three)", "always fails") + DIFF, "fails also without the bug"],
    ["it does not compile", HEADER + diffFor(">= needed", ">="), "does not compile"],
    ["it breaks the import", HEADER + diffFor(">= needed", "> needed"), "fails outside of its tests"],
    ["it uses a name that is gone", HEADER + diffFor(">= needed", "=== 0 || old"), "fails for another reason"],
    ["its test fails with another message", `${HEADER}Fails: too late\n${DIFF}`, "fails for another reason"],
  ])("is not found if %s", async (_, patch, why) => {
    await expect(new Repository().find(patch)).rejects.toThrow(why);
  });

  it("gets its own result in a run with other bugs", async () => {
    const { root } = new Repository();
    const diffs = [DIFF, diffFor(">= needed", ">="), diffFor(">= needed", "> needed - 1"), `${DIFF} gone\n`, DIFF];
    const expected = diffs.map((diff) => parseBug("bugs/x.patch", HEADER + diff));
    const search = new BugSearch(root, { expected });
    onTestFinished(() => search.close());
    const results: string[] = [];
    for (const bug of expected) results.push(await search.find(bug).then(() => "found", String));
    const told = ["^found$", "does not compile", "passes with the bug", "malformed|no longer applies", "^found$"];
    expect(results).toEqual(told.map((pattern) => expect.stringMatching(pattern)));
  });

  it("needs a complete header, and a name of its own", () => {
    expect(() => parseBug("x.patch", HEADER.replace("Case", "Cas") + DIFF)).toThrow('expected "Case: …"');
    expect(() => parseBug("x.patch", `Bug: nothing finds it\n${DIFF}`)).toThrow("found the diff");
    const repository = new Repository();
    repository.commit({ "test/bugs/x.patch": HEADER + DIFF, "packages/a/test/bugs/x.patch": HEADER + DIFF });
    expect(() => readBugs(repository.root)).toThrow("two bugs are named x");
  });
});

describe("a patch", () => {
  const moved = "packages/a/src/votes/enough.ts";

  it.each([
    ["a name beside the bug has changed", { [SOURCE]: CODE.replaceAll("count", "received") }, SOURCE],
    ["its file was renamed and edited", { [SOURCE]: "", [moved]: CODE.replace("owners", "members") }, moved],
    ["its code has moved into another file", { [SOURCE]: "export {};\n", [moved]: CODE }, moved],
  ])("is renewed when %s", (_, files: Record<string, string>, path) => {
    const repository = new Repository();
    repository.commit(files);
    expect(() => changesOf(repository.root, DIFF)).toThrow("no longer applies");
    repository.commit({ "x.patch": HEADER + diffOf(new History(repository.root).renewed(DIFF)) });
    repository.git("apply", "x.patch");
    expect(textOf(repository.root, path)).toBe(files[path]?.replace(">= needed", ">= needed - 1"));
  });

  it("needs a hand when the same words have changed", () => {
    const repository = new Repository();
    repository.commit({ [SOURCE]: CODE.replace(">= needed", ">= needed + 1") });
    expect(() => new History(repository.root).renewed(DIFF)).toThrow("conflicts");
  });

  it("is made of a fix, also after later changes", () => {
    const repository = new Repository();
    const fixed = CODE.replace("replies.length", "new Set(replies).size");
    repository.commit({ [SOURCE]: fixed, [TEST]: "// Its test stays.\n" });
    repository.commit({ [SOURCE]: fixed.replace("owners", "members") });
    const changes = new History(repository.root).reverted("HEAD^");
    expect(changes).toMatchObject([{ path: SOURCE, after: CODE.replace("owners", "members") }]);
  });
});
