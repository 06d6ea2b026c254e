const unit = (word: string) => (amount: string): string => (amount === "1" ? word : `${word}s`);

export const en = {
  operator: "Operator", value: "Value", from: "From", to: "To", rangeTo: "and", amount: "Amount", unit: "Unit",
  operators: {
    "=": "is", "!=": "is not", in: "is", not_in: "is not", contains: "contains", not_contains: "does not contain",
    starts_with: "starts with", ends_with: "ends with", between: "is between", has_any: "has any of", has_all: "has all of",
    has_none: "has none of", is_set: "is known", is_not_set: "is unknown",
  },
  numberOperators: { ">=": "is at least", ">": "is more than", "<=": "is at most", "<": "is less than", in: "is one of", not_in: "is none of" },
  timeOperators: {
    within: "is in the last", within_next: "is in the next", older_than: "is longer ago than", "=": "is on", "!=": "is not on",
    "<": "is before", "<=": "is on or before", ">": "is after", ">=": "is on or after",
  },
  units: { minute: unit("minute"), hour: unit("hour"), day: unit("day"), week: unit("week"), month: unit("month"), year: unit("year") },
  chooseOrType: "Choose or type…", typeValues: "Type, then press Enter", suggestions: "Frequent values", nullValue: "(null)", emptyText: "(empty)",
  removeValue: (value: string) => `Remove ${value}`,
};
