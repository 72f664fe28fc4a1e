/** The folder and the terminals of a reader who follows the tutorial. It takes each file and command from the page. Only the ports differ. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { expect } from "vitest";
import { Dev } from "../../support/dev.js";
import { expectAsPromised, follow, type Following } from "../../support/guide.js";
import { until } from "../../support/until.js";
import { root } from "./pages.js";
import type { Reader } from "./reader.js";

export class Project {
  /** The parts of the page that are still to be read, each from its heading on. */
  readonly unread = readFileSync(join(root, "docs/guide/tutorial.md"), "utf8").split(/^## /m).slice(1);
  readonly origin: string;
  cwd: string;
  dev: Dev | undefined;
  #server: ChildProcess | undefined;

  /** `reader` has the project with the tarball, and `portBase` stands for 7400. */
  constructor(
    readonly reader: Reader,
    readonly tarball: string,
    readonly portBase: number,
    readonly pagePort: number,
  ) {
    this.cwd = mkdtempSync(join(reader.folder, "..", "tutorial-"));
    this.origin = `http://127.0.0.1:${pagePort}`;
  }

  readonly addressOf = (port: string): string => `127.0.0.1:${this.portBase + Number(port) - 7400}`;

  /** The sign-in of `kvorum login` must outlast the block that has it. */
  get following(): Following {
    const { program, env } = this.reader.following;
    return { program, cwd: this.cwd, env: { ...env, XDG_CONFIG_HOME: join(this.cwd, "../config") } };
  }

  /** Writes the files of the next parts and runs their commands, up to the end of the part with this heading. */
  async readThrough(heading: string): Promise<void> {
    const count = this.unread.findIndex((part) => part.startsWith(`${heading}\n`)) + 1;
    expect(count, heading).toBeGreaterThan(0);
    const text = this.unread
      .splice(0, count)
      .join("")
      .replaceAll(/\b3000\b/g, String(this.pagePort))
      .replaceAll(/127\.0\.0\.1:(74\d\d)/g, (_, port: string) => this.addressOf(port));
    for (const [, language, code = ""] of text.matchAll(/^```(.*)\n([^]*?)^```$/gm)) {
      if (language === "sh") await this.#run(code);
      else writeFileSync(join(this.cwd, /^(?:\/\/|<!--) (\S+)/.exec(code)?.[1] ?? expect.fail(code)), code);
    }
  }

  async #run(code: string): Promise<void> {
    const words = code.trim().split(" ");
    if (code.startsWith("npx kvorum dev ")) {
      const flags = ["--port-base", String(this.portBase), "--gossip-interval", "200ms", "--partitions", "64"];
      this.dev = new Dev([...words.slice(3), ...flags], this.following);
      return this.dev.ready();
    }
    if (words.at(-1) === "server.js") return this.#serve(words.slice(1));
    const told = await follow(
      `\`\`\`sh\nnpm() { :; }\n${code}echo ended # → ended\n\`\`\``,
      this.addressOf,
      undefined,
      this.following,
    );
    expectAsPromised(told);
    this.cwd = join(this.cwd, /\bcd (\S+)/.exec(code)?.[1] ?? "");
    const [, tarball, libraries = ""] = /^npm install (\S+) (.*)$/m.exec(code) ?? [];
    if (tarball === undefined) return;
    // The project above has installed it. The libraries are linked where Kvorum cannot find them.
    expect(tarball).toBe(`../kvorum/packs/${basename(this.tarball)}`);
    mkdirSync(join(this.cwd, "node_modules"));
    for (const name of libraries.split(" "))
      symlinkSync(join(root, "node_modules", name), join(this.cwd, "node_modules", name));
  }

  async #serve(args: readonly string[]): Promise<void> {
    await this.#stopServer();
    const server = (this.#server = spawn(process.execPath, args, { cwd: this.cwd, env: {} }));
    let printed = "";
    let warned = "";
    server.stdout.on("data", (text: Buffer) => (printed += text.toString()));
    server.stderr.on("data", (text: Buffer) => (warned += text.toString()));
    await until("the server listens", () => printed.includes(this.origin) || warned !== "");
    expect(warned).toBe("");
  }

  async #stopServer(): Promise<void> {
    if (this.#server?.kill()) await once(this.#server, "exit");
  }

  async close(): Promise<void> {
    await Promise.all([this.#stopServer(), this.dev?.stop("SIGTERM")]);
  }
}
