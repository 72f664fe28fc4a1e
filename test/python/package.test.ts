// tier: more
/** The Python package installs outside the checkout, and a program of the manual runs with it. test/manual.test.ts runs all of them. */
import { chmodSync, cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, delimiter, join } from "node:path";
import { beforeAll, expect, it } from "vitest";
import { promisedBy, readPage, root, type Program } from "../packages/manual/pages.js";
import { useCluster } from "../support/cluster.js";
import { clientFolder, run, tool } from "./tools.js";

const cluster = useCluster();
const read = (path: string): string => readFileSync(new URL(`../../${path}`, import.meta.url), "utf8");

/** A repository `kvorum` with the client as it is in the working tree, beside the folders of the users' projects. */
beforeAll(async () => {
  const repository = join(cluster().folder, "kvorum");
  const filter = (path: string): boolean => !/^(\.|__pycache__$)/.test(basename(path));
  cpSync(clientFolder, join(repository, "clients/python"), { recursive: true, filter });
  const commit = "git init -q && git add . && git -c user.name=Test -c user.email=test@example.com commit -qm Client";
  await run("bash", ["-c", commit], repository);
});

/** A project with an empty virtual environment. The result runs a script there. */
async function project(name: string): Promise<(script: string) => Promise<string>> {
  const folder = join(cluster().folder, name);
  const python = await tool("python");
  const bin = join(folder, ".venv/bin");
  mkdirSync(folder);
  // The tools' pip installs into it, which saves the seconds that a pip of its own would take.
  await run(python, ["-m", "venv", "--without-pip", ".venv"], folder);
  writeFileSync(join(bin, "pip"), `#!/bin/sh\nexec "${python}" -m pip -q --python "${bin}/python" "$@"\n`);
  chmodSync(join(bin, "pip"), 0o755);
  const env = { PATH: `${bin}${delimiter}${process.env["PATH"]}`, PYTHONPATH: undefined, PIP_NO_COMPILE: "0" };
  return (script) => run("bash", ["-ec", script], folder, env);
}

it("I1618: a wheel installs, with its types and the project's version", async () => {
  const shell = await project("from-wheel");
  await shell("pip wheel --no-deps --wheel-dir wheels ../kvorum/clients/python && pip install wheels/*.whl");
  const { version } = JSON.parse(read("package.json")) as { version: string };
  const program = `import importlib.resources, kvorum
with kvorum.connect(["${cluster().node(0).http.url}"], timeout=60) as kv:
    print(kvorum.__version__, kv.documents("wheel").patch("k", {"n": 1}).value)
print(importlib.resources.files(kvorum).joinpath("py.typed").is_file(), "site-packages" in kvorum.__file__)`;
  expect(await shell(`python - <<'END'\n${program}\nEND`)).toBe(`${version} {'n': 1}\nTrue True\n`);
  expect(readdirSync(join(cluster().folder, "from-wheel/wheels"))).toEqual([expect.stringMatching(/py3-none-any/)]);
});

it("I1618: the guide installs it from a git URL, and its program prints what it promises", async () => {
  const [install = ""] = /^pip install .*$/m.exec(read("docs/guide/start.md") + read("docs/guide/python.md")) ?? [];
  expect(install).toMatch(/^pip install "git\+file:.*#subdirectory=clients\/python" pydantic$/);
  const shell = await project("from-git");
  await shell(install);
  const program = readPage("docs/guide/python.md", root, "python").programs[0] as Program;
  const code = program.code.replaceAll(
    /http:\/\/127\.0\.0\.1:74(\d)0/g,
    (_, index: string) => cluster().node(Number(index)).http.url,
  );
  expect(await shell(`python -W error - <<'END'\n${code}END`)).toBe(`${promisedBy(program).join("\n")}\n`);
});
