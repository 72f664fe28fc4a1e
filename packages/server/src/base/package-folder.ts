/** The folder of this package, for its compiled modules and for the bundle that is made of them. */
import { existsSync } from "node:fs";

function upward(folder: URL): URL {
  return existsSync(new URL("package.json", folder)) ? folder : upward(new URL("../", folder));
}

export const packageFolder = upward(new URL("./", import.meta.url));
