/** One client process of documents.test.ts, with default settings. For each message, it updates a document and sends the outcome. */
import { randomUUID } from "node:crypto";
import { connect } from "kvorum";

const lists = (await connect(process.argv.slice(2))).documents("lists");
process.on("message", ({ key, name, timeout }) => {
  // A change that was applied twice would add its name under two ids.
  const change = ({ n, todos } = { n: 0, todos: [] }) => ({
    n: n + 1,
    todos: [...todos, { id: randomUUID().slice(-10), name }],
    updatedAt: Date.now(),
  });
  lists.update(key, change, { timeout }).then(
    ({ questions }) => process.send({ questions: questions.length }),
    (error) => process.send({ error: `${name}: ${error}` }),
  );
});
process.send({});
