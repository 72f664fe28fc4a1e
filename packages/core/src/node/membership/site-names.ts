/**
 * Remembers to which site each node instance in linked clusters belongs, so that a reader can be told which site wrote
 * a version. The names are gossiped within the cluster as facts `fact/site/INSTANCE`. The name that a linked site uses
 * for this site is the fact `fact/site/own/LINK`. The rules are in links/directory.ts.
 */
import { Reader, Writer } from "../../base/bytes.js";
import { directoryLimits, replaces, type Naming, type ToldInstance } from "../../links/directory.js";
import { isCalling, linkNameProblem, type SiteLink } from "../../links/link.js";
import { parseLike, unlessMalformed } from "../../base/json-shape.js";
import { mergeSettingsOf } from "../../merging/read/settings.js";
import type { Ring } from "../../ring/ring.js";
import { INSTANCE_MAX } from "../../versions/actor.js";
import type { KeyState } from "../../versions/key-state.js";
import type { FactStore } from "./facts/fact-store.js";
import { FACT_VERSION } from "./facts/facts.js";
import type { LinkFacts } from "./link-facts.js";
import type { Membership } from "./membership.js";

/**
 * The name of a site, as it is gossiped. If two members publish different facts under one key, the one with the higher
 * `serial` wins.
 */
type Fact = Naming & { readonly serial: number };

const PREFIX = "fact/site/";
const OWN = "own/";
const EXAMPLE: Fact = { site: "", hops: 0, link: "", serial: 0 };
/**
 * A site has no name of its own. Each site knows another by the name that it has given to the link to it, so this site
 * takes its name from what linked sites call it. This constant is the fallback if none of those names is usable. For
 * example, if both ends have called their link `sync`, that name already stands for the other site. The constant is not
 * a valid name for a link, so no other site can have it.
 */
const THIS_SITE = "this site";

export class SiteNames {
  /**
   * The known names of sites. There are two kinds of entry:
   *
   * - Under a node's instance id: the name of the site to which that node belongs.
   * - Under `own/` and a link's id: what the site at the other end of that link calls this site.
   *
   * Each update of this map gets the next number from the counter `#changes`, which is stored as `change`. So a
   * connection can pass on only the entries that are newer than those that it has already sent.
   */
  readonly #known = new Map<string, { readonly fact: Fact; readonly change: number }>();
  readonly #countByLink = new Map<string, number>();
  readonly #saving = new Set<string>();
  #changes = 0;
  #own: { readonly ring: Ring; readonly instances: ReadonlySet<number> } | undefined;
  #ownName: string | undefined;
  /** A cache of the links over which this site has heard of sites to which it is not directly linked. */
  #relaying: ReadonlySet<string> | undefined;

  constructor(
    readonly facts: FactStore,
    readonly links: LinkFacts,
    readonly membership: Pick<Membership, "memberTable" | "spread">,
  ) {
    for (const { key, value } of facts.entries(PREFIX)) this.#gossiped(key, value);
    facts.watch(PREFIX, ({ key, value }) => this.#gossiped(key, value));
    links.listeners.add(() => (this.#ownName = undefined));
  }

  /**
   * If the bucket is linked, adds the site's name for each instance in the state's version vector to `merging`, the
   * JSON with merge settings in the response to a read (`Got.merging`).
   */
  addedTo(merging: string | undefined, bucket: string, { vector }: KeyState): string | undefined {
    if (this.links.of(bucket).length === 0) return merging;
    const sites = Object.fromEntries(vector.lifetimes.map(({ instance }) => [instance, this.#nameOf(instance)]));
    return JSON.stringify({ ...mergeSettingsOf(merging), sites });
  }

  /** Whether the site at the other end of the link is itself linked to further sites, and passes on their writes. */
  hasSitesBehind({ id }: SiteLink): boolean {
    this.#relaying ??= new Set([...this.#known.values()].flatMap(({ fact }) => (fact.hops > 1 ? fact.link : [])));
    return this.#relaying.has(id);
  }

  /**
   * Returns a function that tells the site at the other end of `link` which nodes (by instance id) belong to which
   * sites. A version names the node that wrote it, so with this the other site can tell its readers from which site a
   * version comes. Create one function for each connection. Each call of it sends only what has changed since its
   * previous call.
   */
  teller(link: SiteLink, send: (instances: readonly ToldInstance[]) => void): () => void {
    let toldOwn = 0;
    let toldChanges = 0;
    return () => {
      const own = this.#ownInstances;
      if (own.size === toldOwn && this.#changes === toldChanges) return;
      const news = own.size === toldOwn ? [] : [...own].map((instance) => ({ instance, hops: 0, site: "" }));
      for (const [key, { fact, change }] of this.#known) {
        const isNews = change > toldChanges && fact.hops > 0 && !own.has(Number(key));
        if (isNews && this.#concerns(link, fact))
          news.push({ instance: Number(key), hops: fact.hops, site: fact.site });
      }
      toldOwn = own.size;
      toldChanges = this.#changes;
      if (news.length > 0) send(news.slice(0, directoryLimits.ofLinkMax));
    };
  }

  /**
   * Processes what the site at the other end of the link `over` has said about which instances belong to which sites.
   * `ownName` is that site's name for this one.
   */
  hear(over: SiteLink, ownName: string, instances: readonly ToldInstance[]): void {
    const { id: link, terms } = over;
    // The site that opens a read-only link only receives data. It sends no versions, and must not be able to rename the
    // sites that do, so what it says is ignored.
    if (terms.readOnly && !isCalling(over)) return;
    this.#consider(OWN + link, { site: ownName, hops: 0, link });
    for (const { instance, hops, site } of instances) {
      if (hops >= directoryLimits.hopsMax || (hops > 0 && this.#ownInstances.has(instance))) continue;
      this.#consider(String(instance), { site: hops === 0 ? terms.name : site, hops: hops + 1, link });
    }
  }

  #nameOf(instance: number): string | undefined {
    const heard = this.#known.get(String(instance))?.fact;
    if (!this.#ownInstances.has(instance)) return heard?.site;
    // `instance`, a node whose site is being looked up, is or was a member of this cluster. If a linked site has also
    // said that it knows a node with this id (`heard`), the site cannot be determined: two sites that were restored
    // from the same backup have the same instance ids.
    return heard && this.links.get(heard.link) ? undefined : (this.#ownName ??= this.#findOwnName());
  }

  /**
   * Chooses a name for this site from the names that its linked sites use for it. It prefers a site to which this one
   * opens the connection, such as the head office of a branch, because that site passes the same name on to its other
   * linked sites.
   */
  #findOwnName(): string {
    const all = this.links.all();
    all.sort((a, b) => Number(isCalling(b)) - Number(isCalling(a)) || (a.terms.name < b.terms.name ? -1 : 1));
    const taken = new Set(all.map(({ terms }) => terms.name));
    const names = all.flatMap(({ id }) => this.#known.get(OWN + id)?.fact.site ?? []);
    return names.find((name) => !taken.has(name)) ?? THIS_SITE;
  }

  /** The instance ids of this cluster's members. Former members are included, because their versions remain. */
  get #ownInstances(): ReadonlySet<number> {
    const { ring } = this.membership.memberTable;
    if (this.#own?.ring !== ring)
      this.#own = {
        ring,
        instances: new Set(ring.events.flatMap((each) => ("instance" in each ? each.instance : []))),
      };
    return this.#own.instances;
  }

  /**
   * Linked sites tell each other to which site each node belongs, so that readers can be told which site wrote a
   * version. Returns whether such a report, which has arrived over `link`, should be passed on over the link with this
   * `id`. It should if these are different links that replicate some of the same keys, because only then can the node's
   * versions travel on from one to the other.
   */
  #concerns({ id, terms }: SiteLink, { link }: Naming): boolean {
    const other = link === id ? undefined : this.links.get(link)?.terms;
    if (other === undefined || !other.buckets.some((each) => terms.buckets.includes(each))) return false;
    return other.prefix.startsWith(terms.prefix) || terms.prefix.startsWith(other.prefix);
  }

  #consider(key: string, heard: Naming): void {
    const known = this.#known.get(key)?.fact;
    const hasRoom =
      this.#known.size < directoryLimits.namesMax &&
      (this.#countByLink.get(heard.link) ?? 0) < directoryLimits.ofLinkMax;
    if (!(known ? replaces(heard, known, this.#stands(known, heard)) : hasRoom)) return;
    this.#set(key, { ...heard, serial: (known?.serial ?? 0) + 1 });
    this.#save(key);
  }

  /**
   * Linked sites report to this site which site each node belongs to. This method is called when there are two reports
   * about one node: the stored one (`known`), and one that has just arrived (`heard`). It returns false if the stored
   * report has lost its validity, so that a report from another link replaces it. There are two such cases:
   *
   * - The link over which `known` arrived has been removed.
   * - `known` arrived over a read-only link, and `heard` over a two-way link, from equally far away. A site is named
   *   after the link to it. So a site with the links `hq` and a read-only `hq-prices` has two possible names, and `hq`
   *   is preferred.
   */
  #stands(known: Naming, heard: Naming): boolean {
    const old = this.links.get(known.link)?.terms;
    const other = this.links.get(heard.link)?.terms;
    return old !== undefined && !(old.readOnly && other?.readOnly === false && heard.hops === known.hops);
  }

  /**
   * Stores and gossips the entry of `#known` with this `key`: the name of a node's site, or a linked site's name for
   * this one. Only one write for each key runs at a time, so that a faulty linked site that keeps reporting new names
   * cannot pile up writes.
   */
  #save(key: string): void {
    const known = this.#known.get(key);
    if (known === undefined || this.#saving.has(key)) return;
    const writer = new Writer(this.links.primitives.text);
    writer.u8(FACT_VERSION);
    writer.string(JSON.stringify(known.fact));
    this.#saving.add(key);
    this.facts.publish(PREFIX + key, writer.take(), (error) => {
      this.#saving.delete(key);
      // If the disk has refused the fact, forget the site's name in memory too. The linked site that has reported the
      // name sends it again on its next connection.
      if (error !== undefined) this.#set(key, undefined);
      else if (this.#known.get(key) !== known) this.#save(key);
      else if (this.#saving.size === 0) this.membership.spread();
    });
  }

  #gossiped(factKey: string, value: Uint8Array | undefined): void {
    if (value?.[0] !== FACT_VERSION) return;
    const key = factKey.slice(PREFIX.length);
    const fact = unlessMalformed(() => parseLike(EXAMPLE, new Reader(this.links.primitives.text, value, 1).string()));
    if (fact === undefined || !isPossible(key, fact)) return;
    const known = this.#known.get(key)?.fact;
    if (known === undefined || isNewer(fact, known)) this.#set(key, fact);
  }

  #set(key: string, fact: Fact | undefined): void {
    const count = (of: Fact | undefined, by: number): unknown =>
      of && this.#countByLink.set(of.link, (this.#countByLink.get(of.link) ?? 0) + by);
    count(this.#known.get(key)?.fact, -1);
    count(fact, 1);
    if (fact === undefined) this.#known.delete(key);
    else this.#known.set(key, { fact, change: ++this.#changes });
    this.#ownName = this.#relaying = undefined;
  }
}

function isPossible(key: string, { site, hops }: Fact): boolean {
  const fits = hops === 0 ? key.startsWith(OWN) : /^\d+$/.test(key) && Number(key) <= INSTANCE_MAX;
  return fits && hops <= directoryLimits.hopsMax && linkNameProblem(site) === undefined;
}

function isNewer(a: Fact, b: Fact): boolean {
  return (a.serial - b.serial || b.hops - a.hops || Number(a.link + a.site > b.link + b.site)) > 0;
}
