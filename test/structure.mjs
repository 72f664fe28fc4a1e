/**
 * `npm run structure`: who imports whom (.dependency-cruiser.cjs), that imports form no cycle, that the core needs
 * no package, and that references lead somewhere (documents.mjs).
 */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { documentProblems } from "./documents.mjs";

/** With fewer modules the sources were not read, as happens when the TypeScript that reads them is missing. */
const MODULES_MIN = 200;

function* neededPackages() {
  const core = JSON.parse(readFileSync("packages/core/package.json", "utf8"));
  const needed = Object.keys({ ...core.dependencies, ...core.peerDependencies, ...core.optionalDependencies });
  if (needed.length > 0) yield `packages/core must not need ${needed.join(", ")}`;
}

function cruise() {
  const args = ["--config", ".dependency-cruiser.cjs", "--output-type", "json", "packages", "bench"];
  const { stdout, stderr } = spawnSync(join("node_modules", ".bin", "depcruise"), args, {
    encoding: "utf8",
    maxBuffer: 256 * 1024 * 1024,
  });
  try {
    return JSON.parse(stdout);
  } catch {
    console.error(
      `structure: depcruise gave no report; run this check in the repository's root, after npm ci\n${stderr}`,
    );
    process.exit(1);
  }
}

/** Cycles of imports, also of types alone. The rule `circular` of depcruise searches anew from every import, which doubles its time. */
function cycles(modules) {
  const unvisited = new Map(modules.map(({ source, dependencies }) => [source, dependencies]));
  const found = [];
  const visit = (source, path) => {
    if (path.includes(source)) found.push([...path.slice(path.indexOf(source)), source]);
    const dependencies = unvisited.get(source) ?? [];
    unvisited.delete(source);
    for (const { resolved } of dependencies) visit(resolved, [...path, source]);
  };
  for (const { source } of modules) visit(source, []);
  return found.map((cycle) => `no-cycles: ${cycle.join(" → ")}`);
}

const { modules, summary } = cruise();
const { violations, totalCruised, totalDependenciesCruised } = summary;
const problems = [
  ...violations.map(({ rule, from, to }) => `${rule.name}: ${from} → ${to}`),
  ...cycles(modules),
  ...neededPackages(),
  ...documentProblems(),
  ...(totalCruised < MODULES_MIN ? [`only ${totalCruised} modules were read`] : []),
];
for (const problem of problems) console.error(problem);
if (problems.length > 0) {
  console.error(`structure: ${problems.length} problems`);
  process.exit(1);
}
console.log(`structure: ${totalCruised} modules, ${totalDependenciesCruised} imports, all allowed`);
