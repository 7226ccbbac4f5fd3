/** Reads parsed JSON, TOML or YAML of any shape. */

export type Table = Readonly<Record<string, unknown>>;

/** The table that `keys` lead to in a parsed document; undefined if something else is there. */
export function tableAt(value: unknown, ...keys: readonly string[]): Table | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined;
  const [key, ...rest] = keys;
  return key === undefined ? (value as Table) : tableAt((value as Table)[key], ...rest);
}

/** The strings in a parsed list; empty for any other value. */
export function stringsIn(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.filter((item) => typeof item === 'string') : [];
}
