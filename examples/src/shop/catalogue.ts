/** The products with which a new shop opens, by sku. */
export const catalogue = {
  pen: { name: "Fountain pen", cents: 2400, stock: 40 },
  ink: { name: "Blue ink", cents: 850, stock: 60 },
  notebook: { name: "Notebook", cents: 1200, stock: 25 },
  pencil: { name: "Pencil", cents: 150, stock: 200 },
  mug: { name: "Enamel mug", cents: 1400, stock: 8 },
  lamp: { name: "Desk lamp", cents: 5900, stock: 2 },
};
