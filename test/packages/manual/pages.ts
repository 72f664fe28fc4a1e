/** The pages whose code must run, and the programs in them. A page is found in its folder, so a new one runs unless it is listed here as another test's. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

export const root = fileURLToPath(new URL("../../..", import.meta.url));

/** Pages that need a browser, or start nodes, containers or proxies of their own, with the test that follows each. */
export const TESTED_ELSEWHERE: Readonly<Record<string, string>> = {
  "access.md": "test/guide-operators.test.ts",
  "links.md": "test/guide-operators.test.ts",
  "operating.md": "test/guide-operators.test.ts",
  "deployment.md": "test/guide-kubernetes.test.ts",
  "python.md": "test/manual.test.ts",
  "grants.md": "test/packages/manual/in-browser.ts",
  "browsers.md": "test/packages/manual/in-browser.ts",
  "editors.md": "test/packages/manual/in-browser.ts",
  "offline.md": "test/packages/manual/in-browser.ts",
  "react.md": "test/react/react.test.ts",
  "tutorial.md": "test/packages/manual/tutorial.ts",
  "yjs.md": "test/guide-yjs.test.ts",
};

const DATA = ["text", "json"];
/** The shell of test/support/guide.ts runs these. */
const IN_SHELL = ["sh", "go"];
const IMPORT = { typescript: / from "(kvorum|@kvorum\/client)";/, python: /^(import|from) kvorum\b/m };
/** Python that defines a test. pytest runs such a program. */
export const PYTEST = /^def test_/m;
/** Only the ports 74xx of 127.0.0.1 are replaced by the test's. A page's own origin is only named, and never called. */
const FOREIGN = /(?<!--cors-origin )https?:\/\/(?!127\.0\.0\.1:74)|\b(?!127\.0\.0\.1)(\d+\.){3}\d+\b|localhost:74/;
const BLOCK = /^ *```(.*)\n([\s\S]*?)^ *```$/gm;

/** What must change in a page before it can run. */
const ADAPTED: Readonly<Record<string, (text: string) => string>> = {
  // test/cluster-backup.test.ts tries S3, intervals and the rehearsal of an encrypted backup, and test/restore-elsewhere.test.ts starts the restored members.
  "docs/guide/backups.md": (text) =>
    text
      // test/guide-recovery.test.ts follows this section.
      .replace(/\n## Recover from disk snapshots\n(?:(?!\n## )[^])*/, "")
      // test/guide-copies.test.ts follows this section.
      .replace(/^## Make a separate copy$[^]*?(?=^## )/m, "")
      .replaceAll("\\\n", "")
      .replaceAll(/ (?:\/mnt|\/var\/lib)\//g, " ./")
      .replaceAll(/^.*(?: --every |s3:|AWS_|kvorum start | --key .*--rehearse).*$/gm, ""),
  // test/telemetry.test.ts loads the file for nodes.
  "docs/guide/observability.md": (text) => text.replace("```cjs", "```text"),
  // The short program for operators has no types.
  "docs/reference/tracing.md": (text) => text.replace("```js\n", "$&// @ts-nocheck\n"),
};

export type Client = keyof typeof IMPORT;

export interface Program {
  /** The name of its files, without an extension. */
  readonly name: string;
  readonly language: "js" | "ts" | "python";
  readonly code: string;
}

export interface Page {
  readonly path: string;
  readonly programs: readonly Program[];
  /** The page, with a shell block `program NAME` where each program begins. */
  readonly steps: string;
}

export function pagePaths(checkout = root): string[] {
  const guides = readdirSync(join(checkout, "docs/guide")).filter((name) => !(name in TESTED_ELSEWHERE));
  const paths = ["README.md", "packages/server/README.md", ...guides.sort().map((name) => `docs/guide/${name}`)];
  const details = ["http", "tracing"];
  paths.push(...details.map((name) => `docs/reference/${name}.md`));
  return paths.filter((path) => readFileSync(join(checkout, path), "utf8").includes("```"));
}

export function readPage(path: string, checkout = root, client?: Client): Page {
  const text = readFileSync(join(checkout, path), "utf8");
  return parsePage(path, ADAPTED[path]?.(text) ?? text, client);
}

/** The page's first block in this language. */
export function blockOf(path: string, language: string): string {
  const blocks = [...readFileSync(join(root, path), "utf8").matchAll(BLOCK)];
  return String(blocks.find(([, each]) => each === language)?.[2]);
}

/**
 * The page as a reader of one language sees it, without the programs in the other. A block that imports the client begins a program, and each other one
 * continues the last in its language. Throws for a block that no test would run.
 */
export function parsePage(path: string, text: string, client: Client = "typescript"): Page {
  const programs: Record<Client, (Program & { code: string })[]> = { typescript: [], python: [] };
  const steps = text.replaceAll(BLOCK, (block, language: string, code: string) => {
    if (block.startsWith(" ")) throw new Error(`${path} has an indented block, which would not run:\n${block}`);
    if (DATA.includes(language)) return block;
    if (FOREIGN.test(code)) throw new Error(`${path} has a block that would leave the test's cluster:\n${block}`);
    if (IN_SHELL.includes(language)) return block;
    if (language !== "ts" && language !== "js" && language !== "python")
      throw new Error(`${path} has a block that no test runs:\n${block}`);
    const own = language === "python" ? "python" : "typescript";
    const last = programs[own].at(-1);
    const importsClient = IMPORT[own].test(code);
    if (last !== undefined && !importsClient) {
      last.code += code;
      return "";
    }
    // Python without the client, such as a call of the HTTP API, is one of the page's commands.
    if (own === "python" && !importsClient && !PYTEST.test(code)) return block;
    const name = `${path.replaceAll(/\W/g, "-")}-${programs[own].length + 1}`;
    programs[own].push({ name, language, code });
    return own === client ? `\`\`\`sh\nprogram ${name}\n\`\`\`` : "";
  });
  return { path, programs: programs[client], steps };
}

/** The lines that a program's comments promise after an arrow. */
export function promisedBy({ code }: Program): string[] {
  return [...code.matchAll(/(?:\/\/|#) → (.*)$/gm)].map(([, line = ""]) => line);
}
