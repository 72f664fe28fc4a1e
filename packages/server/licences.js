/** Collects the licences of the packages in our bundles. Most of them demand that each copy carries their text. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const PACKAGE = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/;
/** The build notes here which packages each bundle contains. */
const RECORDS = new URL("dist/bundled/", import.meta.url);

/** `plugin` goes into each run of esbuild. `packages` gives what they have bundled. */
export function collectLicences() {
  const modules = [];
  const setup = ({ initialOptions, onEnd }) => {
    initialOptions.metafile = true;
    onEnd(({ metafile }) => void modules.push(...Object.keys(metafile?.inputs ?? {})));
  };
  return { plugin: { name: "licences", setup }, packages: () => packagesOf(modules) };
}

/** The packages of others to which these files belong, with their licences' texts. */
export function packagesOf(modules) {
  const folders = new Set(modules.flatMap((path) => PACKAGE.exec(path) ?? []));
  return [...folders].map((folder) => {
    const read = (file) => readFileSync(join(folder, file), "utf8").trim();
    const { name, version, license } = JSON.parse(read("package.json"));
    const files = readdirSync(folder).filter((file) => /^(?:licen[cs]e|copying|notice)\b/i.test(file));
    return { name, version, license, text: files.map(read).join("\n\n") || `Licence: ${license}` };
  });
}

/** `bundle`: "command" or "console". */
export function recordPackages(bundle, packages) {
  mkdirSync(RECORDS, { recursive: true });
  writeFileSync(new URL(`${bundle}.json`, RECORDS), JSON.stringify(packages));
}

export function recordedPackages(bundle) {
  return JSON.parse(readFileSync(new URL(`${bundle}.json`, RECORDS), "utf8"));
}

/** Each licence's text once, below the packages that have it. */
export function noticesOf(packages) {
  const namesByText = new Map();
  for (const { name, version, license, text } of packages.toSorted((a, b) => a.name.localeCompare(b.name)))
    namesByText.set(text, new Set(namesByText.get(text)).add(`${name} ${version} (${license})`));
  return [...namesByText].map(([text, names]) => `== ${[...names].join(", ")} ==\n\n${text}\n`).join("\n");
}

/** For the end of a file that may be copied alone. */
export function commentOf(packages) {
  // One character beyond Latin-1 would double the memory of the whole source.
  const narrow = noticesOf(packages).replaceAll(
    /[\u0100-\uffff]/g,
    (char) => `\\u{${char.charCodeAt(0).toString(16)}}`,
  );
  return `\n/* This file contains these packages.\n\n${narrow.replaceAll("*/", "* /")}*/\n`;
}
