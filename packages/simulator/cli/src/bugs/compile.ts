/** Compiles a patched file alone, so that everything else can be taken from the build. */
import { transformSync } from "esbuild";
import { PatchError } from "./bug.js";
import type { Change } from "./patch.js";

/** The change of the built module, for a change of a package's source. */
export function compiled({ path, after }: Change): { readonly path: string; readonly text: string } | undefined {
  if (!/^packages\/.*\/src\/.*\.ts$/.test(path)) return undefined;
  try {
    const { code } = transformSync(after, {
      loader: "ts",
      target: "es2022",
      sourcefile: path,
      tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
    });
    return { path: path.replace("/src/", "/dist/").replace(/\.ts$/, ".js"), text: code };
  } catch (error) {
    throw new PatchError(`the patched code does not compile: ${(error as Error).message}`, { cause: error });
  }
}

/** How V8 reports code that uses a name which no longer exists. A test that fails so has not found the bug. */
export const STALE_NAME = /\b(ReferenceError|SyntaxError)\b|is not (defined|a function|a constructor)\b/;
