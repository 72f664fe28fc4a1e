/**
 * Explains in plain words why a key has several versions. It says only what is stored with the versions, such as their
 * clocks, times and writers. For example, it never says when a writer read the key, because that is not stored.
 */
import { stampMs, type ConflictStory, type Parties, type Sibling } from "@kvorum/core";
import { letterOf } from "@kvorum/core/checks";

export interface ReasonText {
  /** The cause of the conflict, in one sentence. */
  readonly summary: string;
  /** A further sentence, such as how far apart in time the versions were written. It may be empty. */
  readonly detail: string;
}

/**
 * Explains in plain words why a key has several versions. `parties` names, for each version, the writers who set its
 * conflicting values, and is undefined if that is not known. `isCarried` says that the conflict is older than the
 * versions: later writes have left it unresolved, and copied its values into them.
 */
export function reasonText(story: ConflictStory, parties?: Parties, isCarried = false): ReasonText {
  const { versions } = story;
  if (versions.length < 2)
    return { summary: versions.length === 1 ? "The key has one version." : "The key has no value.", detail: "" };
  const isPassedOn = parties?.some((writers, at) => writers.some((writer) => writer !== versions[at]?.origin.writer));
  if (isCarried || isPassedOn === true) return passedOnText(story, parties);
  return { summary: summaryOf(story), detail: detailOf(versions) };
}

/**
 * The explanation for a conflict that is older than the key's versions, because later writes have left it unresolved
 * and copied its values. The versions' clocks and writers belong to those later writes. So the text names only the
 * `parties`: for each version, the writers who first set its conflicting values.
 */
function passedOnText({ versions, reason }: ConflictStory, parties: Parties | undefined): ReasonText {
  const who = (deleted: boolean): string => {
    const writers = [...new Set(versions.flatMap((each, at) => (each.deleted === deleted && parties?.[at]) || []))];
    if (writers.every((writer) => writer === undefined)) return deleted ? "A writer" : "several writers";
    return listed(writers.map((writer) => writer ?? "an unnamed writer"));
  };
  if (reason === "delete")
    return { summary: `${who(true)} deleted this key while ${who(false)} changed it.`, detail: "" };
  return { summary: `The conflicting values were set by ${who(false)}.`, detail: "Later writes have kept them." };
}

function summaryOf({ versions, reason, bases }: ConflictStory): string {
  const name = (at: number): string => nameOf(versions, at);
  const where = (test: (version: Sibling, at: number) => boolean): string =>
    listed([...versions.keys()].filter((at) => test(versions[at] as Sibling, at)).map(name));
  switch (reason) {
    case "delete":
      return `${capital(where(({ deleted }) => deleted))} deleted this key while ${where(({ deleted }) => !deleted)} changed it.`;
    case "no-read": {
      const blind = bases.find((base) => base.blind)?.versions ?? [];
      const who = blind.length === versions.length ? allOf(versions.length) : listed(blind.map(name));
      return `${capital(who)} wrote without reading first.`;
    }
    case "stand-in": {
      const at = versions.findIndex(({ origin }) => origin.fallback);
      return (
        `${versions[at]?.origin.node} accepted the write of ${name(at)} as a fallback, because it could reach ` +
        "none of the key's replicas."
      );
    }
    case "same-version":
      return `${capital(allOf(versions.length))} changed the same version.`;
    case "old-version": {
      const older = new Set(bases.flatMap(({ after }) => after.flatMap((at) => bases[at]?.versions ?? [])));
      return `${capital(where((_, at) => older.has(at)))} changed an old version.`;
    }
    case "crossed":
      return "Each writer had seen a change that another one had not.";
    default:
      return "It is no longer known what the writers had read.";
  }
}

/**
 * A sentence about how far apart in time a key's two conflicting versions were written. It is empty unless there are
 * exactly two.
 */
function detailOf(versions: readonly Sibling[]): string {
  // The versions are sorted by timestamp here. In the caller's order, the tombstone of an expired item comes first even
  // if it was written later.
  const [first, second] = versions.toSorted((a, b) => a.stamp - b.stamp);
  if (first === undefined || second === undefined || versions.length > 2) return "";
  const name = (version: Sibling): string => nameOf(versions, versions.indexOf(version));
  const did = second.deleted ? "deleted it" : "saved";
  const gap = gapText(stampMs(second.stamp) - stampMs(first.stamp));
  return `${capital(name(second))} ${did} ${gap} ${name(first)}, and had not seen its change.`;
}

/**
 * How a sentence refers to a version's writer: by name, or by the version's letter (A, B, …) if the name is unknown or
 * several versions have a writer of that name.
 */
function nameOf(versions: readonly Sibling[], at: number): string {
  const writer = versions[at]?.origin.writer;
  const isOnlyOne = versions.filter(({ origin }) => origin.writer === writer).length === 1;
  if (writer !== undefined && isOnlyOne) return writer;
  return `the writer of version ${letterOf(at)}`;
}

function allOf(count: number): string {
  return count === 2 ? "both" : `all ${count}`;
}

function listed(names: readonly string[]): string {
  return names.length < 2 ? (names[0] ?? "") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
}

const UNITS = [
  { name: "day", ms: 86_400_000 },
  { name: "hour", ms: 3_600_000 },
  { name: "minute", ms: 60_000 },
  { name: "second", ms: 1_000 },
] as const;

function gapText(ms: number): string {
  const unit = UNITS.find((each) => ms >= each.ms);
  if (unit === undefined) return "less than a second after";
  const count = Math.floor(ms / unit.ms);
  return `${count} ${unit.name}${count === 1 ? "" : "s"} after`;
}

/** Capitalizes a sentence, unless it begins with a writer's name, which must keep its spelling. */
function capital(text: string): string {
  return /^(both|all \d|the writer)/.test(text) ? `${text.charAt(0).toUpperCase()}${text.slice(1)}` : text;
}
