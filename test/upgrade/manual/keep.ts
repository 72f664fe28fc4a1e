/** Stores a release's manual with its packages. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { brotliCompressSync, constants } from "node:zlib";
import { keptPagesOf, type KeptPage } from "./kept-pages.js";

export interface KeptManual {
  readonly pages: readonly KeptPage[];
  /** The release's packages, by their paths below a `node_modules`. They use the checkout's libraries, and have no console. */
  readonly files: Readonly<Record<string, string>>;
}

const PACKAGES = { server: "kvorum", client: "@kvorum/client", core: "@kvorum/core", store: "@kvorum/store" };
const CODE = /^(package\.json|(bin|dist|node_modules)\/(?!console\/).*\.([cm]?js|json))$/;

/** `root`: the release's checkout, which is built. */
export function keepManual(root: string, file: string): void {
  const files: Record<string, string> = {};
  for (const [folder, packageName] of Object.entries(PACKAGES)) {
    const from = join(root, "packages", folder);
    for (const path of readdirSync(from, { recursive: true, encoding: "utf8" }).sort())
      if (CODE.test(path) && !existsSync(join(from, path, "package.json")))
        files[`${packageName}/${path}`] = readFileSync(join(from, path), "utf8");
  }
  const manual: KeptManual = { pages: keptPagesOf(root), files };
  const params = { [constants.BROTLI_PARAM_QUALITY]: 9, [constants.BROTLI_PARAM_LGWIN]: 24 };
  writeFileSync(file, brotliCompressSync(JSON.stringify(manual), { params }));
}
