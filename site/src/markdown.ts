/** Makes VitePress read the pages as GitHub does, since they are written for both. */
import { relative } from "node:path";
import { slug } from "github-slugger";
import type { MarkdownEnv, MarkdownOptions, MarkdownRenderer } from "vitepress";
import { addressOf, root, targetOf } from "./repository.js";

/** Relative links name files of the repository, which have other addresses on the site. */
function linkToAddresses(md: MarkdownRenderer): void {
  md.core.ruler.push("addresses", ({ tokens, env }) => {
    const { path, realPath = path } = env as MarkdownEnv;
    for (const token of tokens.flatMap(({ children }) => children ?? [])) {
      if (token.type !== "link_open") continue;
      const target = targetOf(relative(root, realPath), token.attrGet("href") ?? "");
      if (target !== undefined) token.attrSet("href", addressOf(target.path) + target.anchor);
    }
  });
}

/** Vue would run what stands between `{{` and `}}`, as in JSON or a Helm template. */
function keepBraces(md: MarkdownRenderer): void {
  md.core.ruler.push("braces", ({ tokens }) => {
    for (const token of tokens.flatMap(({ children }) => children ?? []))
      if (token.type === "code_inline" && token.content.includes("{{")) token.attrSet("v-pre", "");
  });
}

/** A block of Python directly after one of TypeScript or JavaScript does the same, so the two become tabs. */
function pairAsTabs(md: MarkdownRenderer): void {
  md.core.ruler.push("tabs", (state) => {
    const { tokens } = state;
    for (let at = tokens.length - 2; at >= 0; at--) {
      const [first, second] = tokens.slice(at, at + 2);
      if (first?.type !== "fence" || !["ts", "js"].includes(first.info)) continue;
      if (second?.type !== "fence" || second.info !== "python") continue;
      first.info += first.info === "ts" ? " [TypeScript]" : " [JavaScript]";
      second.info += " [Python]";
      const open = new state.Token("container_code-group_open", "div", 1);
      const close = new state.Token("container_code-group_close", "div", -1);
      tokens.splice(at, 2, open, first, second, close);
    }
  });
}

export const markdown: MarkdownOptions = {
  anchor: { slugify: slug },
  // It takes braces at the end of a line for attributes, and hides them.
  attrs: { disable: true },
  languageAlias: { cjs: "js" },
  // The dumps of bytes in design/formats have no colours.
  languages: [{ name: "hex", scopeName: "text.hex", patterns: [], repository: { $self: {}, $base: {} } }],
  config: (md) => void md.use(linkToAddresses).use(keepBraces).use(pairAsTabs),
};
