/**
 * Tells a user's edits from *tidying*: the changes that Yjs and rich-text editors make automatically, even for a user
 * who only reads (I1315). Such changes must not bring back a deleted document, or cause an error for a user who may not
 * write.
 */
import * as Y from "yjs";

/** The update of one Yjs transaction. */
export interface Change {
  readonly update: Uint8Array;
  /**
   * True for an edit by the user, and false for a change that Yjs or the text editor has made automatically. If the
   * document was deleted in the cluster, only an edit makes the provider write it back. Likewise, only an edit causes
   * an error if the user may not write.
   */
  readonly isEdit: boolean;
}

/**
 * Whether a transaction has only changes that text editors make automatically. It then does not count as an edit by the
 * user, which would make the provider write back a document that was deleted in the cluster. Those changes are adding
 * empty paragraphs, as the rich-text editor Tiptap does after a heading and Lexical in an empty document, and joining
 * Lexical's text nodes. Call it in `afterTransaction`, because Yjs drops the deleted content after that.
 *
 * `isCopy` says that the transaction replays changes that were made earlier or elsewhere, such as those of a copy of
 * the document on the device. Removing formatting marks then counts as automatic too. Yjs removes redundant marks by
 * itself, and in replayed changes that cannot be told from a removal by the user.
 */
export function isTidying(transaction: Y.Transaction, isCopy: boolean): boolean {
  const { doc, beforeState, afterState, deleteSet } = transaction;
  const isNew = ({ id, length }: Y.AbstractStruct): boolean => id.clock + length > (beforeState.get(id.client) ?? 0);
  const isNewParagraph = (item: Y.Item | null): boolean => item !== null && isNew(item) && kindOf(item) === "paragraph";
  const isBlank = (item: Y.Item): boolean =>
    isNewParagraph(item) || (item.parentSub !== null && isNewParagraph(parentOf(item)));

  for (const [client, clock] of afterState) {
    if (clock === beforeState.get(client)) continue;
    const structs = doc.store.clients.get(client) ?? [];
    const added = structs.slice(Y.findIndexSS(structs, beforeState.get(client) ?? 0));
    if (!added.every((struct) => struct instanceof Y.Item && isBlank(struct))) return false;
  }
  let isTidy = true;
  Y.iterateDeletedStructs(transaction, deleteSet, (struct) => {
    isTidy &&=
      struct instanceof Y.Item && (isTextMarker(struct) || (isCopy && struct.content instanceof Y.ContentFormat));
  });
  return isTidy;
}

/**
 * Whether a Yjs item is, or belongs to, the map of properties with which the rich-text editor Lexical begins each text
 * node. The characters are not in that map, so deleting it loses no text. Lexical deletes the map by itself when it
 * joins two text nodes, so that does not count as an edit by the user.
 */
function isTextMarker(item: Y.Item): boolean {
  const map = item.parentSub === null ? item : parentOf(item);
  return map !== null && typeOf(map) instanceof Y.Map && kindOf(map) === "text";
}

/**
 * The type of the rich-text node that a Yjs item holds, such as "paragraph". The editor ProseMirror stores it as the
 * element's name, and Lexical as the property `__type`. That is read from Yjs's internals, because its getters hide a
 * deleted property.
 */
function kindOf(item: Y.Item): unknown {
  const type = typeOf(item);
  return type instanceof Y.XmlElement ? type.nodeName : type?._map.get("__type")?.content.getContent()[0];
}

function typeOf({ content }: Y.Item): Y.AbstractType<unknown> | undefined {
  return content instanceof Y.ContentType ? content.type : undefined;
}

function parentOf({ parent }: Y.Item): Y.Item | null {
  return (parent as Y.AbstractType<unknown>)._item;
}
