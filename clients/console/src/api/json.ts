/** Numbers that a double cannot hold. They occur inside `json` values, which `numbers=string` leaves alone. */
const LONG_NUMBER = /^-?(\d{16,}(\.\d+)?|(?=[\d.]{19})\d+\.\d+)$/;

const { rawJSON } = JSON as { rawJSON?: (text: string) => unknown };

/** Like `JSON.parse`, but a long number becomes an object that `JSON.stringify` writes with all its digits. */
export function parseExactly<T>(text: string): T {
  if (!rawJSON || !/[:,[] ?-?[\d.]{16}/.test(text)) return JSON.parse(text);
  const revive = (_: string, value: unknown, context?: { source?: string }): unknown => {
    const source = context?.source ?? "";
    return typeof value === "number" && String(value) !== source && LONG_NUMBER.test(source) ? rawJSON(source) : value;
  };
  return JSON.parse(text, revive);
}
