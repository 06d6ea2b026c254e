export const en = {
  newAttribute: "New attribute", editColumn: (name: string) => `Edit column ${name}`, displayName: "Display name",
  types: { text: "Text", bigint: "Whole number", numeric: "Decimal number", boolean: "Yes or no", date: "Date", timestamptz: "Date and time", jsonb: "JSON" },
  personal: "Personal data", class: "Class", filterable: "Segments may filter by it",
  kinds: {
    "": "No", email: "Email address", phone: "Phone number", name: "Person’s name", address: "Postal address", ip: "IP address", card: "Payment card",
    iban: "IBAN", resident_id: "Resident ID", other: "Other",
  },
  classes: { public: "Public", internal: "Internal", confidential: "Confidential", secret: "Secret" },
  visible: "Every role that may read the column sees its values.",
  masked: (role: string) => `Roles without ${role} see masked values.`,
  refused: (role: string) => `Roles without ${role} cannot read the column, so their SELECT * fails.`,
};
