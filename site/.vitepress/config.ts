/** The site: the repository's Markdown where it lies, in the order of docs/README.md, with search. `npm run site` adds the playground. */
import { defineConfig, type DefaultTheme, type Plugin } from "vitepress";
import { CONTENTS, sections, type Entry } from "../src/contents.js";
import { markdown } from "../src/markdown.js";
import { addressOf, root, routeOf, textOf } from "../src/repository.js";

const icon = `data:image/svg+xml,${encodeURIComponent(textOf("packages/console/src/styles/icon.svg"))}`;

/** All lists start folded, so that the manual's parts fit on a screen. VitePress unfolds those that have the open page. */
function itemOf({ text, path, below }: Entry): DefaultTheme.SidebarItem {
  return {
    text,
    ...(path !== undefined && { link: addressOf(path) }),
    ...(below.length > 0 && { items: below.map(itemOf), collapsed: true }),
  };
}

/** Vite would look for Vue beside the pages, which lie outside this package. Node.js finds it when they are rendered. */
const vueOfThisPackage: Plugin = {
  name: "vue-of-this-package",
  enforce: "pre",
  resolveId: (id, _importer, { ssr }) => (ssr === true && /^vue($|\/)/.test(id) ? { id, external: true } : null),
};

export default defineConfig({
  title: "Kvorum",
  description: "A key-value store that always takes your writes",
  lang: "en",
  head: [["link", { rel: "icon", href: icon }]],
  srcDir: root,
  srcExclude: ["docs/api/**", "packs/**"],
  outDir: "dist",
  rewrites: routeOf,
  markdown,
  // Otherwise each page carries the whole navigation once more, as data.
  metaChunk: true,
  themeConfig: {
    logo: { src: icon, alt: "" },
    nav: [
      { text: "Contents", link: addressOf(CONTENTS) },
      // With a target, the browser follows the link. VitePress would look for a page of its own.
      { text: "Playground", link: "/playground/", target: "_self", noIcon: true },
    ],
    sidebar: sections().map(itemOf),
    outline: [2, 3],
    search: {
      provider: "local",
      options: {
        detailedView: true,
        miniSearch: {
          searchOptions: {
            // Otherwise "stale" finds every "state".
            fuzzy: false,
            combineWith: "AND",
            // Most readers want to use Kvorum, and not to learn its formats.
            boostDocument: (address) => (/\/docs\/(guide|reference|glossary)/.test(address) ? 2 : 1),
          },
        },
      },
    },
  },
  vite: {
    plugins: [vueOfThisPackage],
    // The index of the search is one large file, which is loaded when a reader begins to search.
    build: { chunkSizeWarningLimit: 2_000 },
  },
});
