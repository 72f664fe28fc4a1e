/** What the shop sells. Only the stock changes, so only that is in Kvorum. */
export const catalogue = [
  { sku: "pen", name: "Fountain pen", cents: 2400, stock: 40 },
  { sku: "ink", name: "Blue ink", cents: 850, stock: 60 },
  { sku: "notebook", name: "Notebook", cents: 1200, stock: 25 },
  { sku: "pencil", name: "Pencil", cents: 150, stock: 200 },
  { sku: "mug", name: "Enamel mug", cents: 1400, stock: 8 },
  { sku: "lamp", name: "Desk lamp", cents: 5900, stock: 2 },
] as const;
