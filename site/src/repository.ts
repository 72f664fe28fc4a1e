/** The repository's files, and their addresses on the site. All paths are relative to the repository's root. */
import { existsSync, readFileSync, statSync } from "node:fs";
import { join, posix } from "node:path";
import { fileURLToPath } from "node:url";

export const root = fileURLToPath(new URL("../..", import.meta.url));

export const textOf = (path: string): string => readFileSync(join(root, path), "utf8");

export const isFolder = (path: string): boolean => statSync(join(root, path)).isDirectory();

export interface Target {
  readonly path: string;
  /** Empty, or with its `#`. */
  readonly anchor: string;
}

/** What a link in `page` leads to, unless that is another site or a place in the same page. As on GitHub, a folder shows its README. */
export function targetOf(page: string, href: string): Target | undefined {
  const [, relative = "", anchor = ""] = /^([^#]*)(.*)$/.exec(href) ?? [];
  if (relative === "" || /^([a-z]+:|\/)/.test(relative)) return undefined;
  const path = posix.join(posix.dirname(page), decodeURI(relative)).replace(/\/$/, "");
  if (!existsSync(join(root, path))) throw new Error(`${page} links to ${href}, which does not exist`);
  const readme = posix.join(path, "README.md");
  return { path: existsSync(join(root, readme)) ? readme : path, anchor };
}

/** The name under which VitePress knows a page. */
export const routeOf = (page: string): string =>
  page.replace(/(?<=^|\/)README\.md$/, "index.md").replace(/^site\//, "");

/** Where the site shows a page, a source file or a folder. */
export function addressOf(path: string): string {
  if (!path.endsWith(".md")) return `/source/${path}.html`;
  return `/${routeOf(path)
    .replace(/(?<=^|\/)index\.md$/, "")
    .replace(/\.md$/, ".html")}`;
}

/** The heading with which a page begins, as plain text. */
export const titleOf = (page: string): string => /^# (.*)/m.exec(textOf(page))?.[1]?.replaceAll("`", "") ?? page;
