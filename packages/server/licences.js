/** Collects the licences of the packages that esbuild puts into a file. Most of them demand that each copy carries their text. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const PACKAGE = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/;

/** `plugin` goes into each build of the file. `comment` gives the text for its end. */
export function collectLicences() {
  const folders = new Set();
  const setup = ({ initialOptions, onEnd }) => {
    initialOptions.metafile = true;
    onEnd(({ metafile }) => {
      for (const path of Object.keys(metafile?.inputs ?? {}))
        if (PACKAGE.test(path)) folders.add(PACKAGE.exec(path)[0]);
    });
  };
  return {
    plugin: { name: "licences", setup },
    comment: () => commentOf([...folders].sort((a, b) => a.localeCompare(b))),
  };
}

function commentOf(folders) {
  const namesByText = new Map();
  for (const folder of folders) {
    const read = (file) => readFileSync(join(folder, file), "utf8").trim();
    const { name, version, license } = JSON.parse(read("package.json"));
    const files = readdirSync(folder).filter((file) => /^(?:licen[cs]e|copying|notice)\b/i.test(file));
    const text = files.map(read).join("\n\n") || `Licence: ${license}`;
    namesByText.set(text, [...(namesByText.get(text) ?? []), `${name} ${version}`]);
  }
  const all = [...namesByText].map(([text, names]) => `== ${names.join(", ")} ==\n\n${text}`).join("\n\n");
  // One character beyond Latin-1 would double the memory of the whole source.
  const narrow = all.replaceAll(/[\u0100-\uffff]/g, (char) => `\\u{${char.charCodeAt(0).toString(16)}}`);
  return `\n/* This file contains these packages.\n\n${narrow.replaceAll("*/", "* /")}\n*/\n`;
}
