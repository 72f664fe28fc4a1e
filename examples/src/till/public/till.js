/** Shows what each site has, and sends a change to the site at which it was made. */
const [cable, problem, template] = ["#cable", "#problem", "template"].map((each) => document.querySelector(each));

async function send(method, path, body) {
  const request = { method, headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
  const answer = await fetch(`/api/${path}`, request);
  problem.textContent = answer.ok ? "" : await answer.text();
  return answer.ok;
}

function showSite(site, { link, products }) {
  const section = document.getElementById(site);
  Object.assign(section.querySelector("output"), { value: `link: ${link.state}`, className: link.state });
  const rows = products.map((product, place) => {
    const path = `${site}/${encodeURIComponent(product.key)}`;
    const row =
      document.getElementById(path) ??
      section.children[place].insertAdjacentElement("afterend", newRow(path, product.key));
    showProduct(row, product);
    return row;
  });
  for (const row of section.querySelectorAll("fieldset")) if (!rows.includes(row)) row.remove();
}

function newRow(path, key) {
  const row = Object.assign(template.content.firstElementChild.cloneNode(true), { id: path });
  const { label, shelf, price, sell, restock, delete: remove } = row.elements;
  row.querySelector("span").textContent = key;
  label.onchange = () => label.reportValidity() && send("PATCH", path, { label: label.value });
  shelf.onchange = () => shelf.reportValidity() && send("PATCH", path, { shelf: shelf.value });
  price.onchange = async () => {
    if (price.reportValidity() && !(await send("PUT", `${path}/price`, { price: price.valueAsNumber })))
      price.value = price.dataset.stored;
  };
  sell.onclick = () => send("PATCH", path, { increment: { "/stock": -1 } });
  restock.onclick = () => send("PATCH", path, { increment: { "/stock": 10 } });
  remove.onclick = () => send("DELETE", path);
  return row;
}

function showProduct(row, { value, price, questions, context }) {
  for (const field of row.querySelectorAll("input, output")) {
    // An unchanged field is left alone, because a person may be typing in it.
    const text = String({ ...value, price }[field.name] ?? "");
    if (field.dataset.stored !== text) field.value = field.dataset.stored = text;
  }
  if (row.dataset.context === context) return;
  row.dataset.context = context;
  row.querySelector("aside").replaceChildren(...questions.map((question) => newQuestion(row.id, question, context)));
}

function newQuestion(product, { path, candidates }, context) {
  const line = Object.assign(document.createElement("p"), { textContent: `Which ${path.slice(1) || "product"}?` });
  for (const { value, site } of candidates) {
    const button = line.appendChild(document.createElement("button"));
    button.textContent = `${JSON.stringify(value)}, from ${site}`;
    button.onclick = () => send("POST", `${product}/decision`, { answers: { [path]: value }, context });
  }
  return line;
}

async function refresh() {
  try {
    const { isCut, office, till } = await (await fetch("/api")).json();
    cable.textContent = isCut ? "Restore the link" : "Cut the link";
    cable.onclick = () => send("PUT", "cable", { isCut: !isCut });
    showSite("office", office);
    showSite("till", till);
    setTimeout(() => void refresh(), 250);
  } catch {
    problem.textContent = "The example has ended. Start it again, and reload this page.";
  }
}

await refresh();
