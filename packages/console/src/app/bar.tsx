/** The bar: where the user is, whether a member is down, and which node answers. */
import { cluster, isStale } from "../data/live.js";
import { pages, type Page } from "../pages/index.js";
import { Icon } from "../parts/icon.js";
import { Mark } from "../parts/mark.js";
import { names } from "../parts/text.js";
import { FindKey } from "./find-key.js";
import { link } from "./router.js";
import { SignOut } from "./sign-out.js";
import { Who } from "./who.js";

export function Bar({ current }: { readonly current: Page }) {
  return (
    <header class="bar">
      <a class="brand" href={link("")} aria-label="Kvorum, start page">
        <Mark />
        <span>Kvorum</span>
      </a>
      <nav aria-label="Pages">
        {pages.map((page) => (
          <a key={page.name} href={link(page.name)} aria-current={page === current ? "page" : undefined}>
            {page.title} <Count page={page} />
          </a>
        ))}
      </nav>
      <div class="right">
        <Alarm />
        <FindKey />
        <Whereabouts />
        <Who />
        <SignOut />
      </div>
    </header>
  );
}

function Count({ page }: { readonly page: Page }) {
  const count = page.count?.();
  return count === undefined ? null : <span class="count">{count}</span>;
}

/** The only messages that are shown on every page. */
function Alarm() {
  // What a lost node said last may have changed since.
  const members = isStale.value ? [] : (cluster.value?.members ?? []);
  const down = members.filter(({ status }) => status === "down").map(({ name }) => name);
  const exposed = members.filter((member) => member.exposed).map(({ name }) => name);
  if (down.length === 0 && exposed.length > 0) return <Insecure members={exposed} />;
  if (down.length === 0) return null;
  return (
    <a class="alarm" href={link("cluster")}>
      <Icon shape="bad" />
      <span>
        {names(down, 2)} {down.length === 1 ? "is" : "are"} down
      </span>
    </a>
  );
}

function Insecure({ members }: { readonly members: readonly string[] }) {
  const why = `Other machines can use ${names(members, 3)} without a token, or read its traffic. Start with --auth and --tls`;
  return (
    <span class="alarm" title={why}>
      <Icon shape="bad" /> <span>Insecure</span>
    </span>
  );
}

function Whereabouts() {
  const view = cluster.value;
  return view === undefined ? null : (
    <span class="where" title={`Cluster ${view.cluster}. This page is served by ${view.node}.`}>
      {view.node}
    </span>
  );
}
