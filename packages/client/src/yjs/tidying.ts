/** Tells a user's edit from what Yjs and editors change on their own, which they also do for a user who only reads (I1315). */
import * as Y from "yjs";

/** One transaction of a document. */
export interface Change {
  readonly update: Uint8Array;
  /** False for tidying. */
  readonly isEdit: boolean;
}

/**
 * Whether the transaction only adds empty paragraphs, as Tiptap does behind a heading and Lexical in an empty document, or joins Lexical's
 * text nodes. Call it in `afterTransaction`, because Yjs then drops the deleted content.
 * `isCopy`: the transaction applies a local copy. There, formatting marks that Yjs has removed as redundant cannot be told by their time.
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

/** Lexical begins each text node with a map of its properties. The characters are not in that map. */
function isTextMarker(item: Y.Item): boolean {
  const map = item.parentSub === null ? item : parentOf(item);
  return map !== null && typeOf(map) instanceof Y.Map && kindOf(map) === "text";
}

/** The name of the editor's node: ProseMirror's is that of the element, and Lexical's is a property. Yjs's getters hide a deleted one. */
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
