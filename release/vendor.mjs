/** Turns each large dependency of the server into a package of one file, which `kvorum` carries. As their authors publish them, they are thousands of files. */
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { collectLicences } from "../packages/server/licences.js";
import { build } from "./shipped.mjs";

/** No public type may come from these, since the copies have no declarations. */
export const VENDORED = [
  "@aws-sdk/client-s3",
  "@peculiar/x509",
  "cli-table3",
  "commander",
  "diff",
  "papaparse",
  "prom-client",
  "smol-toml",
  "zod",
];
/** These keep state that all their users in a process must share. */
const SHARED = ["@opentelemetry/api", "reflect-metadata"];

/**
 * Writes the dependency `name` of the package in `folder` into the folder `modules`. It is CommonJS, because the node's bundle loads it with `require`.
 * Returns the packages that it has bundled.
 */
export async function vendor(name, folder, modules) {
  const require = createRequire(join(folder, "package.json"));
  const outfile = join(modules, name, "index.js");
  const licences = collectLicences();
  // The library for certificates refuses to load without reflect-metadata.
  for (const each of SHARED) require(each);
  // Node.js finds the names for `import` by reading the source.
  const names = Object.keys(require(name)).filter((each) => each !== "default");
  const footer = { js: `0 && (module.exports = { ${names.map((each) => `${each}: _`).join(", ")} });` };
  await build({
    stdin: { contents: `module.exports = require("${name}");`, resolveDir: folder },
    outfile,
    footer,
    bundle: true,
    external: SHARED,
    format: "cjs",
    plugins: [licences.plugin],
    minify: true,
    keepNames: true,
    lineLimit: 200,
  });
  const packages = licences.packages();
  const { version, license } = packages.find((each) => each.name === name);
  writeFileSync(
    join(modules, name, "package.json"),
    `${JSON.stringify({ name, version, license, type: "commonjs", main: "index.js" })}\n`,
  );
  return packages;
}
