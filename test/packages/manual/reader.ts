/** Readers of the manual, who run a page's programs in their language between its commands. TypeScript is compiled strictly, in a project that has Kvorum. */
import { execFile } from "node:child_process";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { expect } from "vitest";
import { expectAsPromised, follow, type Following } from "../../support/guide.js";
import { bin } from "../../support/program.js";
import { promisedBy, PYTEST, root, type Page, type Program } from "./pages.js";

/**
 * What the pages ask the reader to install, beside the libraries of the adapters. They are linked from the checkout into a folder below the project, where
 * Kvorum cannot find them: installed beside it, they could hide that it lacks a dependency.
 */
const LIBRARIES = ["@aws-sdk/client-dynamodb", "@opentelemetry/api", "express", "zod"];

const types = join(root, "node_modules/@types");
const compilerOptions = {
  strict: true,
  noUncheckedIndexedAccess: true,
  // With these two, Node.js runs a program without a compiler, as the page for starting says.
  erasableSyntaxOnly: true,
  verbatimModuleSyntax: true,
  module: "nodenext",
  target: "es2022",
  // packages.test.ts checks Kvorum's declarations.
  skipLibCheck: true,
  types: ["node"],
  typeRoots: [types],
  paths: Object.fromEntries(["express", "express-session"].map((name) => [name, [join(types, name, "index.d.ts")]])),
};

export class Reader {
  readonly folder: string;

  /** `portBase`: the port that stands for 7400. */
  constructor(
    project: string,
    readonly portBase: number,
    readonly following: Following,
  ) {
    this.folder = join(project, "manual");
    for (const name of LIBRARIES) {
      const link = join(this.folder, "node_modules", name);
      mkdirSync(dirname(link), { recursive: true });
      symlinkSync(join(root, "node_modules", name), link);
    }
  }

  readonly addressOf = (port: string): string => addressAt(this.portBase, port);

  /** The file that `compile` writes for a program. */
  fileOf({ name }: Program): string {
    return join(this.folder, `${name}.js`);
  }

  /** Returns the compiler's complaints. It writes the programs in spite of them, so that one page's mistake does not fail all pages. */
  async compile(pages: readonly Page[]): Promise<string> {
    const programs = pages.flatMap((page) => page.programs);
    const codeOf = ({ code }: Program): string => withPorts(code, this.portBase);
    for (const program of programs) writeFileSync(join(this.folder, `${program.name}.ts`), codeOf(program));
    const files = programs.map(({ name }) => `${name}.ts`);
    writeFileSync(join(this.folder, "tsconfig.json"), JSON.stringify({ compilerOptions, files }));
    const complaints = await promisify(execFile)(join(root, "node_modules/.bin/tsc"), [], { cwd: this.folder }).then(
      () => "",
      (error: Error & { stdout: string }) => `${error.message}\n${error.stdout}`,
    );
    // A reader runs JavaScript as it is printed.
    for (const program of programs) if (program.language === "js") writeFileSync(this.fileOf(program), codeOf(program));
    return complaints;
  }

  /** Runs all blocks of a compiled page in their order. */
  read(page: Page): Promise<void> {
    return followPage(page, this, `'${process.execPath}' "${this.folder}/$1.js"`);
  }
}

/** A reader who writes Python, with the client's source in the checkout. */
export class PythonReader {
  /** `python`: an interpreter that has the client's dependencies, Pydantic and pytest. */
  constructor(
    readonly folder: string,
    readonly portBase: number,
    readonly following: Following,
    readonly python: string,
  ) {}

  read(page: Page): Promise<void> {
    const source = join(root, "clients/python/src");
    const python = `PYTHONPATH='${source}' KVORUM_COMMAND="'${process.execPath}' '${bin}'" '${this.python}' -W error`;
    // pytest's report is not the program's output. Tests assert, and promise no lines.
    const pytest = "-m pytest -q -p no:cacheprovider -p kvorum.testing >&2";
    for (const { name, code } of page.programs) {
      writeFileSync(join(this.folder, `${name}.py`), withPorts(code, this.portBase));
      const command = `cd '${this.folder}' && ${python} ${PYTEST.test(code) ? pytest : ""} ${name}.py`;
      writeFileSync(join(this.folder, `${name}.sh`), command);
    }
    return followPage(page, this, `sh "${this.folder}/$1.sh"`);
  }
}

const addressAt = (portBase: number, port: string): string => `127.0.0.1:${portBase + Number(port) - 7400}`;

const withPorts = (code: string, portBase: number): string =>
  code.replaceAll(/127\.0\.0\.1:(74\d\d)/g, (_, port: string) => addressAt(portBase, port));

/** `command` runs the program that is named `$1`. Each program must print exactly what it promises, and get no warning of Kvorum. */
async function followPage(
  { steps, programs }: Page,
  { folder, portBase, following }: Reader | PythonReader,
  command: string,
): Promise<void> {
  const script = [
    "```sh",
    // The project is installed and its cluster runs. manual.ts and test/python/package.test.ts check these commands.
    "npm() { :; }; pip() { :; }",
    `program() { ${command} > "${folder}/$1.out" 2> >(tee "${folder}/$1.err" >&2); }`,
    "```",
    steps,
    "```sh",
    "echo the page has ended # → the page has ended",
    "```",
  ];
  expectAsPromised(await follow(script.join("\n"), (port) => addressAt(portBase, port), undefined, following));
  for (const program of programs) {
    const written = (extension: string): string => readFileSync(join(folder, program.name + extension), "utf8");
    expect(written(".out").split("\n").slice(0, -1), program.name).toEqual(promisedBy(program));
    expect(written(".err"), program.name).not.toContain("KVORUM_");
  }
}
