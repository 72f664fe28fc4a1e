// tier: more
/**
 * The manual's Python runs as printed: python.md, and the blocks beside TypeScript in all other pages. All pages share one `kvorum dev`, as they do for a reader.
 * `KVORUM_PAGES=start,documents` runs only these pages, and their TypeScript too, on the checkout's build. CI runs that with the tarball, in packages/manual/.
 */
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { pagePaths, parsePage, promisedBy, readPage, root } from "./packages/manual/pages.js";
import { PythonReader, Reader } from "./packages/manual/reader.js";
import { tool } from "./python/tools.js";
import { Dev } from "./support/dev.js";
import type { Following } from "./support/guide.js";
import { freePortBase } from "./support/node.js";
import { kvorum } from "./support/program.js";
import { until } from "./support/until.js";

const chosen = process.env["KVORUM_PAGES"]?.split(",").map((name) => basename(name, ".md"));
const paths = [...pagePaths(), "docs/guide/python.md"].filter(
  (path) => chosen?.includes(basename(path, ".md")) ?? true,
);

interface Workplace {
  readonly folder: string;
  readonly following: Following;
  readonly portBase: number;
}

/** An empty directory and a new cluster, so that the programs of each language find only their own data. */
function useWorkplace(): () => Workplace {
  let workplace: Workplace;
  let dev: Dev;
  beforeAll(async () => {
    const folder = mkdtempSync(join(tmpdir(), "kvorum-manual-"));
    const following = { env: { XDG_STATE_HOME: join(folder, "state"), AWS_EC2_METADATA_DISABLED: "true" } };
    const portBase = await freePortBase(23);
    workplace = { folder, following, portBase };
    dev = new Dev(["--port-base", String(portBase), "--gossip-interval", "200ms"], following);
    await dev.ready();
    const status = () => kvorum(["status", "--url", `http://127.0.0.1:${portBase}`], following);
    await until("all members are up", async () => (await status()).stdout.includes("3 members, 3 up"));
  });
  afterAll(async () => {
    await dev.stop("SIGTERM");
    rmSync(workplace.folder, { recursive: true, force: true });
  });
  return () => workplace;
}

it("gives each language its own programs, and both the commands", () => {
  const blocks = [
    ["ts", 'import { connect } from "kvorum";'],
    ["python", "import kvorum"],
    ["sh", "kvorum status"],
    ["ts", "console.log(true); // → true"],
    ["python", "print(True)  # → True"],
  ];
  const text = blocks.map(([language, code]) => `\`\`\`${language}\n${code}\n\`\`\``).join("\n");
  for (const [client, line] of [
    ["typescript", "true"],
    ["python", "True"],
  ] as const) {
    const { programs, steps } = parsePage("new.md", text, client);
    expect(programs.map(promisedBy)).toEqual([[line]]);
    expect(steps.match(/^[^`\n].*/gm)).toEqual(["program new-md-1", "kvorum status"]);
  }
});

const inPython = paths.filter((path) => readPage(path, root, "python").programs.length > 0);

describe.runIf(inPython.length > 0)("Python", () => {
  const workplace = useWorkplace();
  it.each(inPython)("%s", async (path) => {
    const { folder, portBase, following } = workplace();
    await new PythonReader(folder, portBase, following, await tool("python")).read(readPage(path, root, "python"));
  });
});

describe.runIf(chosen !== undefined)("TypeScript", () => {
  const workplace = useWorkplace();
  let reader: Reader;
  let complaints: string;
  beforeAll(async () => {
    const { folder, portBase, following } = workplace();
    writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
    symlinkSync(join(root, "node_modules"), join(folder, "node_modules"));
    reader = new Reader(folder, portBase, following);
    const pages = paths.map((path) => readPage(path)).filter(({ programs }) => programs.length > 0);
    complaints = pages.length > 0 ? await reader.compile(pages) : "";
  });
  it("compiles strictly", () => expect(complaints).toBe(""));
  it.each(paths)("%s", (path) => reader.read(readPage(path)));
});
