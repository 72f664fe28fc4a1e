/** Merges JSON versions: equal fields are filled in, and a person picks each that differs. */
import {
  canJoin,
  fieldName,
  fieldsOf,
  choiceOfFields,
  type Choice,
  type FieldChoice,
  type JsonValue,
} from "@kvorum/core/checks";
import type { Differences } from "../differences.js";
import type { Answers } from "./answers.js";
import { letterOf, versionNamed } from "./letters.js";

/** Returns undefined if the person enters `q` or gives no answer. The result is indented like `like`. */
export async function mergedFields(
  values: readonly JsonValue[],
  like: string,
  { answers, view }: { readonly answers: Answers; readonly view: Differences },
): Promise<Choice | undefined> {
  const fields = fieldsOf(values);
  const choices = new Map<string, FieldChoice>();
  const different = fields.filter(({ isSame }) => !isSame);
  const letters = values.map((_, at) => letterOf(at)).join(", ");
  for (const [place, field] of different.entries()) {
    const join = canJoin(field) ? ", j joins the lists" : "";
    const question = `\n${view.field(field)}\n  ${place + 1} of ${different.length}: take ${letters}${join}, q turns back > `;
    while (!choices.has(fieldName(field))) {
      const answer = await answers.ask(question);
      if (answer === undefined || answer === "q") return undefined;
      const at = versionNamed(answer, values.length);
      if (at !== undefined) choices.set(fieldName(field), at);
      else if (answer === "j" && canJoin(field)) choices.set(fieldName(field), "join");
    }
  }
  return choiceOfFields(fields, choices, like);
}
