// tier: more
/** The Python client passes its own tests, its linters and its type checker. */
import { join } from "node:path";
import { it } from "vitest";
import { clientFolder, run, tool } from "./tools.js";

it("ruff accepts the source and the tests", async () => {
  await run(await tool("ruff"), ["check", "--no-cache", "."]);
  await run(await tool("ruff"), ["format", "--no-cache", "--diff", "."]);
});

it("I2800: the modules import each other in the order of pyproject.toml, and so in no circle", async () => {
  await run(await tool("lint-imports"), ["--no-cache"], clientFolder, { PYTHONPATH: join(clientFolder, "src") });
});

it("I1617: mypy --strict accepts the source, and finds the mistakes in tests/typed.py", async () => {
  await run(await tool("mypy"), ["--strict", "--cache-dir", "../../node_modules/.cache/mypy"]);
});

it("pytest passes", async () => {
  await run(await tool("python"), ["-m", "pytest", "-q", "-p", "no:cacheprovider"]);
});

it("the FastAPI shop passes its tests", async () => {
  const env = { PYTHONPATH: join(clientFolder, "src"), PYTHONDONTWRITEBYTECODE: "1" };
  const shop = join(clientFolder, "../../examples/python-shop");
  const config = ["--no-cache", "--config", join(clientFolder, "pyproject.toml")];
  await run(await tool("ruff"), ["check", ...config, shop]);
  await run(await tool("ruff"), ["format", ...config, "--diff", shop]);
  await run(await tool("python"), ["-m", "pytest", "-q", "-p", "no:cacheprovider", "-p", "kvorum.testing"], shop, env);
});
