/**
 * Keeps private keys out of commits, and the certificate authority's key also out of container images: `certs init`
 * lists the keys' file names in `.gitignore` and `.dockerignore` files.
 */
import { existsSync } from "node:fs";
import { appendFile, readFile } from "node:fs/promises";
import { dirname, join, resolve, sep } from "node:path";

/**
 * A directory with one of these files is taken for the root of a Docker build context. Docker reads `.dockerignore`
 * only there.
 */
const BUILD_SIGNS = [".dockerignore", "Dockerfile", "Containerfile", ".git"];

/**
 * The ignore files that must list the private keys in `dir`, each with its lines. Git is to ignore both the certificate
 * authority's key (`ca.key`) and a certificate's key (`tls.key`). Docker is to ignore only `ca.key`, because an image
 * may need its `tls.key`.
 */
export function ignoreFilesFor(dir: string, cwd: string): ReadonlyMap<string, readonly string[]> {
  const files = new Map([[join(dir, ".gitignore"), ["ca.key", "tls.key"]]]);
  for (const folder of foldersOfProject(resolve(cwd, dir), cwd)) {
    if (BUILD_SIGNS.some((name) => existsSync(join(folder, name))))
      files.set(join(folder, ".dockerignore"), ["**/ca.key"]);
  }
  return files;
}

/**
 * The directories that may be the root of a Docker build context that includes `dir`, and so may need a `.dockerignore`
 * for the keys there: `dir` and its parents, up to the root of its Git checkout. Outside of a checkout, only the
 * parents within `cwd` count.
 */
function foldersOfProject(dir: string, cwd: string): readonly string[] {
  const folders = [];
  for (let folder = dir; folder !== dirname(folder); folder = dirname(folder)) {
    folders.push(folder);
    if (existsSync(join(folder, ".git"))) return folders;
  }
  return folders.filter((folder) => folder === dir || `${folder}${sep}`.startsWith(`${cwd}${sep}`));
}

/** Appends those of `lines` that the file lacks. Returns whether it has changed the file. */
export async function addLines(path: string, lines: readonly string[]): Promise<boolean> {
  const text = existsSync(path) ? await readFile(path, "utf8") : "";
  const missing = lines.filter((line) => !text.split(/\r?\n/).includes(line));
  if (missing.length === 0) return false;
  await appendFile(path, `${text === "" || text.endsWith("\n") ? "" : "\n"}${missing.join("\n")}\n`);
  return true;
}
