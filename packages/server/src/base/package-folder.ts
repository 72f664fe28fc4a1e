/**
 * Finds this package's root directory. It searches upward, because the compiled modules and the bundle lie at different
 * depths.
 */
import { existsSync } from "node:fs";

function upward(folder: URL): URL {
  return existsSync(new URL("package.json", folder)) ? folder : upward(new URL("../", folder));
}

export const packageFolder = upward(new URL("./", import.meta.url));
