/** This package's version, from its package.json. */
import { readFileSync } from "node:fs";
import { packageFolder } from "./package-folder.js";

const manifest = JSON.parse(readFileSync(new URL("package.json", packageFolder), "utf8")) as {
  readonly version: string;
};

export const version: string = manifest.version;
