/** What the server and the page share: the users, the keys of their boards, and the documents. */
import type { Kvorum } from "@kvorum/client";

export const USERS = ["Ada", "Bob"];

/** Each team and each user has one key in both buckets, so one entry of a grant covers a board's issues, and one its notes. */
export const TEAM = "team:web";
export const keyOf = (user: string): string => `user:${user}`;

/** An item of the ordered bucket `issues`. Its sort key is its id. */
export interface Issue {
  readonly title: string;
  readonly owner: string;
  readonly done: boolean;
  readonly created: number;
}

/** A document of the bucket `notes`. */
export interface Notes {
  readonly text: string;
}

export const openIssues = (kv: Kvorum) =>
  kv.documents<Issue>("issues", {
    ordered: true,
    indexes: {
      byState: { paths: ["/done", "/created"], local: true },
      byOwner: { paths: ["/owner", "/done", "/created"], local: true },
    },
  });

export const openNotes = (kv: Kvorum) =>
  kv.documents<Notes>("notes", { initial: { text: "" }, merge: { "/text": "text" } });
