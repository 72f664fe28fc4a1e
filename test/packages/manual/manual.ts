/**
 * The code of the READMEs and the guide runs as printed, in projects that have installed the tarballs. Only the ports differ. All pages share one `kvorum dev`,
 * as they do for a reader. packages.test.ts calls this, so that the packages are packed and installed once.
 */
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { Dev } from "../../support/dev.js";
import { freePortBase } from "../../support/node.js";
import { kvorum } from "../../support/program.js";
import { until } from "../../support/until.js";
import { readBrowserGuides } from "./in-browser.js";
import { pagePaths, parsePage, promisedBy, readPage, root, TESTED_ELSEWHERE, type Program } from "./pages.js";
import { Reader } from "./reader.js";
import { describeTutorial } from "./tutorial.js";

const CLIENT = "packages/client/README.md";
const run = promisify(execFile);

export interface Installed {
  /** The project that has the package `kvorum` and the libraries of the adapters. */
  readonly withKvorum: string;
  /** The project that has only `@kvorum/client`. */
  readonly withClient: string;
}

/** `tarball`: the file of `kvorum`. `installed` is called when the tests begin. */
export function describeManual(tarball: string, installed: () => Installed): void {
  describe("the manual", () => {
    const paths = pagePaths();
    let dev: Dev;
    let reader: Reader;
    let clientReader: Reader;
    let complaints: string[];

    beforeAll(async () => {
      const { withKvorum, withClient } = installed();
      const base = await freePortBase(23);
      const following = {
        program: join(withKvorum, "node_modules/kvorum/bin/kvorum.js"),
        env: { XDG_STATE_HOME: join(withKvorum, "state"), AWS_EC2_METADATA_DISABLED: "true" },
      };
      dev = new Dev(["--port-base", String(base), "--gossip-interval", "200ms"], following);
      reader = new Reader(withKvorum, base, following);
      clientReader = new Reader(withClient, base, following);
      complaints = [
        await reader.compile([...paths.map((path) => readPage(path)), readBrowserGuides()]),
        await clientReader.compile([readPage(CLIENT)]),
      ];
      await dev.ready();
      // On a busy machine, `dev` stops waiting for this, and then has not told later commands the members. `status` does that too.
      const status = () => kvorum(["status", "--url", `http://${reader.addressOf("7400")}`], following);
      await until("all members are up", async () => (await status()).stdout.includes("3 members, 3 up"));
    });
    afterAll(() => dev.stop("SIGTERM"));

    it("compiles as strict TypeScript", () => expect(complaints.join("")).toBe(""));

    it.each(paths)("%s", (path) => reader.read(readPage(path)));
    it(CLIENT, () => clientReader.read(readPage(CLIENT)));

    it("has only commands of npm that exist", () => {
      const { scripts } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { scripts: object };
      const known = ["ci", "start", "test", `install ../kvorum/packs/${basename(tarball)}`];
      known.push(...Object.keys(scripts).map((name) => `run ${name}`));
      const shells = paths.flatMap((path) => readPage(path).steps.match(/^```sh\n[\s\S]*?^```$/gm) ?? []);
      const used = [...shells.join("\n").matchAll(/(?:^|&& )npm ([^&#\n]+)/gm)].map(([, words = ""]) => words.trim());
      expect(used).toContain("start");
      expect(used.filter((words) => !known.includes(words))).toEqual([]);
    });

    it("leaves out no page and no block", () => {
      for (const [name, test] of Object.entries(TESTED_ELSEWHERE))
        expect(readFileSync(join(root, test), "utf8"), test).toContain(name);
      for (const block of [
        "```\nkvorum status\n```",
        "```bash\nkvorum status\n```",
        "  ```sh\n  ls\n  ```",
        "```sh\ncurl localhost:7400\n```",
      ])
        expect(() => parsePage("new.md", block)).toThrow("new.md has");
    });

    it("the recipe for OpenTelemetry makes a span of each request", async () => {
      const { programs } = readPage("docs/guide/observability.md");
      const recipe = programs.find(({ code }) => code.includes("@opentelemetry/api")) as Program;
      const file = join(reader.folder, "spans.mjs");
      writeFileSync(file, readFileSync(new URL("spans.mjs", import.meta.url)));
      const { stdout } = await run(process.execPath, [file, reader.fileOf(recipe), reader.addressOf("7401")]);
      expect(stdout.split("\n")).toEqual(["kvorum put traced 0 undefined", "kvorum put traced 0 exists", ""]);
    });

    it("the recipe for keeping a copy can start during an outage", async () => {
      const recipe = readPage("docs/guide/watch.md").programs.at(-1) as Program;
      const signal = (name: NodeJS.Signals): void =>
        ["n2", "n3"].forEach((node) => process.kill(dev.pidOf(node), name));
      onTestFinished(() => signal("SIGCONT"));
      signal("SIGSTOP");
      const running = run(process.execPath, [reader.fileOf(recipe)]);
      onTestFinished(() => void running.child.kill());
      let said = "";
      running.child.stderr?.on("data", (text: string) => (said += text));
      await Promise.race([running, until("a list has failed", () => said.includes("cannot list yet"))]);
      signal("SIGCONT");
      expect((await running).stdout).toBe(`${promisedBy(recipe).join("\n")}\n`);
    });

    // The last test on this cluster, because the node stays dead.
    it("README.md also works after kill -9 of the node that its commands and its program ask first", async () => {
      process.kill(dev.pidOf("n1"), "SIGKILL");
      await reader.read(readPage("README.md"));
    });

    // It has a cluster of its own, because it needs authentication.
    describeTutorial(tarball, () => reader);
  });
}
