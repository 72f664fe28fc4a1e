// tier: more
/** The Python client passes its own tests, its linter and its type checker. */
import { it } from "vitest";
import { run, tool } from "./tools.js";

it("ruff accepts the source and the tests", async () => {
  await run(await tool("ruff"), ["check", "--no-cache", "."]);
  await run(await tool("ruff"), ["format", "--no-cache", "--diff", "."]);
});

it("I1617: mypy --strict accepts the source, and finds the mistakes in tests/typed.py", async () => {
  await run(await tool("mypy"), ["--strict", "--cache-dir", "../../node_modules/.cache/mypy"]);
});

it("pytest passes", async () => {
  await run(await tool("python"), ["-m", "pytest", "-q", "-p", "no:cacheprovider"]);
});
